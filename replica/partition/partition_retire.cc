// Partition: what is left of counters that were reset.
//
// An entry that is wholly reset shows nothing and takes a row. It goes by an
// ordinary delta, made by somebody who has every addition to it that exists
// (crdt/types/counter.h): so replicas differ by nothing but events, and nodes
// of earlier versions understand it.
#include "replica/partition/partition_retire.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/last_word.h"
#include "crdt/limits.h"
#include "crdt/mutate.h"
#include "crdt/types/counter.h"
#include "replica/partition/partition.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// Of the keys in one delta; as much again is left to dots and lengths.
constexpr size_t kRetiredKeyBytesMax = crdt::kDeltaBytesMax / 2;
// Entries that one delta takes away, and after which no further row is read. A
// row that keeps some is noted again when the delta is applied.
constexpr size_t kRetiredEntriesMax = 50'000;
static_assert(kRetiredEntriesMax * crdt::kDotBytesMax <
              crdt::kDeltaBytesMax / 3);

// A wide leaf is retired by spans of actors, of which clients have 2,048. Its
// entries cost more than those in one row.
constexpr uint64_t kRetiredSpanActors = uint64_t{1} << 52;
constexpr size_t kCostOfEntryRow = 25;

crdt::DotSpan RetiredSpanOf(crdt::Dot entry) {
  const uint64_t first =
      crdt::ActorBits(entry.actor) & ~(kRetiredSpanActors - 1);
  return {{crdt::ActorId{first}, 1},
          {crdt::ActorId{first + kRetiredSpanActors - 1}, UINT64_MAX}};
}

// What a noted row key stands for. `at` becomes the leaf's.
absl::StatusOr<crdt::Leaf> ReadNoted(ObjectRows& rows, ParsedRowKey& at) {
  const std::optional<crdt::EntryPlace> span = crdt::ParseEntryPath(at.path);
  if (span) at.path = span->leaf;
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf held, rows.Get(at.object, at.path));
  if (!span) return held;
  crdt::Leaf entries;
  DOVETAIL_RETURN_IF_ERROR(crdt::ForEachClientEntry(
      rows, at.object, at.path, held, RetiredSpanOf(span->dot),
      [&entries](crdt::Dot dot, const crdt::Tally& tally) {
        entries.Append(dot, tally);
        return entries.size() < kRetiredEntriesMax;
      }));
  return entries;
}

bool IsOfNode(crdt::Dot entry) {
  return crdt::KindOf(entry.actor) == crdt::ActorKind::kNode;
}

}  // namespace

bool EntryNotes::IsOver(crdt::Dot entry, const Coverage& applied) const {
  if (IsOfNode(entry)) return over.contains(entry.actor);
  if (decided.Contains(entry) && applied.Covers(decided)) {
    return !proposed.contains(entry) ||
           DOVETAIL_MUTANT("retire: an entry that an intent adds to");
  }
  const absl::StatusOr<crdt::EventSet> events = applied.AllOf(entry.actor);
  return events.ok() && crdt::HasEnded(entry, *events);
}

bool Partition::IsOver(crdt::Dot entry) const {
  // While rows are on their way they may show less than E says.
  return !repair_.lacks_rows() && entries_.IsOver(entry, applied());
}

void PartitionRows::NoteReset(const crdt::ObjectId& object,
                              const crdt::Path& path,
                              const std::vector<crdt::Dot>& reset, bool wide) {
  std::vector<std::string>& noted = entries_.reset_rows;
  for (const crdt::Dot entry : reset) {
    if (noted.size() >= kResetRowsMax) return;
    std::string row = KeyOf(object).LeafKey(
        wide && !IsOfNode(entry)
            ? crdt::EntryPath(path, RetiredSpanOf(entry).first)
            : path);
    if (noted.empty() || noted.back() != row) noted.push_back(std::move(row));
    if (!wide) return;
  }
}

absl::StatusOr<Retired> Partition::Retire(absl::Span<const std::string> rows) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kMint));
  const auto is_over = [this](crdt::Dot entry) { return IsOver(entry); };
  const crdt::EntryWriters writers{entries_.own_from, is_over};
  const auto may_retire = [&](crdt::Dot entry) {
    return writers.MayRetire(entry, {actor_, next_counter_});
  };
  const auto is_kept = [&](crdt::Dot entry) {
    return IsOfNode(entry) && !may_retire(entry);
  };
  Retired retired;
  std::map<std::pair<crdt::ObjectId, crdt::Path>, std::set<crdt::Dot>> by_leaf;
  size_t bytes = 0;
  size_t room = DOVETAIL_MUTANT("retire: any number of entries in one delta")
                    ? SIZE_MAX
                    : kRetiredEntriesMax;
  for (const std::string& row : rows) {
    if (bytes > kRetiredKeyBytesMax || room == 0) break;
    ++retired.rows;
    DOVETAIL_ASSIGN_OR_RETURN(ParsedRowKey at, ParseRowKey(row));
    const size_t cost = crdt::ParseEntryPath(at.path) ? kCostOfEntryRow : 1;
    const absl::StatusOr<crdt::Leaf> leaf = ReadNoted(rows_.objects(), at);
    if (!leaf.ok()) {
      state_.Note(leaf.status());
      return leaf.status();
    }
    KeptRow kept{row, {}};
    for (const crdt::Dot entry : crdt::EntriesToRetire(*leaf, is_kept)) {
      kept.writers.insert(entry.actor);
    }
    if (!kept.writers.empty()) retired.kept.push_back(std::move(kept));
    std::vector<crdt::Dot> gone = crdt::EntriesToRetire(*leaf, may_retire);
    gone.resize(std::min(gone.size(), room));
    room -= std::min(cost * leaf->size(), room);
    if (gone.empty()) continue;
    bytes += row.size();
    by_leaf[{at.object, at.path}].insert(gone.begin(), gone.end());
  }
  if (by_leaf.empty()) return retired;
  DOVETAIL_MARK("retire: entries of counters that were reset go");
  crdt::Delta delta;
  for (const auto& [at, gone] : by_leaf) {
    delta.leaves.push_back(
        {at.first, at.second, {}, {gone.begin(), gone.end()}});
  }
  delta.events = {actor_, next_counter_, 1};
  ++next_counter_;
  std::string encoded = delta.Encode();
  DOVETAIL_ASSIGN_OR_RETURN(const ApplyOutcome result, Apply(delta, encoded));
  DOVETAIL_CHECK(result == ApplyOutcome::kApplied);
  retired.minted = {delta.events, std::move(encoded)};
  return retired;
}

}  // namespace dovetail::replica
