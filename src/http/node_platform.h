// Runs the client library on the node's own loop, and connects it to that node.
#ifndef DOVETAIL_SRC_HTTP_NODE_PLATFORM_H_
#define DOVETAIL_SRC_HTTP_NODE_PLATFORM_H_

#include <functional>
#include <memory>

#include "net/io/event_loop.h"
#include "net/rpc/local_client.h"
#include "src/client/connection/platform.h"
#include "src/client/dispatch/turn_caller.h"

namespace dovetail::http {

class NodePlatform final : public internal::Platform {
 public:
  // The references must outlive it, and it its callers.
  NodePlatform(net::EventLoop& loop, net::LocalClient& client)
      : loop_(loop), client_(client) {}

  std::unique_ptr<internal::TurnCaller> NewCaller();

  replica::Now Now() override;
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;
  // There is no network in between, so only a busy node looks like that.
  absl::Status Unreachable(absl::string_view /*why*/) override {
    return absl::DeadlineExceededError(
        "the request timed out in the node, which is busy");
  }

 private:
  net::EventLoop& loop_;
  net::LocalClient& client_;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_NODE_PLATFORM_H_
