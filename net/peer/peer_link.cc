#include "net/peer/peer_link.h"

#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/channel.h"
#include "net/io/entrance.h"
#include "net/io/repeated_log.h"
#include "net/io/socket.h"
#include "net/peer/duplicate_guard.h"
#include "net/peer/outgoing_link.h"
#include "net/peer/peer_connection.h"
#include "net/peer/peer_greeting.h"
#include "net/peer/peer_state.h"
#include "replica/dispatch.h"
#include "replica/hash.h"

namespace dovetail::net {
namespace {

using replica::Index;
using replica::NodeId;

// Of the lines about one peer: it may go and come back, and what is said of
// that should come in time; but two that fight for one name do it many times.
constexpr size_t kPeerLinesPerSecond = 5;

// Of refusals that are said to people once; at the limit all may be said again.
constexpr size_t kRefusalsKept = 64;

}  // namespace

class PeerLinks::Impl : public std::enable_shared_from_this<PeerLinks::Impl> {
 public:
  Impl(EventLoop& loop, Config config, Events events)
      : loop_(loop),
        config_(std::move(config)),
        events_(std::move(events)),
        refusals_log_(loop, events_.log),
        peers_log_(loop, events_.log, kPeerLinesPerSecond),
        shared_{loop, config_,
                std::minstd_rand(static_cast<unsigned>(
                    crdt::ActorBits(config_.self.incarnation)))} {
    shared_.silence_ticks = std::max<uint64_t>(
        1, static_cast<uint64_t>(config_.options.silence_max /
                                 config_.options.keepalive_period));
  }

  absl::Status Start();
  void Shutdown();
  using Place = OutgoingLink::Place;
  void Send(NodeId to, absl::string_view frame, Place place);
  void AddPeer(NodeId id, const std::string& name, const Endpoint& endpoint);
  void SetLoad(replica::NodeLoad load) { load_ = std::move(load); }
  const Peer* Find(NodeId id) const {
    const auto it = peers_.find(id);
    return it == peers_.end() ? nullptr : &it->second;
  }
  const Endpoint& endpoint() const { return listener_->endpoint(); }
  void Require(replica::FeatureSet features) { config_.required = features; }
  void ForgetRefusals() {
    for (auto& [id, peer] : peers_) peer.refusal = absl::OkStatus();
  }
  void ResignAsFounder() { config_.self.founder = false; }
  void Publish(const Publication& publication);
  auto duplicates() const { return duplicates_.Recent(shared_.ticks); }

  std::function<void(const Publication&)> hear_publication;
  std::function<void(NodeId, PeerQuery)> hear_query;
  std::optional<HealthReport> health;

 private:
  // Peers are never removed.
  Peer& Get(NodeId id) { return peers_.at(id); }
  bool IsAdmitted(const Peer& peer) const {
    return !events_.is_admitted || events_.is_admitted(peer.id);
  }
  std::string Name(const Peer& peer) const {
    return absl::StrCat("node ", Shown(peer.name), " (",
                        Shown(ToString(peer.outgoing->endpoint())), ")");
  }
  void Log(const Peer& peer, std::string line) {
    peers_log_.Say(absl::StrCat(Index(peer.id)), std::move(line));
  }
  // Says once why a connection of `who` was refused.
  void LogRefusal(const PeerHello& who, absl::string_view why);
  // Runs `task(*this)` unless this is gone by then.
  template <class Task>
  auto Weakly(Task task) {
    return [weak = weak_from_this(), task](auto&&... args) {
      using Result = decltype(task(std::declval<Impl&>(),
                                   std::forward<decltype(args)>(args)...));
      if (auto self = weak.lock()) {
        return task(*self, std::forward<decltype(args)>(args)...);
      }
      return Result();
    };
  }

  void Tick();
  void TickIncoming(Peer& peer);
  std::shared_ptr<OutgoingLink> MakeOutgoing(NodeId id);
  void OnGreeted(NodeId id, const PeerHello& hello);

  // --- Connections they dial ---
  void OnAccept(Channel channel);
  absl::Status OnNewcomerFrame(Arrival& arrival, const FrameWords& frame);
  absl::Status OnIncomingFrame(Arrival& arrival, const FrameWords& frame);
  absl::Status OnPeerFrame(Peer& peer, PeerFrame frame);
  absl::Status OnCompressed(Arrival& arrival, Peer& peer,
                            const PeerCompressed& batch);
  void OnIncomingClosed(const Arrival& arrival, const absl::Status& why);
  // `replaces`: what the connection before had still comes.
  void Admit(Peer& peer, std::shared_ptr<PeerConnection> connection,
             bool replaces);

  void TakeUp(const PeerHello& hello);
  void UpdateUp(Peer& peer, absl::string_view reason);

  EventLoop& loop_;
  Config config_;
  const Events events_;
  RepeatedLog refusals_log_;
  RepeatedLog peers_log_;  // by peer
  LinkShared shared_;
  std::map<NodeId, Peer> peers_;
  DuplicateGuard duplicates_;
  std::optional<replica::NodeLoad> load_;
  std::map<std::string, std::string> refused_;  // by name: why
  std::map<PeerConnection*, Newcomer> newcomers_;
  uint64_t newcomers_seen_ = 0;
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<Listener> listener_;
};

absl::Status PeerLinks::Impl::Start() {
  const auto refuse = Weakly([](Impl& self, absl::string_view why) {
    self.refusals_log_.Say("entrance",
                           absl::StrCat("refused a peer connection: ", why));
  });
  entrance_ = std::make_unique<Entrance>(
      loop_, config_.trust, std::vector<Role>{Role::kNode},
      Weakly([](Impl& self, Channel c) { self.OnAccept(std::move(c)); }),
      refuse, EntranceOptions{.local_group = config_.options.local_group});
  auto listener = Listener::Open(
      loop_, config_.listen,
      Weakly([](Impl& self, Socket s) { self.entrance_->Admit(std::move(s)); }),
      refuse);
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  config_.self.peer_address =
      AdvertisedAddress(config_.self.peer_address, listener_->endpoint());
  Tick();
  return absl::OkStatus();
}

void PeerLinks::Impl::Shutdown() {
  listener_.reset();
  entrance_.reset();
  for (auto& [key, newcomer] : newcomers_) newcomer.connection->Close();
  for (auto& [id, peer] : peers_) {
    peer.outgoing->Close();
    for (const auto& connection : {peer.incoming, peer.replaced}) {
      if (connection != nullptr) connection->Close();
    }
  }
}

void PeerLinks::Impl::AddPeer(NodeId id, const std::string& name,
                              const Endpoint& endpoint) {
  if (id == config_.self.node) return;
  if (!peers_.contains(id) && peers_.size() >= replica::kMembersMax) return;
  Peer& peer = peers_[id];
  peer.id = id;
  peer.name = name;
  if (peer.outgoing == nullptr) peer.outgoing = MakeOutgoing(id);
  peer.outgoing->SetPeer(name, endpoint);
}

std::shared_ptr<OutgoingLink> PeerLinks::Impl::MakeOutgoing(NodeId id) {
  return std::make_shared<OutgoingLink>(
      shared_, id,
      OutgoingLink::Events{
          .on_greeted = Weakly([id](Impl& self, const PeerHello& hello) {
            self.OnGreeted(id, hello);
          }),
          .on_lost = Weakly([id](Impl& self, absl::string_view why) {
            self.UpdateUp(self.Get(id), why);
          }),
          .on_gap = Weakly([id](Impl& self) {
            if (self.Get(id).stats.up) self.events_.on_up(id);
          }),
          .on_failed = Weakly([id](Impl& self, absl::string_view why) {
            const Peer& peer = self.Get(id);
            self.Log(peer, absl::StrCat("not connected to ", self.Name(peer),
                                        ": ", why, "; trying again"));
            if (self.events_.on_duplicate &&
                absl::StrContains(why, kSeenBesideOriginal))
              self.events_.on_duplicate(why);
          }),
          .connected_at = Weakly([](Impl& self, const Endpoint& address) {
            for (const auto& [other, peer] : self.peers_) {
              const OutgoingLink& link = *peer.outgoing;
              if (link.greeted() && link.endpoint() == address)
                return peer.name;
            }
            return std::string();
          })});
}

void PeerLinks::Impl::OnGreeted(NodeId id, const PeerHello& hello) {
  Peer& peer = Get(id);
  peer.client_address = hello.client_address;
  peer.redis_address = hello.redis_address;
  peer.incarnation = hello.incarnation;
  UpdateUp(peer, "");
}

// Time is counted in ticks, so that a pause of this process alone does not make
// everybody else look silent.
void PeerLinks::Impl::Tick() {
  ++shared_.ticks;
  const std::string keepalive = EncodeKeepalive({load_, health});
  for (auto& [id, peer] : peers_) {
    peer.outgoing->Tick(keepalive);
    if (IsAdmitted(peer)) duplicates_.Observe(peer);
    TickIncoming(peer);
  }
  for (auto it = newcomers_.begin(); it != newcomers_.end();) {
    if (shared_.ticks - it->second.since > shared_.silence_ticks) {
      it->second.connection->Close();
      it = newcomers_.erase(it);
    } else {
      ++it;
    }
  }
  loop_.After(config_.options.keepalive_period,
              Weakly([](Impl& self) { self.Tick(); }));
}

void PeerLinks::Impl::TickIncoming(Peer& peer) {
  if (peer.replaced != nullptr &&
      shared_.ticks - peer.replaced_at > shared_.silence_ticks) {
    std::exchange(peer.replaced, nullptr)->Close();
  }
  if (peer.incoming == nullptr) return;
  if (peer.incoming_incarnation != peer.incarnation) peer.outgoing->Redial();
  std::string why;
  if (shared_.ticks - peer.heard_at > shared_.silence_ticks) {
    why = "heartbeat timed out";
  } else if (config_.trust != nullptr) {
    why = peer.incoming->channel().Objection(*config_.trust, absl::Now());
    if (why.empty()) peer.objected_since = 0;
    // Its dialler replaces it, if he can.
    if (!why.empty() && peer.objected_since == 0) {
      peer.objected_since = shared_.ticks;
    }
    if (shared_.ticks - peer.objected_since < kObjectedTicksMax) why.clear();
  }
  if (why.empty()) return;
  std::exchange(peer.incoming, nullptr)->Close();
  UpdateUp(peer, why);
}

void PeerLinks::Impl::OnAccept(Channel channel) {
  if (newcomers_.size() >= config_.options.strangers_max) {
    const auto oldest = std::min_element(
        newcomers_.begin(), newcomers_.end(), [](const auto& a, const auto& b) {
          return a.second.number < b.second.number;
        });
    oldest->second.connection->Close();
    newcomers_.erase(oldest);
  }
  auto connection = std::make_shared<PeerConnection>(
      loop_, std::move(channel), config_.options.queue_bytes_max);
  const auto arrival = std::make_shared<Arrival>();
  arrival->connection = connection.get();
  newcomers_[connection.get()] = {connection, shared_.ticks, ++newcomers_seen_};
  connection->Start(
      kHelloFrameBytesMax, config_.options.silence_max,
      {.on_frame = Weakly([arrival](Impl& self, const FrameWords& frame) {
         return arrival->who.has_value()
                    ? self.OnIncomingFrame(*arrival, frame)
                    : self.OnNewcomerFrame(*arrival, frame);
       }),
       .on_closed = Weakly([arrival](Impl& self, const absl::Status& why) {
         if (arrival->who.has_value()) {
           return self.OnIncomingClosed(*arrival, why);
         }
         self.newcomers_.erase(arrival->connection);
       }),
       .on_drained = nullptr});
}

absl::Status PeerLinks::Impl::OnNewcomerFrame(Arrival& arrival,
                                              const FrameWords& frame) {
  auto decoded = DecodePeerFrame(frame, config_.self.partitions);
  if (!decoded.ok()) return decoded.status();
  const auto* hello = std::get_if<PeerHello>(&*decoded);
  if (hello == nullptr) {
    return absl::InvalidArgumentError("peer did not start with a handshake");
  }
  PeerConnection* const connection = arrival.connection;
  absl::Status fits = CheckGreeting(*hello, config_.self, config_.required);
  if (fits.ok()) fits = CheckIdentity(*hello, connection->channel().peer());
  const Peer* const known = Find(hello->node);
  if (fits.ok()) fits = duplicates_.Check(*hello, known, shared_.ticks);
  if (known != nullptr && known->incoming_incarnation == hello->incarnation) {
    fits.Update(known->refusal);
  }
  if (!fits.ok()) {
    LogRefusal(*hello, fits.message());
    connection->Send(EncodeRefusal({std::string(fits.message())}));
    // It stays a newcomer until it is closed.
    connection->CloseAfterSending();
    return absl::OkStatus();
  }
  if (known == nullptr && peers_.size() >= replica::kMembersMax) {
    return absl::ResourceExhaustedError(
        "the cluster has reached its node limit");
  }
  const bool replaces = hello->replaces && known != nullptr &&
                        known->incoming != nullptr &&
                        known->incoming_incarnation == hello->incarnation;
  TakeUp(*hello);
  arrival.who = hello->node;
  auto node = newcomers_.extract(connection);
  DOVETAIL_CHECK(!node.empty());
  Admit(Get(hello->node), std::move(node.mapped().connection), replaces);
  return absl::OkStatus();
}

void PeerLinks::Impl::LogRefusal(const PeerHello& who, absl::string_view why) {
  if (refused_.size() >= kRefusalsKept) refused_.clear();
  std::string& said = refused_[who.name];
  if (said == why) return;
  said = std::string(why);
  refusals_log_.Say("", absl::StrCat("refused a connection from node ",
                                     Shown(who.name), ": ", why));
}

// Who introduces itself correctly is a peer, where it says it is.
void PeerLinks::Impl::TakeUp(const PeerHello& hello) {
  refused_.erase(hello.name);
  const auto endpoint = ParseEndpoint(hello.peer_address);
  const Peer* known = Find(hello.node);
  AddPeer(hello.node, hello.name,
          endpoint.ok()      ? *endpoint
          : known != nullptr ? known->outgoing->endpoint()
                             : Endpoint());
  Peer& peer = Get(hello.node);
  peer.incoming_incarnation = hello.incarnation;
  peer.disk = hello.nonce;
  peer.peer_address = hello.peer_address;
  peer.refusal = absl::OkStatus();
  if (events_.on_hello) events_.on_hello(hello);
}

void PeerLinks::Impl::Admit(Peer& peer,
                            std::shared_ptr<PeerConnection> connection,
                            bool replaces) {
  if (replaces) {
    if (peer.replaced != nullptr) peer.replaced->Close();
    peer.replaced = std::move(peer.incoming);
    peer.replaced_at = shared_.ticks;
  } else if (peer.incoming != nullptr) {
    // The other end has started anew before we saw the old connection end.
    std::exchange(peer.incoming, nullptr)->Close();
    UpdateUp(peer, "peer opened a new connection");
  }
  connection->AllowFrames(kPeerFrameBytesMax);
  connection->Send(EncodeHello(config_.self));
  peer.incoming = std::move(connection);
  peer.heard_at = shared_.ticks;
  peer.objected_since = 0;
  UpdateUp(peer, "");
  peer.outgoing->DialNow(peer.incoming->channel().ends());
}

absl::Status PeerLinks::Impl::OnIncomingFrame(Arrival& arrival,
                                              const FrameWords& frame) {
  Peer& peer = Get(*arrival.who);
  auto decoded = DecodePeerFrame(frame, config_.self.partitions);
  if (!decoded.ok()) return decoded.status();
  peer.heard_at = shared_.ticks;
  if (const auto* batch = std::get_if<PeerCompressed>(&*decoded)) {
    return OnCompressed(arrival, peer, *batch);
  }
  return OnPeerFrame(peer, *std::move(decoded));
}

absl::Status PeerLinks::Impl::OnPeerFrame(Peer& peer, PeerFrame frame) {
  ++peer.stats.frames_received;
  absl::Status status;
  const auto unexpected = [&] {
    status = absl::InvalidArgumentError("peer sent an unexpected frame");
  };
  replica::DispatchOn(
      frame,
      [&](PeerMessages& messages) {
        events_.on_messages(peer.id, std::move(messages));
      },
      [&](PeerGossip& gossip) {
        status = events_.on_gossip(peer.id, std::move(gossip));
        if (absl::IsFailedPrecondition(status)) peer.refusal = status;
      },
      [&](const Publication& publication) {
        if (hear_publication && IsAdmitted(peer)) hear_publication(publication);
      },
      [&](PeerQuery& query) {
        if (!IsAdmitted(peer)) return;
        if (hear_query) return hear_query(peer.id, std::move(query));
        if (query.reply) return;
        Send(peer.id, *EncodeQuery({query.id, true}), Place::kIfRoom);
      },
      [&](PeerKeepalive& keepalive) {
        peer.health = std::move(keepalive.health);
        if (keepalive.load.has_value() && events_.on_load) {
          events_.on_load(peer.id, *std::move(keepalive.load));
        }
      },
      [&](const PeerHello&) { unexpected(); },
      [&](const PeerRefusal&) { unexpected(); },
      [&](const PeerCompressed&) { unexpected(); });
  return status;
}

absl::Status PeerLinks::Impl::OnCompressed(Arrival& arrival, Peer& peer,
                                           const PeerCompressed& batch) {
  if (arrival.expansion == nullptr) {
    arrival.expansion = std::make_unique<Expansion>();
  }
  std::string content;
  const absl::Status expanded =
      arrival.expansion->expander.Expand(batch.bytes, content);
  if (!expanded.ok()) return expanded;
  absl::string_view in = content;
  while (true) {
    auto frame = arrival.expansion->parser.Next(in);
    if (!frame.ok()) return frame.status();
    if (!frame->has_value()) return absl::OkStatus();
    auto decoded = DecodePeerFrame(**frame, config_.self.partitions);
    if (!decoded.ok()) return decoded.status();
    // None of these is compressed again.
    const absl::Status handled = OnPeerFrame(peer, *std::move(decoded));
    if (!handled.ok()) return handled;
    if (!arrival.connection->open()) return absl::OkStatus();
  }
}

void PeerLinks::Impl::OnIncomingClosed(const Arrival& arrival,
                                       const absl::Status& why) {
  Peer& peer = Get(*arrival.who);
  if (arrival.connection == peer.replaced.get()) peer.replaced.reset();
  if (arrival.connection != peer.incoming.get()) return;
  peer.incoming.reset();
  UpdateUp(peer, why.message());
}

void PeerLinks::Impl::UpdateUp(Peer& peer, absl::string_view reason) {
  // A node that has started anew may be greeted while its last process still
  // has a connection, with frames in it.
  const bool up = peer.outgoing->greeted() && peer.incoming != nullptr &&
                  peer.incoming_incarnation == peer.incarnation;
  if (up == peer.stats.up) return;
  peer.stats.up = up;
  peer.health.reset();
  if (up) {
    ++peer.stats.times_up;
    Log(peer, absl::StrCat(Name(peer), " is up"));
    events_.on_up(peer.id);
  } else {
    Log(peer, absl::StrCat(Name(peer), " is down: ", reason));
    events_.on_down(peer.id);
  }
}

void PeerLinks::Impl::Send(NodeId to, absl::string_view frame, Place place) {
  const auto it = peers_.find(to);
  if (it == peers_.end()) return;
  Peer& peer = it->second;
  ++(peer.outgoing->Send(frame, place) ? peer.stats.frames_sent
                                       : peer.stats.frames_dropped);
}

void PeerLinks::Impl::Publish(const Publication& publication) {
  std::string frame;
  for (auto& [id, peer] : peers_) {
    if (!IsAdmitted(peer)) continue;
    if (frame.empty()) frame = EncodePublication(publication);
    Send(id, frame, Place::kIfRoom);
  }
}

absl::StatusOr<std::unique_ptr<PeerLinks>> PeerLinks::Open(EventLoop& loop,
                                                           Config config,
                                                           Events events) {
  DOVETAIL_CHECK(config.self.node ==
                 replica::NodeIdOf(config.self.cluster, config.self.name));
  auto impl =
      std::make_shared<Impl>(loop, std::move(config), std::move(events));
  const absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<PeerLinks>(new PeerLinks(std::move(impl)));
}

PeerLinks::PeerLinks(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
PeerLinks::~PeerLinks() { impl_->Shutdown(); }

void PeerLinks::AddPeer(NodeId id, const std::string& name,
                        const Endpoint& endpoint) {
  impl_->AddPeer(id, name, endpoint);
}
void PeerLinks::Send(NodeId to, std::string frame) {
  impl_->Send(to, frame, Impl::Place::kInOrder);
}
void PeerLinks::SendFirst(NodeId to, std::string frame) {
  impl_->Send(to, frame, Impl::Place::kFirst);
}
void PeerLinks::SetLoad(replica::NodeLoad load) {
  impl_->SetLoad(std::move(load));
}
void PeerLinks::SetHealth(HealthReport health) {
  impl_->health = std::move(health);
}
std::optional<HealthReport> PeerLinks::health(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  return known == nullptr ? std::nullopt : known->health;
}
std::map<NodeId, std::string> PeerLinks::duplicates() const {
  return impl_->duplicates();
}
bool PeerLinks::up(NodeId peer) const { return stats(peer).up; }
PeerLinkStats PeerLinks::stats(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  if (known == nullptr) return {};
  PeerLinkStats stats = known->stats;
  stats.bytes_queued = known->outgoing->bytes_queued();
  stats.bytes_sent = known->outgoing->bytes_sent();
  stats.untrusted = known->outgoing->untrusted();
  return stats;
}
crdt::ActorId PeerLinks::incarnation(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  return known == nullptr ? crdt::ActorId{} : known->incarnation;
}
absl::Time PeerLinks::identity_ends(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  return known == nullptr ? absl::InfiniteFuture()
                          : known->outgoing->identity_ends();
}
void PeerLinks::Require(replica::FeatureSet features) {
  impl_->Require(features);
}
void PeerLinks::ForgetRefusals() { impl_->ForgetRefusals(); }
void PeerLinks::ResignAsFounder() { impl_->ResignAsFounder(); }
void PeerLinks::Publish(const Publication& publication) {
  impl_->Publish(publication);
}
void PeerLinks::OnPublication(std::function<void(const Publication&)> hear) {
  impl_->hear_publication = std::move(hear);
}
void PeerLinks::OnQuery(std::function<void(NodeId, PeerQuery)> hear) {
  impl_->hear_query = std::move(hear);
}
std::string PeerLinks::client_address(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  return known == nullptr ? "" : known->client_address;
}
std::string PeerLinks::redis_address(NodeId peer) const {
  const Peer* known = impl_->Find(peer);
  return known == nullptr ? "" : known->redis_address;
}
const Endpoint& PeerLinks::endpoint() const { return impl_->endpoint(); }

}  // namespace dovetail::net
