// The encoding of fields that several parts of the cluster configuration have.
#ifndef DOVETAIL_REPLICA_CLUSTER_CONFIG_FIELDS_H_
#define DOVETAIL_REPLICA_CLUSTER_CONFIG_FIELDS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "crdt/codec.h"
#include "replica/cluster/ring.h"
#include "replica/ids.h"

namespace dovetail::replica {

// A member takes at least its id, its place, its weight, three lengths and a
// name of one byte.
inline constexpr size_t kMemberBytesMin = 8 + 8 + 1 + 3 + 1;

void AppendId(crdt::Writer& out, NodeId id);
NodeId ReadId(crdt::Reader& in);
std::string ReadString(crdt::Reader& in, size_t bytes_max);
std::string ReadName(crdt::Reader& in);
uint32_t ReadUint32(crdt::Reader& in, uint32_t most);
void AppendMember(crdt::Writer& out, const RingMember& member);
RingMember ReadMember(crdt::Reader& in);

// Reads a count and that many ascending node IDs, and calls `read_rest` after
// each ID.
void ReadByNode(crdt::Reader& in, size_t count_max,
                absl::FunctionRef<void(NodeId)> read_rest);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CONFIG_FIELDS_H_
