// An edge: a store inside a program, which works without a network and syncs
// with a cluster when there is one (docs/edge.md).
//
//   auto edge = dovetail::Edge::Open("/var/lib/till", {.nodes = {"a:7101"}});
//   if (!edge.ok()) { std::cerr << edge.status() << "\n"; return 1; }
//   (*edge)->Subscribe("stock", "{shop17}");
//   (*edge)->bucket("stock").counter("{shop17}:apples").Add(-2);
//
// Each write takes effect in the cluster once: after lost answers, restarts, a
// restored image or a copied disk too. Reads show what is subscribed, as of
// the last sync, with the writes of this device on top.
//
// Safe for use from any thread. Reads and writes run on the thread that calls,
// and never wait for the network; R, W and timeouts are ignored, and receipts
// name no node.
#ifndef DOVETAIL_SRC_EDGE_EDGE_H_
#define DOVETAIL_SRC_EDGE_EDGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "src/client/handles.h"
#include "src/client/json.h"
#include "src/client/live_query.h"
#include "src/client/types.h"

namespace dovetail {

struct EdgeOptions {
  // --- The directory remembers these; what is left out stays as it was ---

  // Who the device is, for one that gets its identity later: the names that the
  // certificate will have. They can change to an admin's; for another user's
  // the edge has to be wiped first. With WebSocket URLs, `name` is the subject
  // of the end user's tokens.
  std::string cluster = "";
  std::string name = "";
  // "HOST:PORT" or "wss://…" of any nodes of the cluster, which are tried in
  // turn.
  std::vector<std::string> nodes = {};
  // A file of `dovetail ca issue edge NAME`, read anew for each connection.
  // Empty: none, and connections are plain. With WebSocket URLs, it holds a
  // token.
  std::optional<std::string> identity = std::nullopt;

  // --- For this start ---

  // Whether a directory that is missing or empty becomes an edge.
  bool create = true;
  // False: it uses the network during SyncNow() only.
  bool sync_by_itself = true;
  // Of writes that name none.
  Durability durability = Durability::kFsync;
  // Of the writes that wait for the cluster: some two million small ones.
  uint64_t pending_bytes_max = 256 << 20;
  // The cluster's, until the first contact. A wrong number loses nothing; one
  // that is too low costs nodes up to 16 bytes for each write until then.
  uint32_t partitions = 256;
  // Forgets which cluster the edge belongs to. The next sync replaces the
  // subscribed data with that of the cluster it reaches.
  bool accept_new_cluster = false;
};

struct EdgeSubscription {
  std::string bucket;
  std::string prefix;
  Held held = Held::kNotReadYet;
  absl::Status refusal;  // why it is kNotHeld
};

struct EdgeStatus {
  std::string name;  // "edge/till-17"
  std::vector<std::string> nodes;
  // Writes that no majority of their owners has on disk yet.
  uint64_t waiting = 0;
  uint64_t taken = 0;  // by a node, where others see them
  uint64_t refused = 0;
  uint64_t pending_bytes = 0;
  std::string connected_to;  // empty: to none
  // What is wrong with the disk, the link or the cluster, refusals aside.
  absl::Status trouble;
  // At this start the disk lacked writes that it had confirmed with an fsync.
  bool disk_lost_writes = false;

  std::vector<EdgeSubscription> subscriptions;
  // The partitions that these lie in, and how many of them have not been level
  // with an owner since the start or the last SyncNow().
  uint64_t partitions = 0;
  uint64_t partitions_behind = 0;
  // Since the start. An object counts once for each answer that changed it.
  uint64_t received_objects = 0;
  uint64_t received_bytes = 0;
  uint64_t pages = 0;  // answers that were a step forward
  // Partitions in which the cluster had lost what this edge had seen, as after
  // a restore; and safe writes that were sent again for that.
  uint64_t partitions_set_back = 0;
  uint64_t resent = 0;
  // How far the clock of the device is ahead of the time that the edge goes by,
  // which it has learnt from the cluster. Zero if it is about right.
  absl::Duration clock_ahead = absl::ZeroDuration();
  // When nothing was pending or behind, to within a minute; by the edge's time.
  absl::Time last_sync = absl::InfinitePast();
  // It has found no node that reaches a majority of the cluster.
  bool node_isolated = false;
  // The cluster expired these before the edge's `persist` or later expiry
  // arrived. At most 100, kept until SyncNow() has reported them.
  std::vector<ObjectId> extended_too_late = {};
  // Those of `taken` that a majority of one region's owners has on disk.
  uint64_t regional = 0;
  uint64_t lost_edits = 0;  // see Edge::LostEdits
  // A web port has refused the token, or there is none. Nothing is lost.
  bool needs_login = false;

  uint64_t pending() const { return waiting + taken + refused; }
};

struct RefusedWrite {
  std::vector<Mutation> mutations;
  absl::Time written;
  absl::Status reason;
};

struct PendingWrite {
  std::vector<Mutation> mutations;
  absl::Time written;
  // "waiting", "taken", "regional" or "refused", as in EdgeStatus.
  std::string state;
  absl::Status reason;  // of a refusal
};

// A change to a json document that reached the cluster after its target had
// been removed or replaced.
struct LostEdit {
  ObjectId object;
  absl::Time written;
  std::string op;       // "set", "insert", "move" or "increment"
  std::string pointer;  // as the document was on this edge
  std::string value;    // JSON text; empty for a move
};

class Edge {
 public:
  // Needs no network, and after the first time no valid identity.
  // Errors: InvalidArgument (an option); FailedPrecondition (the directory is
  // no edge, or holds another user's data); Unavailable (another
  // process has it open); ResourceExhausted; DataLoss.
  static absl::StatusOr<std::unique_ptr<Edge>> Open(
      const std::string& directory, const EdgeOptions& options = {});
  // Deletes an edge that is not open, and leaves its directory empty. Errors:
  // as of Open(); FailedPrecondition if it has pending writes or lost edits.
  // `force` deletes those too, and also works on a damaged edge.
  static absl::Status Wipe(const std::string& directory, bool force = false);
  // Does not wait for the cluster: what is pending stays for the next start.
  ~Edge();
  Edge(const Edge&) = delete;
  Edge& operator=(const Edge&) = delete;

  // --- As of a client: src/client/client.h ---
  Bucket bucket(absl::string_view name);
  AsyncBucket async_bucket(absl::string_view name);
  absl::StatusOr<BatchWritten> Run(const Batch& batch,
                                   const WriteOptions& options = {});
  absl::StatusOr<Listing> List(
      absl::string_view bucket, absl::string_view prefix,
      const std::optional<ObjectId>& after = std::nullopt, uint32_t limit = 0);
  Result Execute(Operation operation, const CallOptions& options = {});
  // Applies it before it returns, but does not wait for the disk, so that many
  // writes share an fsync. `done` may run on another thread, at the latest when
  // the edge is destroyed, and must not destroy it.
  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done);

  // From now on the edge mirrors the keys of `bucket` that start with `prefix`,
  // also after a restart. Needs no network. A prefix with a whole {tag} is
  // cheapest. Errors: InvalidArgument; ResourceExhausted.
  absl::Status Subscribe(absl::string_view bucket, absl::string_view prefix);
  // Drops those objects here before it returns; pending writes stay.
  // Errors: InvalidArgument (there is no such subscription).
  absl::Status Unsubscribe(absl::string_view bucket, absl::string_view prefix);
  // Frees the local copies of this edge's own writes to these keys, unless they
  // are pending or subscribed. Nothing changes in the cluster.
  // Errors: InvalidArgument.
  absl::Status Evict(absl::string_view bucket, absl::string_view prefix);
  // Whether a listing of these keys is all there is; a read says it itself.
  Held Holds(absl::string_view bucket, absl::string_view prefix);

  // Calls `changed` after each change of an object of `bucket` whose key starts
  // with `prefix`, one call at a time: on the thread that wrote, or on that of
  // the edge, which syncs nothing meanwhile. It may use the edge, but not call
  // SyncNow() or CatchUp(), or destroy it. No call begins after Unwatch() has
  // returned. `downloaded` is called likewise when Holds() may have changed.
  enum class WatchId : uint64_t {};
  WatchId Watch(absl::string_view bucket, absl::string_view prefix,
                std::function<void(const ObjectId&)> changed);
  WatchId Watch(absl::string_view bucket, absl::string_view prefix,
                std::function<void(const ObjectId&)> changed,
                std::function<void()> downloaded);
  void Unwatch(WatchId id);
  // As Client::Live, over what the edge holds. It must not outlive the edge.
  absl::StatusOr<std::unique_ptr<LiveQuery>> Live(absl::string_view bucket,
                                                  const DocumentQuery& query,
                                                  OnLiveResult changed);

  // Fsyncs the writes that asked for kWal, now instead of within a second.
  absl::Status Flush();

  // Sends what is pending, refused writes too, and then fetches what has
  // changed. OK: a majority of the owners has every earlier write on disk, and
  // the edge has all that one owner of each subscribed key had then.
  // Errors, after which the rest is left for later: FailedPrecondition (writes
  // or subscriptions are refused, no node of its cluster was named, or once for
  // EdgeStatus::extended_too_late and for new LostEdits()); Unavailable (no
  // node was in reach); Unauthenticated; DeadlineExceeded.
  absl::Status SyncNow(absl::Duration timeout);
  // The same, but it gives up only after `timeout` without progress.
  absl::Status SyncUntilStalled(absl::Duration timeout);
  // Fetches until the subscribed keys show all that a client's session has
  // seen: `session` is of CausalSession::Save() or of a watch's Changes.
  // Errors: InvalidArgument (no session, or one of another cluster); as of
  // SyncNow(), but for refused writes.
  absl::Status CatchUp(absl::string_view session, absl::Duration timeout);
  // Makes these three fail with Unavailable, now and from now on, so that other
  // threads return before the edge is destroyed.
  void CancelSyncs();
  // The other way round: `session`, or a new one, with the writes that nodes
  // have taken from this edge since it was opened. A client that restores it
  // (CausalSession::Restore) sees them at any node. Call SyncNow() before.
  // Errors: InvalidArgument, as above; ResourceExhausted (they are of some
  // 20,000 starts).
  absl::StatusOr<std::string> AddToSession(absl::string_view session = "");
  EdgeStatus Status();
  // The objects that have pending writes, oldest write first.
  absl::StatusOr<Listing> Pending(size_t limit = 100);
  absl::StatusOr<std::vector<PendingWrite>> PendingWrites(size_t limit = 100);
  // The oldest ones, and those that build on them: what DiscardAll() would
  // drop.
  absl::StatusOr<std::vector<RefusedWrite>> Refused(size_t limit = 100);
  // Gives up the refused writes that change that key, and the later writes to
  // counters, hlls and documents that build on them; returns how many in all.
  // What they wrote is gone here at once, what they replaced returns with the
  // next sync. One that some node has taken all the same takes effect. Errors,
  // after which the oldest are left: of the disk.
  absl::StatusOr<uint64_t> Discard(absl::string_view bucket,
                                   absl::string_view key);
  absl::StatusOr<uint64_t> DiscardAll();
  // The oldest ones. They are kept, also across restarts, until dismissed.
  absl::StatusOr<std::vector<LostEdit>> LostEdits(size_t limit = 100);
  // Forgets those of that key, or all; returns how many.
  absl::StatusOr<uint64_t> Dismiss(absl::string_view bucket,
                                   absl::string_view key);
  absl::StatusOr<uint64_t> DismissAll();

 private:
  class Impl;
  explicit Edge(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_EDGE_EDGE_H_
