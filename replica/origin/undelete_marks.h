// A cluster's record that `backup undelete` gave it increments that it had
// never seen.
//
// An undelete writes their sum as a new event. If the original events arrived
// later, from a restore or an edge, they would be added to that sum. So those
// are refused.
//
// A mark is an entry of ClusterOrigin::restored that is derived from an ID of
// the backup's cluster. So nodes of every release that has origins store and
// spread it, backups and restores carry it along with the data, and edges get
// it in the hello. To earlier releases it is the ID of an unknown cluster.
#ifndef DOVETAIL_REPLICA_ORIGIN_UNDELETE_MARKS_H_
#define DOVETAIL_REPLICA_ORIGIN_UNDELETE_MARKS_H_

#include <cstdint>

#include "replica/origin/origin.h"

namespace dovetail::replica {

// The marks for `target`, of a backup of `source` that was taken at
// `backup_ms`. Repeating an undelete yields the same marks.
OriginIds UndeleteMarks(const ClusterOrigin& source, uint64_t backup_ms,
                        const ClusterOrigin& target);

// Whether `cluster` may hold increments from `history` as new writes. Marks
// that are in `history` do not count: it has the undelete's own events.
bool HasUndeleted(const ClusterOrigin& cluster, const OriginIds& history);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_ORIGIN_UNDELETE_MARKS_H_
