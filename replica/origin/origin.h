// What tells a cluster from another one of the same name.
//
// There is no consensus, so several nodes may create the origin concurrently.
// It is therefore a set: each node uses the random numbers that the same few
// members have announced, and two origins match if they share one.
#ifndef DOVETAIL_REPLICA_ORIGIN_ORIGIN_H_
#define DOVETAIL_REPLICA_ORIGIN_ORIGIN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "replica/ids.h"

namespace dovetail::replica {

using OriginIds = std::set<uint64_t>;
inline constexpr size_t kOriginIdsMax = 1024;

bool Overlap(const OriginIds& a, const OriginIds& b);
// Keeps the smallest kOriginIdsMax.
void AddOriginIds(OriginIds& ids, const OriginIds& more);
// For messages: 16 hexadecimal digits, or "none".
std::string OriginName(const OriginIds& ids);
void AppendOriginIds(crdt::Writer& out, const OriginIds& ids);
OriginIds ReadOriginIds(crdt::Reader& in);

struct ClusterOrigin {
  OriginIds ids;            // not empty
  Hash128 first_ring = {};  // digest of the ring of epoch 1; zero: unknown
  // The replication factor to reach as members arrive. 0: the cluster predates
  // origins, and got this one after an upgrade.
  uint32_t replicas_goal = 0;
  // Clusters whose backups were restored here. Their edges may sync with this
  // cluster; their nodes may not. It also holds the marks of undelete_marks.h.
  OriginIds restored = {};

  bool by_upgrade() const { return replicas_goal == 0; }
  // `ids` and `restored`: all clusters whose events this one may have.
  OriginIds History() const;
  void Merge(const ClusterOrigin& other);

  // Grammar: docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& out) const;
  static ClusterOrigin ReadFrom(crdt::Reader& in);
  friend bool operator==(const ClusterOrigin&, const ClusterOrigin&) = default;
};

// No origin is no bytes.
std::string EncodeOrigin(const std::optional<ClusterOrigin>& origin);
// Errors: InvalidArgument.
absl::StatusOr<std::optional<ClusterOrigin>> DecodeOrigin(
    absl::string_view bytes);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ORIGIN_ORIGIN_H_
