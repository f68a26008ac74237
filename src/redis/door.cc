#include "src/redis/door.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/random/random.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/io/channel.h"
#include "net/io/entrance.h"
#include "net/io/repeated_log.h"
#include "net/io/socket.h"
#include "net/io/steady_now.h"
#include "net/peer/peer_link.h"
#include "replica/splitmix.h"
#include "src/redis/cluster_cache.h"
#include "src/redis/commands/call.h"
#include "src/redis/identities.h"
#include "src/redis/key_counter.h"
#include "src/redis/logins.h"
#include "src/redis/peer_queries.h"
#include "src/redis/session.h"

namespace dovetail::redis {
namespace {

using boost::system::error_code;

constexpr size_t kReadBytes = 16 << 10;
constexpr absl::Duration kSweepEvery = absl::Seconds(1);
// Closing a socket with unread bytes resets it, and may cost the client its
// last answers. So it is read from until the client closes, or for so long.
constexpr absl::Duration kLinger = absl::Seconds(1);
// Of a *stranger*, who has yet to give a password.
constexpr size_t kStrangerBytesMax = 4 << 10;
constexpr absl::Duration kStrangerStaysMax = absl::Seconds(10);

void RefuseAsFull(net::Channel channel) {
  static constexpr std::string_view kFull =
      "-ERR max number of clients reached\r\n";
  const auto kept = std::make_shared<net::Channel>(std::move(channel));
  kept->Write(boost::asio::buffer(kFull),
              [kept](const error_code&, size_t) { kept->Close(); });
}

}  // namespace

class Door::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(net::EventLoop& loop, net::Node& node, DoorOptions options)
      : loop_(loop),
        node_(node),
        options_(std::move(options)),
        log_(loop, options_.log) {}

  absl::Status Listen();
  void Drain(absl::Duration max, std::function<void()> done);
  void Close();
  const net::Endpoint& endpoint() const { return endpoint_; }
  const Warnings& warnings() const { return warnings_; }

 private:
  class Connection;

  struct Port {
    std::unique_ptr<net::Entrance> entrance;
    std::unique_ptr<net::Listener> listener;
  };

  absl::Status OpenPort(const net::Endpoint& endpoint, bool of_cluster);
  void OnChannel(net::Channel channel, bool of_cluster);
  // Closes its socket, and removes it once its writes have ended.
  void Drop(uint64_t connection);
  void Remove(uint64_t connection);
  void ShedLargest();
  void Sweep();
  void EndDrain();

  net::EventLoop& loop_;
  net::Node& node_;
  const DoorOptions options_;
  net::RepeatedLog log_;
  const absl::Duration opened_ = net::SteadyNow();
  absl::BitGen random_;
  net::Endpoint endpoint_;
  std::vector<Port> ports_;
  Logins logins_{options_, log_};
  ClusterCache cache_{node_, options_};
  Warnings warnings_{options_.warn};
  Channels channels_;
  Identities identities_{loop_, node_};
  PeerQueries queries_{loop_, node_, channels_, identities_};
  KeyCounter key_counter_{loop_, node_, options_};
  Totals totals_;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_;
  std::set<uint64_t> strangers_;
  size_t bytes_ = 0;  // of all connections
  std::function<void()> drained_;
};

// Once it is closed it does not touch the door, which may have gone.
class Door::Impl::Connection final
    : public Backend,
      public std::enable_shared_from_this<Connection> {
 public:
  Connection(Impl& door, uint64_t number, net::Channel channel, bool of_cluster)
      : door_(door),
        number_(number),
        channel_(std::move(channel)),
        of_cluster_(of_cluster),
        chance_(door.random_()) {
    error_code gone;
    const auto from = channel_.socket().remote_endpoint(gone);
    address_ = ToString(net::Endpoint{from.address().to_string(), from.port()});
  }

  // `who`: null if it is plain, and needs no password. Returns why not; then it
  // stays a stranger.
  std::string Become(const net::IdentityName* who);
  // Why it may not go on; empty: it may.
  std::string Objection(absl::Time now);
  void WorkInTurn() {
    InTurn([this] { Work(); });
  }
  void Stop() {
    session_.Stop();
    WorkSoon();
  }
  // Returns whether it has writes to finish.
  bool Abandon() {
    abandoned_ = true;
    session_.Abandon();
    channel_.Close();
    std::string().swap(unsent_);
    Recount();
    WorkSoon();
    return session_.has_unfinished_writes();
  }
  void Close() {
    closed_ = abandoned_ = true;
    session_.Close();
    if (share_ != nullptr) --share_->connections;
    door_.bytes_ -= bytes_;
    channel_.Close();
  }
  net::Channel& channel() { return channel_; }
  const net::ClientShare* share() const { return share_.get(); }
  // What dropping it would free, sooner or later.
  size_t bytes() const { return abandoned_ ? 0 : bytes_; }

 private:
  absl::Status CheckEnabled() const override { return port().CheckEnabled(); }
  bool KeepsReceipts() const override { return door_.options_.receipts; }
  replica::PartitionId PartitionOf(absl::string_view key) const override {
    return port().PartitionOf(key);
  }
  void Submit(std::vector<net::CommandPort::Run> runs) override {
    for (net::CommandPort::Run& run : runs) {
      run.done = WhileOpen(std::move(run.done));
    }
    port().Submit(std::move(runs), source_);
  }
  void List(net::Allowed<net::ListCall> call,
            net::CommandPort::OnListing done) override {
    port().List(std::move(call), source_, WhileOpen(std::move(done)));
  }
  absl::Status Admit(net::Usage usage) override {
    return door_.node_.clients().Admit(*share_, usage);
  }
  net::Gate& gate() override { return gate_.value(); }
  Commons& commons() override { return *commons_; }
  Channels& channels() override { return door_.channels_; }
  void PassOn(const net::Publication& publication) override {
    door_.node_.peers().Publish(publication);
  }
  bool AskPeers(const Words& query, const OnReplies& done) override {
    return !of_cluster_ && door_.queries_.Ask(query, WhileOpen(done));
  }
  void CountCommand() override { ++door_.totals_.commands; }
  absl::Duration Now() const override { return net::SteadyNow(); }
  void CountOutcome(replica::RequestKind kind, absl::StatusCode outcome,
                    absl::Duration took) override {
    port().outcomes().Count(kind, {}, outcome, took);
  }
  Totals totals() const override { return door_.totals_; }
  KeyCounts CountKeys() override {
    return door_.key_counter_.Estimate(of_cluster_);
  }
  void Wake() override { WorkSoon(); }
  bool IsSpent() const override { return loop_share_->IsSpent(); }
  void After(absl::Duration pause, std::function<void()> task) override {
    door_.loop_.After(pause, WhileOpen(std::move(task)));
  }
  uint64_t Draw() override { return chance_.Next(); }
  Facts facts() const override {
    return {number_,
            door_.connections_.size(),
            door_.identities_.CountBlocked(),
            door_.endpoint_.port,
            net::SteadyNow() - door_.opened_,
            absl::Now(),
            door_.options_.version,
            door_.options_.may_flush,
            door_.node_.cluster().cluster().ring().replicas(),
            door_.node_.cluster().cluster().ring().partitions()};
  }
  std::shared_ptr<const SlotMap> slots() override {
    return of_cluster_ ? door_.cache_.Slots() : nullptr;
  }
  bool NeedsPassword() const override { return !gate_ || logged_out_; }
  void LogOut() override { logged_out_ = password_.has_value(); }
  void Warn(Warning warning) override {
    door_.warnings_.Add(warning, address_, net::SteadyNow());
  }
  size_t ValueBytesMax(const std::string& bucket) const override {
    return door_.cache_.ValueBytesMax(bucket);
  }
  absl::Status LogIn(const std::string& user,
                     const std::string& password) override;
  void ForEachConnection(Visit visit) override {
    for (const auto& [number, one] : door_.connections_) {
      // Not by their shares: each plain connection has its own.
      if (one->commons_ != commons_) continue;
      visit(number, one->address_, one->session_);
    }
  }

  net::CommandPort& port() const { return door_.node_.commands(); }
  // All that may take long runs by this.
  template <class Task>
  void InTurn(Task task) {
    if (closed_) return;
    loop_share_->Run(
        [weak = weak_from_this(), task = std::move(task)]() mutable {
          const std::shared_ptr<Connection> self = weak.lock();
          if (self != nullptr && !self->closed_) task();
        });
  }
  // The result is called once.
  template <class... Args>
  std::function<void(Args...)> WhileOpen(std::function<void(Args...)> task) {
    return [weak = weak_from_this(),
            task = std::move(task)](Args... args) mutable {
      const std::shared_ptr<Connection> self = weak.lock();
      if (self == nullptr) return;
      self->InTurn([it = self.get(), task = std::move(task),
                    ... args = std::move(args)]() mutable {
        task(std::move(args)...);
        it->WorkSoon();
      });
    };
  }
  void Work();
  // Once for all answers of a turn, so that they leave in one piece.
  void WorkSoon();
  void Recount();
  void Read();
  void OnRead(const error_code& error, size_t bytes);
  void Write();

  Impl& door_;
  const uint64_t number_;
  net::Channel channel_;
  const bool of_cluster_;
  const absl::Duration came_ = net::SteadyNow();
  std::string address_;
  // Its own, unless it has an identity.
  std::shared_ptr<LoopShare> loop_share_ = door_.identities_.NewLoopShare();
  // Once it is known who it is.
  std::shared_ptr<net::ClientShare> share_;
  uint64_t source_ = 0;
  std::shared_ptr<Commons> commons_;
  std::optional<net::Gate> gate_;
  std::optional<Passwords::Entry> password_;  // if it is known by one
  size_t bytes_read_ = 0;
  replica::SplitMix chance_;
  Session session_{*this};
  std::vector<char> chunk_ = std::vector<char>(kReadBytes);
  std::optional<RespParser> lent_;  // the I/O thread's during a read
  std::string sending_;
  std::string unsent_;
  size_t bytes_ = 0;  // as the door has counted them
  bool reads_ = false;
  bool will_work_ = false;
  bool heard_end_ = false;
  bool lingers_ = false;
  bool logged_out_ = false;
  bool abandoned_ = false;  // its socket is closed
  bool closed_ = false;
};

std::string Door::Impl::Connection::Become(const net::IdentityName* who) {
  std::shared_ptr<net::ClientShare> share = door_.node_.clients().ShareOf(who);
  if (!share->who().empty() &&
      share->connections >= door_.options_.identity_connections_max) {
    const std::string why =
        absl::StrCat(share->who(), " has ", share->connections,
                     " connections to this node, which is the limit "
                     "(identity_connections_max)");
    door_.log_.Say("identity", "refused a Redis client: " + why);
    return why;
  }
  share_ = std::move(share);
  ++share_->connections;
  source_ = share_->NewSource();
  commons_ = door_.identities_.CommonsOf(*share_);
  if (who != nullptr) loop_share_ = commons_->loop_share;
  gate_.emplace(door_.node_.clients().GateOf(channel_, who));
  door_.strangers_.erase(number_);
  return "";
}

absl::Status Door::Impl::Connection::LogIn(const std::string& user,
                                           const std::string& password) {
  DOVETAIL_ASSIGN_OR_RETURN(Passwords::Entry entry,
                            door_.logins_.Check(user, password, address_));
  const net::IdentityName who = door_.logins_.IdentityOf(entry);
  if (share_ != nullptr && share_->who() != ToString(who)) {
    return Refusal(absl::StrCat("ERR this connection is authenticated as ",
                                share_->who(), "; reconnect to switch users"));
  }
  const std::string full = share_ == nullptr ? Become(&who) : "";
  if (!full.empty()) return Refusal("ERR " + full);
  if (channel_.peer() == nullptr) password_ = std::move(entry);
  logged_out_ = false;
  return absl::OkStatus();
}

std::string Door::Impl::Connection::Objection(absl::Time now) {
  if (abandoned_) return "";
  if (!gate_ && net::SteadyNow() > came_ + kStrangerStaysMax) {
    return absl::StrCat(address_, " did not authenticate in time");
  }
  std::string why = password_ ? door_.logins_.Objection(*password_) : "";
  if (!why.empty()) return why;
  const net::Trust* const trust = door_.options_.trust.get();
  return trust == nullptr ? "" : channel_.Objection(*trust, now);
}

void Door::Impl::Connection::WorkSoon() {
  if (std::exchange(will_work_, true)) return;
  door_.loop_.Post([self = shared_from_this()] {
    self->InTurn([it = self.get()] {
      it->will_work_ = false;
      it->Work();
    });
  });
}

void Door::Impl::Connection::Work() {
  if (abandoned_) {
    std::string discarded;
    session_.Work(discarded, 0);
    if (!discarded.empty()) WorkSoon();  // they counted as unread
    return session_.has_unfinished_writes() ? Recount() : door_.Remove(number_);
  }
  session_.Work(unsent_, sending_.size());
  if (session_.dropped()) {
    door_.log_.Say(
        "subscriber",
        absl::StrCat("disconnected a subscriber from ", channel_.from(),
                     ": messages arrive faster than it reads them, or faster "
                     "than its patterns can be matched"));
    return door_.Drop(number_);
  }
  if (!gate_ && bytes_read_ > kStrangerBytesMax && !lingers_) {
    session_.EndOfInput();  // it is told what it lacks
  }
  if (sending_.empty() && !unsent_.empty()) Write();
  if (session_.over() && sending_.empty()) {
    if (heard_end_) return door_.Drop(number_);
    if (!std::exchange(lingers_, true)) {
      channel_.EndWriting();
      After(kLinger, [this] { heard_end_ = true; });
    }
  }
  if (!reads_ && (session_.wants_bytes() || lingers_)) Read();
  Recount();
  door_.ShedLargest();
}

void Door::Impl::Connection::Recount() {
  door_.bytes_ -= bytes_;
  bytes_ = session_.bytes() + sending_.size() + unsent_.size();
  door_.bytes_ += bytes_;
}

void Door::Impl::Connection::Read() {
  reads_ = true;
  auto on_read = std::bind_front(&Connection::OnRead, shared_from_this());
  if (channel_.offloaded() && !lingers_) lent_ = session_.LendParser();
  if (!lent_)
    return channel_.ReadSome(boost::asio::buffer(chunk_), std::move(on_read));
  const auto parse = [this](size_t bytes) {
    lent_->Feed({chunk_.data(), bytes});
    lent_->ParseAhead();
  };
  channel_.ReadAndDecode(boost::asio::buffer(chunk_), parse,
                         std::move(on_read));
}

void Door::Impl::Connection::OnRead(const error_code& error, size_t bytes) {
  if (abandoned_) return;
  reads_ = false;
  if (error) {
    heard_end_ = true;
    session_.EndOfInput();
  } else if (!lingers_) {
    bytes_read_ += bytes;
    door_.totals_.input_bytes += bytes;
    lent_ ? session_.ReturnParser(*std::move(lent_))
          : session_.Feed({chunk_.data(), bytes});
  }
  lent_.reset();
  WorkInTurn();
}

void Door::Impl::Connection::Write() {
  sending_ = std::exchange(unsent_, {});
  door_.totals_.output_bytes += sending_.size();
  channel_.Write(boost::asio::buffer(sending_),
                 [self = shared_from_this()](const error_code& error, size_t) {
                   if (self->abandoned_) return;
                   if (error) return self->door_.Drop(self->number_);
                   std::string().swap(self->sending_);
                   self->WorkInTurn();
                 });
}

absl::Status Door::Impl::OpenPort(const net::Endpoint& endpoint,
                                  bool of_cluster) {
  const auto refuse = [this](absl::string_view why) {
    log_.Say("entrance", absl::StrCat("refused a Redis client: ", why));
  };
  Port& port = ports_.emplace_back();
  port.entrance = std::make_unique<net::Entrance>(
      loop_, options_.trust, std::vector<net::Role>(),
      [this, of_cluster](net::Channel channel) {
        OnChannel(std::move(channel), of_cluster);
      },
      refuse,
      net::EntranceOptions{.or_nobody = logins_.enabled(),
                           .local_group = options_.local_group});
  DOVETAIL_ASSIGN_OR_RETURN(
      port.listener, net::Listener::Open(
                         loop_, endpoint,
                         [&entrance = *port.entrance](net::Socket socket) {
                           entrance.Admit(std::move(socket));
                         },
                         refuse));
  return absl::OkStatus();
}

absl::Status Door::Impl::Listen() {
  DOVETAIL_RETURN_IF_ERROR(logins_.Load());
  DOVETAIL_RETURN_IF_ERROR(OpenPort(options_.listen, /*of_cluster=*/false));
  endpoint_ = ports_.front().listener->endpoint();
  if (options_.cluster_listen) {
    DOVETAIL_RETURN_IF_ERROR(
        OpenPort(*options_.cluster_listen, /*of_cluster=*/true));
  }
  node_.peers().OnPublication(
      [weak = weak_from_this()](const net::Publication& publication) {
        if (const auto self = weak.lock())
          self->channels_.DeliverOfPeer(publication);
      });
  Sweep();
  return absl::OkStatus();
}

void Door::Impl::OnChannel(net::Channel channel, bool of_cluster) {
  if (connections_.size() >= options_.connections_max) {
    log_.Say("full",
             absl::StrCat("refused a Redis client: ", connections_.size(),
                          " clients are connected, which is the limit"));
    // Who has no password keeps nobody out.
    if (strangers_.empty()) return RefuseAsFull(std::move(channel));
    Drop(*strangers_.begin());
  }
  const uint64_t number = ++totals_.connections;
  const auto connection = std::make_shared<Connection>(
      *this, number, std::move(channel), of_cluster);
  const net::IdentityName* const proved = connection->channel().peer();
  if (logins_.enabled() && proved == nullptr) {
    strangers_.insert(number);
  } else if (!connection->Become(proved).empty()) {
    return RefuseAsFull(std::move(connection->channel()));
  }
  connection->channel().Offload(loop_);
  connections_.emplace(number, connection);
  connection->WorkInTurn();
}

void Door::Impl::Drop(uint64_t connection) {
  if (!connections_.at(connection)->Abandon()) Remove(connection);
}

void Door::Impl::Remove(uint64_t connection) {
  strangers_.erase(connection);
  connections_.extract(connection).mapped()->Close();
  if (connections_.empty()) EndDrain();
}

void Door::Impl::ShedLargest() {
  while (bytes_ > options_.bytes_max) {
    std::map<const net::ClientShare*, size_t> by_client;
    size_t connected = 0;
    for (const auto& [number, one] : connections_) {
      by_client[one->share()] += one->bytes();
      connected += one->bytes();
    }
    const auto largest =
        std::ranges::max_element(connections_, {}, [&](const auto& one) {
          return std::pair(by_client[one.second->share()], one.second->bytes());
        });
    // The rest are writes of closed connections, which may take as much again.
    const size_t most = options_.bytes_max;
    const bool modest =
        by_client[largest->second->share()] <= most / options_.connections_max;
    if (modest || (connected <= most && bytes_ <= 2 * most)) return;
    log_.Say("memory",
             absl::StrCat("disconnected a Redis client from ",
                          largest->second->channel().from(), ": it held ",
                          largest->second->bytes(),
                          " bytes of commands and unread replies; the limit ",
                          "across all clients is ", options_.bytes_max));
    Drop(largest->first);
  }
}

void Door::Impl::Sweep() {
  channels_.NextSecond();
  if (options_.memory_used) totals_.memory_bytes = options_.memory_used();
  identities_.Sweep(net::SteadyNow() - opened_);
  const absl::Time now = absl::Now();
  logins_.Update();
  for (auto it = connections_.begin(); it != connections_.end();) {
    const auto& [number, connection] = *it++;
    const std::string why = connection->Objection(now);
    if (why.empty()) continue;
    log_.Say("closed", absl::StrCat("disconnected a Redis client: ", why));
    Drop(number);
  }
  loop_.After(kSweepEvery, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Sweep();
  });
}

void Door::Impl::Drain(absl::Duration max, std::function<void()> done) {
  ports_.clear();
  drained_ = std::move(done);
  for (const auto& [number, connection] : connections_) connection->Stop();
  loop_.After(connections_.empty() ? absl::ZeroDuration() : max,
              [weak = weak_from_this()] {
                if (const auto self = weak.lock()) self->EndDrain();
              });
}

void Door::Impl::EndDrain() {
  if (drained_) std::exchange(drained_, nullptr)();
}

void Door::Impl::Close() {
  ports_.clear();
  drained_ = nullptr;
  while (!connections_.empty()) Remove(connections_.begin()->first);
}

absl::StatusOr<std::unique_ptr<Door>> Door::Open(net::EventLoop& loop,
                                                 net::Node& node,
                                                 DoorOptions options) {
  auto impl = std::make_shared<Impl>(loop, node, std::move(options));
  DOVETAIL_RETURN_IF_ERROR(impl->Listen());
  return std::unique_ptr<Door>(new Door(std::move(impl)));
}

Door::Door(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Door::~Door() { impl_->Close(); }
void Door::Drain(absl::Duration max, std::function<void()> done) {
  impl_->Drain(max, std::move(done));
}
const net::Endpoint& Door::endpoint() const { return impl_->endpoint(); }
const Warnings& Door::warnings() const { return impl_->warnings(); }

}  // namespace dovetail::redis
