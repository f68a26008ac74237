// The rows of a device: objects as nodes store them, without digests. Beside
// the index of listings it keeps one of the objects that show nothing, so that
// a comparison names all that is held.
#ifndef DOVETAIL_REPLICA_EDGE_MIRROR_ROWS_H_
#define DOVETAIL_REPLICA_EDGE_MIRROR_ROWS_H_

#include <cstddef>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/options.h"
#include "replica/partition/leaf_parts.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/follow_message.h"
#include "replica/protocol/subscription.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// Changes become part of turn().
class MirrorRows {
 public:
  // `storage` must outlive it.
  MirrorRows(Storage& storage, size_t cache_bytes, size_t narrow_entries_max);

  RowStore& turn() { return rows_; }
  ObjectRows& objects() { return objects_; }

  absl::Status Update(const crdt::ObjectId& object, const crdt::Path& path,
                      const crdt::Scope& scope, ObjectRows::Change change);

  // What is held of the `wanted` objects in `keys`, from `from` on: as much as
  // a node compares in one step, in about `bytes_max`.
  absl::StatusOr<HeldPage> PageOf(
      const SubscribedKeys& keys, const std::optional<LeafPlace>& from,
      absl::FunctionRef<bool(const crdt::ObjectId&)> wanted, size_t bytes_max,
      WideLeaves wide);

  enum class Replaced { kSame, kChanged, kTooLarge };
  // Makes the leaves that `followed` speaks of what `lay` makes of them.
  // kTooLarge, and nothing is changed: it removes more than a step may.
  absl::StatusOr<Replaced> Replace(
      FollowedObject followed,
      absl::FunctionRef<absl::Status(FollowedLeaf&)> lay);

  // Where the comparison has to go on, if `followed` is a guess at a wide leaf
  // and other entries differ too.
  absl::StatusOr<std::optional<LeafPlace>> FindWrongGuess(
      const FollowedObject& followed);

 private:
  struct PageRoom;
  // Appends its cuts; false if the page ends inside it.
  absl::StatusOr<bool> CutObject(const LeafPlace& from, WideLeaves wide,
                                 PageRoom& room, HeldPage& page);
  absl::StatusOr<bool> IsHidden(const crdt::ObjectId& object);
  // The held leaves that `followed` removes without naming them; nullopt if it
  // removes more than a step may.
  absl::StatusOr<std::optional<std::vector<FollowedLeaf>>> DroppedBy(
      const FollowedObject& followed);

  Storage& storage_;
  ShardOptions options_;
  Pieces no_pieces_;
  RowStore rows_;
  ObjectRows objects_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_MIRROR_ROWS_H_
