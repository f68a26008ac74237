// What a replica may be used for, and why not. Things happen to it one by one,
// and several may hold at once; the worst of them is its condition:
//
//                  holds (applies, is a source)   mints   is read
//   kServing       yes                            yes     yes
//   kFilling       yes                            yes     no
//   kMending       yes                            no      no
//   kQuarantined   no                             no      no
//   kEmptying      no                             no      no
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_STATE_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_STATE_H_

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "crdt/check.h"
#include "replica/ids.h"
#include "replica/partition/range_progress.h"

namespace dovetail::replica {

enum class Condition : uint8_t {
  kServing,
  kFilling,      // not all that it had, or is to have, is here yet
  kMending,      // others are putting back what damage took
  kQuarantined,  // damage whose extent nobody knows yet
  kEmptying,     // given up, and not yet removed altogether
};

enum class Use : uint8_t { kHold, kMint, kRead };

// Whether somebody waits until all rows of a partition have been looked at:
// where there was damage there may be more, and who says that it has all of a
// partition makes others drop what they have (filling.h).
enum class Look : uint8_t { kNotAsked, kDue, kDone };

class PartitionState {
 public:
  // `progress` says what is being filled and mended; it must outlive this.
  PartitionState(PartitionId id, const RangeProgress& progress)
      : id_(id), progress_(progress) {}

  Condition condition() const;
  bool May(Use use) const;
  // The same, with the reason: DataLoss while quarantined, else Unavailable.
  absl::Status Allows(Use use) const;
  bool quarantined() const { return quarantined_; }
  bool emptying() const { return emptying_; }

  // --- Damage ---
  // Once, until EndLook. `mendable`: damage is the reason, and not that nodes
  // contradict one another.
  void Quarantine(const absl::Status& why, bool mendable = true);
  // A reader came upon it.
  void Note(const absl::Status& status) {
    if (absl::IsDataLoss(status)) Quarantine(status);
  }
  // Whether that may end by looking at all of it.
  bool mendable() const {
    return quarantined_ && mendable_ && tables_awaited_.empty();
  }
  // How often it was put into quarantine, and why, the last time.
  uint64_t quarantines() const { return quarantines_; }
  const std::string& quarantine_reason() const { return quarantine_reason_; }
  // Rows may have gone with a table that cannot be read, until all of it has
  // been looked at; and which tables are still to go.
  bool suspect() const { return suspect_; }
  void SetSuspect(bool suspect) { suspect_ = suspect; }
  void Suspect(uint64_t table) {
    suspect_ = true;
    tables_awaited_.insert(table);
  }
  void TableIsGone(uint64_t table) {
    tables_awaited_.erase(table);
    if (quarantined_) BeginLook();
  }

  // --- Looking at all of it ---
  Look look() const { return look_; }
  bool DueForLook() const {
    return look_ == Look::kDue && !emptying_ && (!quarantined_ || mendable());
  }
  // Counts the reasons: a pass that began for an earlier one begins anew.
  uint64_t looks() const { return looks_; }
  void BeginLook() {
    look_ = Look::kDue;
    ++looks_;
  }
  // There is nothing to look at, or the next one to ask wants it anew.
  void SetLook(Look look) { look_ = look; }
  // Quarantine and suspicion are over. Requires: DueForLook().
  void EndLook() {
    DOVETAIL_CHECK(DueForLook());
    look_ = Look::kDone;
    suspect_ = quarantined_ = false;
  }

  // --- Its first and last days ---
  void SetEmptying(bool emptying) { emptying_ = emptying; }
  // It was loaded with nothing, or so soon after that it has not become
  // complete since: its disk may have been lost. Durable as a tenure.
  bool newborn() const { return newborn_; }
  void SetNewborn(bool newborn) { newborn_ = newborn; }
  // Such a one that has yet to hear what there is (filling.h).
  bool unheard() const { return unheard_; }
  void SetUnheard(bool unheard) { unheard_ = unheard; }

  // Its rows are on their way here, or may have gone with a table or with the
  // disk; so may entries of the index (unlisted_board.h).
  bool unlisted() const {
    return progress_.filling || suspect_ || unheard_ || index_lost_;
  }
  // Whether entries of the key index, or in meta those of the expiry index, are
  // being rebuilt (index_rebuild.h).
  bool IsRebuilding(Family family) const {
    return family == Family::kIndex ? index_lost_ : expiry_lost_;
  }
  void SetExpiryLost(bool lost) { expiry_lost_ = lost; }
  void SetIndexLost(bool lost) { index_lost_ = lost; }

 private:
  absl::Status Refusal(Use use, Condition now) const;

  const PartitionId id_;
  const RangeProgress& progress_;
  bool quarantined_ = false;
  bool mendable_ = true;
  uint64_t quarantines_ = 0;
  std::string quarantine_reason_;
  bool suspect_ = false;
  std::set<uint64_t> tables_awaited_;
  Look look_ = Look::kNotAsked;
  uint64_t looks_ = 0;
  bool emptying_ = false;
  bool newborn_ = false;
  bool unheard_ = false;
  bool index_lost_ = false;
  bool expiry_lost_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_STATE_H_
