// Partition: what is left of counters that were reset.
//
// An entry that is wholly reset shows nothing and takes a row. It goes by an
// ordinary delta, made by somebody who has every addition to it that exists
// (crdt/types/counter.h): so replicas differ by nothing but events, and nodes of
// earlier versions understand it.
#include "replica/partition/partition_retire.h"

#include <algorithm>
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

bool IsOfNode(crdt::Dot entry) {
  return crdt::KindOf(entry.actor) == crdt::ActorKind::kNode;
}

}  // namespace

bool Partition::IsOver(crdt::Dot entry) const {
  // While rows are on their way they may show less than E says.
  if (repair_.lacks_rows()) return false;
  return IsOfNode(entry) ? entries_.over.contains(entry.actor)
                         : crdt::HasEnded(entry, context().applied);
}

void PartitionRows::NoteReset(const crdt::ObjectId& object,
                              const crdt::Path& path, const crdt::Leaf& leaf) {
  if (!crdt::HasTallies(crdt::LeafTypeOf(object.type, path.bytes())) ||
      entries_.reset_rows.size() >= kResetRowsMax ||
      crdt::EntriesToRetire(leaf, [](crdt::Dot) { return true; }).empty()) {
    return;
  }
  entries_.reset_rows.push_back(KeyOf(object).LeafKey(path));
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
  crdt::Delta delta;
  size_t bytes = 0;
  size_t room = DOVETAIL_MUTANT("retire: any number of entries in one delta")
                    ? SIZE_MAX
                    : kRetiredEntriesMax;
  for (const std::string& row : rows) {
    if (bytes > kRetiredKeyBytesMax || room == 0) break;
    ++retired.rows;
    DOVETAIL_ASSIGN_OR_RETURN(ParsedRowKey at, ParseRowKey(row));
    const absl::StatusOr<crdt::Leaf> leaf =
        rows_.objects().Get(at.object, at.path);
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
    room -= std::min(leaf->size(), room);
    if (gone.empty()) continue;
    bytes += row.size();
    delta.leaves.push_back({std::move(at.object), std::move(at.path),
                            crdt::Leaf(), std::move(gone)});
  }
  if (delta.leaves.empty()) return retired;
  DOVETAIL_MARK("retire: entries of counters that were reset go");
  std::sort(delta.leaves.begin(), delta.leaves.end(),
            [](const crdt::DeltaLeaf& a, const crdt::DeltaLeaf& b) {
              return std::tie(a.object, a.path) < std::tie(b.object, b.path);
            });
  delta.events = {actor_, next_counter_, 1};
  ++next_counter_;
  std::string encoded = delta.Encode();
  DOVETAIL_ASSIGN_OR_RETURN(const ApplyOutcome applied, Apply(delta, encoded));
  DOVETAIL_CHECK(applied == ApplyOutcome::kApplied);
  retired.minted = {delta.events, std::move(encoded)};
  return retired;
}

}  // namespace dovetail::replica
