// Logs an end user in on each new connection to a web port, and again before
// the token expires. The code above it sees only connections that are ready.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_LOGIN_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_LOGIN_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "net/identity_name.h"
#include "src/client/connection/platform.h"

namespace dovetail::internal {

// On the thread of its platform. It must outlive its connections.
class Login {
 public:
  using OnToken = std::function<void(absl::StatusOr<std::string>)>;
  // It may call back at once, or never.
  using GetToken = std::function<void(OnToken)>;

  // Without a `user`, that of the first token is the only one accepted later.
  Login(Platform& platform, GetToken get_token, net::IdentityName user = {})
      : platform_(platform),
        get_token_(std::move(get_token)),
        user_(std::move(user)) {}

  // Turns the callback of a dial into one that logs in first. It adds the
  // errors Unauthenticated, PermissionDenied (the user is denied) and
  // ResourceExhausted.
  Platform::OnDialed Before(Platform::OnDialed done);

 private:
  class UserConnection;

  Platform& platform_;
  const GetToken get_token_;
  net::IdentityName user_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_LOGIN_H_
