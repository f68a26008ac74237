#include "net/peer/cluster_driver.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/repeated_log.h"
#include "net/io/steady_now.h"

namespace dovetail::net {

using replica::Cluster;
using replica::ClusterEnvelope;
using replica::ClusterEvent;
using replica::NodeId;

namespace {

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

class ClusterDriver::Impl final : public replica::NodeIo,
                                  public std::enable_shared_from_this<Impl> {
 public:
  Impl(EventLoop& loop, Events events)
      : loop_(loop),
        events_(std::move(events)),
        news_log_(loop, events_.log, kNewsPerSecond) {}

  absl::Status Start(Config config);
  void Shutdown() { links_.reset(); }

  replica::ControlPlane& control() { return *control_; }
  PeerLinks& links() { return *links_; }
  static replica::Now Clocks() { return {SteadyNow(), WallMs()}; }

 private:
  absl::Status StartLinks(Config& config);

  void Send(ClusterEnvelope envelope) override;
  replica::ShardControl::PeerChange LinkTo(NodeId peer) override {
    return {peer, true, links_->incarnation(peer)};
  }
  void UpdateHello(const replica::Applicant& self) override;
  void Post(replica::ShardControl::Any input) override {
    events_.post(std::move(input));
  }
  void CollectStats(OnStats done) override {
    events_.collect_stats([done = std::move(done)](const auto& shards) {
      done(shards, Clocks());
    });
  }
  absl::Status Save(const replica::ClusterConfig& config,
                    const std::vector<replica::MemberRecord>& peers) override {
    return events_.save(config, peers);
  }
  absl::Status Save(const replica::Announcements& announcements) override {
    return events_.save_announcements
               ? events_.save_announcements(announcements)
               : absl::OkStatus();
  }
  void Notify(const ClusterEvent::Any& event) override;
  void WakeAt(absl::Duration at) override;

  EventLoop& loop_;
  const Events events_;
  RepeatedLog news_log_;
  std::unique_ptr<PeerLinks> links_;
  std::optional<replica::ControlPlane> control_;
  absl::Duration armed_for_ = absl::InfiniteDuration();
};

absl::Status ClusterDriver::Impl::Start(Config config) {
  auto own = config.announcements.Of(config.self.node)
                 .value_or(replica::Announcement());
  own.features = config.self.features;
  if (config.self.nonce != 0) own.nonce = config.self.nonce;
  if (own.nonce == 0) own.nonce = crdt::ActorBits(config.self.incarnation);
  config.self.founder = own.founder;
  config.self.nonce = own.nonce;
  DOVETAIL_RETURN_IF_ERROR(StartLinks(config));
  config.self.peer_address =
      AdvertisedAddress(config.self.peer_address, links_->endpoint());
  config.membership.start_wall_ms = WallMs();
  control_.emplace(
      replica::ControlPlane::Setup{
          .membership = config.membership,
          .self = InfoOf(config.self),
          .incarnation = config.incarnation,
          .seed = crdt::ActorBits(config.self.incarnation),
          .config = std::move(config.config),
          .stored = std::move(config.announcements),
          .own = own,
          .voting = std::move(config.voting),
          .handed_over = events_.handed_over},
      *this, Clocks());
  for (const replica::MemberRecord& peer : config.peers) {
    const auto endpoint = ParseEndpoint(peer.peer_address);
    if (endpoint.ok()) links_->AddPeer(peer.id, peer.name, *endpoint);
  }
  return control_->Start(Clocks());
}

absl::Status ClusterDriver::Impl::StartLinks(Config& config) {
  PeerLinks::Config links;
  links.self = config.self;
  links.listen = config.listen;
  links.options = config.links;
  links.trust = config.trust;
  PeerLinks::Events events;
  events.on_messages = [this](NodeId from, PeerMessages messages) {
    using Frame = replica::ControlPlane::Frame;
    const Frame frame = control_->CheckFrame(from, messages.ring);
    if (frame == Frame::kRejected) return;
    if (frame == Frame::kNewRing)
      control_->HandlePeerRing(from, messages.ring, Clocks());
    events_.on_messages(from, std::move(messages.messages));
  };
  events.on_gossip = [this](NodeId from, const PeerGossip& gossip) {
    return control_->HandleMessage(from, gossip.kind, gossip.bytes, Clocks());
  };
  events.on_load = [this](NodeId from, replica::NodeLoad load) {
    control_->HandleLoad(from, std::move(load), SteadyNow());
  };
  events.on_hello = [this](const PeerHello& hello) {
    control_->HandleHello(hello.node,
                          {hello.features, hello.founder, hello.nonce},
                          hello.incarnation, Clocks());
  };
  events.is_admitted = [this](NodeId peer) {
    return control_->cluster().IsAdmitted(peer);
  };
  events.on_up = [this](NodeId peer) {
    control_->HandleLink(peer, true, Clocks());
  };
  events.on_down = [this](NodeId peer) {
    control_->HandleLink(peer, false, Clocks());
  };
  events.log = events_.log;
  events.on_duplicate = events_.on_duplicate;
  DOVETAIL_ASSIGN_OR_RETURN(
      links_, PeerLinks::Open(loop_, std::move(links), std::move(events)));
  return absl::OkStatus();
}

void ClusterDriver::Impl::Send(ClusterEnvelope envelope) {
  auto frame = EncodeGossip({envelope.kind, std::move(envelope.bytes)});
  if (!frame.ok()) return events_.log(frame.status().message());
  links_->SendFirst(envelope.to, *std::move(frame));
}

void ClusterDriver::Impl::UpdateHello(const replica::Applicant& self) {
  if (!self.founder) links_->ResignAsFounder();
  // It may yet turn out to be a wiped member of an older cluster.
  if (!IsUnconfigured(self)) links_->Require(self.config.features);
}

void ClusterDriver::Impl::Notify(const ClusterEvent::Any& event) {
  if (std::holds_alternative<ClusterEvent::NewRing>(event)) {
    links_->ForgetRefusals();
  } else if (const auto* rights =
                 std::get_if<ClusterEvent::NewRights>(&event)) {
    if (events_.on_rights) events_.on_rights(rights->rules);
  } else if (const auto* adopt = std::get_if<ClusterEvent::Adopt>(&event)) {
    if (events_.on_adopt) events_.on_adopt(*adopt);
  } else if (const auto* peer = std::get_if<ClusterEvent::KnownPeer>(&event)) {
    const auto endpoint = ParseEndpoint(peer->peer_address);
    if (endpoint.ok()) links_->AddPeer(peer->node, peer->name, *endpoint);
  } else if (const auto* line = std::get_if<ClusterEvent::LogLine>(&event)) {
    IsNews(line->text) ? news_log_.Say("", line->text)
                       : events_.log(line->text);
  }
}

void ClusterDriver::Impl::WakeAt(absl::Duration at) {
  if (armed_for_ <= at) return;
  armed_for_ = at;
  loop_.After(std::max(at - SteadyNow(), absl::ZeroDuration()),
              [weak = weak_from_this(), at] {
                const auto self = weak.lock();
                // Overtaken by an earlier one, or stopped.
                if (self == nullptr || self->links_ == nullptr ||
                    self->armed_for_ != at)
                  return;
                self->armed_for_ = absl::InfiniteDuration();
                self->control_->HandleTimers(Clocks());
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
  return impl_->control().Do(input, Impl::Clocks());
}

void ClusterDriver::RefreshHoldings(std::function<void()> done) {
  impl_->control().RefreshHoldings(
      [done = std::move(done)](bool, replica::Now) { done(); });
}
void ClusterDriver::Send(NodeId to, std::string frame) {
  if (cluster().IsAdmitted(to)) links().Send(to, std::move(frame));
}
void ClusterDriver::SetLoad(replica::NodeLoad load) {
  links().SetLoad(impl_->control().SetOwnLoad(std::move(load), now()));
}
const Cluster& ClusterDriver::cluster() const {
  return impl_->control().cluster();
}
PeerLinks& ClusterDriver::links() { return impl_->links(); }
absl::Duration ClusterDriver::now() const { return SteadyNow(); }

}  // namespace dovetail::net
