// PartitionRepair: joined range by range (range_sync.h has the whole).
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "replica/hash.h"
#include "replica/partition/documents.h"
#include "replica/partition/entry_rows.h"
#include "replica/partition/partition_repair.h"

namespace dovetail::replica {
namespace {

// Of rows that are remembered while an answer is awaited; one may be larger.
constexpr size_t kWatchedBytesMax = 4 << 20;
// Rows arrive in hash order, so their dots are scattered: recording them all
// would cost quadratic time.
constexpr size_t kLiveIntervalsMax = 128;
struct Nothing {
  bool Contains(crdt::Dot) const { return false; }
};

}  // namespace

// --- Receiving ---------------------------------------------------------------

void PartitionRepair::Reset() {
  recounted_.clear();
  progress_ = {};
  progress_changed_ = false;
  StopWatching();
}

void PartitionRepair::BeginRanges() {
  DOVETAIL_CHECK(!state_.emptying() && !state_.quarantined());
  const bool was_filling = progress_.filling;
  progress_.active = true;
  progress_.filling = was_filling || known_.empty() || state_.newborn();
  if (progress_.filling != was_filling) ++changes_;  // peers are told
  progress_changed_ = true;
  WatchAgain();
}

void PartitionRepair::GiveUpAhead(const crdt::EventSet& elsewhere) {
  const Coverage there(elsewhere, folds());
  given_up_.UnionWith(there.Missing(progress_.ahead));
  // After an error it waits for all of it again.
  progress_.ahead = there.Intersect(progress_.ahead).value_or(progress_.ahead);
  progress_changed_ = true;
  FindUnrecordedDots();
}

bool PartitionRepair::MayHaveUnrecordedDots() const {
  return std::cmp_greater_equal(rows_.sums().total().count, kLiveIntervalsMax);
}

bool PartitionRepair::MayShow(absl::string_view row_key, crdt::Dot dot) const {
  return known_.MayShow(row_key, dot) ||
         (MayHaveUnrecordedDots() &&
          (Coverage(progress_.ahead, folds()).Covers(dot) ||
           Coverage(given_up_, folds()).Covers(dot)));
}

void PartitionRepair::FindUnrecordedDots() {
  if (!MayHaveUnrecordedDots()) return;
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  given_up_.AppendTo(out);
  store_.PutOther(Family::kMeta, UnrecordedKey(id_), std::move(value));
  if (finds_unrecorded_ && state_.look() == Look::kDue) return;
  finds_unrecorded_ = true;
  state_.BeginLook();
}

absl::Status PartitionRepair::LoadUnrecorded(Storage& storage) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> saved,
                            storage.Get(Family::kMeta, UnrecordedKey(id_)));
  if (!saved) return absl::OkStatus();
  crdt::Reader in(*saved);
  in.ExpectVersion();
  DOVETAIL_ASSIGN_OR_RETURN(given_up_, crdt::EventSet::ReadFrom(in));
  finds_unrecorded_ = true;
  state_.BeginLook();
  return in.Finish();
}

void PartitionRepair::ForgetUnrecorded() {
  if (std::exchange(finds_unrecorded_, false))
    store_.DeleteOther(Family::kMeta, UnrecordedKey(id_));
}

absl::Status PartitionRepair::RecordLiveDots(const KeyRange& range) {
  if (!finds_unrecorded_) return absl::OkStatus();
  return ForEachLeafIn(store_, range, [&](FoundLeaf&& row) {
    const std::string key = LeafKeyOf(row.key);
    LiveDots live;
    for (const crdt::Dot dot : row.leaf.Dots())
      live.entries.emplace_back(key, dot);
    KnowLive(live);
    return true;
  });
}

void PartitionRepair::AbandonRanges() {
  progress_.active = progress_.begun = false;
  progress_.done = {};
  progress_.common = {};
  progress_changed_ = true;
  StopWatching();
}

void PartitionRepair::WatchAgain() {
  StopWatching();
  watching_ = true;
}

void PartitionRepair::StopWatching() {
  watching_ = false;
  watched_.clear();
  watched_bytes_ = 0;
  watched_until_.reset();
}

absl::Status PartitionRepair::Watch(const crdt::ObjectId& object,
                                    const crdt::Path& path,
                                    absl::Span<const crdt::Dot> dots) {
  if (!watching_) return absl::OkStatus();
  std::optional<crdt::Leaf> held;
  for (std::string& place : PlacesIn(rows_.objects(), object, path, dots)) {
    if (watched_.contains(place) || progress_.done.Contains(place) ||
        (watched_until_ && place >= *watched_until_))
      continue;
    if (!held) {
      DOVETAIL_ASSIGN_OR_RETURN(held, rows_.objects().Get(object, path));
    }
    DOVETAIL_ASSIGN_OR_RETURN(PlacedRow before, NothingAt(place));
    DOVETAIL_ASSIGN_OR_RETURN(
        before.row.leaf,
        crdt::ExcerptOf(rows_.objects(), object, path, *held, before.scope));
    watched_bytes_ += place.size() + BytesOf(before.row);
    DOVETAIL_MARK("ranges: a row changes while it is asked about");
    watched_.emplace(std::move(place), std::move(before));
  }
  if (!held) return absl::OkStatus();
  // Whole leaves are forgotten: a source of an earlier release knows no bounds
  // within one.
  while (watched_bytes_ > kWatchedBytesMax ||
         (watched_.size() > 1 &&
          DOVETAIL_BUGGIFY("ranges: few rows are remembered"))) {
    std::string last = LeafKeyOf(watched_.rbegin()->first);
    auto it = watched_.lower_bound(last);
    if (it == watched_.begin()) break;
    for (; it != watched_.end(); it = watched_.erase(it))
      watched_bytes_ -= it->first.size() + BytesOf(it->second.row);
    watched_until_ = std::move(last);
  }
  return absl::OkStatus();
}

// Nobody else mints under this incarnation (as in Apply). What the source
// itself waits for proves nothing: a token may have made it up.
absl::Status PartitionRepair::CheckSource(const FoldedContext& theirs) const {
  const crdt::DotRun coming{actor_, next_counter_,
                            kFoldsAbove - next_counter_ + 1};
  if (theirs.compact().applied.IntersectsRun(coming) ||
      (theirs.superseded().dots().IntersectsRun(coming) &&
       DOVETAIL_MUTANT("ranges: a planted dot is damage"))) {
    return absl::DataLossError(
        "the source reports events with this process's actor id that this "
        "process did not create");
  }
  return absl::OkStatus();
}

absl::Status PartitionRepair::CheckRows(
    const KeyRange& range, const std::vector<RangeRow>& rows) const {
  for (const RangeRow& row : rows) {
    const std::string key = rows_.KeyOf(row.object).LeafKey(row.path);
    const auto is_outside = [&](const crdt::Leaf::Entry& entry) {
      const std::string place = PlaceOf(key, entry);
      return place < range.begin || !BeforeEnd(place, range.end);
    };
    if (std::ranges::any_of(row.leaf.entries(), is_outside)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the source sent a row of ", crdt::ToString(row.object),
                       " that was not requested"));
    }
  }
  return absl::OkStatus();
}

absl::Status PartitionRepair::JoinRange(const KeyRange& range,
                                        const std::vector<RangeRow>& theirs,
                                        const std::vector<std::string>& differ,
                                        const FoldedContext& context) {
  DOVETAIL_CHECK(progress_.active);
  store_.KeepCache();
  DOVETAIL_ASSIGN_OR_RETURN(
      SourceRows places,
      SourceRows::Of(rows_.objects(), theirs, range.end, differ));
  // Of what it did not name it holds what this replica held when it asked.
  for (auto it = watched_.lower_bound(range.begin);
       it != watched_.end() && BeforeEnd(it->first, range.end); ++it) {
    places.Add(it->first, it->second);
  }
  const auto rows = std::move(places).ByLeaf();
  SumChanges changes;
  LiveDots live;
  store_.Mark();
  if (DOVETAIL_MUTANT("ranges: what is superseded comes before the rows")) {
    known_.SupersedeBetween(range.begin, range.end, context.superseded());
  }
  for (const auto& [key, row] : rows) {
    if (absl::Status status = JoinRow(key, row, context, changes, live);
        !status.ok()) {
      return RollBackRows(std::move(status));
    }
  }
  rows_.AddToSums(changes);
  // Only now: of rows that were not joined yet this would say that what is
  // alive there has been seen to go.
  KeyRange said = range;
  if (DOVETAIL_MUTANT("ranges: what is superseded elsewhere comes along")) {
    said = rows_.RowRange();
  }
  if (!DOVETAIL_MUTANT("ranges: forgets what was superseded")) {
    known_.SupersedeBetween(said.begin, said.end, context.superseded());
  }
  KnowLive(live);
  progress_.done.Insert(range);
  progress_changed_ = true;
  return absl::OkStatus();
}

absl::Status PartitionRepair::JoinRow(const std::string& key,
                                      const PlacedRow& source,
                                      const FoldedContext& theirs,
                                      SumChanges& changes, LiveDots& live) {
  const RangeRow& row = source.row;
  return rows_.objects().UpdateExcerpt(
      row.object, row.path, source.scope,
      [&](crdt::Leaf& mine) {
        // Of what was damaged here a payload may have been altered.
        for (const crdt::Leaf::Entry& entry : row.leaf.entries()) {
          if (progress_.lost.empty()) break;
          if (mine.Contains(entry.first) &&
              progress_.lost.Contains(PlaceOf(key, entry)))
            mine.Set(entry.first, entry.second);
        }
        DOVETAIL_ASSIGN_OR_RETURN(
            const crdt::JoinResult joined,
            DOVETAIL_MUTANT("ranges: absence deletes nothing")
                ? JoinFolded(folds(), key, mine, context(), row.leaf, {})
                : JoinFolded(folds(), key, mine, context(), row.leaf, theirs));
        if (joined != crdt::JoinResult::kOk) {
          return absl::DataLossError(absl::StrCat(
              "two replicas hold different values for the same dot at ",
              crdt::ToString(row.object)));
        }
        DOVETAIL_RETURN_IF_ERROR(Collect(key, row, theirs, mine, live));
        for (const auto& [dot, payload] : mine.entries()) {
          if (!applied().Covers(dot)) live.entries.emplace_back(key, dot);
        }
        return absl::OkStatus();
      },
      changes,
      DOVETAIL_MUTANT("ttl: rows come without their write time") ? std::nullopt
                                                                 : row.written);
}

absl::Status PartitionRepair::Collect(const std::string& key,
                                      const RangeRow& row,
                                      const FoldedContext& theirs,
                                      crdt::Leaf& joined, LiveDots& live) {
  if (!crdt::IsDocument(row.object, row.path)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(DocumentContext(context(), folds(), progress_, key)
                               .Collect(joined, theirs));
  if (auto parents = crdt::MissingParents(joined); !parents.empty())
    live.parents.emplace_back(row.object, std::move(parents));
  return absl::OkStatus();
}

void PartitionRepair::AwaitParents(const crdt::ObjectId& document,
                                   absl::Span<const crdt::Dot> parents) {
  if (DOVETAIL_MUTANT("json: awaited parents are forgotten")) return;
  for (const crdt::Dot parent : parents) {
    if (applied().Covers(parent)) continue;
    known_.Supersede(rows_.KeyOf(document).LeafKey(AwaitedParentsPath()),
                     parent);
  }
}

absl::Status PartitionRepair::UniteRange(const KeyRange& range,
                                         const std::vector<RangeRow>& theirs) {
  DOVETAIL_ASSIGN_OR_RETURN(
      SourceRows places,
      SourceRows::Of(rows_.objects(), theirs, range.end, {}));
  const auto rows = std::move(places).ByLeaf();
  SumChanges changes;
  LiveDots live;
  store_.Mark();
  uint64_t restored = 0;
  for (const auto& [key, source] : rows) {
    const RangeRow& row = source.row;
    absl::Status status = rows_.objects().UpdateExcerpt(
        row.object, row.path, source.scope,
        [&, &row_key = key](crdt::Leaf& mine) {
          const size_t held = mine.size();
          if (crdt::Join(mine, Nothing{}, row.leaf, Nothing{}) !=
              crdt::JoinResult::kOk) {
            return absl::DataLossError(absl::StrCat(
                "two replicas hold different values for the same dot at ",
                crdt::ToString(row.object)));
          }
          restored += mine.size() - held;
          DOVETAIL_RETURN_IF_ERROR(Collect(row_key, row, {}, mine, live));
          for (const auto& [dot, payload] : mine.entries()) {
            live.entries.emplace_back(row_key, dot);
          }
          return absl::OkStatus();
        },
        changes, row.written);
    // No quarantine: which of the two is damaged nobody knows.
    if (!status.ok()) return TakeBackRows(std::move(status));
  }
  restored_ += restored;
  KnowLive(live);
  rows_.AddToSums(changes);
  // No log tells of these changes of the sums.
  if (!changes.empty()) log_.Checkpoint(rows_);
  return absl::OkStatus();
}

void PartitionRepair::UniteSuperseded(const crdt::Superseded& theirs) {
  const KeyRange all = rows_.RowRange();
  const size_t before = context().superseded().size();
  known_.SupersedeBetween(all.begin, all.end, theirs);
  known_.SupersedeAnywhere(theirs.anywhere());
  if (context().superseded().size() != before) ++changes_;
}

void PartitionRepair::KnowLive(const LiveDots& live) {
  for (const auto& [document, parents] : live.parents)
    AwaitParents(document, parents);
  for (const auto& [key, dot] : live.entries) {
    if (known_.live_intervals() < kLiveIntervalsMax ||
        !progress_.common.applied(folds()).Covers(dot)) {
      known_.KnowLive(key, dot);
    }
  }
}

absl::Status PartitionRepair::TakeBackRows(absl::Status why) {
  store_.RollBack();
  rows_.RollBack();
  return why;
}

absl::Status PartitionRepair::RollBackRows(absl::Status why) {
  state_.Note(why);
  return TakeBackRows(std::move(why));
}

absl::Status PartitionRepair::ReadFrom(const FoldedContext& theirs,
                                       const crdt::EventSet& ahead) {
  DOVETAIL_CHECK(progress_.active);
  progress_changed_ = true;
  return progress_.Read(folds(), theirs, ahead);
}

void PartitionRepair::WaitFor(const crdt::EventSet& ahead) {
  if (ahead.IsSubsetOf(progress_.ahead)) return;
  progress_.ahead.UnionWith(ahead);
  progress_changed_ = true;
}

bool PartitionRepair::RangesDone() const {
  return progress_.active && progress_.begun &&
         progress_.done.Covers(rows_.RowRange());
}

void PartitionRepair::FinishRanges() {
  DOVETAIL_CHECK(RangesDone());
  const FoldedContext common = std::move(progress_.common);
  known_.AddEvents(common.compact().applied);
  if (!DOVETAIL_MUTANT("ranges: forgets what was superseded")) {
    const KeyRange all = rows_.RowRange();
    known_.SupersedeBetween(all.begin, all.end, common.superseded());
    known_.SupersedeAnywhere(common.superseded().anywhere());
  }
  AbandonRanges();
  ++changes_;
  // The log does not tell of these events.
  log_.Checkpoint(rows_);
}

bool PartitionRepair::lacks_rows() const {
  return !exact() || !progress_.lost.empty();
}

bool PartitionRepair::exact() const {
  return !progress_.active && applied().Covers(progress_.ahead);
}

void PartitionRepair::Flush() {
  if (!progress_changed_ && !progress_.filling && progress_.ahead.empty())
    return;
  // Where rows were lost there may be more that nobody has missed yet.
  const bool looked_at =
      !progress_.mending || state_.look() == Look::kDone ||
      DOVETAIL_MUTANT("mend: over when what was missed is back");
  const bool over = !lacks_rows() && looked_at;
  if (over && (!progress_.ahead.empty() || progress_.filling)) {
    if (progress_.filling) ++changes_;  // peers are told
    progress_.ahead = {};
    progress_.filling = progress_.mending = false;
    progress_changed_ = true;
  }
  if (!progress_changed_) return;
  // Who lost rows answers no reads, and mints nothing.
  DOVETAIL_CHECK(progress_.lost.empty() ||
                 (progress_.mending && progress_.filling));
  progress_changed_ = false;
  if (over) {
    store_.DeleteOther(Family::kMeta, RangesKey(id_));
  } else {
    store_.PutOther(Family::kMeta, RangesKey(id_), progress_.Encode());
  }
  // The log does not tell how these rows have changed the sums.
  log_.Checkpoint(rows_);
}

}  // namespace dovetail::replica
