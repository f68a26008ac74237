// The objects on a device, and its own writes to them. Each start of a device
// is an exactly-once session (crdt/session.h) that has a disk: a write gets
// tokens and an id, its delta is joined into the rows, and it is appended to
// the pending log, all in one batch.
//
// Every start writes under a new actor. Nobody can tell a restart from a
// restored image or a copied disk, so there is nothing to detect: an old image
// sends its old writes under their old ids, which changes nothing, and makes
// new ones as somebody else.
//
// Events are numbered in each partition. Until the device has learnt how many
// there are it goes by a guess, and gives each guessed partition a range of
// numbers of its own. So ids are unique whatever the truth is, and never
// change.
#ifndef DOVETAIL_REPLICA_EDGE_MIRROR_H_
#define DOVETAIL_REPLICA_EDGE_MIRROR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/last_word.h"
#include "replica/edge/known_cluster.h"
#include "replica/edge/known_schemas.h"
#include "replica/edge/local_indexes.h"
#include "replica/edge/lost_edits.h"
#include "replica/edge/mirror_rows.h"
#include "replica/edge/own_entries.h"
#include "replica/edge/pending.h"
#include "replica/edge/subscriptions.h"
#include "replica/request.h"
#include "replica/store/list_scan.h"

namespace dovetail::replica {

struct EdgeWriter {
  crdt::ActorId actor{};  // of a session
  std::string secret;
};

struct MirrorOptions {
  // Returns one that has never been.
  std::function<EdgeWriter()> draw_writer;
  uint32_t partitions_guess = 256;
  uint64_t pending_bytes_max = 256 << 20;
  size_t cache_bytes = 4 << 20;
  size_t narrow_entries_max = ShardOptions().narrow_entries_max;
};

// One operation or one atomic batch on its way through Mirror::Step.
struct LocalWrite {
  std::vector<crdt::Operation> operations;
  Durability durability = Durability::kFsync;
  // Otherwise the coordinator does, counting from the write's arrival.
  bool applies_default_ttl = true;

  bool done = false;
  WriteReply reply = {};
  // Where the removal of something large goes on.
  crdt::Path removed_until = {};
  std::map<crdt::ObjectId, crdt::Path> expired_until = {};
  // Held while it resets a wide leaf in parts (Mirror::IsResettingInParts).
  std::shared_ptr<const void> resetting = nullptr;
};

// One page of a listing on its way through Mirror::Step.
struct LocalList {
  ListRequest request;

  bool done = false;
  ListReply page = {};
  size_t page_bytes = 0;
  std::optional<ListScan> scan = std::nullopt;
};

bool IsPartitionCount(uint32_t count);

class Mirror {
 public:
  // `storage` must outlive it. Requires: IsPartitionCount(partitions_guess).
  Mirror(Storage& storage, MirrorOptions options);
  absl::Status Open();

  // To be called until `write` is done or it fails. A step commits at most one
  // delta; others may read and write between two. Errors: as at a node; marked
  // (maybe.h) unless nothing has changed.
  absl::Status Step(LocalWrite& write, uint64_t wall_ms);
  // No answer may be taken in meanwhile: the next parts would reset additions
  // that the caller has not seen.
  bool IsResettingInParts() const { return resetting_.use_count() > 1; }

  absl::StatusOr<crdt::ReadResult> Read(const crdt::ReadSpec& spec,
                                        uint64_t wall_ms);
  // Likewise in steps: any number of expired objects may lie before a page. A
  // listing of an unfinished index builds that first.
  absl::Status Step(LocalList& list, uint64_t wall_ms);

  // Removes pending writes, and what they wrote from the rows (discard.h).
  absl::Status TakeBack(const std::vector<LoggedWrite>& newest_first,
                        uint64_t wall_ms);
  // These safe writes are not laid over answers any more, so only an owner that
  // has them may answer from now on.
  absl::Status InsistOn(const std::vector<LoggedWrite>& safe);
  // For a clean stop: logs the last words of its actor (crdt/last_word.h). A
  // later write has another. After an error some are missing, as after a crash.
  absl::Status EndWriter();

  // What a node says, before anything is sent to it. Errors: FailedPrecondition
  // if another number was said before: that was another cluster.
  absl::Status LearnPartitions(uint32_t partitions);
  // 0: not learnt yet.
  uint32_t partitions() const { return partitions_; }

  // Errors: as of Subscriptions::Add and Remove.
  absl::Status Subscribe(const Subscription& subscription);
  absl::Status Unsubscribe(const Subscription& subscription);

  // Drops some rows that have expired and that no subscription would remove.
  // Returns whether there are more.
  absl::StatusOr<bool> SweepExpired(uint64_t wall_ms);

  // The caller saves what it changes.
  KnownCluster& cluster() { return cluster_; }
  KnownSchemas& schemas() { return schemas_; }
  PendingLog& pending() { return pending_; }
  LostEditLog& lost_edits() { return lost_edits_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  MirrorRows& rows() { return rows_; }
  LocalIndexes& indexes() { return indexes_; }

 private:
  absl::Status TryStep(LocalWrite& write, uint64_t wall_ms);
  // Checks the operations, too.
  absl::StatusOr<PartitionId> PartitionOfAll(
      const std::vector<crdt::Operation>& operations) const;
  // Drops rows of an object of `write` that has expired; false if none has.
  absl::StatusOr<bool> DropExpired(LocalWrite& write, uint64_t wall_ms);
  absl::Status DropPart(const crdt::ObjectId& object, crdt::Path& after);
  // For a write that has changed nothing. FailedPrecondition if it removes from
  // an object of which the cluster may have more.
  absl::Status CheckNothingToRemove(
      const std::vector<crdt::Operation>& operations) const;
  // Completes `made`, and builds its delta. `not_observed` is of the operations
  // that it had before.
  absl::StatusOr<crdt::SessionDelta> Build(
      PendingWrite& made, bool applies_default_ttl, OwnEntries& own,
      const crdt::OwnIncrements& increments);
  absl::Status Apply(const crdt::Delta& delta, OwnEntries& own);
  // An edge cannot tell that what it has not downloaded is absent.
  absl::Status QualifyPatchError(const std::vector<crdt::Operation>& operations,
                                 absl::Status error) const;
  // Errors: FailedPrecondition if the edge knows that a target was removed.
  absl::Status CheckTargets(const crdt::DotRun& events,
                            const crdt::DeltaLeaf& edit,
                            const crdt::Leaf& held) const;
  struct Numbering {
    uint64_t next = 0;  // event
    crdt::LastWord last_word = {};
    crdt::OwnIncrements increments = {};
  };
  // Draws a writer if there is none.
  Numbering& NumberingOf(PartitionId partition);
  // A planted bug.
  absl::Status GoOnAsLastWriter();

  Storage& storage_;
  const MirrorOptions options_;
  MirrorRows rows_;
  LocalIndexes indexes_{storage_, rows_};
  Subscriptions subscriptions_;
  PendingLog pending_;
  LostEditLog lost_edits_{storage_, pending_};
  KnownCluster cluster_;
  KnownSchemas schemas_{storage_};
  std::string swept_until_;  // a key of the expiry index
  crdt::Path swept_leaves_;  // of the next object there
  uint32_t partitions_ = 0;
  const std::shared_ptr<const void> resetting_ = std::make_shared<bool>();
  std::optional<EdgeWriter> writer_;
  // Of that writer, by partition; null where it has not written.
  std::vector<std::unique_ptr<Numbering>> numberings_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_MIRROR_H_
