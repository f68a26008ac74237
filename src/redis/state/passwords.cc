#include "src/redis/state/passwords.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/tls/identity.h"

namespace dovetail::redis {
namespace {

using Digest = decltype(Passwords::Entry::digest);

Digest DigestOf(absl::string_view password) {
  Digest digest;
  SHA256(reinterpret_cast<const unsigned char*>(password.data()),
         password.size(), digest.data());
  return digest;
}

}  // namespace

absl::StatusOr<Passwords> Passwords::Parse(absl::string_view text) {
  if (text.find('\0') != absl::string_view::npos) {
    return absl::InvalidArgumentError("not a UTF-8 text file");
  }
  Passwords passwords;
  std::set<Digest> taken;
  size_t number = 0;
  const char end = text.find('\n') == absl::string_view::npos ? '\r' : '\n';
  for (absl::string_view line : absl::StrSplit(text, end)) {
    const auto wrong = [place = ++number](absl::string_view why) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", place, ": ", why));
    };
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    const size_t blank = std::min(line.find_first_of(" \t"), line.size());
    const absl::string_view name = line.substr(0, blank);
    const absl::string_view password =
        absl::StripAsciiWhitespace(line.substr(blank));
    if (password.empty() || !net::CheckIdentityName(name).ok()) {
      return wrong(
          "expected a client name (such as web), a space and a password");
    }
    if (password.size() < kPasswordBytesMin) {
      return wrong(
          absl::StrCat("a password must be at least ", kPasswordBytesMin,
                       " bytes; generate one with: openssl rand -hex 16"));
    }
    if (password.find_first_of("=:\"'") == 0 ||
        absl::StrContains(password, " #") ||
        absl::StrContains(password, "\t#")) {
      passwords.warnings_.push_back(
          absl::StrCat("warning: redis_password_file, line ", number,
                       ": the password is everything after the name, including "
                       "`=`, quotes and `# comments`"));
    }
    passwords.entries_.push_back({std::string(name), DigestOf(password)});
    if (!taken.insert(passwords.entries_.back().digest).second) {
      return wrong("an earlier line has the same password");
    }
  }
  return passwords;
}

absl::StatusOr<Passwords> Passwords::Read(const std::string& path) {
  DOVETAIL_ASSIGN_OR_RETURN(
      std::string text,
      net::ReadSecretFile(path, "redis_password_file", "passwords"));
  absl::StatusOr<Passwords> passwords = Parse(text);
  OPENSSL_cleanse(text.data(), text.size());
  if (passwords.ok()) return passwords;
  return absl::InvalidArgumentError(absl::StrCat(
      "redis_password_file ", path, ": ", passwords.status().message()));
}

std::optional<Passwords::Entry> Passwords::Find(
    absl::string_view user, absl::string_view password) const {
  const Digest digest = DigestOf(password);
  const Entry* found = nullptr;
  for (const Entry& entry : entries_) {
    if (CRYPTO_memcmp(entry.digest.data(), digest.data(), digest.size()) == 0) {
      found = &entry;
    }
  }
  if (found == nullptr || (user != "default" && user != found->name)) {
    return std::nullopt;
  }
  return *found;
}

bool Passwords::Has(const Entry& entry) const {
  return std::ranges::count(entries_, entry) > 0;
}

void PasswordWatch::Update(Passwords& passwords,
                           absl::FunctionRef<void(absl::string_view)> log) {
  absl::StatusOr<Passwords> read = Passwords::Read(path_);
  const bool is_same = std::exchange(last_read_, read) == read;
  if (!read.ok() && !is_same) {
    log(absl::StrCat(read.status().message(),
                     "; keeping the previous passwords"));
  }
  // Read once, it may be a file that is just being written.
  if (!read.ok() || !is_same || *read == passwords) return;
  passwords = *std::move(read);
  log(absl::StrCat("reloaded ", path_, ": ", passwords.size(), " passwords"));
  for (const std::string& warning : passwords.warnings()) log(warning);
}

}  // namespace dovetail::redis
