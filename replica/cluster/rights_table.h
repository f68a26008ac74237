// All rules of who may do what, as a value that gossip spreads with the
// cluster's configuration: who holds if two admins change a rule apart?
//
// As the properties of buckets (bucket_table.h), but that of two changes that
// did not know of each other the one that allows less holds: a rule's rights
// are those that all of its records have. So a rule that was taken back stays,
// as one that gives nothing: else a change made apart would bring back what it
// gave. Only where there is no room for another one does the oldest of these
// go.
#ifndef DOVETAIL_REPLICA_CLUSTER_RIGHTS_TABLE_H_
#define DOVETAIL_REPLICA_CLUSTER_RIGHTS_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/codec.h"
#include "replica/access/rights.h"
#include "replica/cluster/seen_stamps.h"
#include "replica/cluster/stamp.h"
#include "replica/ids.h"

namespace dovetail::replica {

inline constexpr size_t kRightsMax = 1024;  // rules that grant
// With denials, and with what was made apart at the same time.
inline constexpr size_t kRightsRecordsMax = 2 * kRightsMax;
// The rest is kept for grants.
inline constexpr size_t kDenialsMax = kRightsRecordsMax - 256;

class RightsTable {
 public:
  using Key = std::pair<RightsPlace, Stamp>;  // place first
  using Records = std::map<Key, RightsMask>;

  // At `node`, whose clock says `wall_ms`. Errors, and nothing has changed: of
  // CheckRightsPlace and rule_checks.h; ResourceExhausted (the limits above,
  // kMembersMax nodes).
  absl::Status Change(NodeId node, uint64_t wall_ms,
                      const RightsChange& change);
  // Beyond kRightsRecordsMax whole rules are dropped, denials last.
  // What comes from nodes beyond kMembersMax counts as not heard.
  void Merge(const RightsTable& theirs);

  // As Merge, but where the two have changed a rule independently, the later
  // change wins.
  void Restore(const RightsTable& backup);

  // One for each place.
  std::vector<RightsRule> Rules() const;
  // Nothing was ever in it.
  bool unused() const { return seen_.empty(); }
  const SeenStamps& seen() const { return seen_; }
  friend bool operator==(const RightsTable&, const RightsTable&) = default;

 private:
  friend void AppendRights(crdt::Writer& out, const RightsTable& table);
  friend RightsTable ReadRights(crdt::Reader& in);
  void DropPlace(const RightsPlace& place);
  // The rules that `change` leaves in place of those that it concerns.
  absl::StatusOr<std::vector<RightsRule>> Plan(
      uint64_t wall_ms, const RightsChange& change) const;
  // Drops the oldest of these places whose rule gives and denies nothing.
  // False: there is none.
  bool DropSpent(absl::FunctionRef<bool(const RightsPlace&)> is_candidate);
  // For a rule at a new place.
  absl::Status MakeRoom(const RightsPlace& place);

  Records records_;
  SeenStamps seen_;
};

// docs/formats.md, "Cluster configuration".
void AppendRights(crdt::Writer& out, const RightsTable& table);
RightsTable ReadRights(crdt::Reader& in);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RIGHTS_TABLE_H_
