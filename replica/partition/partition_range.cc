// PartitionRepair: joined range by range (range_sync.h has the whole).
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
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
  given_up_.UnionWith(progress_.ahead.Minus(elsewhere));
  progress_.ahead = progress_.ahead.Intersect(elsewhere);
  progress_changed_ = true;
  FindUnrecordedDots();
}

bool PartitionRepair::MayHaveUnrecordedDots() const {
  return std::cmp_greater_equal(rows_.sums().total().count, kLiveIntervalsMax);
}

bool PartitionRepair::MayShow(absl::string_view row_key, crdt::Dot dot) const {
  return known_.MayShow(row_key, dot) ||
         (MayHaveUnrecordedDots() &&
          (progress_.ahead.Contains(dot) || given_up_.Contains(dot)));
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
  LiveDots live;
  DOVETAIL_RETURN_IF_ERROR(ForEachLeafIn(store_, range, [&](FoundLeaf&& row) {
    for (const crdt::Dot dot : row.leaf.Dots()) live.emplace_back(row.key, dot);
    return true;
  }));
  KnowLive(live);
  return absl::OkStatus();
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

absl::Status PartitionRepair::Watch(const ObjectKey& key,
                                    const crdt::ObjectId& object,
                                    const crdt::Path& path) {
  if (!watching_) return absl::OkStatus();
  std::string row_key = key.LeafKey(path);
  if (watched_.contains(row_key) || progress_.done.Contains(row_key) ||
      (watched_until_ && row_key >= *watched_until_)) {
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf before,
                            rows_.objects().Get(object, path));
  RangeRow row{object, path, std::move(before)};
  watched_bytes_ += row_key.size() + BytesOf(row);
  DOVETAIL_MARK("ranges: a row changes while it is asked about");
  watched_.emplace(std::move(row_key), std::move(row));
  while (watched_.size() > 1 &&
         (watched_bytes_ > kWatchedBytesMax ||
          DOVETAIL_BUGGIFY("ranges: few rows are remembered"))) {
    auto last = watched_.extract(std::prev(watched_.end()));
    watched_bytes_ -= last.key().size() + BytesOf(last.mapped());
    watched_until_ = std::move(last.key());
  }
  return absl::OkStatus();
}

// Nobody else mints under this incarnation (as in Apply). What the source
// itself waits for proves nothing: a token may have made it up.
absl::Status PartitionRepair::CheckSource(const crdt::Context& theirs) const {
  const crdt::DotRun coming{
      actor_, next_counter_,
      std::numeric_limits<uint64_t>::max() - next_counter_ + 1};
  if (theirs.applied.IntersectsRun(coming) ||
      (theirs.superseded.dots().IntersectsRun(coming) &&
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
    if (key < range.begin || !BeforeEnd(key, range.end)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the source sent a row of ", crdt::ToString(row.object),
                       " that was not requested"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<PartitionRepair::SourceRows> PartitionRepair::NamedRows(
    const KeyRange& range, const std::vector<RangeRow>& theirs,
    const std::vector<std::string>& differ) const {
  SourceRows rows;
  for (const std::string& key : differ) {
    DOVETAIL_ASSIGN_OR_RETURN(ParsedRowKey parsed, ParseRowKey(key));
    rows.emplace(key, RangeRow{std::move(parsed.object), std::move(parsed.path),
                               crdt::Leaf()});
  }
  for (const RangeRow& row : theirs) {
    std::string key = rows_.KeyOf(row.object).LeafKey(row.path);
    if (BeforeEnd(key, range.end)) rows.insert_or_assign(std::move(key), row);
  }
  return rows;
}

absl::Status PartitionRepair::JoinRange(const KeyRange& range,
                                        const std::vector<RangeRow>& theirs,
                                        const std::vector<std::string>& differ,
                                        const crdt::Context& context) {
  DOVETAIL_CHECK(progress_.active);
  store_.KeepCache();
  DOVETAIL_ASSIGN_OR_RETURN(SourceRows rows, NamedRows(range, theirs, differ));
  // Of what it did not name it holds what this replica held when it asked.
  for (auto it = watched_.lower_bound(range.begin);
       it != watched_.end() && BeforeEnd(it->first, range.end); ++it) {
    rows.emplace(it->first, it->second);
  }
  SumChanges changes;
  LiveDots live;
  store_.Mark();
  if (DOVETAIL_MUTANT("ranges: what is superseded comes before the rows")) {
    known_.SupersedeBetween(range.begin, range.end, context.superseded);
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
    known_.SupersedeBetween(said.begin, said.end, context.superseded);
  }
  KnowLive(live);
  progress_.done.Insert(range);
  progress_changed_ = true;
  return absl::OkStatus();
}

absl::Status PartitionRepair::JoinRow(const std::string& key,
                                      const RangeRow& row,
                                      const crdt::Context& theirs,
                                      SumChanges& changes, LiveDots& live) {
  // Of what was damaged here a payload may have been altered.
  const bool lost = !progress_.lost.empty() && progress_.lost.Contains(key);
  return rows_.objects().Update(
      row.object, row.path, partitions_,
      [&](crdt::Leaf& mine) {
        if (lost) {
          for (const auto& [dot, payload] : row.leaf.entries()) {
            if (mine.Contains(dot)) mine.Set(dot, payload);
          }
        }
        const crdt::JoinResult joined =
            DOVETAIL_MUTANT("ranges: absence deletes nothing")
                ? crdt::Join(mine, context().At(key), row.leaf, Nothing{})
                : crdt::Join(mine, context().At(key), row.leaf, theirs.At(key));
        if (joined != crdt::JoinResult::kOk) {
          return absl::DataLossError(absl::StrCat(
              "two replicas hold different values for the same dot at ",
              crdt::ToString(row.object)));
        }
        for (const auto& [dot, payload] : mine.entries()) {
          if (!context().applied.Contains(dot)) live.emplace_back(key, dot);
        }
        return absl::OkStatus();
      },
      changes);
}

absl::Status PartitionRepair::UniteRange(const KeyRange& range,
                                         const std::vector<RangeRow>& theirs) {
  DOVETAIL_ASSIGN_OR_RETURN(const SourceRows rows,
                            NamedRows(range, theirs, {}));
  SumChanges changes;
  LiveDots live;
  store_.Mark();
  uint64_t restored = 0;
  for (const auto& [key, row] : rows) {
    absl::Status status = rows_.objects().Update(
        row.object, row.path, partitions_,
        [&, &key = key, &row = row](crdt::Leaf& mine) {
          const size_t held = mine.size();
          if (crdt::Join(mine, Nothing{}, row.leaf, Nothing{}) !=
              crdt::JoinResult::kOk) {
            return absl::DataLossError(absl::StrCat(
                "two replicas hold different values for the same dot at ",
                crdt::ToString(row.object)));
          }
          restored += mine.size() - held;
          for (const auto& [dot, payload] : mine.entries()) {
            live.emplace_back(key, dot);
          }
          return absl::OkStatus();
        },
        changes);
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
  const size_t before = context().superseded.size();
  known_.SupersedeBetween(all.begin, all.end, theirs);
  known_.SupersedeAnywhere(theirs.anywhere());
  if (context().superseded.size() != before) ++changes_;
}

void PartitionRepair::KnowLive(const LiveDots& live) {
  for (const auto& [key, dot] : live) {
    if (known_.live_intervals() < kLiveIntervalsMax ||
        !progress_.common.applied.Contains(dot)) {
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

void PartitionRepair::ReadFrom(const crdt::Context& theirs,
                               const crdt::EventSet& ahead) {
  DOVETAIL_CHECK(progress_.active);
  progress_.Read(theirs, ahead);
  progress_changed_ = true;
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
  const crdt::Context common = std::move(progress_.common);
  known_.AddEvents(common.applied);
  if (!DOVETAIL_MUTANT("ranges: forgets what was superseded")) {
    const KeyRange all = rows_.RowRange();
    known_.SupersedeBetween(all.begin, all.end, common.superseded);
    known_.SupersedeAnywhere(common.superseded.anywhere());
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
  return !progress_.active && progress_.ahead.IsSubsetOf(context().applied);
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
