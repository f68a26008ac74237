// A ring that was committed, with its ancestry and its encoding.
#ifndef DOVETAIL_REPLICA_CLUSTER_COMMITTED_RING_H_
#define DOVETAIL_REPLICA_CLUSTER_COMMITTED_RING_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/codec.h"
#include "replica/cluster/ring.h"
#include "replica/cluster/voted_ring.h"
#include "replica/hash.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// How many ancestors a ring names. Rings that went apart longer ago than that
// are not told from ancestors.
inline constexpr size_t kAncestorsMax = 16;

// The ring before a committed one: where the data comes from. So a node that
// hears of a ring needs to have seen none before it.
struct RingBefore {
  RingSpec ring;
  // Its members that are none any more, and whose disks are lost: no data is
  // waited for from them. Ascending.
  std::vector<NodeId> gone;
  friend bool operator==(const RingBefore&, const RingBefore&) = default;
};

class CommittedRing {
 public:
  // Returns: InvalidArgument if a ring cannot be computed, is of epoch 0, or
  // has a name that is empty, too long or there twice; or if `before` is not of
  // the epoch before, or names as gone who is a member, or never was one.
  static absl::StatusOr<CommittedRing> Make(
      RingSpec ring, NodeId committed_by, std::vector<Hash128> ancestors,
      std::optional<RingBefore> before = std::nullopt);

  uint64_t epoch() const { return ring_.epoch; }
  NodeId committed_by() const {
    return voted_ ? voted_->proposer : committed_by_;
  }
  // Of the canonical encoding. Orders rings of one epoch.
  const Hash128& digest() const { return digest_; }
  // Members ascend by id, and each has its place filled in.
  const RingSpec& ring() const { return ring_; }
  RingStamp stamp() const { return {epoch(), digest_}; }
  RingLineage lineage() const {
    const auto before = [&](size_t back) {
      return back > ancestors_.size()
                 ? RingStamp{}
                 : RingStamp{epoch() - back, ancestors_[back - 1]};
    };
    return {stamp(), before(1), before(2)};
  }
  // Of the epochs before this one, the latest first.
  const std::vector<Hash128>& ancestors() const { return ancestors_; }
  // Absent: the first ring of a cluster, or one that an earlier version made.
  const std::optional<RingBefore>& before() const { return before_; }

  // Absent: the cluster does not vote on rings.
  const std::optional<VotedRing>& voted() const { return voted_; }
  // Clients of every release compute the digest of a ring, but cannot decode a
  // VotedRing. So the digest covers it through its hash, which is encoded in
  // place of the committing node, and WithoutVotes() leaves the digest
  // unchanged.
  CommittedRing WithVotes(VotedRing voted) const;
  CommittedRing WithoutVotes() const;
  // Whether this one grew from `older`, or nobody can tell any more.
  bool GrewFrom(const CommittedRing& older) const;

  friend bool operator==(const CommittedRing&, const CommittedRing&) = default;

 private:
  friend void AppendCommittedRing(crdt::Writer& out, const CommittedRing& ring);

  CommittedRing() = default;
  void ComputeDigest();
  RingSpec ring_;
  NodeId committed_by_{};
  std::vector<Hash128> ancestors_;
  std::optional<RingBefore> before_;
  std::optional<VotedRing> voted_;
  Hash128 digest_;
};
// The total order: voted rings last, then by epoch and digest.
bool Precedes(const CommittedRing& a, const CommittedRing& b);
void AppendCommittedRing(crdt::Writer& out, const CommittedRing& ring);
// `with_before`: whether the encoding says what was before; it does not show.
std::optional<CommittedRing> ReadCommittedRing(crdt::Reader& in,
                                               bool with_before);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_COMMITTED_RING_H_
