#include "src/client/connection/session.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/health_codec.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/wire_data.h"
#include "replica/maybe.h"

namespace dovetail::internal {
namespace {

namespace wire = net::wire;
using Calls = wire::Dovetail;

constexpr auto kNoParameters = [](auto) {};

}  // namespace

absl::Status CheckVersions(const net::Hello& hello) {
  constexpr uint32_t oldest = net::wire::OLDEST_PROTOCOL_VERSION;
  if (hello.protocol_version >= oldest &&
      hello.oldest_protocol_version <= net::wire::PROTOCOL_VERSION) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(absl::StrCat(
      "supports protocol versions ", hello.oldest_protocol_version, " to ",
      hello.protocol_version, ", but this client supports ", oldest, " to ",
      net::wire::PROTOCOL_VERSION));
}

absl::Status StatusOfException(kj::Exception::Type type,
                               absl::string_view what) {
  what = absl::StripPrefix(what, "remote exception: ");
  if (type == kj::Exception::Type::UNIMPLEMENTED) {
    return absl::InvalidArgumentError(
        absl::StrCat("the node does not support this call: ", what));
  }
  return replica::MarkMaybe(type == kj::Exception::Type::OVERLOADED
                                ? absl::ResourceExhaustedError(what)
                                : absl::UnavailableError(absl::StrCat(
                                      "the node failed the call: ", what)));
}

Session::Session(std::unique_ptr<Connection> connection,
                 std::function<void(absl::Status)> lost)
    : connection_(std::move(connection)) {
  connection_->Start({std::move(lost),
                      [this] {
                        if (heartbeat_) heartbeat_();
                      },
                      [this] { new_login_(); }});
}

template <class Params, class Results, class T, class Encode, class Decode>
void Session::Call(Method method, Encode encode, Decode decode, Done<T> done,
                   size_t bytes) {
  connection_->Call(
      method, bytes,
      [&](capnp::AnyPointer::Builder out) { encode(out.initAs<Params>()); },
      [decode, done = std::move(done)](
          const absl::StatusOr<capnp::AnyPointer::Reader>& reply) {
        if (!reply.ok()) return done(reply.status());
        done(decode(reply->getAs<Results>()));
      });
}

template <class Request>
void Session::EncodeRing(Request& request) const {
  const replica::RingStamp named = ring_ ? ring_() : replica::RingStamp{};
  if (named.epoch != 0) net::EncodeRing(named, request.initRing());
}

void Session::OnAnswerBy(const replica::RingStamp& newer) const {
  if (newer.epoch != 0 && newer_ring_) newer_ring_(newer);
}

void Session::Hello(const std::string& client_name,
                    const std::string& session_secret, Done<net::Hello> done,
                    bool edge) {
  Call<wire::HelloRequest, wire::HelloReply>(
      Method::kHello,
      [&](auto request) {
        request.setEdge(edge);
        request.setProtocolVersion(wire::PROTOCOL_VERSION);
        request.setClient(client_name.c_str());
        request.setSessionSecret(net::AsData(session_secret));
      },
      [](auto reply) { return net::DecodeHello(reply); }, std::move(done));
}

void Session::AwaitFarewell(std::function<void()> leave) {
  connection_->Call(
      Method::kFarewell, 0,
      [](capnp::AnyPointer::Builder out) {
        out.initAs<Calls::FarewellParams>();
      },
      // An error is from a node that does not know the call.
      [leave = std::move(leave)](const auto& reply) {
        if (reply.ok()) leave();
      });
}

void Session::OnNewerRing(
    std::function<void(const replica::RingStamp&)> newer) {
  newer_ring_ = std::move(newer);
}

void Session::OnHeartbeat(std::function<void()> heard) {
  heartbeat_ = std::move(heard);
}

void Session::NameRing(std::function<replica::RingStamp()> ring) {
  ring_ = std::move(ring);
}

void Session::Execute(absl::Span<const net::ClientOperation* const> operations,
                      const replica::RequestOptions& options, size_t bytes,
                      Done<std::vector<net::ClientResult>> done) {
  Call<wire::ExecuteRequest, wire::ExecuteReply>(
      Method::kExecute,
      [&](auto request) {
        net::EncodeExecute(operations, options, request);
        EncodeRing(request);
      },
      [this](auto reply) {
        OnAnswerBy(net::NewerRingOf(reply));
        return net::DecodeResults(reply);
      },
      std::move(done), bytes);
}

void Session::List(const replica::ListRequest& request,
                   const replica::RequestOptions& options,
                   Done<replica::ListReply> done) {
  Call<wire::ListRequest, wire::ListReply>(
      Method::kList,
      [&](auto call) {
        net::EncodeList(request, options, call);
        EncodeRing(call);
      },
      [this](auto reply) {
        OnAnswerBy(net::NewerRingOf(reply));
        return net::DecodeListReply(reply);
      },
      std::move(done));
}

void Session::Rendezvous(const std::string& message, Done<std::string> done) {
  Call<wire::Rendezvous::ExchangeParams, wire::Rendezvous::ExchangeResults>(
      Method::kRendezvous,
      [&](auto request) { request.setMessage(net::AsData(message)); },
      [](auto reply) { return net::AsString(reply.getMessage()); },
      std::move(done));
}

void Session::Follow(const std::string& ask, Done<std::string> done,
                     uint8_t watch) {
  Call<Calls::FollowParams, Calls::FollowResults>(
      Method::kFollow,
      [&](auto request) {
        request.setAsk(net::AsData(ask));
        request.setJson(true);  // for nodes of 0.4.0
        request.setWatch(watch);
      },
      [](auto reply) -> absl::StatusOr<std::string> {
        if (reply.hasError()) return net::DecodeError(reply.getError());
        const auto bytes = reply.getAnswer().asChars();
        return std::string(bytes.begin(), bytes.size());
      },
      std::move(done), ask.size());
}

void Session::Status(Done<net::NodeStatus> done) {
  Call<Calls::StatusParams, Calls::StatusResults>(
      Method::kStatus, kNoParameters,
      [](auto reply) -> absl::StatusOr<net::NodeStatus> {
        if (reply.hasError()) return net::DecodeError(reply.getError());
        return net::DecodeStatus(reply.getStatus());
      },
      std::move(done));
}

void Session::Digest(uint32_t first, Done<net::NodeDigests> done) {
  Call<Calls::DigestParams, Calls::DigestResults>(
      Method::kDigest, [&](auto request) { request.setFirst(first); },
      [](auto reply) -> absl::StatusOr<net::NodeDigests> {
        if (reply.hasError()) return net::DecodeError(reply.getError());
        return net::DecodeDigests(reply.getDigests());
      },
      std::move(done));
}

void Session::Cluster(Done<net::ClusterView> done) {
  Call<Calls::ClusterParams, Calls::ClusterResults>(
      Method::kCluster, kNoParameters,
      [](auto reply) { return net::DecodeClusterView(reply.getCluster()); },
      std::move(done));
}

void Session::Admin(const net::ClusterAdmin& admin, Done<net::PlanView> done) {
  Call<wire::ClusterAdmin, wire::ClusterAdminReply>(
      Method::kClusterAdmin,
      [&](auto call) { net::EncodeClusterAdmin(admin, call); },
      net::DecodeClusterAdminReply, std::move(done));
}

void Session::Buckets(const net::BucketRequest& request,
                      Done<net::BucketPage> done) {
  Call<wire::BucketRequest, wire::BucketReply>(
      Method::kBuckets,
      [&](auto call) { net::EncodeBucketRequest(request, call); },
      net::DecodeBucketReply, std::move(done));
}

void Session::Rights(const net::RightsRequest& request,
                     Done<net::RightsRules> done) {
  Call<wire::RightsRequest, wire::RightsReply>(
      Method::kRights,
      [&](auto call) { net::EncodeRightsRequest(request, call); },
      net::DecodeRightsReply, std::move(done));
}

void Session::Backup(const std::string& name, Done<net::BackupMade> done) {
  Call<Calls::BackupParams, wire::BackupReply>(
      Method::kBackup, [&](auto call) { call.setName(name); },
      net::DecodeBackupReply, std::move(done));
}

void Session::Edges(const std::string& filter, Done<net::EdgePage> done) {
  Call<Calls::EdgesParams, wire::EdgesReply>(
      Method::kEdges, [&](auto call) { call.setFilter(net::AsText(filter)); },
      net::DecodeEdgesReply, std::move(done));
}

void Session::Inspect(const crdt::ObservedToken& token,
                      Done<replica::ObjectCopy> done) {
  Call<Calls::InspectParams, wire::InspectReply>(
      Method::kInspect,
      [&](auto call) { call.setToken(net::AsData(token.Encode())); },
      net::DecodeInspectReply, std::move(done));
}

void Session::Maintain(const net::MaintenanceRequest& request,
                       Done<net::MaintenanceReply> done) {
  Call<wire::MaintenanceRequest, wire::MaintenanceReply>(
      Method::kMaintain,
      [&](auto call) { net::EncodeMaintenanceRequest(request, call); },
      net::DecodeMaintenanceReply, std::move(done));
}

size_t Session::unfinished_bytes() const {
  return connection_->unfinished_bytes();
}

void Session::Drop(absl::Status reason) {
  connection_->Drop(std::move(reason));
}

}  // namespace dovetail::internal
