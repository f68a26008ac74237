// The writes of a device that the cluster does not have safely yet, in the
// order in which they were made. Each is kept as it is sent: operations, tokens
// and id, so that it is the same delta at every node, however late it comes.
//
// A device with subscriptions *saves* the writes that have become safe, at
// their places (saved_review.h).
//
// Grammar: docs/formats.md, "Edge replica".
#ifndef DOVETAIL_REPLICA_EDGE_PENDING_H_
#define DOVETAIL_REPLICA_EDGE_PENDING_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/operation.h"
#include "crdt/session.h"
#include "replica/edge/expiry_chains.h"
#include "replica/protocol/offline_info.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Of one write with its tokens: it has to fit into the frame of a call.
inline constexpr size_t kPendingWriteBytesMax = (4 << 20) - (64 << 10);

struct PendingWrite {
  enum class State : uint8_t {
    kWaiting = 0,
    kTaken = 1,    // a node has it, but no majority on disk
    kRefused = 2,  // the node that was asked last does not take it
    // No write of the user's (crdt/last_word.h): one node is enough for it, and
    // if that refuses it, it is dropped.
    kLastWord = 3,
    kRegional = 4,  // a majority of one region has it on disk
  };
  State state = State::kWaiting;
  absl::Status refusal;
  std::string secret;  // proves to a node whose actor is in `id`
  crdt::OperationId id;
  std::vector<crdt::Operation> operations;
  std::vector<Lifetime> lifetimes = {};  // without `final_ms`
  // Only with lifetimes (resend.h).
  ExpiringValues expiring = {};
  bool is_resent = false;

  // The first byte of one that has lifetimes.
  static constexpr uint8_t kVersionWithLifetimes = 2;
  // Of one that also has expiring values, or is resent.
  static constexpr uint8_t kVersionWithExpiring = 3;
  std::string Encode() const;
  // Errors: InvalidArgument.
  static absl::StatusOr<PendingWrite> Decode(absl::string_view bytes);
};

// One of them, and what the log has of it.
struct LoggedWrite {
  uint64_t place = 0;
  size_t bytes = 0;
  PendingWrite write;
};

// At most what `write` takes in a call, if it takes `bytes` in the log.
size_t BytesInCall(const PendingWrite& write, size_t bytes);

struct PendingCounts {
  uint64_t waiting = 0;
  uint64_t taken = 0;
  uint64_t refused = 0;
  uint64_t bytes = 0;  // of these three
  uint64_t last_words = 0;
  uint64_t regional = 0;  // of `taken`
  uint64_t writes() const { return waiting + taken + refused; }
  friend bool operator==(const PendingCounts&, const PendingCounts&) = default;
};

struct SavedCounts {
  uint64_t end = 0;          // after the last place
  uint64_t shown_until = 0;  // those before this place need not be laid over
  uint64_t bytes = 0;
  bool in_doubt = false;  // the cluster may have lost any of them
};

struct SavedChange {
  uint64_t shown_until = 0;
  bool in_doubt = false;
  std::vector<LoggedWrite> resend = {};  // they become pending, at new places
  std::vector<LoggedWrite> forget = {};  // the oldest ones
};

class PendingLog {
 public:
  // Called before safe writes leave the log for good; after an error they stay.
  using Forgetting =
      std::function<absl::Status(const std::vector<LoggedWrite>&)>;

  // `storage` must outlive it.
  PendingLog(Storage& storage, uint64_t bytes_max, Forgetting forgetting)
      : storage_(storage),
        bytes_max_(bytes_max),
        forgetting_(std::move(forgetting)) {}

  // Cost: reads all that is pending.
  absl::Status Open();

  // Commits the turn of `rows` with `write` in the same batch. Errors: those of
  // the storage; ResourceExhausted, with the turn left as it is, if there is no
  // room or no node would take a write of that size.
  absl::Status CommitWith(const PendingWrite& write, RowStore& rows,
                          CommitMode mode);

  // The same with these writes leaving the log for good.
  absl::Status CommitWithout(const std::vector<LoggedWrite>& gone,
                             RowStore& rows);

  absl::StatusOr<std::optional<LoggedWrite>> FindPending(uint64_t place);
  // Visits the writes from place `from` on until `visit` returns false.
  absl::Status Scan(uint64_t from,
                    absl::FunctionRef<bool(LoggedWrite&&)> visit);

  // Both take a write as the log has it. Neither waits for the disk: what a
  // power failure brings back is sent once more.
  absl::Status Remove(const std::vector<LoggedWrite>& safe);
  absl::Status SetState(LoggedWrite& logged, PendingWrite::State state,
                        const absl::Status& refusal);

  // What to send with that write now.
  OfflineInfo OfflineInfoOf(const LoggedWrite& logged) const;
  // Call it after CommitWithout(). Cost: may read all that is pending.
  absl::Status RebuildChains();
  const ExpiryChains& chains() const { return chains_; }

  // --- Saved writes ---
  void set_saves(bool saves) { saves_ = saves; }
  bool saves() const { return saves_; }
  absl::Status ScanSaved(uint64_t from,
                         absl::FunctionRef<bool(LoggedWrite&&)> visit);
  absl::Status ChangeSaved(const SavedChange& change);
  const SavedCounts& saved() const { return saved_; }
  // Pending or saved.
  absl::StatusOr<std::optional<PendingWrite>> Find(uint64_t place);
  absl::StatusOr<bool> IsPending(uint64_t place);

  // The place of the next write.
  uint64_t end() const { return end_; }
  const PendingCounts& counts() const { return counts_; }

 private:
  // One more of that state and size, or with -1 one less.
  void Count(PendingWrite::State state, size_t bytes, int sign);
  void AddToChains(uint64_t place, const PendingWrite& write);
  absl::Status OpenSaved();
  absl::Status Save(const std::vector<LoggedWrite>& safe, WriteBatch batch);

  Storage& storage_;
  const uint64_t bytes_max_;
  const Forgetting forgetting_;
  // Nothing is left before it; RocksDB would walk over each write that was.
  uint64_t begin_ = 0;
  uint64_t end_ = 0;
  PendingCounts counts_;
  ExpiryChains chains_;
  bool saves_ = false;
  uint64_t saved_begin_ = 0;  // as begin_
  SavedCounts saved_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_PENDING_H_
