// Authenticates Redis clients by the password file, which it keeps up to date.
#ifndef DOVETAIL_SRC_REDIS_LOGINS_H_
#define DOVETAIL_SRC_REDIS_LOGINS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "net/io/repeated_log.h"
#include "src/redis/door.h"
#include "src/redis/state/passwords.h"

namespace dovetail::redis {

class Logins {
 public:
  // The references must outlive it.
  Logins(const DoorOptions& options, net::RepeatedLog& log)
      : options_(options), log_(log), watch_(options.password_file) {}

  // Errors: of Passwords::Read.
  absl::Status Load();
  // To be called each second.
  void Update();

  // Errors: a Refusal.
  absl::StatusOr<Passwords::Entry> Check(const std::string& user,
                                         const std::string& password,
                                         const std::string& from);
  // Why a client that has logged in with it may not go on; empty: it may.
  std::string Objection(const Passwords::Entry& entry) const;

  bool enabled() const { return passwords_.has_value(); }
  net::IdentityName IdentityOf(const Passwords::Entry& entry) const {
    return {options_.cluster, net::Role::kClient, entry.name};
  }

 private:
  const DoorOptions& options_;
  net::RepeatedLog& log_;
  PasswordWatch watch_;
  std::optional<Passwords> passwords_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_LOGINS_H_
