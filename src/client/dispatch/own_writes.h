// Makes a client's reads show its own acknowledged writes, or fail.
//
// Two majorities of the owners overlap, so nothing is needed while no fallback
// node takes part in either the write or the read. Otherwise the read carries
// the write's events as its session token, and goes to the write's coordinator.
// Every write is remembered, since it may be the read that meets a fallback
// node. Requests that settle for one replica have given up this guarantee.
//
// A write carries the sloppy writes to its keys in the same way, or on the
// other side of a network partition a delete would miss them. It does not carry
// the others, since it could then not be written to fallback nodes.
//
// A sloppy write must not burden its key for ever. It has settled kSettleTime
// after a full reply has shown that an owner has it. Requests that only store
// values stop carrying it kSettleTime after its own reply, since they must stay
// available. A timeout settles nothing: it looks like a network partition.
//
// The keys that were written longest ago are merged into one entry for each
// partition, so that the memory is bounded and the guarantee is not.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_OWN_WRITES_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_OWN_WRITES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "replica/ids.h"
#include "src/client/dispatch/pending.h"

namespace dovetail::internal {

class OwnWrites {
 public:
  // At most twice as many keys are remembered one by one, in about 120 bytes
  // each.
  static constexpr size_t kRecentKeys = 14'000;
  // Far more than owners that are in contact take to exchange an event.
  static constexpr absl::Duration kSettleTime = absl::Minutes(10);

  // Sets the token of an operation, and the node that it should go to. Call it
  // again before each send, since earlier writes may have been answered.
  void Prepare(Pending& pending, absl::Duration now) const;
  // Returns true if `pending`, a read, has been changed and must be sent again.
  // `partitions` is that of the cluster that has answered.
  bool OnResult(Pending& pending, Result& result, uint32_t partitions,
                absl::Duration now);
  // Drops the writes of nodes that have left, which may never be seen again.
  void KeepCoordinators(absl::FunctionRef<bool(replica::NodeId)> is_member);

 private:
  // From the first to the last event of one writer.
  struct Run {
    crdt::DotRun events;
    replica::NodeId coordinator{};
    bool is_sloppy = false;
    absl::Duration written_at;
    absl::Duration settles_at = absl::InfiniteDuration();
  };
  using Runs = absl::InlinedVector<Run, 1>;  // the latest last
  using Key = std::pair<replica::PartitionId, size_t>;
  using RunsByKey = absl::flat_hash_map<Key, Runs>;

  static void Merge(Run run, Runs& runs);
  Key KeyOf(const crdt::ObjectId& object) const;
  Runs RunsOf(const Key& key) const;
  Runs RunsOf(const Operation& operation) const;
  void Record(const replica::WriteRequest& write,
              const replica::WriteReply& reply, absl::Duration now);
  // Returns false if there are no such writes.
  bool Require(Pending& pending, OwnWritesToken which,
               absl::Duration now) const;
  // Starts the kSettleTime of the sloppy writes that `operation` has carried.
  void Settle(const Operation& operation, absl::Duration now);

  uint32_t partitions_ = 0;
  bool has_sloppy_writes_ = false;
  RunsByKey recent_;
  RunsByKey older_;
  std::map<replica::PartitionId, Runs> oldest_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_OWN_WRITES_H_
