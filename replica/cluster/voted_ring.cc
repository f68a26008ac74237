#include "replica/cluster/voted_ring.h"

#include <algorithm>
#include <cstddef>

#include "replica/cluster/config_fields.h"

namespace dovetail::replica {

DiskId VotedRing::DiskOf(NodeId node) const {
  const auto found = disks.find(node);
  return found == disks.end() ? 0 : found->second;
}

const RingMember* VotedRing::FindOut(NodeId node) const {
  const auto found = std::ranges::find(out, node, &RingMember::id);
  return found == out.end() ? nullptr : &*found;
}

void VotedRing::AppendTo(crdt::Writer& writer) const {
  AppendId(writer, proposer);
  writer.Varint(forced ? 1 : 0);
  writer.Varint(disks.size());
  for (const auto& [node, disk] : disks) {
    AppendId(writer, node);
    writer.Fixed64(disk);
  }
  writer.Varint(new_disks.size());
  for (const NodeId node : new_disks) AppendId(writer, node);
  writer.Varint(out.size());
  for (const RingMember& member : out) AppendMember(writer, member);
  writer.Varint(full_weights.size());
  for (const auto& [node, weight] : full_weights) {
    AppendId(writer, node);
    writer.Varint(weight);
  }
}

VotedRing VotedRing::ReadFrom(crdt::Reader& in) {
  VotedRing ring;
  ring.proposer = ReadId(in);
  ring.forced = ReadUint32(in, 1) == 1;
  ReadByNode(in, size_t{2} * kMembersMax,
             [&](NodeId node) { ring.disks[node] = in.Fixed64(); });
  ReadByNode(in, kMembersMax,
             [&](NodeId node) { ring.new_disks.insert(node); });
  const size_t count = in.Count(kMemberBytesMin);
  if (count > kMembersMax) in.Fail("too many nodes are out");
  for (size_t i = 0; i < count && in.ok(); ++i)
    ring.out.push_back(ReadMember(in));
  ReadByNode(in, kMembersMax, [&](NodeId node) {
    ring.full_weights[node] = ReadUint32(in, kWeightMax);
  });
  return ring;
}

}  // namespace dovetail::replica
