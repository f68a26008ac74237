#include "replica/cluster/cluster.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/schema.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/migration/earlier_config.h"
#include "replica/schema/schema_patterns.h"

namespace dovetail::replica {
namespace {

bool IsGone(const Member* member) {
  return member != nullptr && (member->state == MemberState::kDead ||
                               member->state == MemberState::kLeft);
}

constexpr absl::string_view kData = "holds";
constexpr absl::string_view kNoData = "empty";
constexpr absl::string_view kSettled = "settled";
constexpr absl::string_view kStranded = "stranded";

}  // namespace

Cluster::Cluster(const MembershipOptions& options, MemberInfo self,
                 uint64_t incarnation, uint64_t seed, ClusterConfig config,
                 absl::Duration now, Announcements announced,
                 VotingOptions voting, ComputeRing compute)
    : membership_(options, std::move(self), incarnation, seed, now),
      process_(membership_.self().info.id, seed),
      config_(std::move(config)),
      announced_(std::move(announced)),
      random_(seed),
      voting_(*this, std::move(voting), seed, now),
      compute_(std::move(compute)) {
  DOVETAIL_CHECK(config_.ring.has_value());
  const Announcement own =
      announced_.Of(process_.node).value_or(Announcement());
  announced_.KeepMembersOf(config_);
  announced_.Record(process_.node, own);
  OnChanged(/*new_ring=*/true, std::nullopt, now);
}

RingStamp Cluster::ring_stamp() const { return config_.ring->stamp(); }

uint64_t Cluster::EpochOf(NodeId node) const {
  if (node == membership_.self().info.id) return config_.epoch();
  const auto talk = talks_.find(node);
  return talk == talks_.end() ? 0 : talk->second.epoch;
}

std::string Cluster::NameOf(NodeId node) const {
  const auto member = membership_.members().find(node);
  if (member != membership_.members().end()) {
    return crdt::Word(member->second.info.name);
  }
  const RingMember* owner = ring_->Find(node);
  return owner == nullptr ? absl::StrCat("node ", Index(node))
                          : crdt::Word(owner->name);
}

void Cluster::Log(std::string text) {
  events_.push_back(ClusterEvent::LogLine{std::move(text)});
}

std::vector<ClusterEvent::Any> Cluster::TakeEvents() {
  return std::exchange(events_, {});
}
std::vector<ClusterEnvelope> Cluster::TakeMessages() {
  return std::exchange(messages_, {});
}
bool Cluster::TakeUnsaved() { return std::exchange(unsaved_, false); }

std::vector<MemberRecord> Cluster::KnownPeers() const {
  std::vector<MemberRecord> records;
  for (const auto& [id, member] : membership_.members()) {
    const MemberInfo& info = member.info;
    if (id == membership_.self().info.id) continue;
    records.push_back({id, info.name, info.peer_address, info.client_address,
                       info.zone, info.region});
  }
  return records;
}

// --- Inputs -----------------------------------------------------------------

absl::Status Cluster::HandleGossip(NodeId from, absl::string_view bytes,
                                   absl::Duration now) {
  DOVETAIL_ASSIGN_OR_RETURN(const GossipMessage message, DecodeGossip(bytes));
  if (!IsAdmitted(from)) return absl::OkStatus();
  membership_.HandleMessage(from, message, now);
  Drain(now);
  return absl::OkStatus();
}

absl::Status Cluster::HandleMessage(NodeId from, Kind kind,
                                    absl::string_view bytes,
                                    absl::Duration now) {
  switch (kind) {
    case Kind::kGossip:
      return HandleGossip(from, bytes, now);
    case Kind::kConfig:
      return HandleConfig(from, bytes, now);
    case Kind::kVote:
      return voting_.HandleMessage(from, bytes, now);
    case Kind::kConfigRequest:
      HandleConfigRequest(from, now);
  }
  return absl::OkStatus();
}

absl::StatusOr<ClusterConfig> Cluster::DecodeConfig(
    absl::string_view bytes) const {
  if (bytes == encoded_) return config_;  // on most new links
  DOVETAIL_ASSIGN_OR_RETURN(ClusterConfig theirs, DecodeClusterConfig(bytes));
  if (theirs.ring.has_value() &&
      theirs.ring->ring().partitions != ring_->partitions()) {
    return absl::InvalidArgumentError(
        absl::StrCat("a ring of ", theirs.ring->ring().partitions,
                     " partitions in a cluster of ", ring_->partitions()));
  }
  return theirs;
}

absl::Status Cluster::HandleConfig(NodeId from, absl::string_view bytes,
                                   absl::Duration now) {
  DOVETAIL_ASSIGN_OR_RETURN(ClusterConfig theirs, DecodeConfig(bytes));
  if (absl::Status same = Admit(from, theirs, now); !same.ok()) {
    // It is refused only once it has been sent this node's configuration.
    const Talk& talk = talks_[from];
    return talk.connected && !talk.in_doubt ? same : absl::OkStatus();
  }
  talks_[from].epoch = theirs.epoch();
  talks_[from].merged = true;
  if (!voting_.StoreRingOf(theirs).ok()) theirs.ring.reset();  // it comes again
  MergeConfig(theirs, from, now);
  RecordHello(from, now);
  if (!linked_.contains(from)) UpdateLink(from, now);
  if (!(config_ == theirs)) {
    DOVETAIL_MARK("cluster: answered a configuration with a fuller one");
    SendConfig(from, now);
  }
  Drain(now);
  return CheckCompatible(from, NameOf(from));
}

void Cluster::MergeConfig(const ClusterConfig& theirs,
                          std::optional<NodeId> from, absl::Duration now) {
  const std::optional<CommittedRing> before = config_.ring;
  const ConfigMerge merged = Merge(config_, theirs);
  if (merged.superseded.has_value()) OnSuperseded(*merged.superseded);
  if (merged.buckets_dropped > 0) {
    Log(absl::StrCat("dropped the properties of ", merged.buckets_dropped,
                     " buckets: there are more than ", kBucketRecordsMax));
  }
  if (merged.changed) {
    const bool new_ring = config_.ring != before;
    if (new_ring) {
      Log(absl::StrCat("ring of epoch ", config_.epoch(), ", committed at ",
                       NameOf(config_.ring->committed_by()),
                       from ? ", received from " + NameOf(*from) : ""));
    }
    OnChanged(new_ring, from, now);
  }
}

void Cluster::SendVote(NodeId to, std::string bytes) {
  if (linked_.contains(to))
    messages_.push_back({to, Kind::kVote, std::move(bytes)});
}

void Cluster::HandleConfigRequest(NodeId from, absl::Duration now) {
  SendConfig(from, now);
}

void Cluster::HandlePeerRing(NodeId from, const RingStamp& stamp,
                             absl::Duration now) {
  if (stamp.epoch == 0 || !IsAdmitted(from)) return;
  talks_[from].epoch = stamp.epoch;
  if (stamp == ring_stamp()) return;
  DOVETAIL_MARK("cluster: a frame placed by another ring");
  MeetConfig(from, stamp, now);
  Drain(now);
}

// It goes by another configuration than this node.
void Cluster::MeetConfig(NodeId from, const ConfigDigest& theirs,
                         absl::Duration now) {
  if (!linked_.contains(from)) return;
  if (theirs.epoch <= config_.epoch()) return SendConfig(from, now);
  AskForConfig(from, theirs.epoch, now);
}

void Cluster::AskForConfig(NodeId from, uint64_t epoch, absl::Duration now) {
  Talk& talk = talks_[from];
  if (talk.asked_epoch == epoch && now < talk.asked_at + kConfigRetry) return;
  talk.asked_epoch = epoch;
  talk.asked_at = now;
  messages_.push_back({from, Kind::kConfigRequest, ""});
}

// Whoever told the client of it can most likely be reached from here, too, and
// is one of few: a ring that somebody has just committed goes to kConfigFanout
// nodes at once.
void Cluster::HandleClientRing(const RingStamp& stamp, absl::Duration now) {
  if (!IsNewerRing(stamp, ring_stamp())) return;
  std::vector<NodeId> peers(linked_.begin(), linked_.end());
  const size_t count = std::min(peers.size(), kConfigFanout);
  random_.DrawToFront(peers, count);
  for (size_t i = 0; i < count; ++i) AskForConfig(peers[i], stamp.epoch, now);
  Drain(now);
}

void Cluster::SendConfig(NodeId to, absl::Duration now) {
  Talk& talk = talks_[to];
  if (talk.hello && !config_.features.Without(talk.hello->features).empty())
    return;  // it could not decode it
  if (talk.sent == config_digest_ && now < talk.sent_at + kConfigRetry) return;
  talk.sent = config_digest_;
  talk.sent_at = now;
  messages_.push_back({to, Kind::kConfig, encoded_});
}

void Cluster::HandleLinkUp(NodeId peer, absl::Duration now) {
  Talk& talk = talks_[peer];
  if (!std::exchange(talk.connected, true) && talk.hello) {
    talk.sent = {};
    SendConfig(peer, now);  // first: the peer ignores all that comes before it
  }
  UpdateLink(peer, now);
  SendConfig(peer, now);
}

void Cluster::HandleLinkDown(NodeId peer, absl::Duration now) {
  talks_[peer].connected = false;
  UpdateLink(peer, now);
}

void Cluster::UpdateLink(NodeId peer, absl::Duration now) {
  if (talks_[peer].connected && IsAdmitted(peer)) {
    linked_.insert(peer);
    reachable_.erase(peer);  // so that it is reported, again
    membership_.HandleLinkUp(peer, now);
  } else if (linked_.erase(peer) > 0) {
    membership_.HandleLinkDown(peer, now);
  }
  Drain(now);
  UpdateReach(peer);
}

void Cluster::HandleLoad(NodeId from, NodeLoad load, absl::Duration now) {
  if (!IsAdmitted(from)) return;
  talks_[from].epoch = load.epoch;
  loads_.Heard(from, std::move(load), now);
}

const NodeLoad& Cluster::SetOwnLoad(NodeLoad load, absl::Duration now) {
  load.epoch = config_.epoch();
  load.weight = voting_.options().weight;
  const NodeId self = membership_.self().info.id;
  loads_.Heard(self, std::move(load), now);
  return loads_.Of(self)->load;
}

void Cluster::HandleTimers(absl::Duration now) {
  membership_.HandleTimers(now);
  for (const auto& [peer, talk] : talks_) {
    if (talk.connected && !talk.admitted) AskForConfig(peer, 0, now);
  }
  Drain(now);
  if (Advance()) OnChanged(/*new_ring=*/false, std::nullopt, now);
  voting_.HandleTimers(now);
}

void Cluster::SetSelfInfo(MemberInfo info, absl::Duration now) {
  info.payload = membership_.self().info.payload;
  membership_.SetSelfInfo(std::move(info), now);
  Drain(now);
}

void Cluster::Leave(absl::Duration now) {
  membership_.Leave(now);
  Drain(now);
}

// --- What membership says ---------------------------------------------------

void Cluster::Drain(absl::Duration now) {
  for (const MembershipEvent& event : membership_.TakeEvents()) {
    OnMembership(event, now);
  }
  for (GossipEnvelope& envelope : membership_.TakeMessages()) {
    // Seeds by address are not used: links find nodes before gossip does.
    const NodeId* to = std::get_if<NodeId>(&envelope.to);
    DOVETAIL_CHECK(to != nullptr);
    if (!linked_.contains(*to)) continue;
    messages_.push_back({*to, Kind::kGossip, EncodeGossip(envelope.message)});
  }
}

void Cluster::OnMembership(const MembershipEvent& event, absl::Duration now) {
  using EventKind = MembershipEvent::Kind;
  switch (event.kind) {
    case EventKind::kJoined:
    case EventKind::kInfoChanged:
      events_.push_back(ClusterEvent::KnownPeer{event.id, event.info->name,
                                                event.info->peer_address});
      unsaved_ = true;
      UpdateSettled();
      if (event.kind == EventKind::kJoined) {
        Log(absl::StrCat("gossip knows ", crdt::Word(event.info->name), " at ",
                         crdt::Word(event.info->peer_address),
                         ring_->Find(event.id) == nullptr
                             ? ", which is not a member yet"
                             : ""));
      }
      break;
    case EventKind::kAlive:
    case EventKind::kSuspect:
      break;
    case EventKind::kDead:
      Log(absl::StrCat("gossip reports ", NameOf(event.id), " as dead"));
      break;
    case EventKind::kLeft:
      Log(absl::StrCat(NameOf(event.id), " has left"));
      break;
    case EventKind::kConflict:
      return OnConflict(*event.info);
    case EventKind::kPeerConfig:
      return MeetConfig(event.id, event.config, now);
  }
  UpdateReach(event.id);
}

void Cluster::OnConflict(const MemberInfo& other) {
  Log(absl::StrCat(
      "two nodes have the name ", NameOf(other.id),
      other.peer_address.empty()
          ? ""
          : absl::StrCat(", one of them at ", crdt::Word(other.peer_address)),
      "; names must be unique in a cluster: stop one of them"));
}

void Cluster::UpdateReach(NodeId node) {
  const auto member = membership_.members().find(node);
  const bool gone =
      member != membership_.members().end() && IsGone(&member->second);
  const bool reachable =
      linked_.contains(node) && !gone && MissingAt(node).empty();
  if (reachable == reachable_.contains(node)) return;
  voting_.OnLinkChanged(node);
  if (reachable) {
    reachable_.insert(node);
    events_.push_back(ClusterEvent::Reachable{node});
  } else {
    reachable_.erase(node);
    events_.push_back(ClusterEvent::Unreachable{node});
  }
}

// --- Admission --------------------------------------------------------------

void Cluster::HandleHello(NodeId peer, Announcement announcement,
                          uint64_t process, absl::Duration now) {
  Talk& talk = talks_[peer];
  talk.hello = announcement;
  talk.in_doubt = false;
  if (std::exchange(talk.process, process) != process) talk.admitted = false;
  talk.admitted ? RecordHello(peer, now) : UpdateLink(peer, now);
}

bool Cluster::IsAdmitted(NodeId node) const {
  const auto talk = talks_.find(node);
  return talk == talks_.end() || talk->second.admitted;
}

Applicant Cluster::applicant() const {
  const NodeId self = process_.node;
  return {self, NameOf(self), config_, announced_.Of(self)->founder};
}

absl::Status Cluster::Admit(NodeId from, const ClusterConfig& theirs,
                            absl::Duration now) {
  if (!theirs.ring) return absl::InvalidArgumentError("it has no ring");
  Talk& talk = talks_[from];
  const RingMember* listed = FindMember(theirs.ring->ring(), from);
  // A founder may have resigned since its hello. If that matters, it is ignored
  // until it has taken this node's origin, or has refused it and said hello
  // again.
  const bool was_founder = talk.hello && talk.hello->founder;
  const bool in_doubt = config_.origin && (talk.admitted || talk.in_doubt);
  const Applicant peer{from, listed ? crdt::Word(listed->name) : NameOf(from),
                       theirs, was_founder && !in_doubt};
  absl::Status same = CheckSameCluster(applicant(), peer);
  talk.admitted = same.ok();
  talk.in_doubt = false;
  if (same.ok()) return same;
  UpdateLink(from, now);
  if (CheckSameCluster(applicant(), {from, peer.name, theirs, was_founder})
          .ok()) {
    DOVETAIL_MARK("cluster: a founder may have resigned");
    talk.in_doubt = true;
    SendConfig(from, now);
    return same;
  }
  if (ShouldAdopt(applicant(), peer)) {
    events_.push_back(ClusterEvent::Adopt{
        std::make_shared<const ClusterConfig>(theirs), peer.founder});
  }
  return same;
}

void Cluster::RecordHello(NodeId peer, absl::Duration now) {
  const std::optional<Announcement>& hello = talks_[peer].hello;
  if (!hello || announced_.Of(peer) == hello) return;
  announced_.Record(peer, *hello);
  unsaved_ = true;
  if (Advance()) OnChanged(/*new_ring=*/false, std::nullopt, now);
}

// --- The configuration ------------------------------------------------------

void Cluster::OnChanged(bool new_ring, std::optional<NodeId> but,
                        absl::Duration now) {
  unsaved_ = true;
  if (new_ring) {
    const std::optional<RingBefore>& before = config_.ring->before();
    const bool follows = before && ring_ && ring_->spec() == before->ring;
    ring_before_ = follows ? ring_ : before ? compute_(before->ring) : nullptr;
    ring_ = compute_(config_.ring->ring());
    voting_.OnRing();
    settled_ = ring_before_ == nullptr;
    TellRing();
  }
  Advance();
  encoded_ = EncodeClusterConfig(config_);
  config_digest_ = {config_.epoch(), HashBytes(encoded_)};
  settings_.Notify(config_, events_);
  TellFlags();
  membership_.SetConfig(config_digest_, now);
  std::vector<NodeId> peers(linked_.begin(), linked_.end());
  if (but.has_value()) std::erase(peers, *but);
  const size_t count = std::min(peers.size(), kConfigFanout);
  random_.DrawToFront(peers, count);
  for (size_t i = 0; i < count; ++i) SendConfig(peers[i], now);
}

void Cluster::OnSuperseded(const CommittedRing& lost) {
  if (superseded_.has_value() && superseded_->digest() == lost.digest()) return;
  DOVETAIL_MARK("cluster: a committed ring was superseded");
  superseded_ = lost;
  Log(absl::StrCat(
      "the ring of epoch ", lost.epoch(), " committed at ",
      NameOf(lost.committed_by()),
      " is void, because another was committed at the same time; see `dovetail "
      "cluster status`, then stage and commit its changes again"));
}

StampAuthor Cluster::AuthorFor(const SeenStamps& seen) const {
  const NodeId self = process_.node;
  if (DOVETAIL_MUTANT("config: changes are stamped by the node")) return self;
  if (seen.authors() < kStampAuthorsMany) return process_;
  for (const RingMember& member : ring_->spec().members) {
    if (member.id == self) continue;
    const auto talk = talks_.find(member.id);
    if (talk == talks_.end() || !talk->second.merged) return process_;
  }
  return self;
}

absl::Status Cluster::ChangeBucket(const BucketChange& change, uint64_t wall_ms,
                                   absl::Duration now) {
  DOVETAIL_RETURN_IF_ERROR(CheckSettings(change.settings, ring_->spec()));
  const StampAuthor self = AuthorFor(config_.buckets.seen());
  switch (change.kind) {
    case BucketChange::Kind::kCreate:
      DOVETAIL_RETURN_IF_ERROR(config_.buckets.Create(
          self, wall_ms, change.bucket, change.settings));
      break;
    case BucketChange::Kind::kUpdate:
      DOVETAIL_RETURN_IF_ERROR(config_.buckets.Update(
          self, wall_ms, change.bucket, change.settings));
      break;
    case BucketChange::Kind::kDelete:
      DOVETAIL_RETURN_IF_ERROR(config_.buckets.Delete(change.bucket));
      break;
  }
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

absl::Status Cluster::ChangeIndex(const IndexRequest& request, uint64_t wall_ms,
                                  absl::Duration now) {
  if (request.change == IndexChange::kNone) return absl::OkStatus();
  if (!config_.complete) return NeedsCompleteConfig("indexes");
  IndexTable& table = config_.indexes;
  DOVETAIL_RETURN_IF_ERROR(
      request.change == IndexChange::kDrop
          ? table.Drop(request.index)
          : table.Create(AuthorFor(table.seen()).id, wall_ms, request.index));
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

absl::Status Cluster::ChangeSchema(const SchemaRequest& request,
                                   uint64_t wall_ms, absl::Duration now) {
  if (request.change == SchemaChange::kNone) return absl::OkStatus();
  if (!config_.complete) return NeedsCompleteConfig("schemas");
  SchemaTable& table = config_.schemas;
  if (request.change == SchemaChange::kDrop) {
    DOVETAIL_RETURN_IF_ERROR(table.Drop(request.schema));
  } else {
    DOVETAIL_RETURN_IF_ERROR(CheckNewSchema(
        request.schema.text, !CheckSupported({Feature::kProtocol5}).ok()));
    DOVETAIL_RETURN_IF_ERROR(
        table.Set(AuthorFor(table.seen()).id, wall_ms, request.schema));
  }
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

absl::Status Cluster::ChangeRights(const RightsChange& change, uint64_t wall_ms,
                                   absl::Duration now) {
  if (IsAboutUsers(change.place) && !config_.complete)
    return NeedsCompleteConfig("rules for end users");
  if (change.lasts_ms != 0)
    DOVETAIL_RETURN_IF_ERROR(CheckSupported({Feature::kProtocol5}));
  DOVETAIL_RETURN_IF_ERROR(config_.rights.Change(
      AuthorFor(config_.rights.seen()).id, wall_ms, change));
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

absl::Status Cluster::Restore(const ClusterConfig& backup, absl::Duration now) {
  if (!config_.complete) return NeedsCompleteConfig("restores");
  config_.buckets.Merge(backup.buckets);
  config_.rights.Restore(backup.rights);
  config_.indexes.Merge(backup.indexes);
  config_.schemas.Merge(backup.schemas);
  if (config_.origin && backup.origin &&
      !Overlap(config_.origin->ids, backup.origin->ids)) {
    AddOriginIds(config_.origin->restored, backup.origin->ids);
    AddOriginIds(config_.origin->restored, backup.origin->restored);
  }
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

// --- Founding and features ---

bool Cluster::Advance() {
  const bool is_founded = UpdateFounding();
  if (!config_.complete || config_.features == FeatureSet::All() ||
      !CheckSupported(FeatureSet::All()).ok())
    return is_founded;
  config_.features = FeatureSet::All();
  return true;
}

bool Cluster::UpdateFounding() {
  if (config_.origin) return false;
  const RingSpec& ring = ring_->spec();
  Announcement own = *announced_.Of(process_.node);
  own.founder = own.founder && !announced_.IsExistingCluster(ring);
  announced_.Record(process_.node, own);
  const bool was_complete = config_.complete;
  const bool predates_origins =
      migration::PredatesOrigins(config_.origin.has_value(), own.founder);
  config_.complete |= predates_origins;
  // Origins from different rings might not overlap, and their nodes would
  // refuse each other for good. Members that are connected have the same ring.
  if (!announced_.KnowsDisksOf(ring) ||
      (predates_origins && !UnreachableMembers().empty()))
    return config_.complete != was_complete;
  config_.complete = true;
  CreateOrigin(predates_origins
                   ? 0
                   : std::max<uint32_t>(ring.replicas, own.replicas_goal));
  if (!predates_origins) voting_.OnFounded(config_);
  return true;
}

void Cluster::CreateOrigin(uint32_t replicas_goal) {
  config_.origin = {announced_.OriginIdsOf(ring_->spec()),
                    FirstRingDigest(config_), replicas_goal};
}

std::vector<std::string> Cluster::UnreachableMembers() const {
  std::vector<std::string> names;
  for (const RingMember& member : ring_->spec().members) {
    if (member.id != process_.node && !IsReachable(member.id))
      names.push_back(crdt::Word(member.name));
  }
  return names;
}

absl::Status Cluster::CheckUpgraded() const {
  const std::string down = absl::StrJoin(UnreachableMembers(), ", ");
  const absl::Status done =
      config_.origin && (config_.complete || down.empty())
          ? CheckSupported(FeatureSet::All())
          : absl::FailedPreconditionError("the members have not all met yet");
  if (done.ok() || down.empty()) return done;
  return {done.code(),
          absl::StrCat(done.message(), "; start or remove ", down)};
}

void Cluster::EnableRedis(absl::Duration now) {
  if (!std::exchange(config_.redis, true))
    OnChanged(/*new_ring=*/false, std::nullopt, now);
}

absl::Status Cluster::CheckSupported(FeatureSet features) const {
  std::map<NodeId, std::string> nodes;
  for (const NodeId node : reachable_) nodes[node] = NameOf(node);
  for (const RingMember& member : ring_->spec().members) {
    nodes[member.id] = NameOf(member.id);
  }
  // Previous owners still have data to transfer.
  if (!settled_) {
    const std::vector<NodeId>& gone = config_.ring->before()->gone;
    for (const RingMember& member : ring_before_->spec().members) {
      if (std::binary_search(gone.begin(), gone.end(), member.id)) continue;
      nodes[member.id] = crdt::Word(member.name);
    }
  }
  return announced_.CheckSupported(features.Without(config_.features), nodes);
}

FeatureSet Cluster::MissingAt(NodeId node) const {
  return announced_.MissingAt(node, config_.features);
}

absl::Status Cluster::CheckCompatible(NodeId node,
                                      const std::string& name) const {
  const FeatureSet missing = MissingAt(node);
  if (missing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(UnsupportedBy(name, missing));
}

void Cluster::TellFlags() {
  const ClusterFlags before = std::exchange(told_flags_, config_.flags());
  if (before == told_flags_) return;
  events_.push_back(ClusterEvent::NewFlags{told_flags_});
  if (before.features == config_.features) return;
  Log(absl::StrCat("cluster features enabled: ",
                   absl::StrJoin(config_.features.Names(), ", ")));
  for (const NodeId node : linked_) UpdateReach(node);
}

// "holds", or "empty", and of which ring how many partitions are incomplete:
// " EPOCH DIGEST COUNT", and " settled" or " stranded".
std::string EncodeHoldings(const Holdings& holdings) {
  std::string bytes =
      absl::StrFormat("%s %d %016x%016x %d", holdings.data ? kData : kNoData,
                      holdings.ring.epoch, holdings.ring.digest.high,
                      holdings.ring.digest.low, holdings.incomplete);
  if (holdings.settled) absl::StrAppend(&bytes, " ", kSettled);
  if (holdings.stranded) absl::StrAppend(&bytes, " ", kStranded);
  return bytes;
}

std::optional<Holdings> HoldingsOf(const MemberInfo& info) {
  const std::vector<absl::string_view> words =
      absl::StrSplit(info.payload, ' ');
  Holdings holdings;
  holdings.data = words[0] == kData;
  if (!holdings.data && words[0] != kNoData) return std::nullopt;
  constexpr size_t kHalf = 16;
  holdings.settled = words.size() == 5 && words[4] == kSettled;
  holdings.stranded = words.size() == 5 && words[4] == kStranded;
  if ((words.size() != 4 && !holdings.settled && !holdings.stranded) ||
      words[2].size() != 2 * kHalf ||
      !absl::SimpleAtoi(words[1], &holdings.ring.epoch) ||
      !absl::SimpleHexAtoi(words[2].substr(0, kHalf),
                           &holdings.ring.digest.high) ||
      !absl::SimpleHexAtoi(words[2].substr(kHalf), &holdings.ring.digest.low) ||
      !absl::SimpleAtoi(words[3], &holdings.incomplete)) {
    return std::nullopt;
  }
  return holdings;
}

// --- Transfers ---
// Nodes gossip how many of their partitions are still incomplete, and under
// which ring. Once all owners have reported none, the previous ring is dropped.
// Nodes gossip that fact too, for those that start while some owners are down.

void Cluster::SetHoldings(Holdings holdings, absl::Duration now) {
  if (!voting_.IsDiskAdmitted()) holdings.ring = EpochOnly(holdings.ring);
  holdings.settled = settled_ && holdings.ring == ring_stamp();
  holdings.stranded &= !settled_;
  MemberInfo info = membership_.self().info;
  std::string payload = EncodeHoldings(holdings);
  if (info.payload == payload) return;
  info.payload = std::move(payload);
  membership_.SetSelfInfo(std::move(info), now);
  Drain(now);
  UpdateSettled();
}

void Cluster::SetHoldsData(bool holds, absl::Duration now) {
  SetHoldings({holds, ring_stamp(), 0, false}, now);
}

std::optional<Holdings> Cluster::SaidOf(const RingMember& member) const {
  const auto known = membership_.members().find(member.id);
  if (known == membership_.members().end()) return std::nullopt;
  const std::optional<Holdings> said = HoldingsOf(known->second.info);
  if (!said || said->ring != ring_stamp()) return std::nullopt;
  return said;
}

void Cluster::TellRing() {
  ClusterEvent::NewRing event{
      ring_, config_.ring->lineage(), nullptr, {}, config_.ring->voted()};
  if (!settled_) {
    event.before = ring_before_;
    event.gone = config_.ring->before()->gone;
  }
  events_.push_back(std::move(event));
}

void Cluster::UpdateSettled() {
  if (settled_) return;
  // This node's own word first: it may have lost its disk since all said so.
  const RingMember* self = ring_->Find(membership_.self().info.id);
  if (self != nullptr && self->weight > 0) {
    const std::optional<Holdings> mine = SaidOf(*self);
    if (!mine || mine->incomplete > 0) return;
  }
  bool all = true;
  bool told = config_.ring_settled;
  for (const RingMember& member : ring_->spec().members) {
    const std::optional<Holdings> said = SaidOf(member);
    told = told || (said && said->settled);
    if (member.weight == 0) continue;  // it owns nothing
    all = all && said && said->incomplete == 0;
  }
  if (!all && !told) return;
  DOVETAIL_MARK("cluster: all owners are complete");
  settled_ = true;
  Log(absl::StrCat("all replicas in the ring of epoch ", config_.epoch(),
                   " are complete"));
  TellRing();
}

AwaitedOwners Cluster::Awaited() const {
  if (settled_) return {};
  return FindAwaitedOwners(
      *ring_before_, *ring_, config_.ring->before()->gone,
      [this](NodeId id) { return id == process_.node || IsReachable(id); });
}

}  // namespace dovetail::replica
