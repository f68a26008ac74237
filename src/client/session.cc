#include "src/client/session.h"

#include <capnp/rpc-twoparty.h>
#include <kj/async.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "net/io/message_stream.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/health_codec.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/wire_data.h"

namespace dovetail::internal {
namespace {

namespace wire = net::wire;

constexpr uint32_t kProtocolOfListSessions = 3;
constexpr uint32_t kProtocolOfQueries = 4;

// What Cap'n Proto reports of a call that the node did not answer in its own
// words. Except where the node does not know the method, nothing is known.
absl::Status FromException(const kj::Exception& error) {
  const std::string what = error.getDescription().cStr();
  switch (error.getType()) {
    case kj::Exception::Type::UNIMPLEMENTED:
      return absl::InvalidArgumentError(
          absl::StrCat("the node does not support this call: ", what));
    case kj::Exception::Type::OVERLOADED:
      return net::MarkMaybe(absl::ResourceExhaustedError(what));
    case kj::Exception::Type::FAILED:
      return net::MarkMaybe(absl::UnavailableError(
          absl::StrCat("the node failed the call: ",
                       absl::StripPrefix(what, "remote exception: "))));
    case kj::Exception::Type::DISCONNECTED:
      break;
  }
  return net::MarkMaybe(absl::UnavailableError(
      absl::StrCat("the node failed without responding: ", what)));
}

// Room for the request in one segment.
capnp::MessageSize SizeHint(size_t bytes) {
  constexpr size_t kWordsMax = net::kClientFrameBytesMax / 8;
  return {std::min(bytes / 8 + 32, kWordsMax), 1};
}

}  // namespace

struct Session::State final : private kj::TaskSet::ErrorHandler {
  State(net::EventLoop& loop, net::Channel channel,
        std::function<void(absl::Status)> on_lost)
      : stream(loop, std::move(channel),
               {.on_heartbeat =
                    [this] {
                      if (heartbeat) heartbeat();
                    }}),
        network(stream, capnp::rpc::twoparty::Side::CLIENT,
                net::ReaderOptionsFor(net::kClientFrameBytesMax)),
        rpc(capnp::makeRpcClient(network)),
        node(Bootstrap().castAs<wire::Dovetail>()),
        lost(std::move(on_lost)),
        tasks(*this) {
    tasks.add(network.onDisconnect().then([this] { Lose(WhyClosed()); }));
  }

  capnp::Capability::Client Bootstrap() {
    capnp::MallocMessageBuilder message;
    auto vat = message.initRoot<capnp::rpc::twoparty::VatId>();
    vat.setSide(capnp::rpc::twoparty::Side::SERVER);
    return rpc.bootstrap(vat);
  }

  // Waits for `promise`, decodes what it brings, and hands it to `done`.
  template <class T, class Response, class Decode>
  void Await(capnp::RemotePromise<Response>&& promise, Done<T> done,
             Decode decode) {
    auto shared = std::make_shared<Done<T>>(std::move(done));
    tasks.add(promise.then(
        [this, shared, decode](capnp::Response<Response>&& response) {
          if (!is_lost) (*shared)(decode(response));
        },
        [this, shared](kj::Exception&& error) {
          if (is_lost) return;
          if (error.getType() == kj::Exception::Type::DISCONNECTED) {
            return Lose(WhyClosed());
          }
          (*shared)(FromException(error));
        }));
  }

  absl::Status WhyClosed() {
    absl::Status why = stream.closed();
    why.Update(absl::UnavailableError("the node closed the connection"));
    if (protocol != 0 || stream.channel().peer() != nullptr ||
        !absl::IsUnavailable(why)) {
      return why;
    }
    return absl::UnavailableError(
        absl::StrCat(why.message(), "; ", kMayRequireTls, " (--identity)"));
  }

  void Lose(absl::Status reason) {
    if (std::exchange(is_lost, true)) return;
    lost(std::move(reason));
  }

  void taskFailed(kj::Exception&& error) override {
    Lose(absl::UnavailableError(error.getDescription().cStr()));
  }

  net::SocketMessageStream stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  wire::Dovetail::Client node;
  std::function<void(absl::Status)> lost;
  // The ring by which the node was chosen, if by any.
  template <class Request>
  void EncodeRing(Request& request) {
    const replica::RingStamp named = ring ? ring() : replica::RingStamp{};
    if (named.epoch != 0) net::EncodeRing(named, request.initRing());
  }
  void OnAnswerBy(const replica::RingStamp& newer) {
    if (newer.epoch != 0 && newer_ring) newer_ring(newer);
  }

  std::function<void(const replica::RingStamp&)> newer_ring;
  std::function<replica::RingStamp()> ring;
  std::function<void()> heartbeat;
  uint32_t protocol = 0;  // the newest that the node speaks, as it said
  bool is_lost = false;
  kj::TaskSet tasks;  // last: what it runs uses all of the above
};

Session::Session(net::EventLoop& loop, net::Channel channel,
                 std::function<void(absl::Status)> lost)
    : state_(
          std::make_unique<State>(loop, std::move(channel), std::move(lost))) {}
Session::~Session() = default;

void Session::Hello(const std::string& client_name,
                    const std::string& session_secret, Done<net::Hello> done,
                    bool edge) {
  auto request = state_->node.helloRequest();
  request.setEdge(edge);
  request.setProtocolVersion(wire::PROTOCOL_VERSION);
  request.setClient(client_name.c_str());
  request.setSessionSecret(net::AsData(session_secret));
  state_->Await<net::Hello>(
      request.send(), std::move(done),
      [state = state_.get()](wire::HelloReply::Reader reply) {
        auto hello = net::DecodeHello(reply);
        if (hello.ok()) state->protocol = hello->protocol_version;
        return hello;
      });
}

void Session::AwaitFarewell(std::function<void()> leave) {
  State* const state = state_.get();  // as in Execute
  state->tasks.add(state->node.farewellRequest().send().then(
      [state, leave = std::move(leave)](auto&&) {
        if (!state->is_lost) leave();
      },
      // A node that does not know the call; a connection that broke is heard of
      // otherwise.
      [](kj::Exception&&) {}));
}

void Session::OnNewerRing(
    std::function<void(const replica::RingStamp&)> newer) {
  state_->newer_ring = std::move(newer);
}

void Session::OnHeartbeat(std::function<void()> heard) {
  state_->heartbeat = std::move(heard);
}

void Session::NameRing(std::function<replica::RingStamp()> ring) {
  state_->ring = std::move(ring);
}

void Session::Execute(absl::Span<const net::ClientOperation* const> operations,
                      const replica::RequestOptions& options, size_t bytes,
                      Done<std::vector<net::ClientResult>> done) {
  auto request = state_->node.executeRequest(SizeHint(bytes));
  net::EncodeExecute(operations, options, request);
  state_->EncodeRing(request);
  State* const state = state_.get();  // its tasks run no longer than it lives
  state_->Await<std::vector<net::ClientResult>>(
      request.send(), std::move(done),
      [state](wire::ExecuteReply::Reader reply) {
        state->OnAnswerBy(net::NewerRingOf(reply));
        return net::DecodeResults(reply);
      });
}

void Session::List(const replica::ListRequest& request,
                   const replica::RequestOptions& options,
                   Done<replica::ListReply> done) {
  State* const state = state_.get();  // as in Execute
  const bool is_query = request.NeedsQueries();
  const uint32_t needed =
      is_query ? kProtocolOfQueries : kProtocolOfListSessions;
  if ((is_query || !request.session.empty()) && state->protocol < needed) {
    // It would ignore these.
    absl::Status why = absl::FailedPreconditionError(absl::StrCat(
        "a listing with ", is_query ? "a range or an index" : "a session",
        " requires protocol version ", needed, "; the node uses version ",
        state->protocol));
    return state->tasks.add(
        kj::evalLater([state, why = std::move(why), done = std::move(done)] {
          if (!state->is_lost) done(why);
        }));
  }
  auto call = state->node.listRequest();
  net::EncodeList(request, options, call);
  state->EncodeRing(call);
  state->Await<replica::ListReply>(call.send(), std::move(done),
                                   [state](wire::ListReply::Reader reply) {
                                     state->OnAnswerBy(net::NewerRingOf(reply));
                                     return net::DecodeListReply(reply);
                                   });
}

void Session::Rendezvous(const std::string& message, Done<std::string> done) {
  auto request = state_->node.castAs<wire::Rendezvous>().exchangeRequest();
  request.setMessage(net::AsData(message));
  state_->Await<std::string>(
      request.send(), std::move(done),
      [](wire::Rendezvous::ExchangeResults::Reader reply) {
        return net::AsString(reply.getMessage());
      });
}

void Session::Follow(const std::string& ask, Done<std::string> done) {
  auto request = state_->node.followRequest(SizeHint(ask.size()));
  request.setAsk(net::AsData(ask));
  request.setJson(true);
  state_->Await<std::string>(request.send(), std::move(done),
                             [](wire::Dovetail::FollowResults::Reader reply)
                                 -> absl::StatusOr<std::string> {
                               if (reply.hasError())
                                 return net::DecodeError(reply.getError());
                               const auto bytes = reply.getAnswer().asChars();
                               return std::string(bytes.begin(), bytes.size());
                             });
}

void Session::Status(Done<net::NodeStatus> done) {
  state_->Await<net::NodeStatus>(state_->node.statusRequest().send(),
                                 std::move(done),
                                 [](wire::Dovetail::StatusResults::Reader reply)
                                     -> absl::StatusOr<net::NodeStatus> {
                                   if (reply.hasError())
                                     return net::DecodeError(reply.getError());
                                   return net::DecodeStatus(reply.getStatus());
                                 });
}

void Session::Digest(uint32_t first, Done<net::NodeDigests> done) {
  auto request = state_->node.digestRequest();
  request.setFirst(first);
  state_->Await<net::NodeDigests>(
      request.send(), std::move(done),
      [](wire::Dovetail::DigestResults::Reader reply)
          -> absl::StatusOr<net::NodeDigests> {
        if (reply.hasError()) return net::DecodeError(reply.getError());
        return net::DecodeDigests(reply.getDigests());
      });
}

void Session::Cluster(Done<net::ClusterView> done) {
  state_->Await<net::ClusterView>(
      state_->node.clusterRequest().send(), std::move(done),
      [](wire::Dovetail::ClusterResults::Reader reply) {
        return net::DecodeClusterView(reply.getCluster());
      });
}

void Session::Admin(const net::ClusterAdmin& admin, Done<net::PlanView> done) {
  auto request = state_->node.clusterAdminRequest();
  net::EncodeClusterAdmin(admin, request);
  state_->Await<net::PlanView>(request.send(), std::move(done),
                               [](wire::ClusterAdminReply::Reader reply) {
                                 return net::DecodeClusterAdminReply(reply);
                               });
}

void Session::Buckets(const net::BucketRequest& request,
                      Done<net::BucketPage> done) {
  auto call = state_->node.bucketsRequest();
  net::EncodeBucketRequest(request, call);
  state_->Await<net::BucketPage>(call.send(), std::move(done),
                                 [](wire::BucketReply::Reader reply) {
                                   return net::DecodeBucketReply(reply);
                                 });
}

void Session::Rights(const net::RightsRequest& request,
                     Done<net::RightsRules> done) {
  auto call = state_->node.rightsRequest();
  net::EncodeRightsRequest(request, call);
  state_->Await<net::RightsRules>(call.send(), std::move(done),
                                  [](wire::RightsReply::Reader reply) {
                                    return net::DecodeRightsReply(reply);
                                  });
}

void Session::Backup(const std::string& name, Done<net::BackupMade> done) {
  auto call = state_->node.backupRequest();
  call.setName(name);
  state_->Await<net::BackupMade>(call.send(), std::move(done),
                                 [](wire::BackupReply::Reader reply) {
                                   return net::DecodeBackupReply(reply);
                                 });
}

void Session::Edges(const std::string& filter, Done<net::EdgePage> done) {
  auto call = state_->node.edgesRequest();
  call.setFilter(net::AsText(filter));
  state_->Await<net::EdgePage>(call.send(), std::move(done),
                               net::DecodeEdgesReply);
}

void Session::Inspect(const crdt::ObservedToken& token,
                      Done<replica::ObjectCopy> done) {
  auto call = state_->node.inspectRequest();
  call.setToken(net::AsData(token.Encode()));
  state_->Await<replica::ObjectCopy>(call.send(), std::move(done),
                                     net::DecodeInspectReply);
}

void Session::Maintain(const net::MaintenanceRequest& request,
                       Done<net::MaintenanceReply> done) {
  auto call = state_->node.maintainRequest();
  net::EncodeMaintenanceRequest(request, call);
  state_->Await<net::MaintenanceReply>(call.send(), std::move(done),
                                       net::DecodeMaintenanceReply);
}

size_t Session::unfinished_bytes() const {
  return state_->stream.unfinished_bytes();
}

void Session::Drop(absl::Status reason) {
  state_->stream.Close(reason);
  state_->Lose(std::move(reason));
}

}  // namespace dovetail::internal
