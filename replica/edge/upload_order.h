// Keeps an edge's writes to an object with an expiry in order. Other writes
// commute, but a late expiry time would let expired values return.
//
// Uploads are pipelined, and any write can fail alone. So each write names its
// predecessors, and a coordinator that lacks one rejects it.
#ifndef DOVETAIL_REPLICA_EDGE_UPLOAD_ORDER_H_
#define DOVETAIL_REPLICA_EDGE_UPLOAD_ORDER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {

class UploadOrder {
 public:
  // For how long a coordinator must also have a predecessor that is safe. It
  // is bounded, because a cluster that was restored may never get it.
  static constexpr absl::Duration kLagMax = absl::Minutes(1);

  // `log` must outlive it.
  explicit UploadOrder(const PendingLog& log) : log_(log) {}

  void BeginPass() { objects_.clear(); }

  // Whether `write` must not overtake a parked write: it recreates an object
  // that has expired, or one of the two gives the object its first expiry time.
  // Other changes of that time never wait, or the object could expire
  // meanwhile.
  bool MustWait(const PendingWrite& write, bool is_remedy) const;

  enum class Role : uint8_t {
    kSent,
    kParked,   // refused, or blocked (refusals.h)
    kWaiting,  // parked, and MustWait()
  };
  // Takes the writes of a pass in the order of the log, and returns their
  // OfflineInfo::predecessors.
  std::vector<crdt::Dot> Add(const PendingWrite& write, Role role,
                             absl::Duration now);
  // Call it before `write` leaves the log.
  void OnSafe(const PendingWrite& write, absl::Duration now);

 private:
  struct Object {
    std::optional<crdt::Dot> last_sent;
    std::optional<crdt::Dot> last_parked;
    uint64_t expires_ms = Lifetime::kNever;  // after the last write
    // By a parked write.
    bool got_expiry = false;
    bool is_recreated = false;

    bool IsRecreatedBy(const PendingWrite& write,
                       const Lifetime& lifetime) const;
  };
  struct Safe {
    crdt::Dot dot;
    absl::Duration until;
  };

  const PendingLog& log_;
  // Both by ExpiryChains::HashOf().
  absl::btree_map<uint64_t, Object> objects_;  // with writes that are not safe
  absl::btree_map<uint64_t, Safe> safe_;       // that have an expiry
  absl::Duration prune_at_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_UPLOAD_ORDER_H_
