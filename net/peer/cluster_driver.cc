#include "net/peer/cluster_driver.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/repeated_log.h"
#include "net/io/steady_now.h"
#include "replica/dispatch.h"

namespace dovetail::net {

using replica::Cluster;
using replica::ClusterEnvelope;
using replica::ClusterEvent;
using replica::NodeId;

namespace {

// What could not be stored is tried again so often.
constexpr absl::Duration kSaveRetry = absl::Seconds(5);

// Who comes and goes can be a whole cluster that starts; what somebody makes up
// must not fill the disk.
constexpr size_t kNewsPerSecond = 20;

// Whether others decide how often such a line is said.
bool IsNews(absl::string_view line) {
  return absl::StartsWith(line, "gossip ") ||
         absl::StartsWith(line, "two nodes ") ||
         absl::EndsWith(line, " has left");
}

replica::MemberInfo InfoOf(const PeerHello& hello) {
  replica::MemberInfo info;
  info.id = hello.node;
  info.name = hello.name;
  info.peer_address = hello.peer_address;
  info.client_address = hello.client_address;
  info.zone = hello.zone;
  info.region = hello.region;
  return info;
}

}  // namespace

class ClusterDriver::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(EventLoop& loop, Events events)
      : loop_(loop),
        events_(std::move(events)),
        news_log_(loop, events_.log, kNewsPerSecond) {}

  absl::Status Start(Config config);
  void Shutdown() { links_.reset(); }
  absl::Status Do(
      absl::FunctionRef<absl::Status(Cluster&, absl::Duration)> input);
  void SetLoad(replica::NodeLoad load) {
    links_->SetLoad(cluster_->SetOwnLoad(std::move(load), now()));
  }
  const Cluster& cluster() const { return *cluster_; }
  PeerLinks& links() { return *links_; }
  absl::Duration now() const { return SteadyNow(); }

 private:
  absl::Status StartLinks(Config& config);
  // Does what the cluster wants done, and sets the timer.
  absl::Status Drain();
  void Handle(const ClusterEvent::Any& event);
  absl::Status Save();
  absl::Status SaveConfig(const replica::ClusterConfig& config);
  absl::Status SaveChanged();
  void Arm();

  EventLoop& loop_;
  const Events events_;
  RepeatedLog news_log_;
  std::unique_ptr<PeerLinks> links_;
  std::unique_ptr<Cluster> cluster_;
  absl::Duration armed_for_ = absl::InfiniteDuration();
  bool unsaved_ = false;
  absl::Duration save_at_ = -absl::InfiniteDuration();
  // As stored last by this process; empty before.
  std::optional<
      std::pair<replica::ClusterConfig, std::vector<replica::MemberRecord>>>
      saved_;
  replica::Announcements saved_announcements_;
};

absl::Status ClusterDriver::Impl::Start(Config config) {
  auto own = config.announcements.Of(config.self.node)
                 .value_or(replica::Announcement());
  own.features = config.self.features;
  if (config.self.nonce != 0) own.nonce = config.self.nonce;
  if (own.nonce == 0) own.nonce = crdt::ActorBits(config.self.incarnation);
  config.self.founder = own.founder;
  config.self.nonce = own.nonce;
  saved_announcements_ = config.announcements;
  config.announcements.Record(config.self.node, own);
  DOVETAIL_RETURN_IF_ERROR(StartLinks(config));
  config.self.peer_address =
      AdvertisedAddress(config.self.peer_address, links_->endpoint());
  config.membership.start_wall_ms = static_cast<uint64_t>(std::max<int64_t>(
      0,
      absl::ToUnixMillis(absl::FromChrono(std::chrono::system_clock::now()))));
  config.voting.save_config = std::bind_front(&Impl::SaveConfig, this);
  cluster_ = std::make_unique<Cluster>(
      config.membership, InfoOf(config.self), config.incarnation,
      crdt::ActorBits(config.self.incarnation), std::move(config.config), now(),
      std::move(config.announcements), std::move(config.voting));
  for (const replica::MemberRecord& peer : config.peers) {
    const auto endpoint = ParseEndpoint(peer.peer_address);
    if (endpoint.ok()) links_->AddPeer(peer.id, peer.name, *endpoint);
  }
  return Drain();
}

absl::Status ClusterDriver::Impl::StartLinks(Config& config) {
  PeerLinks::Config links;
  links.self = config.self;
  links.listen = config.listen;
  links.options = config.links;
  links.trust = config.trust;
  const auto with = [weak = weak_from_this()](auto input) {
    const auto self = weak.lock();
    if (self == nullptr || self->cluster_ == nullptr) return absl::OkStatus();
    return self->Do([&](Cluster& cluster, absl::Duration now) {
      return input(cluster, now);
    });
  };
  PeerLinks::Events events;
  events.on_messages = [this, with](NodeId from, PeerMessages messages) {
    if (!cluster_->IsAdmitted(from)) return;
    // Of the ring alone: an answer costs nothing while rings agree.
    if (messages.ring != cluster_->ring_stamp() ||
        cluster_->EpochOf(from) != messages.ring.epoch) {
      with([&](Cluster& cluster, absl::Duration now) {
        cluster.HandlePeerRing(from, messages.ring, now);
        return absl::OkStatus();
      }).IgnoreError();  // logged
    }
    events_.on_messages(from, std::move(messages.messages));
  };
  events.on_gossip = [with](NodeId from, PeerGossip gossip) -> absl::Status {
    absl::Status handled;
    with([&](Cluster& cluster, absl::Duration now) {
      handled = cluster.HandleMessage(from, gossip.kind, gossip.bytes, now);
      return absl::OkStatus();
    }).IgnoreError();  // logged; what is not stored is no fault of the sender
    return handled;
  };
  events.on_load = [this](NodeId from, replica::NodeLoad load) {
    cluster_->HandleLoad(from, std::move(load), now());
  };
  events.on_hello = [this](const PeerHello& hello) {
    cluster_->HandleHello(hello.node,
                          {hello.features, hello.founder, hello.nonce},
                          crdt::ActorBits(hello.incarnation), now());
    Drain().IgnoreError();  // logged
  };
  events.is_admitted = [this](NodeId it) { return cluster_->IsAdmitted(it); };
  events.on_up = [this](NodeId peer) {
    cluster_->HandleLinkUp(peer, now());
    Drain().IgnoreError();  // logged
  };
  events.on_down = [this](NodeId peer) {
    cluster_->HandleLinkDown(peer, now());
    Drain().IgnoreError();  // logged
  };
  events.log = events_.log;
  events.on_duplicate = events_.on_duplicate;
  DOVETAIL_ASSIGN_OR_RETURN(
      links_, PeerLinks::Open(loop_, std::move(links), std::move(events)));
  return absl::OkStatus();
}

absl::Status ClusterDriver::Impl::Do(
    absl::FunctionRef<absl::Status(Cluster&, absl::Duration)> input) {
  cluster_->voting().SetWallClock(WallMs());
  const absl::Status status = input(*cluster_, now());
  const absl::Status drained = Drain();
  return status.ok() ? drained : status;
}

absl::Status ClusterDriver::Impl::Drain() {
  for (const ClusterEvent::Any& event : cluster_->TakeEvents()) Handle(event);
  if (cluster_->TakeUnsaved()) {
    const replica::Applicant self = cluster_->applicant();
    if (!self.founder) links_->ResignAsFounder();
    // It may yet turn out to be a wiped member of an older cluster.
    if (!IsUnconfigured(self)) links_->Require(EnabledFeatures(self.config));
    unsaved_ = true;
    save_at_ = -absl::InfiniteDuration();
  }
  const absl::Status saved = Save();
  for (ClusterEnvelope& envelope : cluster_->TakeMessages()) {
    auto frame = EncodeGossip({envelope.kind, std::move(envelope.bytes)});
    if (!frame.ok()) {
      events_.log(frame.status().message());
      continue;
    }
    links_->SendFirst(envelope.to, *std::move(frame));
  }
  Arm();
  return saved;
}

void ClusterDriver::Impl::Handle(const ClusterEvent::Any& event) {
  replica::DispatchOn(
      event,
      [&](const ClusterEvent::NewRing& ring) {
        links_->ForgetRefusals();
        events_.on_ring(ring);
      },
      [&](const ClusterEvent::NewBuckets& buckets) {
        events_.on_buckets(buckets.buckets);
      },
      [&](const ClusterEvent::NewRights& rights) {
        if (events_.on_rights) events_.on_rights(rights.rules);
      },
      [&](const ClusterEvent::PauseTransfers& pause) {
        events_.on_pause(pause.paused);
      },
      [&](const ClusterEvent::NewFeatures& features) {
        if (events_.on_features) events_.on_features(features.enabled);
      },
      [&](const ClusterEvent::Adopt& adopt) {
        if (events_.on_adopt) events_.on_adopt(adopt);
      },
      [&](const ClusterEvent::Reachable& up) { events_.on_up(up.node); },
      [&](const ClusterEvent::Unreachable& down) {
        events_.on_down(down.node);
      },
      [&](const ClusterEvent::KnownPeer& peer) {
        const auto endpoint = ParseEndpoint(peer.peer_address);
        if (endpoint.ok()) links_->AddPeer(peer.node, peer.name, *endpoint);
      },
      [&](const ClusterEvent::LogLine& line) {
        IsNews(line.text) ? news_log_.Say("", line.text)
                          : events_.log(line.text);
      });
}

// A node that cannot store what it heard goes on: it hears it again after a
// restart, from anybody. Its operator is told.
absl::Status ClusterDriver::Impl::Save() {
  if (!unsaved_ || now() < save_at_) return absl::OkStatus();
  const absl::Status saved = SaveChanged();
  unsaved_ = !saved.ok();
  if (saved.ok()) return saved;
  save_at_ = now() + kSaveRetry;
  const absl::Status told = absl::UnavailableError(
      absl::StrCat("the change takes effect, but this node cannot persist it: ",
                   saved.message()));
  events_.log(absl::StrCat("cannot persist the cluster configuration: ",
                           saved.message(), "; trying again"));
  return told;
}

absl::Status ClusterDriver::Impl::SaveConfig(
    const replica::ClusterConfig& config) {
  // What gossip says of a peer also changes in things that are not stored: how
  // many partitions it is yet to fill, once a second while data moves.
  auto state = std::pair(config, cluster_->KnownPeers());
  if (saved_ != state) {
    DOVETAIL_RETURN_IF_ERROR(events_.save(state.first, state.second));
    saved_ = std::move(state);
  }
  return absl::OkStatus();
}

absl::Status ClusterDriver::Impl::SaveChanged() {
  DOVETAIL_RETURN_IF_ERROR(SaveConfig(cluster_->config()));
  const replica::Announcements& announcements = cluster_->announcements();
  if (events_.save_announcements && saved_announcements_ != announcements) {
    DOVETAIL_RETURN_IF_ERROR(events_.save_announcements(announcements));
    saved_announcements_ = announcements;
  }
  return absl::OkStatus();
}

void ClusterDriver::Impl::Arm() {
  const absl::Duration next = cluster_->next_deadline();
  if (armed_for_ <= next) return;
  armed_for_ = next;
  loop_.After(std::max(next - now(), absl::ZeroDuration()),
              [weak = weak_from_this(), next] {
                const auto self = weak.lock();
                // Overtaken by an earlier one, or stopped.
                if (self == nullptr || self->links_ == nullptr ||
                    self->armed_for_ != next) {
                  return;
                }
                self->armed_for_ = absl::InfiniteDuration();
                self->Do([](Cluster& cluster, absl::Duration now) {
                      cluster.HandleTimers(now);
                      return absl::OkStatus();
                    })
                    .IgnoreError();  // logged
              });
}

absl::StatusOr<std::unique_ptr<ClusterDriver>> ClusterDriver::Open(
    EventLoop& loop, Config config, Events events) {
  auto impl = std::make_shared<Impl>(loop, std::move(events));
  const absl::Status started = impl->Start(std::move(config));
  if (!started.ok()) {
    impl->Shutdown();
    return started;
  }
  return std::unique_ptr<ClusterDriver>(new ClusterDriver(std::move(impl)));
}

ClusterDriver::ClusterDriver(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}
ClusterDriver::~ClusterDriver() { impl_->Shutdown(); }
absl::Status ClusterDriver::Do(
    absl::FunctionRef<absl::Status(Cluster&, absl::Duration)> input) {
  return impl_->Do(input);
}
void ClusterDriver::Send(NodeId to, std::string frame) {
  if (cluster().IsAdmitted(to)) links().Send(to, std::move(frame));
}
void ClusterDriver::SetLoad(replica::NodeLoad load) {
  impl_->SetLoad(std::move(load));
}
const Cluster& ClusterDriver::cluster() const { return impl_->cluster(); }
PeerLinks& ClusterDriver::links() { return impl_->links(); }
absl::Duration ClusterDriver::now() const { return impl_->now(); }

}  // namespace dovetail::net
