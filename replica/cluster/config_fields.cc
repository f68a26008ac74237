#include "replica/cluster/config_fields.h"

#include "absl/strings/str_cat.h"
#include "replica/cluster/cluster_config.h"

namespace dovetail::replica {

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

void ReadByNode(crdt::Reader& in, size_t count_max,
                absl::FunctionRef<void(NodeId)> read_rest) {
  const size_t count = in.Count(8);
  if (count > count_max) in.Fail("too many nodes");
  NodeId last{};
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const NodeId id = ReadId(in);
    if (i > 0 && id <= last) in.Fail("nodes out of order");
    read_rest(last = id);
  }
}

}  // namespace dovetail::replica
