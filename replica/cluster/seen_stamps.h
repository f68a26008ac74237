// Every change that a node has heard of, as one number for each author of any
// (stamp_author.h). With it records under stamps are an observed-remove
// map: one that one side holds, and the other has seen but does not hold, was
// replaced or taken back. It stays so, without tombstones.
#ifndef DOVETAIL_REPLICA_CLUSTER_SEEN_STAMPS_H_
#define DOVETAIL_REPLICA_CLUSTER_SEEN_STAMPS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/statusor.h"
#include "crdt/codec.h"
#include "replica/cluster/stamp.h"
#include "replica/ids.h"

namespace dovetail::replica {

class SeenStamps {
 public:
  bool Has(const Stamp& stamp) const {
    const auto found = last_.find(stamp.node);
    return found != last_.end() && stamp.counter <= found->second;
  }
  bool empty() const { return last_.empty(); }
  size_t authors() const { return last_.size(); }

  // For a change at `node`: later than all of these, and not before its clock.
  // It counts as seen once it is added. Errors: ResourceExhausted (kMembersMax
  // nodes, kCounterMax).
  absl::StatusOr<Stamp> Next(NodeId node, uint64_t wall_ms = 0) const;
  void Add(const Stamp& stamp) { last_[stamp.node] = stamp.counter; }

  // Joins `theirs`, where `seen` has been seen, to `mine`; these are maps from
  // (subject, Stamp). What comes from nodes beyond kMembersMax counts as not
  // heard. `settle(mine, theirs)` has to make the same of two records under one
  // stamp everywhere: a node of an earlier release may give one again.
  template <class Records, class Settle>
  void Merge(Records& mine, const Records& theirs, const SeenStamps& seen,
             Settle settle) {
    std::map<NodeId, uint64_t> last = last_;
    for (const auto& [node, counter] : seen.last_) {
      if (!last.contains(node) && last.size() >= kMembersMax) continue;
      uint64_t& known = last[node];
      known = std::max(known, counter);
    }
    std::erase_if(mine, [&](const auto& record) {
      return seen.Has(record.first.second) && !theirs.contains(record.first);
    });
    for (const auto& [key, record] : theirs) {
      const auto held = mine.find(key);
      if (held != mine.end()) {
        settle(held->second, record);
      } else if (!Has(key.second) && last.contains(key.second.node)) {
        mine.emplace(key, record);
      }
    }
    last_ = std::move(last);
  }

  friend bool operator==(const SeenStamps&, const SeenStamps&) = default;

 private:
  friend void AppendSeen(crdt::Writer& out, const SeenStamps& seen);
  friend SeenStamps ReadSeen(crdt::Reader& in);

  std::map<NodeId, uint64_t> last_;  // counter, by node
};

// docs/formats.md, "Cluster configuration".
void AppendSeen(crdt::Writer& out, const SeenStamps& seen);
SeenStamps ReadSeen(crdt::Reader& in);

// Of what was read: fails it if a record has not been seen.
template <class Records>
void CheckSeen(crdt::Reader& in, const SeenStamps& seen,
               const Records& records) {
  for (const auto& [key, record] : records) {
    if (key.second.counter == 0 || !seen.Has(key.second)) {
      in.Fail("change is not covered by the version vector");
    }
  }
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_SEEN_STAMPS_H_
