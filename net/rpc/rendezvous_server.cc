#include "net/rpc/rendezvous_server.h"

#include <capnp/rpc-twoparty.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/message_stream.h"
#include "net/rpc/rpc_screen.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

constexpr size_t kRendezvousConnectionsMax = 512;
constexpr size_t kRendezvousFrameBytesMax = 512 << 10;
// A caller makes one call, and hangs up.
constexpr int kRendezvousFramesMax = 16;

[[noreturn]] void FailCall(const absl::Status& why) {
  kj::throwFatalException(kj::Exception(
      kj::Exception::Type::FAILED, "", 0,
      kj::heapString(why.message().data(), why.message().size())));
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"

class RendezvousService final : public wire::Rendezvous::Server {
 public:
  RendezvousService(const RendezvousServer::Backend& backend,
                    const IdentityName* caller)
      : backend_(backend) {
    if (caller != nullptr) caller_ = *caller;
  }

  DispatchCallResult dispatchCall(
      uint64_t interface, uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context)
      override {
    if (interface != capnp::typeId<wire::Rendezvous>() ||
        (caller_ && caller_->role != Role::kNode))
      FailCall(backend_.why_waiting());
    return wire::Rendezvous::Server::dispatchCall(interface, method, context);
  }

  kj::Promise<void> exchange(ExchangeContext context) override {
    const auto theirs = replica::RendezvousMessage::Decode(
        AsString(context.getParams().getMessage()));
    if (!theirs.ok()) FailCall(theirs.status());
    if (caller_ && caller_->name != theirs->sender.name)
      FailCall(absl::PermissionDeniedError(
          "the caller's certificate is that of another node"));
    context.getResults().setMessage(
        AsData(backend_.exchange(*theirs).Encode()));
    return kj::READY_NOW;
  }

 private:
  const RendezvousServer::Backend& backend_;
  std::optional<IdentityName> caller_;  // none on a plaintext connection
};

#pragma GCC diagnostic pop

}  // namespace

struct RendezvousServer::Connection {
  Connection(EventLoop& loop, Channel channel, const Backend& backend)
      : stream(
            loop, std::move(channel),
            {.frame_bytes_max = kRendezvousFrameBytesMax,
             .screen =
                 [this](capnp::MessageReader& message) {
                   return ++frames > kRendezvousFramesMax
                              ? absl::ResourceExhaustedError("too many calls")
                              : screen.Admit(message);
                 }}),
        network(stream, capnp::rpc::twoparty::Side::SERVER,
                ReaderOptionsFor(kRendezvousFrameBytesMax)),
        rpc(capnp::makeRpcServer(
            network,
            kj::heap<RendezvousService>(backend, stream.channel().peer()))),
        watch(network.onDisconnect()
                  .then([this] { is_closed = true; })
                  .eagerlyEvaluate(nullptr)) {}

  int frames = 0;
  bool is_closed = false;
  RpcScreen screen;
  SocketMessageStream stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  kj::Promise<void> watch;
};

RendezvousServer::RendezvousServer(EventLoop& loop,
                                   std::shared_ptr<Trust> trust,
                                   Backend backend)
    : loop_(loop),
      backend_(std::move(backend)),
      entrance_(loop, std::move(trust), {},
                std::bind_front(&RendezvousServer::OnChannel, this),
                [this](absl::string_view why) {
                  log_.Say("", absl::StrCat("refused a connection: ", why));
                }) {}

RendezvousServer::~RendezvousServer() = default;

absl::Status RendezvousServer::Listen(const Endpoint& endpoint) {
  DOVETAIL_ASSIGN_OR_RETURN(
      listener_, Listener::Open(loop_, endpoint,
                                std::bind_front(&Entrance::Admit, &entrance_)));
  return absl::OkStatus();
}

void RendezvousServer::OnChannel(Channel channel) {
  std::erase_if(connections_, [](const auto& it) { return it->is_closed; });
  if (connections_.size() == kRendezvousConnectionsMax)
    connections_.pop_front();
  connections_.push_back(
      std::make_unique<Connection>(loop_, std::move(channel), backend_));
}

}  // namespace dovetail::net
