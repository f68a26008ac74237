#include "src/redis/logins.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {

absl::Status Logins::Load() {
  if (!options_.password_file.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(passwords_,
                              Passwords::Read(options_.password_file));
    for (const std::string& warning : passwords_->warnings())
      options_.log(warning);
  }
  return absl::OkStatus();
}

void Logins::Update() {
  if (passwords_) watch_.Update(*passwords_, options_.log);
}

absl::StatusOr<Passwords::Entry> Logins::Check(const std::string& user,
                                               const std::string& password,
                                               const std::string& from) {
  if (!passwords_) {
    return Refusal(
        "ERR AUTH called without any password configured: this node has no "
        "redis_password_file");
  }
  std::optional<Passwords::Entry> entry = passwords_->Find(user, password);
  if (entry && Objection(*entry).empty()) return *std::move(entry);
  log_.Say("password",
           absl::StrCat("audit: refused the password of a Redis client (from ",
                        from, ")"));
  return Refusal(
      "WRONGPASS invalid username-password pair or user is disabled.");
}

std::string Logins::Objection(const Passwords::Entry& entry) const {
  const net::IdentityName who = IdentityOf(entry);
  if (!passwords_->Has(entry))
    return absl::StrCat("the password of ", ToString(who),
                        " is no longer valid");
  const bool denied = options_.trust != nullptr &&
                      net::IsDenied(*options_.trust->denied(), who);
  return denied ? "identity was denied by an admin" : "";
}

}  // namespace dovetail::redis
