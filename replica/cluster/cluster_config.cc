// The grammar stands in docs/formats.md, "Cluster configuration".
#include "replica/cluster/cluster_config.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/config_fields.h"
#include "replica/hash.h"
#include "replica/migration/earlier_config.h"

namespace dovetail::replica {
namespace {

// What a configuration has of rings.
constexpr uint8_t kNoRing = 0;
constexpr uint8_t kRingAlone = 1;
constexpr uint8_t kRingAndBefore = 2;
// Before these and migration::kRedisTag, if they are in use.
constexpr uint8_t kOriginTag = 0x4f;
constexpr uint8_t kFeatureSets = 0x46;

// Feature bits that say which sections follow. Gossip compares a hash of the
// bytes, so a configuration has the bits that release 0.4.0 would give it.
constexpr uint64_t kVotingBit = uint64_t{1} << 18;
constexpr uint64_t kIndexesBit = uint64_t{1} << 29;
constexpr uint64_t kRestoresBit = uint64_t{1} << 33;
constexpr uint64_t kSchemasBit = uint64_t{1} << 38;

uint64_t FeatureBitsOf(const ClusterConfig& config) {
  const bool has_voting = config.complete || !config.autopilot.unused() ||
                          (config.ring && config.ring->voted());
  return config.features.bits() | (has_voting ? kVotingBit : 0) |
         (config.complete ? migration::kDefaultFeatureBits : 0);
}

uint64_t ReadFeatureBits(crdt::Reader& in) {
  uint64_t bits = in.Varint();
  bits |= in.Varint();
  if (bits == 0) in.Fail("empty feature sets");
  if ((bits & ~kRequiredFeatureBits & ~FeatureSet::All().bits()) != 0)
    in.Fail("it enables features of a later release");
  return bits;
}

void AppendVoting(crdt::Writer& out, const ClusterConfig& config) {
  config.autopilot.AppendTo(out);
  const bool voted = config.ring && config.ring->voted();
  if (!voted) return out.Varint(0);
  const std::vector<RegionalGap>& gaps = config.ring->voted()->gaps;
  out.Varint((config.ring_settled ? 2 : 1) + (gaps.empty() ? 0 : 2));
  config.ring->voted()->AppendTo(out);
  if (!gaps.empty()) AppendGaps(out, gaps);
}

void ReadVoting(crdt::Reader& in, ClusterConfig& config) {
  config.autopilot = AutopilotConfig::ReadFrom(in);
  const uint32_t state = ReadUint32(in, 4);
  if (state == 0) return;
  config.ring_settled = state % 2 == 0;
  if (!config.ring || !config.ring->before())
    return in.Fail("a voted ring must follow another ring");
  const Hash128 digest = config.ring->digest();
  VotedRing voted = VotedRing::ReadFrom(in);
  if (state > 2) voted.gaps = ReadGaps(in);
  config.ring = config.ring->WithVotes(std::move(voted));
  if (config.ring->digest() != digest)
    in.Fail("the disk IDs are those of another ring");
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

StagedChange SetReplicas(const std::string& region, uint32_t replicas) {
  // The subject only has to differ by region, and from every node.
  StagedChange change{ChangeKind::kReplicas,
                      NodeId{HashBytes("replicas " + region).high},
                      {},
                      replicas};
  change.member.region = region;
  return change;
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
      case ChangeKind::kReplicas:
        out.Bytes(change.member.region);
        [[fallthrough]];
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
    case ChangeKind::kReplicas: {
      const std::string region = ReadString(in, kZoneBytesMax);
      StagedChange change = SetReplicas(region, ReadUint32(in, kReplicasMax));
      if (change.subject != subject)
        in.Fail("staged replication factor has the wrong subject");
      return change;
    }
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
      mine.ring_settled = false;
      result.changed = true;
    }
  }
  if (theirs.ring_settled && !mine.ring_settled && mine.ring == theirs.ring)
    mine.ring_settled = result.changed = true;
  result.changed |= !theirs.features.Without(mine.features).empty();
  mine.features.Add(theirs.features);
  if (std::optional<ClusterOrigin> origin = theirs.origin) {
    if (mine.origin) origin->Merge(*mine.origin);
    result.changed |= std::exchange(mine.origin, origin) != origin;
  }
  const auto merge = [&result](auto& table, const auto& other) {
    const auto before = table;
    table.Merge(other);
    result.changed |= table != before;
  };
  merge(mine.staged, theirs.staged);
  merge(mine.rights, theirs.rights);
  merge(mine.indexes, theirs.indexes);
  merge(mine.schemas, theirs.schemas);
  merge(mine.restores, theirs.restores);
  merge(mine.autopilot, theirs.autopilot);
  const BucketTable buckets = mine.buckets;
  result.buckets_dropped = mine.buckets.Merge(theirs.buckets);
  result.changed |= mine.buckets != buckets;
  if (theirs.redis && !mine.redis) mine.redis = result.changed = true;
  if (theirs.complete && !mine.complete) mine.complete = result.changed = true;
  if (mine.transfers < theirs.transfers) {
    mine.transfers = theirs.transfers;
    result.changed = true;
  }
  return result;
}

ClusterConfig ForClients(const ClusterConfig& config) {
  ClusterConfig shown{config.ring->WithoutVotes(), config.staged, {}, {}, {}};
  for (const auto& [subject, change] : config.staged.Effective()) {
    if (change.kind == ChangeKind::kReplicas) shown.staged.Abort(subject);
  }
  return shown;
}

std::string EncodeClusterConfig(const ClusterConfig& config) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  if (config.origin) {
    out.Byte(kOriginTag);
    config.origin->AppendTo(out);
  }
  const uint64_t bits = FeatureBitsOf(config);
  if (bits != 0) {
    out.Byte(kFeatureSets);
    out.Varint(bits);
    out.Varint(0);
  }
  if (config.redis) out.Byte(migration::kRedisTag);
  if (config.ring.has_value()) {
    out.Byte(config.ring->before().has_value() ? kRingAndBefore : kRingAlone);
    AppendCommittedRing(out, *config.ring);
  } else {
    out.Byte(kNoRing);
  }
  if ((bits & kVotingBit) != 0) AppendVoting(out, config);
  if (config.complete) {
    config.indexes.AppendTo(out);
    config.restores.AppendTo(out);
    config.schemas.AppendTo(out);
  }
  AppendStaged(out, config.staged);
  // Unused sections at the end are left out.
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
  uint64_t bits = 0;
  if (rings == kFeatureSets) {
    bits = ReadFeatureBits(in);
    rings = in.Byte();
  }
  config.features = FeatureSet::FromBits(bits);
  config.complete = migration::IsComplete(bits);
  config.redis = migration::IsRedisTag(rings);
  if (config.redis) rings = in.Byte();
  if (rings > kRingAndBefore) in.Fail("unknown ring type");
  if (rings != kNoRing && in.ok()) {
    config.ring = ReadCommittedRing(in, rings == kRingAndBefore);
  }
  if ((bits & kVotingBit) != 0) ReadVoting(in, config);
  if ((bits & kIndexesBit) != 0) config.indexes = IndexTable::ReadFrom(in);
  if ((bits & kRestoresBit) != 0) config.restores = RestoreTable::ReadFrom(in);
  if ((bits & kSchemasBit) != 0) config.schemas = SchemaTable::ReadFrom(in);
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
