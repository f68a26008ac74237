#include "net/rpc/rpc_server.h"

#include <kj/async.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/access/client_share.h"
#include "net/io/entrance.h"
#include "net/io/repeated_log.h"
#include "net/io/socket.h"
#include "net/io/steady_now.h"
#include "net/rpc/client_connection.h"
#include "net/rpc/local_client.h"
#include "net/rpc/rpc_service.h"
#include "net/rpc/web_service.h"

namespace dovetail::net {
namespace {

// How often a drain looks whether it is done.
constexpr absl::Duration kDrainTick = absl::Milliseconds(5);
// Of one identity; the others are counted.
constexpr size_t kRefusalsPerSecond = 10;
constexpr size_t kChangesPerSecond = 1000;
// How often connections are looked for that may not go on, and how long such a
// one has to leave by itself: its client may have a new identity by now, and
// then loses nothing.
constexpr absl::Duration kSweepEvery = absl::Seconds(1);
constexpr absl::Duration kMemoryEvery = absl::Milliseconds(100);
constexpr std::chrono::seconds kLeaveWithin{3};

// WebSockets that have not logged in yet. For one more, the oldest is closed.
constexpr size_t kAwaitingLoginMax = 1024;
constexpr size_t kAwaitingLoginMaxWhenFull = 32;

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
        refusals_(loop, backend.log, kRefusalsPerSecond),
        changes_(loop, backend.log, kChangesPerSecond),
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
        },
        EntranceOptions{.local_group = serving_.options.local_group});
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
  size_t connections() const { return open_.by_silence.size(); }
  bool draining() const { return serving_.drains; }
  const MemoryNumbers& memory() const { return serving_.memory.numbers(); }
  const RateNumbers& rates() const { return serving_.rates.numbers(); }
  std::vector<std::string> PlainClients(size_t max) const;
  UserNumbers users() const {
    UserNumbers numbers = serving_.users;
    numbers.calls_refused += serving_.user_rates.numbers().refused;
    return numbers;
  }
  void AdmitWebSocket(Channel channel, VerifyToken verify);
  std::unique_ptr<LocalClient> NewLocalClient(Channel& channel,
                                              std::optional<User> user);
  void OnLoginRefused(Channel& channel, const absl::Status& why) {
    serving_.OnLoginRefused(channel.from(), why);
  }
  Gate GateOf(Channel& channel, const IdentityName* identity);
  ClientShares& shares() { return shares_; }
  absl::Status Admit(const ClientShare& client, Usage usage);

 private:
  using Connection = ClientConnection;

  void OnChannel(Channel channel);
  void Serve(Channel channel, std::shared_ptr<ClientShare> share,
             Connection::NewService new_service);
  absl::StatusOr<UserAccess> AdmitUser(Connection& connection, User user);
  Gate::Log AuditOf(Channel& channel, std::string topic);
  Gate GateOfUser(Channel& channel, User user);
  RequestRecorder RecorderOf(Channel& channel);
  void Refuse(absl::string_view why);
  // Closes the first connection of `by_silence` that `matches` and may be
  // closed.
  bool MakeRoom(const std::list<Connection*>& by_silence,
                absl::FunctionRef<bool(const Connection&)> matches);
  size_t client_connections() const {
    return open_.by_silence.size() - open_.awaiting_login.size() -
           serving_.users.connections;
  }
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
  // By identity. Apart, so that nobody can hide a change behind refusals.
  RepeatedLog refusals_;
  RepeatedLog changes_;
  ClientShares shares_;
  ConnectionLists open_;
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

#pragma GCC diagnostic pop

void RpcServer::Impl::Refuse(absl::string_view why) {
  log_.Say(
      "refused",
      absl::StrCat("refused a client connection: ", why, "; ",
                   client_connections(), " are open, the limit is ",
                   serving_.options.connections_max, " (connections_max)"));
}

bool RpcServer::Impl::MakeRoom(
    const std::list<Connection*>& by_silence,
    absl::FunctionRef<bool(const Connection&)> matches) {
  const auto heard_before =
      Connection::Clock::now() -
      absl::ToChronoNanoseconds(serving_.options.silence_min);
  for (Connection* connection : by_silence) {
    if (connection->heard_at > heard_before) return false;
    // An answer that was left unread for so long keeps no place.
    if (connection->owed->calls > 0 || !matches(*connection)) continue;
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
  if (client_connections() + kept >= options.connections_max &&
      !MakeRoom(open_.by_silence,
                [](const Connection& it) { return !it.is_web; })) {
    return Refuse("no free connection slots");  // closes it
  }
  Serve(std::move(channel), std::move(share), [this](Connection& it) {
    Channel& its = it.stream.channel();
    return MakeService(serving_, it.owed, it.share,
                       std::make_shared<Gate>(GateOf(its, its.peer())));
  });
}

void RpcServer::Impl::Serve(Channel channel, std::shared_ptr<ClientShare> share,
                            Connection::NewService new_service) {
  auto connection = kj::heap<Connection>(serving_, open_, std::move(channel),
                                         std::move(share), new_service);
  auto gone = connection->network.onDisconnect();
  connections_.add(gone.attach(kj::mv(connection)));
}

void RpcServer::Impl::AdmitWebSocket(Channel channel, VerifyToken verify) {
  DOVETAIL_CHECK(channel.is_websocket());
  if (serving_.drains) return;
  const size_t waiting = open_.awaiting_login.size();
  const bool is_full = serving_.user_places() + waiting >=
                       serving_.options.users.connections_max;
  if (waiting >= (is_full ? kAwaitingLoginMaxWhenFull : kAwaitingLoginMax))
    open_.awaiting_login.front()->GiveUpPlace(
        "too many connections await a login");
  Serve(std::move(channel), shares_.Of(nullptr), [&](Connection& it) {
    return MakeWebService(
        serving_, it.owed, std::move(verify),
        std::bind_front(&Impl::AdmitUser, this, std::ref(it)));
  });
}

absl::StatusOr<UserAccess> RpcServer::Impl::AdmitUser(Connection& connection,
                                                      User user) {
  if (!connection.has_place)
    return absl::UnavailableError("the login timed out");
  const UserOptions& options = serving_.options.users;
  const std::shared_ptr<ClientShare> share = shares_.Of(&user.name);
  const auto gate = std::make_shared<Gate>(
      GateOfUser(connection.stream.channel(), std::move(user)));
  DOVETAIL_RETURN_IF_ERROR(gate->CheckLogin());
  const auto own = open_.by_user.find(share.get());
  if (own != open_.by_user.end() &&
      share->connections >= options.user_connections_max &&
      !MakeRoom(own->second, [](const Connection&) { return true; })) {
    return absl::ResourceExhaustedError(
        absl::StrCat(share->who(), " already has ", share->connections,
                     " connections to this node, which is the limit "
                     "(user_connections_max)"));
  }
  if (serving_.user_places() >= options.connections_max &&
      !MakeRoom(open_.by_silence,
                [](const Connection& it) { return it.user_gate != nullptr; })) {
    return absl::ResourceExhaustedError(
        "the node has no room for more users (web_connections_max)");
  }
  connection.AssignToUser(share, gate);
  return UserAccess{share, gate};
}

std::unique_ptr<LocalClient> RpcServer::Impl::NewLocalClient(
    Channel& channel, std::optional<User> user) {
  auto share = shares_.Of(user ? &user->name : channel.peer());
  auto gate =
      user ? std::make_shared<Gate>(GateOfUser(channel, *std::move(user)))
           : std::make_shared<Gate>(GateOf(channel, channel.peer()));
  return std::make_unique<LocalClient>(serving_, std::move(share),
                                       std::move(gate), channel.from());
}

// Lines are counted by `topic`, of which there must be few.
Gate::Log RpcServer::Impl::AuditOf(Channel& channel, std::string topic) {
  return [this, where = channel.from(),
          topic = std::move(topic)](const std::string& line) {
    (line.starts_with(kRefusedLine) ? refusals_ : changes_)
        .Say(topic, absl::StrCat("audit: ", line, " (from ", where, ")"));
  };
}

Gate RpcServer::Impl::GateOf(Channel& channel, const IdentityName* identity) {
  Gate gate(identity, serving_.backend.rules,
            AuditOf(channel, identity == nullptr ? "" : ToString(*identity)));
  gate.set_recorder(RecorderOf(channel));
  return gate;
}

Gate RpcServer::Impl::GateOfUser(Channel& channel, User user) {
  Gate gate(std::move(user), serving_.backend.rules, AuditOf(channel, "users"));
  gate.set_recorder(RecorderOf(channel));
  return gate;
}

// A bucket has asked for all of its lines, so they are not counted.
RequestRecorder RpcServer::Impl::RecorderOf(Channel& channel) {
  return {serving_.backend.records,
          [this, where = channel.from()](const std::string& line) {
            serving_.backend.log(
                absl::StrCat("audit: ", line, " (from ", where, ")"));
          }};
}

absl::Status RpcServer::Impl::Admit(const ClientShare& client, Usage usage) {
  DOVETAIL_RETURN_IF_ERROR(serving_.memory.Admit(client));
  if (!serving_.rates.Limits(client)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(serving_.rates.Admit(client.who(), SteadyNow()));
  serving_.rates.Charge(client.who(), usage, SteadyNow());
  return absl::OkStatus();
}

void RpcServer::Impl::CloseWhoDoesNotEndFrames() {
  for (auto it = open_.by_silence.begin(); it != open_.by_silence.end();) {
    Connection& one = **it++;
    const size_t bytes = one.stream.unfinished_bytes();
    if (bytes == 0) continue;
    const absl::Duration waited = one.time_in_frame;
    one.time_in_frame += kSweepEvery;
    if (waited >= serving_.options.frame_timeout + absl::Seconds(bytes >> 10)) {
      one.GiveUpPlace("timed out waiting for the rest of a frame");
    }
  }
}

void RpcServer::Impl::CloseWhoLeavesTooMuch() {
  size_t left = 0;
  for (const Connection* one : open_.by_silence) left += one->LeftBytes();
  if (left <= serving_.options.unsent_bytes_max) return;
  // By client first: a little on each of many connections is much.
  std::map<const ClientShare*, size_t> by_client;
  for (const Connection* one : open_.by_silence) {
    by_client[one->share.get()] += one->LeftBytes();
  }
  const auto weight = [&](const Connection* one) {
    return std::pair(by_client[one->share.get()], one->LeftBytes());
  };
  std::vector<Connection*> order(open_.by_silence.begin(),
                                 open_.by_silence.end());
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
  for (Connection* one : open_.by_silence) {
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
  serving_.user_rates.Sweep(SteadyNow());
  serving_.uploads.Sweep(SteadyNow());
  if (trust_ != nullptr || serving_.users.connections > 0) CloseWhoMayNotGoOn();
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
  for (Connection* connection : open_.by_silence) {
    std::string& why = connection->objection;
    if (why.empty()) {
      why = connection->Objection(trust_.get(), now);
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
  for (Connection* connection : open_.by_silence) {
    Channel& channel = connection->stream.channel();
    if (connection->is_web || channel.peer() != nullptr || found.size() >= max)
      continue;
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
  if (open_.by_silence.empty() ||
      std::chrono::steady_clock::now() >= drain_deadline_) {
    return drained_();
  }
  for (Connection* connection : open_.by_silence) connection->EndIfQuiet();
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
UserNumbers RpcServer::users() const { return impl_->users(); }

void RpcServer::AdmitWebSocket(Channel channel, VerifyToken verify) {
  impl_->AdmitWebSocket(std::move(channel), std::move(verify));
}
std::unique_ptr<LocalClient> RpcServer::NewLocalClient(
    Channel& channel, std::optional<User> user) {
  return impl_->NewLocalClient(channel, std::move(user));
}
void RpcServer::OnLoginRefused(Channel& channel, const absl::Status& why) {
  impl_->OnLoginRefused(channel, why);
}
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
