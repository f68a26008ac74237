// What a partition replica knows of counters' entries (crdt/types/counter.h)
// beside its rows, in memory alone: whose it may take away once they are wholly
// reset, and where there may be such. It goes with a restart, for it is about
// this process and about the disk as it is.
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_RETIRE_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_RETIRE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "crdt/dot.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "crdt/type.h"
#include "replica/partition/coverage.h"
#include "replica/partition/mutation.h"

namespace dovetail::replica {

// Rows that are noted until somebody asks, once a second: more than one turn
// after the other resets in that time.
inline constexpr size_t kResetRowsMax = 10'000;

struct EntryNotes {
  // Entries that this process began before this event are as anybody's: it has
  // let go of the rows since, and others may have more of them.
  uint64_t own_from = 1;
  // What it was before this turn, which may fail.
  std::optional<uint64_t> own_from_before = std::nullopt;
  void LetGo(uint64_t next_event) {
    if (!own_from_before) own_from_before = own_from;
    own_from = next_event;
  }
  // Processes of nodes that have ended, of which all that exists is here
  // (roll_call.h).
  std::set<crdt::ActorId> over;
  // The events that this process's intents have applied under their current
  // writer, and those of its entries that the pending intent adds to. Nobody
  // else can add to them (conditions/intent_proposer.h).
  crdt::DotRun decided = {};
  std::set<crdt::Dot> proposed = {};
  // Keys of rows that were left with a wholly reset entry; in a wide leaf, of
  // spans of its entries.
  std::vector<std::string> reset_rows;

  // Whether `applied` has all that was ever added to the entry, for good.
  bool IsOver(crdt::Dot entry, const Coverage& applied) const;
};

// A row that keeps such entries, since nobody here knows whether these writers
// of theirs are over.
struct KeptRow {
  std::string row;
  std::set<crdt::ActorId> writers;
};

// What became of rows that were to lose such entries.
struct Retired {
  std::optional<MutateOutcome::Minted> minted;
  size_t rows = 0;  // so many of them were looked at
  std::vector<KeptRow> kept;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_RETIRE_H_
