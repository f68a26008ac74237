#include "replica/cluster/committed_ring.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/config_fields.h"

namespace dovetail::replica {
namespace {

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
  made.ComputeDigest();
  return made;
}

void CommittedRing::ComputeDigest() {
  std::string bytes;
  crdt::Writer out(&bytes);
  AppendCommittedRing(out, *this);
  digest_ = HashBytes(bytes);
}

CommittedRing CommittedRing::WithVotes(VotedRing voted) const {
  std::string bytes;
  crdt::Writer out(&bytes);
  voted.AppendTo(out);
  CommittedRing ring = *this;
  ring.committed_by_ = NodeId{HashBytes(bytes).high};
  ring.voted_ = std::move(voted);
  ring.ComputeDigest();
  return ring;
}

CommittedRing CommittedRing::WithoutVotes() const {
  CommittedRing ring = *this;
  ring.voted_.reset();
  return ring;
}

bool CommittedRing::GrewFrom(const CommittedRing& older) const {
  if (older.epoch() >= epoch()) return false;
  const uint64_t back = epoch() - older.epoch() - 1;
  return back >= ancestors_.size() || ancestors_[back] == older.digest_;
}

bool Precedes(const CommittedRing& a, const CommittedRing& b) {
  return std::tuple(a.voted().has_value(), a.epoch(), a.digest()) <
         std::tuple(b.voted().has_value(), b.epoch(), b.digest());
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
  AppendId(out, ring.committed_by_);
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

}  // namespace dovetail::replica
