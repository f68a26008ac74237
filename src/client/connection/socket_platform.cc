#include "src/client/connection/socket_platform.h"

#include <capnp/rpc-twoparty.h>
#include <kj/async.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/io/message_stream.h"
#include "net/io/steady_now.h"
#include "net/jwt.h"
#include "net/wire/dovetail.capnp.h"
#include "net/wire/frame.h"
#include "src/client/connection/session.h"

namespace dovetail::internal {
namespace {

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"  // KJ's have none

class RpcConnection final : public Connection,
                            private kj::TaskSet::ErrorHandler {
 public:
  RpcConnection(net::EventLoop& loop, net::Channel channel)
      : stream_(loop, std::move(channel),
                {.on_heartbeat = [this] { events_.heartbeat(); }}),
        network_(stream_, capnp::rpc::twoparty::Side::CLIENT,
                 net::ReaderOptionsFor(net::kClientFrameBytesMax)),
        rpc_(capnp::makeRpcClient(network_)),
        node_(Bootstrap()),
        tasks_(*this) {}
  ~RpcConnection() noexcept override {}  // NOLINT: KJ's members may throw

  void Start(Events events) override {
    events_ = std::move(events);
    tasks_.add(network_.onDisconnect().then([this] { Lose(WhyClosed()); }));
  }

  void Call(Method method, size_t bytes, Fill fill, OnReply done) override {
    auto request = NewRequest(method, bytes);
    fill(request);
    const auto shared = std::make_shared<OnReply>(std::move(done));
    tasks_.add(request.send().then(
        [this, shared](capnp::Response<capnp::AnyPointer>&& response) {
          has_replied_ = true;
          if (!is_lost_) (*shared)(capnp::AnyPointer::Reader(response));
        },
        [this, shared](kj::Exception&& error) {
          if (error.getType() == kj::Exception::Type::DISCONNECTED)
            Lose(WhyClosed());
          if (!is_lost_)
            (*shared)(StatusOfException(error.getType(),
                                        error.getDescription().cStr()));
        }));
  }

  void Defer(std::function<void()> task) override {
    tasks_.add(kj::evalLater([this, task = std::move(task)] {
      if (!is_lost_) task();
    }));
  }

  size_t unfinished_bytes() const override {
    return stream_.unfinished_bytes();
  }

  void Drop(absl::Status reason) override {
    stream_.Close(reason);
    Lose(std::move(reason));
  }

 private:
  capnp::Capability::Client Bootstrap() {
    capnp::MallocMessageBuilder message;
    auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
    vat.setSide(capnp::rpc::twoparty::Side::SERVER);
    return rpc_.bootstrap(vat);
  }

  capnp::Request<capnp::AnyPointer, capnp::AnyPointer> NewRequest(
      Method method, size_t bytes) {
    const bool is_rendezvous = method == Method::kRendezvous;
    // Room for the request in one segment.
    const capnp::MessageSize size{
        std::min(bytes / 8 + 32, net::kClientFrameBytesMax / 8), 1};
    return node_.typelessRequest(
        is_rendezvous ? capnp::typeId<net::wire::Rendezvous>()
                      : capnp::typeId<net::wire::Dovetail>(),
        is_rendezvous ? uint16_t{0} : static_cast<uint16_t>(method), size
#if CAPNP_VERSION_MAJOR >= 1
        ,
        {.noPromisePipelining = true}
#endif
    );
  }

  absl::Status WhyClosed() {
    absl::Status why = stream_.closed();
    why.Update(absl::UnavailableError("the node closed the connection"));
    if (has_replied_ || stream_.channel().peer() != nullptr ||
        stream_.channel().is_websocket() || !absl::IsUnavailable(why)) {
      return why;
    }
    return absl::UnavailableError(
        absl::StrCat(why.message(), "; ", kMayRequireTls, " (--identity)"));
  }

  void Lose(absl::Status reason) {
    if (!std::exchange(is_lost_, true)) events_.lost(std::move(reason));
  }

  void taskFailed(kj::Exception&& error) override {
    Lose(absl::UnavailableError(error.getDescription().cStr()));
  }

  Events events_{nullptr, [] {}};
  net::SocketMessageStream stream_;
  capnp::TwoPartyVatNetwork network_;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc_;
  capnp::Capability::Client node_;
  bool has_replied_ = false;
  bool is_lost_ = false;
  kj::TaskSet tasks_;  // last: what it runs uses all of the above
};

#pragma GCC diagnostic pop

}  // namespace

std::unique_ptr<Connection> NewRpcConnection(net::EventLoop& loop,
                                             net::Channel channel) {
  return std::make_unique<RpcConnection>(loop, std::move(channel));
}

void DialNode(net::EventLoop& loop, const net::Endpoint& node,
              std::shared_ptr<const net::TlsContext> context,
              absl::Duration timeout, Platform::OnDialed done) {
  net::DialChannel(
      loop, node, std::move(context), {{net::Role::kNode}, std::nullopt},
      timeout,
      [&loop, done = std::move(done)](absl::StatusOr<net::Channel> channel) {
        if (!channel.ok()) return done(channel.status());
        done(NewRpcConnection(loop, *std::move(channel)));
      });
}

void DialWebPort(net::EventLoop& loop, const net::Endpoint& url,
                 std::shared_ptr<const net::TlsContext> context,
                 absl::Duration timeout, Platform::OnDialed done) {
  const auto on_open = [&loop, done](absl::StatusOr<net::Channel> channel) {
    if (!channel.ok()) return done(channel.status());
    done(NewRpcConnection(loop, *std::move(channel)));
  };
  net::DialUrl(
      loop, url, std::move(context), timeout,
      [&loop, url, timeout, on_open](absl::StatusOr<net::Channel> channel) {
        if (!channel.ok()) return on_open(channel.status());
        net::WebSocket::Connect(loop, *std::move(channel), url, timeout,
                                on_open);
      });
}

SocketPlatform::SocketPlatform(net::EventLoop& loop, const Introduction& who)
    : loop_(loop),
      trust_(who.trust),
      login_(
          *this,
          [file = who.token_file](const Login::OnToken& done) {
            done(net::ReadJwtFile(file));
          },
          who.user) {}

replica::Now SocketPlatform::Now() { return {net::SteadyNow(), net::WallMs()}; }

void SocketPlatform::After(absl::Duration delay, std::function<void()> task) {
  loop_.After(delay, std::move(task));
}

void SocketPlatform::Dial(const net::Endpoint& node, absl::Duration timeout,
                          OnDialed done) {
  if (node.needs_tls() && web_context_ == nullptr) {
    auto context = net::TlsContext::ForWebClient();
    if (!context.ok())
      return loop_.Post(std::bind_front(std::move(done), context.status()));
    web_context_ = *std::move(context);
  }
  if (node.is_url())
    return DialWebPort(loop_, node, web_context_, timeout,
                       login_.Before(std::move(done)));
  // It may have been renewed. While its file is no good, the last one serves.
  if (trust_ != nullptr) trust_->Reload().IgnoreError();
  DialNode(loop_, node, trust_ == nullptr ? nullptr : trust_->context(),
           timeout, std::move(done));
}

}  // namespace dovetail::internal
