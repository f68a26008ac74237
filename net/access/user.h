// An end user, whom a verified token stands for.
#ifndef DOVETAIL_NET_ACCESS_USER_H_
#define DOVETAIL_NET_ACCESS_USER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/identity_name.h"
#include "replica/access/user_rules.h"

namespace dovetail::net {

struct User {
  IdentityName name;
  replica::Claims claims;
  absl::Time expires;
  // Whether the issuer still lists the key that signed the token. Null: always.
  std::function<bool()> is_key_listed = nullptr;
};

struct UserNumbers {
  size_t connections = 0;
  uint64_t logins_refused = 0;
  uint64_t calls_refused = 0;  // by a rate limit or the upload budget
  uint64_t membership_lookups = 0;
};

// Calls `done` once, on the loop's thread, possibly before it returns. Errors:
// Unauthenticated; Unavailable if the issuer's keys are.
using VerifyToken = std::function<void(
    std::string token, std::function<void(absl::StatusOr<User>)> done)>;

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_USER_H_
