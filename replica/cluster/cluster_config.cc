// The grammar stands in docs/formats.md, "Cluster configuration".
#include "replica/cluster/cluster_config.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

// What a configuration has of rings.
constexpr uint8_t kNoRing = 0;
constexpr uint8_t kRingAlone = 1;
constexpr uint8_t kRingAndBefore = 2;
// One of them may stand before these.
constexpr uint8_t kOpenedForRedis = 0x52;  // plus its Additions
// Before all of these, if they are in use.
constexpr uint8_t kOriginTag = 0x4f;
constexpr uint8_t kFeatureSets = 0x46;

FeatureSet ReadFeatures(crdt::Reader& in) {
  const uint64_t bits = in.Varint();
  const FeatureSet features = FeatureSet::FromBits(bits);
  if (features.bits() != bits)
    in.Fail("it enables features of a later release");
  return features;
}

void AppendId(crdt::Writer& out, NodeId id) {
  out.Fixed64(static_cast<uint64_t>(id));
}

NodeId ReadId(crdt::Reader& in) {
  const uint64_t bits = in.Fixed64();
  const auto id = static_cast<NodeId>(bits);
  if (static_cast<uint64_t>(id) != bits) in.Fail("node id out of range");
  return id;
}

std::string ReadString(crdt::Reader& in, size_t bytes_max) {
  return std::string(in.Bytes(bytes_max));
}

std::string ReadName(crdt::Reader& in) {
  std::string name = ReadString(in, kMemberNameBytesMax);
  if (in.ok() && name.empty()) in.Fail("empty member name");
  return name;
}

uint32_t ReadUint32(crdt::Reader& in, uint32_t most) {
  const uint64_t value = in.Varint();
  if (value > most) {
    in.Fail(absl::StrCat(value, " is above the limit of ", most));
    return 0;
  }
  return static_cast<uint32_t>(value);
}

// A member takes at least its id, its place, its weight, three lengths and a
// name of one byte.
constexpr size_t kMemberBytesMin = 8 + 8 + 1 + 3 + 1;

void AppendMember(crdt::Writer& out, const RingMember& member) {
  AppendId(out, member.id);
  out.Fixed64(PlaceOf(member));
  out.Varint(member.weight);
  out.Bytes(member.zone);
  out.Bytes(member.region);
  out.Bytes(member.name);
}

RingMember ReadMember(crdt::Reader& in) {
  RingMember member;
  member.id = ReadId(in);
  member.place = in.Fixed64();
  member.weight = ReadUint32(in, kWeightMax);
  member.zone = ReadString(in, kZoneBytesMax);
  member.region = ReadString(in, kZoneBytesMax);
  member.name = ReadName(in);
  if (in.ok() && PlaceOf(member) != member.place) {
    in.Fail("invalid member placement id");
  }
  return member;
}

absl::Status CheckNames(const RingSpec& ring) {
  auto longer = [](absl::string_view what, const std::string& text,
                   size_t most) {
    return absl::InvalidArgumentError(
        absl::StrCat(what, " \"", text, "\" is ", text.size(),
                     " bytes; the limit is ", most));
  };
  std::set<std::string> names;
  for (const RingMember& member : ring.members) {
    if (member.name.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "node ", static_cast<uint64_t>(member.id), " has no name"));
    }
    if (member.name.size() > kMemberNameBytesMax) {
      return longer("name", member.name, kMemberNameBytesMax);
    }
    if (member.zone.size() > kZoneBytesMax) {
      return longer("zone", member.zone, kZoneBytesMax);
    }
    if (member.region.size() > kZoneBytesMax) {
      return longer("region", member.region, kZoneBytesMax);
    }
    if (!names.insert(member.name).second) {
      return absl::InvalidArgumentError(absl::StrCat(
          "two members would have the name \"", member.name, "\""));
    }
  }
  for (const auto& [region, replicas] : ring.replicas_in_region) {
    if (region.size() > kZoneBytesMax) {
      return longer("region", region, kZoneBytesMax);
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::string EncodeMemberRecord(const MemberRecord& record) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  AppendId(out, record.id);
  out.Bytes(record.name);
  out.Bytes(record.peer_address);
  out.Bytes(record.client_address);
  out.Bytes(record.zone);
  out.Bytes(record.region);
  return bytes;
}

absl::StatusOr<MemberRecord> DecodeMemberRecord(absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  MemberRecord record;
  record.id = ReadId(in);
  record.name = ReadName(in);
  record.peer_address = ReadString(in, kAddressBytesMax);
  record.client_address = ReadString(in, kAddressBytesMax);
  record.zone = ReadString(in, kZoneBytesMax);
  record.region = ReadString(in, kZoneBytesMax);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return record;
}

// --- The committed ring -----------------------------------------------------

namespace {

// Members by id, each with its place: equal rings, equal bytes.
void Normalize(RingSpec& ring) {
  for (RingMember& member : ring.members) member.place = PlaceOf(member);
  std::sort(
      ring.members.begin(), ring.members.end(),
      [](const RingMember& a, const RingMember& b) { return a.id < b.id; });
}

absl::Status CheckBefore(const RingBefore& before, const RingSpec& ring) {
  if (before.ring.epoch + 1 != ring.epoch ||
      before.ring.partitions != ring.partitions) {
    return absl::InvalidArgumentError(
        absl::StrCat("the previous ring (epoch ", before.ring.epoch, ", ",
                     before.ring.partitions,
                     " partitions) does not match the ring at epoch ",
                     ring.epoch, " with partition count ", ring.partitions));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckRingSpec(before.ring));
  DOVETAIL_RETURN_IF_ERROR(CheckNames(before.ring));
  for (size_t i = 0; i < before.gone.size(); ++i) {
    const NodeId id = before.gone[i];
    if ((i > 0 && id <= before.gone[i - 1]) ||
        FindMember(ring, id) != nullptr ||
        FindMember(before.ring, id) == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat(
          "node ", static_cast<uint64_t>(id),
          " is wrongly listed as removed in the ring at epoch ", ring.epoch));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CommittedRing> CommittedRing::Make(
    RingSpec ring, NodeId committed_by, std::vector<Hash128> ancestors,
    std::optional<RingBefore> before) {
  if (ring.epoch < 1 || ring.epoch > kCounterMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the committed ring has invalid epoch ", ring.epoch));
  }
  // All there are, up to the limit: otherwise a ring could disown one.
  if (ancestors.size() != std::min<uint64_t>(ring.epoch - 1, kAncestorsMax)) {
    return absl::InvalidArgumentError(absl::StrCat(
        ancestors.size(),
        " is the wrong number of ancestors for a ring at epoch ", ring.epoch));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckRingSpec(ring));
  DOVETAIL_RETURN_IF_ERROR(CheckNames(ring));
  CommittedRing made;
  made.ring_ = std::move(ring);
  Normalize(made.ring_);
  if (before.has_value()) {
    DOVETAIL_RETURN_IF_ERROR(CheckBefore(*before, made.ring_));
    Normalize(before->ring);
  }
  made.committed_by_ = committed_by;
  made.ancestors_ = std::move(ancestors);
  made.before_ = std::move(before);
  std::string bytes;
  crdt::Writer out(&bytes);
  AppendCommittedRing(out, made);
  made.digest_ = HashBytes(bytes);
  return made;
}

bool CommittedRing::GrewFrom(const CommittedRing& older) const {
  if (older.epoch() >= epoch()) return false;
  const uint64_t back = epoch() - older.epoch() - 1;
  return back >= ancestors_.size() || ancestors_[back] == older.digest_;
}

bool Precedes(const CommittedRing& a, const CommittedRing& b) {
  return std::make_pair(a.epoch(), a.digest()) <
         std::make_pair(b.epoch(), b.digest());
}

namespace {

void AppendSpec(crdt::Writer& out, const RingSpec& spec) {
  out.Varint(spec.epoch);
  out.Varint(spec.partitions);
  out.Varint(spec.replicas);
  out.Varint(spec.replicas_in_region.size());
  for (const auto& [region, replicas] : spec.replicas_in_region) {
    out.Bytes(region);
    out.Varint(replicas);
  }
  out.Varint(spec.members.size());
  for (const RingMember& member : spec.members) AppendMember(out, member);
}

RingSpec ReadSpec(crdt::Reader& in) {
  RingSpec spec;
  spec.epoch = in.Varint();
  spec.partitions = ReadUint32(in, kPartitionsMax);
  spec.replicas = ReadUint32(in, kReplicasMax);
  const size_t regions = in.Count(2);
  for (size_t i = 0; i < regions && in.ok(); ++i) {
    std::string region = ReadString(in, kZoneBytesMax);
    const uint32_t replicas = ReadUint32(in, kReplicasMax);
    if (i > 0 && region <= spec.replicas_in_region.rbegin()->first) {
      in.Fail("regions out of order");
    }
    spec.replicas_in_region[std::move(region)] = replicas;
  }
  const size_t members = in.Count(kMemberBytesMin);
  if (members > kMembersMax) in.Fail("too many members");
  for (size_t i = 0; i < members && in.ok(); ++i) {
    spec.members.push_back(ReadMember(in));
    if (i > 0 && spec.members[i].id <= spec.members[i - 1].id) {
      in.Fail("members out of order");
    }
  }
  return spec;
}

RingBefore ReadBefore(crdt::Reader& in) {
  RingBefore before;
  before.ring = ReadSpec(in);
  before.gone.resize(in.Count(8));
  for (NodeId& id : before.gone) id = ReadId(in);
  return before;
}

}  // namespace

void AppendCommittedRing(crdt::Writer& out, const CommittedRing& ring) {
  AppendId(out, ring.committed_by());
  AppendSpec(out, ring.ring());
  out.Varint(ring.ancestors().size());
  for (const Hash128& ancestor : ring.ancestors()) {
    out.Fixed64(ancestor.high);
    out.Fixed64(ancestor.low);
  }
  if (!ring.before().has_value()) return;
  AppendSpec(out, ring.before()->ring);
  out.Varint(ring.before()->gone.size());
  for (const NodeId id : ring.before()->gone) AppendId(out, id);
}

std::optional<CommittedRing> ReadCommittedRing(crdt::Reader& in,
                                               bool with_before) {
  const NodeId committed_by = ReadId(in);
  RingSpec spec = ReadSpec(in);
  std::vector<Hash128> ancestors(in.Count(16));
  for (Hash128& ancestor : ancestors) {
    ancestor.high = in.Fixed64();
    ancestor.low = in.Fixed64();
  }
  std::optional<RingBefore> before;
  if (with_before) before = ReadBefore(in);
  if (!in.ok()) return std::nullopt;
  auto ring = CommittedRing::Make(std::move(spec), committed_by,
                                  std::move(ancestors), std::move(before));
  if (!ring.ok()) {
    in.Fail(ring.status().message());
    return std::nullopt;
  }
  return *std::move(ring);
}

// --- Staged changes ---------------------------------------------------------

StagedChange Join(RingMember member) {
  const NodeId id = member.id;
  return {ChangeKind::kJoin, id, std::move(member), 0};
}
StagedChange Leave(NodeId id) { return {ChangeKind::kLeave, id, {}, 0}; }
StagedChange Remove(NodeId id) { return {ChangeKind::kRemove, id, {}, 0}; }
StagedChange Replace(NodeId old, RingMember by) {
  return {ChangeKind::kReplace, old, std::move(by), 0};
}
StagedChange SetWeight(NodeId id, uint32_t weight) {
  return {ChangeKind::kWeight, id, {}, weight};
}

absl::Status StagedChanges::Stage(NodeId node, StagedChange change) {
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(node));
  // What the codec writes is filled in at once: equal values, equal bytes.
  const bool has_member =
      change.kind == ChangeKind::kJoin || change.kind == ChangeKind::kReplace;
  if (has_member) change.member.place = PlaceOf(change.member);
  Abort(change.subject);
  if (entries_.size() >= kStagedMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        entries_.size(), " changes are staged; the limit is ", kStagedMax));
  }
  seen_.Add(stamp);
  const Key key{change.subject, stamp};
  entries_.emplace(key, std::move(change));
  return absl::OkStatus();
}

bool StagedChanges::Abort(NodeId subject) {
  return std::erase_if(entries_, [&](const auto& entry) {
           return entry.first.first == subject;
         }) > 0;
}

void StagedChanges::Clear(const std::set<Key>& committed) {
  for (const Key& key : committed) entries_.erase(key);
}

void StagedChanges::Merge(const StagedChanges& theirs) {
  const auto rank = [](const StagedChange& change) {
    const RingMember& m = change.member;
    return std::tie(change.kind, change.weight, m.id, m.name, m.zone, m.region,
                    m.weight, m.place);
  };
  seen_.Merge(entries_, theirs.entries_, theirs.seen_,
              [&](StagedChange& mine, const StagedChange& other) {
                if (rank(mine) < rank(other)) mine = other;
              });
  while (entries_.size() > kStagedMax) entries_.erase(--entries_.end());
}

std::map<NodeId, StagedChange> StagedChanges::Effective() const {
  std::map<NodeId, StagedChange> effective;
  for (const auto& [key, change] : entries_) effective[key.first] = change;
  return effective;  // ascending by stamp: the latest stays
}

void AppendStaged(crdt::Writer& out, const StagedChanges& staged) {
  out.Varint(staged.entries_.size());
  for (const auto& [key, change] : staged.entries_) {
    const auto& [subject, stamp] = key;
    AppendId(out, subject);
    out.Varint(stamp.counter);
    AppendId(out, stamp.node);
    out.Byte(static_cast<uint8_t>(change.kind));
    switch (change.kind) {
      case ChangeKind::kJoin:
      case ChangeKind::kReplace:
        AppendMember(out, change.member);
        break;
      case ChangeKind::kLeave:
      case ChangeKind::kRemove:
        break;
      case ChangeKind::kWeight:
        out.Varint(change.weight);
        break;
    }
  }
  AppendSeen(out, staged.seen_);
}

namespace {

StagedChange ReadChange(crdt::Reader& in, NodeId subject) {
  const uint8_t kind = in.Byte();
  switch (static_cast<ChangeKind>(kind)) {
    case ChangeKind::kJoin: {
      StagedChange change = Join(ReadMember(in));
      if (in.ok() && change.subject != subject) {
        in.Fail("staged join has mismatched node ids");
      }
      return change;
    }
    case ChangeKind::kReplace:
      return Replace(subject, ReadMember(in));
    case ChangeKind::kLeave:
      return Leave(subject);
    case ChangeKind::kRemove:
      return Remove(subject);
    case ChangeKind::kWeight:
      return SetWeight(subject, ReadUint32(in, kWeightMax));
  }
  in.Fail(absl::StrCat("unknown change type ", kind));
  return {};
}

}  // namespace

StagedChanges ReadStaged(crdt::Reader& in) {
  StagedChanges staged;
  const size_t entries = in.Count(8 + 1 + 8 + 1);
  if (entries > kStagedMax) in.Fail("too many staged changes");
  for (size_t i = 0; i < entries && in.ok(); ++i) {
    StagedChanges::Key key;
    key.first = ReadId(in);
    key.second.counter = in.Varint();
    key.second.node = ReadId(in);
    if (i > 0 && key <= staged.entries_.rbegin()->first) {
      in.Fail("staged changes out of order");
    }
    staged.entries_.emplace(key, ReadChange(in, key.first));
  }
  staged.seen_ = ReadSeen(in);
  CheckSeen(in, staged.seen_, staged.entries_);
  return staged;
}

// --- The whole --------------------------------------------------------------

ConfigMerge Merge(ClusterConfig& mine, const ClusterConfig& theirs) {
  ConfigMerge result;
  if (theirs.ring.has_value() && mine.ring != theirs.ring) {
    const bool mine_loses =
        !mine.ring.has_value() || Precedes(*mine.ring, *theirs.ring);
    const CommittedRing& winner = mine_loses ? *theirs.ring : *mine.ring;
    const std::optional<CommittedRing>& loser =
        mine_loses ? mine.ring : theirs.ring;
    if (loser.has_value() && !winner.GrewFrom(*loser)) {
      result.superseded = loser;
    }
    if (mine_loses) {
      mine.ring = theirs.ring;
      result.changed = true;
    }
  }
  result.changed |= !theirs.features.Without(mine.features).empty();
  mine.features.Add(theirs.features);
  if (std::optional<ClusterOrigin> origin = theirs.origin) {
    if (mine.origin) origin->Merge(*mine.origin);
    result.changed |= std::exchange(mine.origin, origin) != origin;
  }
  StagedChanges staged = mine.staged;
  staged.Merge(theirs.staged);
  if (!(staged == mine.staged)) {
    mine.staged = std::move(staged);
    result.changed = true;
  }
  BucketTable buckets = mine.buckets;
  result.buckets_dropped = buckets.Merge(theirs.buckets);
  if (!(buckets == mine.buckets)) {
    mine.buckets = std::move(buckets);
    result.changed = true;
  }
  RightsTable rights = mine.rights;
  rights.Merge(theirs.rights);
  if (!(rights == mine.rights)) {
    mine.rights = std::move(rights);
    result.changed = true;
  }
  if (theirs.redis && !mine.redis) mine.redis = result.changed = true;
  if (mine.additions < theirs.additions) {
    mine.additions = theirs.additions;
    result.changed = true;
  }
  if (mine.transfers < theirs.transfers) {
    mine.transfers = theirs.transfers;
    result.changed = true;
  }
  return result;
}

std::string EncodeClusterConfig(const ClusterConfig& config) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  if (config.origin) {
    out.Byte(kOriginTag);
    config.origin->AppendTo(out);
  }
  if (!config.features.empty()) {
    out.Byte(kFeatureSets);
    out.Varint(config.features.bits());
    out.Varint(0);
  }
  if (config.redis) {
    out.Byte(kOpenedForRedis + static_cast<uint8_t>(config.additions));
  }
  if (config.ring.has_value()) {
    out.Byte(config.ring->before().has_value() ? kRingAndBefore : kRingAlone);
    AppendCommittedRing(out, *config.ring);
  } else {
    out.Byte(kNoRing);
  }
  AppendStaged(out, config.staged);
  // What is not used is left out: so nodes of earlier releases, which refuse
  // what they do not know, understand it until it is.
  const bool ruled = !config.rights.unused();
  const bool switched = ruled || config.transfers.changed.counter > 0;
  if (!config.buckets.unused() || switched) AppendBuckets(out, config.buckets);
  if (switched) AppendSwitch(out, config.transfers);
  if (ruled) AppendRights(out, config.rights);
  DOVETAIL_CHECK(bytes.size() <= kClusterConfigBytesMax);
  return bytes;
}

absl::StatusOr<ClusterConfig> DecodeClusterConfig(absl::string_view bytes) {
  if (bytes.size() > kClusterConfigBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the cluster configuration is ", bytes.size(),
                     " bytes; the limit is ", kClusterConfigBytesMax));
  }
  crdt::Reader in(bytes);
  in.ExpectVersion();
  ClusterConfig config;
  uint8_t rings = in.Byte();
  if (rings == kOriginTag) {
    config.origin = ClusterOrigin::ReadFrom(in);
    rings = in.Byte();
  }
  if (rings == kFeatureSets) {
    config.features = ReadFeatures(in);
    config.features.Add(ReadFeatures(in));
    if (config.features.empty()) in.Fail("empty feature sets");
    rings = in.Byte();
  }
  const auto additions = static_cast<Additions>(rings - kOpenedForRedis);
  config.redis = rings >= kOpenedForRedis && additions <= Additions::kAll;
  if (config.redis) {
    config.additions = additions;
    rings = in.Byte();
  }
  if (rings > kRingAndBefore) in.Fail("unknown ring type");
  if (rings != kNoRing && in.ok()) {
    config.ring = ReadCommittedRing(in, rings == kRingAndBefore);
  }
  config.staged = ReadStaged(in);
  if (in.ok() && in.remaining() > 0) {
    config.buckets = ReadBuckets(in);
    if (in.ok() && in.remaining() > 0) {
      config.transfers = ReadSwitch(in);
      if (in.ok() && in.remaining() > 0) config.rights = ReadRights(in);
    } else if (config.buckets.unused()) {
      in.Fail("unexpected empty bucket table at the end");
    }
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return config;
}

}  // namespace dovetail::replica
