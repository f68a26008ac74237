#include "net/rpc/rpc_server.h"

#include <capnp/rpc-twoparty.h>
#include <capnp/rpc.h>
#include <kj/async.h>

#include <algorithm>
#include <chrono>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/access/client_share.h"
#include "net/io/entrance.h"
#include "net/io/message_stream.h"
#include "net/io/repeated_log.h"
#include "net/io/socket.h"
#include "net/io/steady_now.h"
#include "net/rpc/rpc_screen.h"
#include "net/rpc/rpc_service.h"

namespace dovetail::net {
namespace {

// How often a drain looks whether it is done.
constexpr absl::Duration kDrainTick = absl::Milliseconds(5);
// Of one identity; the others are counted.
constexpr size_t kAuditLinesPerSecond = 10;
// How often connections are looked for that may not go on, and how long such a
// one has to leave by itself: its client may have a new identity by now, and
// then loses nothing.
constexpr absl::Duration kSweepEvery = absl::Seconds(1);
constexpr absl::Duration kMemoryEvery = absl::Milliseconds(100);
constexpr std::chrono::seconds kLeaveWithin{3};

// Places that are kept for admins and nodes where there are identities.
size_t KeptPlaces(const RpcServerOptions& options) {
  return std::min<size_t>(32, options.connections_max / 8);
}

}  // namespace

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"

class RpcServer::Impl final : private kj::TaskSet::ErrorHandler {
 public:
  Impl(EventLoop& loop, const RpcServerOptions& options, Backend backend)
      : loop_(loop),
        serving_{options,
                 backend,
                 ClientCalls(loop, backend.submit),
                 MemoryBudget(options.memory_budget_bytes, backend.memory_used),
                 ClientRates(options.identity_rate),
                 loop},
        log_(loop, backend.log),
        audit_(loop, backend.log, kAuditLinesPerSecond),
        connections_(*this) {}
  ~Impl() { listener_.reset(); }

  absl::Status Listen(const Endpoint& endpoint, std::shared_ptr<Trust> trust) {
    trust_ = trust;
    entrance_ = std::make_unique<Entrance>(
        loop_, std::move(trust), std::vector<Role>(),
        [this](Channel channel) { OnChannel(std::move(channel)); },
        [this](absl::string_view why) {
          log_.Say("entrance",
                   absl::StrCat("refused a client connection: ", why));
        });
    auto listener = Listener::Open(
        loop_, endpoint,
        [this](Socket socket) { entrance_->Admit(std::move(socket)); },
        [this](absl::string_view why) { Refuse(why); });
    if (!listener.ok()) return listener.status();
    listener_ = *std::move(listener);
    endpoint_ = listener_->endpoint();
    Sweep();
    if (serving_.memory.numbers().budget > 0) LookAtMemory();
    return absl::OkStatus();
  }
  void Drain(absl::Duration max, std::function<void()> done);
  FollowCalls& follows() { return serving_.follows; }
  void OnReplies(std::vector<replica::ClientReply> replies) {
    serving_.calls.OnReplies(std::move(replies));
  }
  const Endpoint& endpoint() const { return endpoint_; }
  size_t connections() const { return by_silence_.size(); }
  bool draining() const { return serving_.drains; }
  const MemoryNumbers& memory() const { return serving_.memory.numbers(); }
  const RateNumbers& rates() const { return serving_.rates.numbers(); }
  std::vector<std::string> PlainClients(size_t max) const;
  Gate GateOf(Channel& channel, const IdentityName* identity);
  ClientShares& shares() { return shares_; }
  absl::Status Admit(const ClientShare& client, Usage usage);

 private:
  struct Connection;

  void OnChannel(Channel channel);
  void Refuse(absl::string_view why);
  void LogClosed(absl::string_view why);
  // Closes the connection that has been silent longest, if it may be closed.
  bool MakeRoom();
  void DrainStep();
  // Once a second.
  void SendHeartbeats();
  void Sweep();
  void CloseWhoDoesNotEndFrames();
  void CloseWhoLeavesTooMuch();
  void LookAtMemory();
  void CloseWhoMayNotGoOn();
  void taskFailed(kj::Exception&& exception) override {
    log_.Say("failed", absl::StrCat("a client connection failed: ",
                                    exception.getDescription().cStr()));
  }

  EventLoop& loop_;
  Serving serving_;
  RepeatedLog log_;
  RepeatedLog audit_;  // by identity
  ClientShares shares_;
  // Those in connections_ that are open, the one silent longest first.
  std::list<Connection*> by_silence_;
  kj::TaskSet connections_;
  Endpoint endpoint_;
  std::shared_ptr<Trust> trust_;  // null: all connections are plain
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<Listener> listener_;
  // While it drains.
  std::function<void()> drained_;
  std::chrono::steady_clock::time_point drain_deadline_;
  // Last, so first to go: what a timer holds on to.
  const std::shared_ptr<Impl*> self_ = std::make_shared<Impl*>(this);
};

struct RpcServer::Impl::Connection {
  using Clock = std::chrono::steady_clock;

  Connection(Impl& impl, Channel channel, std::shared_ptr<ClientShare> its)
      : server(impl),
        share(std::move(its)),
        place(impl.by_silence_.insert(impl.by_silence_.end(), this)),
        stream(impl.loop_, std::move(channel),
               {.frame_bytes_max = kClientFrameBytesMax,
                .unsent_bytes_pause =
                    impl.serving_.options.connection_unsent_bytes_pause,
                .on_frame = [this](size_t bytes) { OnFrame(bytes); },
                .screen =
                    [this](capnp::MessageReader& message) {
                      return screen.Admit(message);
                    },
                .on_send = [this](auto segments) { screen.OnSend(segments); }}),
        network(stream, capnp::rpc::twoparty::Side::SERVER,
                ReaderOptionsFor(kClientFrameBytesMax)),
        rpc(capnp::makeRpcServer(
            network, MakeService(impl.serving_, owed, share,
                                 impl.GateOf(stream.channel(),
                                             stream.channel().peer())))) {
    ++share->connections;
    owed->address = stream.channel().from();
    rpc.setFlowLimit(impl.serving_.options.connection_in_flight_bytes_max /
                     sizeof(capnp::word));
    impl.loop_.After(
        impl.serving_.options.first_frame_timeout,
        [weak = std::weak_ptr<Connection*>(self)] {
          const auto late = weak.lock();
          if (late == nullptr || (*late)->spoke) return;
          (*late)->GiveUpPlace("timed out waiting for the first request");
        });
  }
  ~Connection() {
    // A call outlives its connection, and keeps the service until it returns.
    owed->closed = true;
    AnswerFarewell();
    --share->connections;
    if (has_place) server.by_silence_.erase(place);
    const absl::Status& why = stream.closed();
    // Broken connections are the clients' ordinary life.
    if (!why.ok() && !absl::IsUnavailable(why)) server.LogClosed(why.message());
  }
  KJ_DISALLOW_COPY(Connection);

  void OnFrame(size_t bytes) {
    owed->frame_bytes = bytes;
    spoke = true;
    sweeps_in_frame = 0;
    heard_at = Clock::now();
    if (!has_place) return;
    auto& places = server.by_silence_;
    places.splice(places.end(), places, place);
  }

  // What lies here until the client does something about it. A frame on its way
  // counts once it is slow, or memory is short.
  size_t LeftBytes() const {
    const Serving& serving = server.serving_;
    const bool frame_counts =
        serving.memory.is_short() ||
        kSweepEvery * sweeps_in_frame > serving.options.frame_timeout;
    return stream.unsent_bytes() + screen.kept_bytes() +
           (frame_counts ? stream.unfinished_bytes() : 0);
  }

  // Closing what is owed an answer could hide what became of a write.
  bool IsOwed() const { return owed->calls > 0 || stream.unsent_bytes() > 0; }

  // Its descriptor is free at once; what else there is of it goes soon.
  void GiveUpPlace(absl::string_view why) {
    if (!std::exchange(has_place, false)) return;
    server.by_silence_.erase(place);
    server.LogClosed(why);
    stream.Close(absl::UnavailableError(why));
  }

  void AnswerFarewell() {
    KJ_IF_MAYBE (farewell, owed->farewell) {
      (*farewell)->fulfill();
      owed->farewell = nullptr;
    }
  }

  // Says goodbye once nothing is owed, twice in a row: an answer may be on its
  // way from the call to the stream. Who is told to leave does so by itself.
  void EndIfQuiet() {
    AnswerFarewell();
    if (owed->leaves) return;
    const bool quiet = !IsOwed();
    if (quiet && was_quiet && !std::exchange(ended, true)) {
      end = stream.end().eagerlyEvaluate(nullptr);
    }
    was_quiet = quiet;
  }

  Impl& server;
  const std::shared_ptr<ClientShare> share;
  const std::shared_ptr<Owed> owed = std::make_shared<Owed>();
  const std::list<Connection*>::iterator place;  // in by_silence_
  bool has_place = true;
  bool spoke = false;
  size_t unfinished_at_sweep = 0;
  int sweeps_in_frame = 0;  // that found it within the same frame
  Clock::time_point heard_at = Clock::now();
  std::string objection;  // why it may not go on; empty: it may
  Clock::time_point leave_by;
  bool was_quiet = false;
  bool ended = false;
  kj::Promise<void> end = kj::READY_NOW;
  RpcScreen screen;
  SocketMessageStream stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  // Last, so first to go: what a timer holds on to.
  const std::shared_ptr<Connection*> self = std::make_shared<Connection*>(this);
};

#pragma GCC diagnostic pop

void RpcServer::Impl::LogClosed(absl::string_view why) {
  log_.Say("closed", absl::StrCat("closed a client connection: ", why));
}

void RpcServer::Impl::Refuse(absl::string_view why) {
  log_.Say(
      "refused",
      absl::StrCat("refused a client connection: ", why, "; ",
                   by_silence_.size(), " are open, the limit is ",
                   serving_.options.connections_max, " (connections_max)"));
}

bool RpcServer::Impl::MakeRoom() {
  const auto heard_before =
      Connection::Clock::now() -
      absl::ToChronoNanoseconds(serving_.options.silence_min);
  for (Connection* connection : by_silence_) {
    if (connection->heard_at > heard_before) return false;
    // An answer that was left unread for so long keeps no place.
    if (connection->owed->calls > 0) continue;
    connection->GiveUpPlace(
        "connection limit reached; evicted the longest-idle connection");
    return true;
  }
  return false;
}

void RpcServer::Impl::OnChannel(Channel channel) {
  const RpcServerOptions& options = serving_.options;
  std::shared_ptr<ClientShare> share = shares_.Of(channel.peer());
  if (!share->who().empty() &&
      share->connections >= options.identity_connections_max) {
    return log_.Say("identity",
                    absl::StrCat("refused a connection from ", share->who(),
                                 ": it already has ", share->connections,
                                 " open on this node, which is the limit "
                                 "(identity_connections_max)"));
  }
  // Who is to mend a full node gets in.
  const size_t kept =
      trust_ == nullptr || share->mends() ? 0 : KeptPlaces(options);
  if (by_silence_.size() + kept >= options.connections_max && !MakeRoom()) {
    return Refuse("no free connection slots");  // closes it
  }
  auto connection =
      kj::heap<Connection>(*this, std::move(channel), std::move(share));
  auto gone = connection->network.onDisconnect();
  connections_.add(gone.attach(kj::mv(connection)));
}

Gate RpcServer::Impl::GateOf(Channel& channel, const IdentityName* identity) {
  const std::string where = channel.from();
  // Who comes is in the hands of whoever issues identities, so that these are
  // few enough to count by.
  const std::string who = identity == nullptr ? "" : ToString(*identity);
  return Gate(identity, serving_.backend.rules,
              [this, where, who](const std::string& line) {
                if (trust_ == nullptr) return;
                audit_.Say(
                    who, absl::StrCat("audit: ", line, " (from ", where, ")"));
              });
}

absl::Status RpcServer::Impl::Admit(const ClientShare& client, Usage usage) {
  DOVETAIL_RETURN_IF_ERROR(serving_.memory.Admit(client));
  if (!serving_.rates.Limits(client)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(serving_.rates.Admit(client.who(), SteadyNow()));
  serving_.rates.Charge(client.who(), usage, SteadyNow());
  return absl::OkStatus();
}

void RpcServer::Impl::CloseWhoDoesNotEndFrames() {
  for (auto it = by_silence_.begin(); it != by_silence_.end();) {
    Connection& one = **it++;
    const size_t bytes = one.stream.unfinished_bytes();
    if (bytes == 0) continue;
    const absl::Duration waited = kSweepEvery * one.sweeps_in_frame++;
    if (waited >= serving_.options.frame_timeout + absl::Seconds(bytes >> 10)) {
      one.GiveUpPlace("timed out waiting for the rest of a frame");
    }
  }
}

void RpcServer::Impl::CloseWhoLeavesTooMuch() {
  size_t left = 0;
  for (const Connection* one : by_silence_) left += one->LeftBytes();
  if (left <= serving_.options.unsent_bytes_max) return;
  // By client first: a little on each of many connections is much.
  std::map<const ClientShare*, size_t> by_client;
  for (const Connection* one : by_silence_) {
    by_client[one->share.get()] += one->LeftBytes();
  }
  const auto weight = [&](const Connection* one) {
    return std::pair(by_client[one->share.get()], one->LeftBytes());
  };
  std::vector<Connection*> order(by_silence_.begin(), by_silence_.end());
  std::sort(order.begin(), order.end(),
            [&](auto* a, auto* b) { return weight(a) > weight(b); });
  for (Connection* one : order) {
    if (left <= serving_.options.unsent_bytes_max) return;
    left -= one->LeftBytes();
    one->GiveUpPlace("too many unread responses or unfinished frames or calls");
  }
}

// Buffers along the way hide from an edge whether its upload makes progress.
void RpcServer::Impl::SendHeartbeats() {
  std::shared_ptr<const EdgeInfo> info;
  for (Connection* one : by_silence_) {
    if (one->owed->edge_info == nullptr) continue;
    if (info == nullptr) info = serving_.backend.edge_info();
    const size_t bytes = one->stream.unfinished_bytes();
    const bool grown =
        std::exchange(one->unfinished_at_sweep, bytes) != bytes && bytes > 0;
    if (std::exchange(one->owed->edge_info, info) != info || grown) {
      one->stream.SendHeartbeat();
    }
  }
}

void RpcServer::Impl::Sweep() {
  SendHeartbeats();
  CloseWhoDoesNotEndFrames();
  CloseWhoLeavesTooMuch();
  serving_.rates.Sweep(SteadyNow());
  if (trust_ != nullptr) CloseWhoMayNotGoOn();
  loop_.After(kSweepEvery, [weak = std::weak_ptr<Impl*>(self_)] {
    if (const auto self = weak.lock()) (*self)->Sweep();
  });
}

void RpcServer::Impl::LookAtMemory() {
  std::string news = serving_.memory.Look();
  if (!news.empty()) log_.Say("memory", std::move(news));
  if (serving_.memory.is_short()) CloseWhoLeavesTooMuch();
  loop_.After(kMemoryEvery, [weak = std::weak_ptr<Impl*>(self_)] {
    if (const auto self = weak.lock()) (*self)->LookAtMemory();
  });
}

void RpcServer::Impl::CloseWhoMayNotGoOn() {
  const absl::Time now = absl::Now();
  std::vector<std::pair<Connection*, std::string>> over;
  for (Connection* connection : by_silence_) {
    std::string& why = connection->objection;
    if (why.empty()) {
      why = connection->stream.channel().Objection(*trust_, now);
      connection->leave_by = Connection::Clock::now() + kLeaveWithin;
    }
    if (why.empty()) continue;
    connection->EndIfQuiet();
    if (Connection::Clock::now() >= connection->leave_by) {
      over.emplace_back(connection, why);
    }
  }
  for (const auto& [connection, why] : over) connection->GiveUpPlace(why);
}

std::vector<std::string> RpcServer::Impl::PlainClients(size_t max) const {
  std::vector<std::string> found;
  if (trust_ == nullptr) return found;
  for (Connection* connection : by_silence_) {
    Channel& channel = connection->stream.channel();
    if (channel.peer() != nullptr || found.size() >= max) continue;
    const std::string from = channel.from();
    if (from.empty()) continue;
    found.push_back(
        absl::StrCat(from, " (", Shown(connection->owed->client), ")"));
  }
  return found;
}

void RpcServer::Impl::Drain(absl::Duration max, std::function<void()> done) {
  DOVETAIL_CHECK(!drained_ && done);
  listener_.reset();
  entrance_.reset();
  drained_ = std::move(done);
  serving_.drains = true;
  serving_.follows.FailAll(Stopping());
  drain_deadline_ =
      std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(max);
  DrainStep();
}

void RpcServer::Impl::DrainStep() {
  if (by_silence_.empty() ||
      std::chrono::steady_clock::now() >= drain_deadline_) {
    return drained_();
  }
  for (Connection* connection : by_silence_) connection->EndIfQuiet();
  loop_.After(kDrainTick, [weak = std::weak_ptr<Impl*>(self_)] {
    if (const auto self = weak.lock()) (*self)->DrainStep();
  });
}

absl::StatusOr<std::unique_ptr<RpcServer>> RpcServer::Open(
    EventLoop& loop, const Endpoint& endpoint, const RpcServerOptions& options,
    Backend backend, std::shared_ptr<Trust> trust) {
  auto impl = std::make_unique<Impl>(loop, options, std::move(backend));
  const absl::Status listening = impl->Listen(endpoint, std::move(trust));
  if (!listening.ok()) return listening;
  return std::unique_ptr<RpcServer>(new RpcServer(std::move(impl)));
}

RpcServer::RpcServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
RpcServer::~RpcServer() = default;

void RpcServer::Drain(absl::Duration max, std::function<void()> done) {
  impl_->Drain(max, std::move(done));
}
void RpcServer::OnFollowReplies(std::vector<replica::FollowReply> replies) {
  impl_->follows().OnReplies(std::move(replies));
}
void RpcServer::OnReplies(std::vector<replica::ClientReply> replies) {
  impl_->OnReplies(std::move(replies));
}
const Endpoint& RpcServer::endpoint() const { return impl_->endpoint(); }
std::vector<std::string> RpcServer::PlainClients(size_t max) const {
  return impl_->PlainClients(max);
}
bool RpcServer::draining() const { return impl_->draining(); }
size_t RpcServer::connections() const { return impl_->connections(); }
const MemoryNumbers& RpcServer::memory() const { return impl_->memory(); }
const RateNumbers& RpcServer::rates() const { return impl_->rates(); }

Gate RpcServer::GateOf(Channel& channel, const IdentityName* who) {
  return impl_->GateOf(channel, who);
}
std::shared_ptr<ClientShare> RpcServer::ShareOf(const IdentityName* who) {
  return impl_->shares().Of(who);
}
absl::Status RpcServer::Admit(const ClientShare& client, Usage usage) {
  return impl_->Admit(client, usage);
}

}  // namespace dovetail::net
