#include "src/redis/door.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <map>
#include <utility>
#include <vector>

#include "absl/random/random.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/channel.h"
#include "net/entrance.h"
#include "net/peer_link.h"
#include "net/repeated_log.h"
#include "net/socket.h"
#include "net/steady_now.h"
#include "replica/splitmix.h"
#include "src/redis/session.h"

namespace dovetail::redis {
namespace {

using boost::system::error_code;

constexpr size_t kReadBytes = 16 << 10;
constexpr absl::Duration kSweepEvery = absl::Seconds(1);
// Closing a socket with unread bytes resets it, and may cost the client its
// last answers. So it is read from until the client closes, or for so long.
constexpr absl::Duration kLinger = absl::Seconds(1);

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

 private:
  class Connection;

  void OnChannel(net::Channel channel);
  void Drop(uint64_t connection);
  std::shared_ptr<Commons> CommonsOf(net::ClientShare& share);
  size_t CountBlocked() const;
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
  std::unique_ptr<net::Entrance> entrance_;
  std::unique_ptr<net::Listener> listener_;
  Channels channels_;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_;
  uint64_t next_connection_ = 1;
  size_t bytes_ = 0;  // of all connections
  std::map<std::string, std::shared_ptr<Commons>> commons_;  // by identity
  std::function<void()> drained_;
};

// Once it is closed it does not touch the door, which may have gone.
class Door::Impl::Connection final
    : public Backend,
      public std::enable_shared_from_this<Connection> {
 public:
  Connection(Impl& door, uint64_t number, net::Channel channel,
             std::shared_ptr<net::ClientShare> share)
      : door_(door),
        number_(number),
        channel_(std::move(channel)),
        share_(std::move(share)),
        source_(share_->NewSource()),
        commons_(door.CommonsOf(*share_)),
        gate_(door.node_.clients().GateOf(channel_)),
        chance_(door.random_()) {
    ++share_->connections;
  }

  void Work();
  void Stop() {
    session_.Stop();
    WorkSoon();
  }
  void Close() {
    closed_ = true;
    session_.Close();
    --share_->connections;
    door_.bytes_ -= bytes_;
    channel_.Close();
  }
  net::Channel& channel() { return channel_; }
  const net::ClientShare* share() const { return share_.get(); }
  size_t bytes() const { return bytes_; }

 private:
  bool IsOpen() const override { return port().is_open(); }
  bool HasLists() const override { return port().has_lists(); }
  bool KeepsReceipts() const override {
    return door_.options_.receipts && HasLists();
  }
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
  net::Gate& gate() override { return gate_; }
  Commons& commons() override { return *commons_; }
  Channels& channels() override { return door_.channels_; }
  void PassOn(const net::Publication& publication) override {
    door_.node_.peers().Publish(publication);
  }
  void Wake() override { WorkSoon(); }
  void After(absl::Duration pause, std::function<void()> task) override {
    door_.loop_.After(pause, WhileOpen(std::move(task)));
  }
  uint64_t Draw() override { return chance_.Next(); }
  Facts facts() const override {
    return {number_,
            door_.connections_.size(),
            door_.CountBlocked(),
            door_.endpoint_.port,
            net::SteadyNow() - door_.opened_,
            absl::Now(),
            door_.options_.version,
            door_.options_.may_flush};
  }

  net::CommandPort& port() const { return door_.node_.commands(); }
  template <class... Args>
  std::function<void(Args...)> WhileOpen(std::function<void(Args...)> task) {
    return [weak = weak_from_this(), task = std::move(task)](Args... args) {
      const std::shared_ptr<Connection> self = weak.lock();
      if (self == nullptr || self->closed_) return;
      task(std::move(args)...);
      self->WorkSoon();
    };
  }
  // Once for all answers of a turn, so that they leave in one piece.
  void WorkSoon();
  void Read();
  void Write();

  Impl& door_;
  const uint64_t number_;
  net::Channel channel_;
  const std::shared_ptr<net::ClientShare> share_;
  const uint64_t source_;
  const std::shared_ptr<Commons> commons_;
  net::Gate gate_;
  replica::SplitMix chance_;
  Session session_{*this};
  std::vector<char> chunk_ = std::vector<char>(kReadBytes);
  std::string sending_;
  std::string unsent_;
  size_t bytes_ = 0;  // as the door has counted them
  bool reads_ = false;
  bool will_work_ = false;
  bool heard_end_ = false;
  bool lingers_ = false;
  bool closed_ = false;
};

void Door::Impl::Connection::WorkSoon() {
  if (std::exchange(will_work_, true)) return;
  door_.loop_.Post([self = shared_from_this()] {
    self->will_work_ = false;
    if (!self->closed_) self->Work();
  });
}

void Door::Impl::Connection::Work() {
  session_.Work(unsent_, sending_.size());
  if (session_.dropped()) {
    door_.log_.Say(
        "subscriber",
        absl::StrCat("closed a subscriber from ", channel_.from(),
                     ": it does not read its messages as fast as they come"));
    return door_.Drop(number_);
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
  door_.bytes_ -= bytes_;
  bytes_ = session_.bytes() + sending_.size() + unsent_.size();
  door_.bytes_ += bytes_;
  door_.ShedLargest();
}

void Door::Impl::Connection::Read() {
  reads_ = true;
  channel_.ReadSome(
      boost::asio::buffer(chunk_),
      [self = shared_from_this()](const error_code& error, size_t bytes) {
        if (self->closed_) return;
        self->reads_ = false;
        if (error) {
          self->heard_end_ = true;
          self->session_.EndOfInput();
        } else if (!self->lingers_) {
          self->session_.Feed({self->chunk_.data(), bytes});
        }
        self->Work();
      });
}

void Door::Impl::Connection::Write() {
  sending_ = std::exchange(unsent_, {});
  channel_.Write(boost::asio::buffer(sending_),
                 [self = shared_from_this()](const error_code& error, size_t) {
                   if (self->closed_) return;
                   if (error) return self->door_.Drop(self->number_);
                   std::string().swap(self->sending_);
                   self->Work();
                 });
}

absl::Status Door::Impl::Listen() {
  const auto refuse = [this](absl::string_view why) {
    log_.Say("entrance", absl::StrCat("refused a client of Redis: ", why));
  };
  entrance_ = std::make_unique<net::Entrance>(
      loop_, options_.trust, std::vector<net::Role>(),
      [this](net::Channel channel) { OnChannel(std::move(channel)); }, refuse);
  DOVETAIL_ASSIGN_OR_RETURN(
      listener_,
      net::Listener::Open(
          loop_, options_.listen,
          [this](net::Socket socket) { entrance_->Admit(std::move(socket)); },
          refuse));
  endpoint_ = listener_->endpoint();
  node_.peers().OnPublication(
      [weak = weak_from_this()](const net::Publication& publication) {
        if (const auto self = weak.lock()) self->channels_.Deliver(publication);
      });
  Sweep();
  return absl::OkStatus();
}

std::shared_ptr<Commons> Door::Impl::CommonsOf(net::ClientShare& share) {
  std::shared_ptr<Commons>& commons = commons_[share.who()];
  if (commons != nullptr) return commons;
  const auto submit = [weak = weak_from_this(),
                       source = share.NewSource()](net::CommandPort::Run run) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    std::vector<net::CommandPort::Run> one;
    one.push_back(std::move(run));
    self->node_.commands().Submit(std::move(one), source);
  };
  const auto after = [&loop = loop_](absl::Duration pause,
                                     std::function<void()> task) {
    loop.After(pause, std::move(task));
  };
  commons = std::make_shared<Commons>(Commons{
      share.who(), Cursors(random_()),
      std::make_shared<Waiters>(Waiters::Ways{submit, after, net::SteadyNow})});
  return commons;
}

size_t Door::Impl::CountBlocked() const {
  size_t blocked = 0;
  for (const auto& [identity, commons] : commons_)
    blocked += commons->waiters->size();
  return blocked;
}

void Door::Impl::OnChannel(net::Channel channel) {
  std::shared_ptr<net::ClientShare> share = node_.clients().ShareOf(channel);
  if (connections_.size() >= options_.connections_max) {
    return log_.Say(
        "full", absl::StrCat("refused a client of Redis: ", connections_.size(),
                             " are connected, which is the limit"));
  }
  if (!share->who().empty() &&
      share->connections >= options_.identity_connections_max) {
    return log_.Say(
        "identity",
        absl::StrCat("refused a connection of ", share->who(), ": it has ",
                     share->connections,
                     " here, which is the limit (identity_connections_max)"));
  }
  const uint64_t number = next_connection_++;
  const auto connection = std::make_shared<Connection>(
      *this, number, std::move(channel), std::move(share));
  connections_.emplace(number, connection);
  connection->Work();
}

void Door::Impl::Drop(uint64_t connection) {
  connections_.extract(connection).mapped()->Close();
  if (connections_.empty()) EndDrain();
}

void Door::Impl::ShedLargest() {
  while (bytes_ > options_.bytes_max) {
    std::map<const net::ClientShare*, size_t> by_client;
    for (const auto& [number, one] : connections_) {
      by_client[one->share()] += one->bytes();
    }
    const auto largest =
        std::ranges::max_element(connections_, {}, [&](const auto& one) {
          return std::pair(by_client[one.second->share()], one.second->bytes());
        });
    log_.Say("memory",
             absl::StrCat("closed a client of Redis from ",
                          largest->second->channel().from(), ": it held ",
                          largest->second->bytes(),
                          " bytes of commands and unread answers, and all may ",
                          "hold ", options_.bytes_max));
    Drop(largest->first);
  }
}

void Door::Impl::Sweep() {
  std::erase_if(commons_, [this](const auto& entry) {
    Commons& commons = *entry.second;
    commons.cursors.ForgetOld(net::SteadyNow() - opened_);
    return entry.second.use_count() == 1 && commons.cursors.empty() &&
           commons.scripts.empty();
  });
  const absl::Time now = absl::Now();
  for (auto it = connections_.begin();
       options_.trust != nullptr && it != connections_.end();) {
    const auto& [number, connection] = *it++;
    const std::string why =
        connection->channel().Objection(*options_.trust, now);
    if (why.empty()) continue;
    log_.Say("closed", absl::StrCat("closed a client of Redis: ", why));
    Drop(number);
  }
  loop_.After(kSweepEvery, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Sweep();
  });
}

void Door::Impl::Drain(absl::Duration max, std::function<void()> done) {
  listener_.reset();
  entrance_.reset();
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
  listener_.reset();
  entrance_.reset();
  drained_ = nullptr;
  while (!connections_.empty()) Drop(connections_.begin()->first);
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

}  // namespace dovetail::redis
