#include "src/http/node_platform.h"

#include <kj/async.h>

#include <utility>
#include <vector>

#include "net/io/steady_now.h"
#include "net/wire/dovetail.capnp.h"

namespace dovetail::http {
namespace {

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"  // KJ's have none

class LocalConnection final : public internal::Connection,
                              private kj::TaskSet::ErrorHandler {
 public:
  explicit LocalConnection(net::LocalClient& client) : client_(client) {}
  ~LocalConnection() noexcept override {}  // NOLINT: KJ's members may throw

  void Start(Events events) override { lost_ = std::move(events.lost); }

  void Call(Method method, size_t bytes, Fill fill, OnReply done) override {
    // There is no other node to leave for.
    if (method == Method::kFarewell) return;
    auto request = client_.service().typelessRequest(
        capnp::typeId<net::wire::Dovetail>(), static_cast<uint16_t>(method),
        capnp::MessageSize{bytes / sizeof(capnp::word) + 32, 0}
#if CAPNP_VERSION_MAJOR >= 1
        ,
        {.noPromisePipelining = true}
#endif
    );
    fill(request);
    client_.OnCall(request.asReader(), method != Method::kHello);
    tasks_.add(
        request.send().then([this, done = std::move(done)](
                                capnp::Response<capnp::AnyPointer>&& response) {
          if (lost_) done(capnp::AnyPointer::Reader(response));
        }));
  }

  void Defer(std::function<void()> task) override {
    tasks_.add(kj::evalLater([this, task = std::move(task)] {
      if (lost_) task();
    }));
  }

  size_t unfinished_bytes() const override { return 0; }

  void Drop(absl::Status reason) override {
    if (lost_) std::exchange(lost_, nullptr)(std::move(reason));
  }

 private:
  void taskFailed(kj::Exception&& error) override {
    Drop(absl::UnavailableError(error.getDescription().cStr()));
  }

  net::LocalClient& client_;
  std::function<void(absl::Status)> lost_;  // null once it has run
  kj::TaskSet tasks_{*this};
};

#pragma GCC diagnostic pop

}  // namespace

std::unique_ptr<internal::TurnCaller> NodePlatform::NewCaller() {
  const ClientOptions options{.call_spacing = absl::ZeroDuration(),
                              .name = "http"};
  return std::make_unique<internal::TurnCaller>(
      *this, std::vector{net::Endpoint{"this node"}}, options,
      internal::ConnectionEvents());
}

replica::Now NodePlatform::Now() { return {net::SteadyNow(), net::WallMs()}; }

void NodePlatform::After(absl::Duration delay, std::function<void()> task) {
  if (delay <= absl::ZeroDuration()) return loop_.Defer(std::move(task));
  loop_.After(delay, std::move(task));
}

void NodePlatform::Dial(const net::Endpoint&, absl::Duration, OnDialed done) {
  loop_.Defer([this, alive = std::weak_ptr(alive_), done = std::move(done)] {
    if (!alive.expired()) done(std::make_unique<LocalConnection>(client_));
  });
}

}  // namespace dovetail::http
