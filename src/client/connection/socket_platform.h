// The platform of native programs: an event loop, sockets, TLS and KJ's RPC.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_SOCKET_PLATFORM_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_SOCKET_PLATFORM_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "net/io/channel.h"
#include "net/io/event_loop.h"
#include "net/tls/tls_context.h"
#include "src/client/connection/login.h"
#include "src/client/connection/platform.h"

namespace dovetail::internal {

// How a program presents itself to nodes.
struct Introduction {
  std::shared_ptr<net::Trust> trust;  // null: connections are plain
  // Of its exactly-once session (net/tls/session_owner.h), if it is for one.
  std::string session_secret;
  // For web ports. It is read for each login.
  std::string token_file = {};
  net::IdentityName user = {};  // as for Login
};

// In the error of a plaintext connection that was closed before any reply.
inline constexpr char kMayRequireTls[] =
    "the node probably requires TLS, and no identity was given; or this "
    "account is not in its `local_group`, which is `dovetail` in the Debian "
    "package";

std::unique_ptr<Connection> NewRpcConnection(net::EventLoop& loop,
                                             net::Channel channel);
// As Platform::Dial. A null `context` connects in plaintext.
void DialNode(net::EventLoop& loop, const net::Endpoint& node,
              std::shared_ptr<const net::TlsContext> context,
              absl::Duration timeout, Platform::OnDialed done);

// The same for a web port, without the login. `context` is as for net::DialUrl.
void DialWebPort(net::EventLoop& loop, const net::Endpoint& url,
                 std::shared_ptr<const net::TlsContext> context,
                 absl::Duration timeout, Platform::OnDialed done);

// On the thread of its loop, which must outlive it.
class SocketPlatform final : public Platform {
 public:
  SocketPlatform(net::EventLoop& loop, const Introduction& who);

  replica::Now Now() override;
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;

 private:
  net::EventLoop& loop_;
  const std::shared_ptr<net::Trust> trust_;
  std::shared_ptr<const net::TlsContext> web_context_;  // from its first use
  Login login_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_SOCKET_PLATFORM_H_
