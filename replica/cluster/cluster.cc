#include "replica/cluster/cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/schema.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/schema/schema_patterns.h"

namespace dovetail::replica {
namespace {

bool IsGone(const Member* member) {
  return member != nullptr && (member->state == MemberState::kDead ||
                               member->state == MemberState::kLeft);
}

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
  if (linked_.contains(to) &&
      announced_.MissingAt(to, {Feature::kVotes}).empty())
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
  // It has to decode it, and to check for itself that this is its cluster.
  FeatureSet needed = told_features_;
  if (!talk.admitted) needed.Add({Feature::kOrigin});
  if (talk.hello && !needed.Without(talk.hello->features).empty()) return;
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
  if (!told_features_.Has(Feature::kVotes))
    load.disk_bytes = load.disk_free_bytes = load.weight = 0;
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
  EnableAutomaticFeatures(now);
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
  if (UpdateFounding()) OnChanged(/*new_ring=*/false, std::nullopt, now);
  TellFeatures();
}

bool Cluster::UpdateFounding() {
  Announcement own = *announced_.Of(process_.node);
  if (!own.founder || config_.origin) return false;
  const RingSpec& ring = config_.ring->ring();
  own.founder = !announced_.IsExistingCluster(ring);
  announced_.Record(process_.node, own);
  const FeatureSet features = announced_.FoundingFeatures(ring);
  if (features.empty()) return false;
  CreateOrigin(std::max<uint32_t>(ring.replicas, own.replicas_goal));
  EnableFeatures(config_, features);
  voting_.OnFounded(config_);
  return true;
}

void Cluster::CreateOrigin(uint32_t replicas_goal) {
  config_.origin = {announced_.OriginIdsOf(config_.ring->ring()),
                    FirstRingDigest(config_), replicas_goal};
}

// --- The configuration ------------------------------------------------------

void Cluster::OnChanged(bool new_ring, std::optional<NodeId> but,
                        absl::Duration now) {
  UpdateFounding();
  encoded_ = EncodeClusterConfig(config_);
  config_digest_ = {config_.epoch(), HashBytes(encoded_)};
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
  settings_.Notify(config_, events_);
  TellFeatures();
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

namespace {

bool IsEnabledFor(const IndexDefinition& index, FeatureSet features) {
  return !index.has_wildcard() || features.Has(Feature::kIndexWildcards);
}

}  // namespace

absl::Status Cluster::ChangeIndex(const IndexRequest& request, uint64_t wall_ms,
                                  absl::Duration now) {
  if (request.change == IndexChange::kNone) return absl::OkStatus();
  if (!told_features_.Has(Feature::kQueries)) return NotEnabledYet("indexes");
  if (!IsEnabledFor(request.index, told_features_))
    return NotEnabledYet("indexes with ~*");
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
  if (!told_features_.Has(Feature::kSchemas)) return NotEnabledYet("schemas");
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
  if (IsAboutUsers(change.place) && !told_features_.Has(Feature::kUsers))
    return NotEnabledYet("rules for end users");
  if (NeedsSharing(change.place) && !told_features_.Has(Feature::kSharing))
    return NotEnabledYet("rules with $*");
  if (change.give && HasBackup(change.rights) &&
      !told_features_.Has(Feature::kBackupPermission))
    return NotEnabledYet("rules with `backup`");
  if (change.lasts_ms != 0)
    DOVETAIL_RETURN_IF_ERROR(CheckSupported({Feature::kProtocol5}));
  DOVETAIL_RETURN_IF_ERROR(config_.rights.Change(
      AuthorFor(config_.rights.seen()).id, wall_ms, change));
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

void Cluster::Restore(const ClusterConfig& backup, absl::Duration now) {
  config_.buckets.Merge(backup.buckets);
  config_.rights.Restore(backup.rights);
  const auto is_enabled = [this](const IndexDefinition& index) {
    return IsEnabledFor(index, told_features_);
  };
  if (told_features_.Has(Feature::kQueries) &&
      std::ranges::all_of(backup.indexes.All(), is_enabled))
    config_.indexes.Merge(backup.indexes);
  if (told_features_.Has(Feature::kSchemas))
    config_.schemas.Merge(backup.schemas);
  if (config_.origin && backup.origin &&
      !Overlap(config_.origin->ids, backup.origin->ids)) {
    AddOriginIds(config_.origin->restored, backup.origin->ids);
    AddOriginIds(config_.origin->restored, backup.origin->restored);
  }
  OnChanged(/*new_ring=*/false, std::nullopt, now);
}

}  // namespace dovetail::replica
