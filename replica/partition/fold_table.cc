#include "replica/partition/fold_table.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "replica/hash.h"
#include "replica/partition/partition_state.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

using FoldedRuns = std::vector<FoldTable::FoldedRun>;

constexpr size_t kCachedRunsMax = 32'768;
constexpr size_t kRunsPerIndexRead = 16;  // in time
constexpr int kFoldChecksumBytes = 4;

// No digest covers these rows, so each ends in a checksum.
std::string WithChecksum(std::string row) {
  AppendBigEndian(row, HashBytes(row).low, kFoldChecksumBytes);
  return row;
}

// Empty if the checksum is wrong.
absl::string_view WithoutChecksum(absl::string_view row) {
  if (row.size() < kFoldChecksumBytes) return {};
  const absl::string_view body = row.substr(0, row.size() - kFoldChecksumBytes);
  const bool intact = ReadBigEndian(row.substr(body.size())) ==
                      static_cast<uint32_t>(HashBytes(body).low);
  return intact ? body : absl::string_view();
}

std::string EncodeFoldedRuns(const FoldedRuns& runs) {
  std::string row;
  crdt::Writer out(&row);
  out.Byte(crdt::kCodecVersion);
  crdt::Dot previous;
  for (const auto& [fold, run, reach] : runs) {
    const bool same = std::exchange(previous, fold) == fold;
    out.Varint(same ? 0 : fold.counter - kFoldsAbove);
    if (!same) crdt::AppendActor(out, fold.actor);
    out.Varint(run.first);
    out.Varint(run.count);
  }
  return WithChecksum(std::move(row));
}

std::optional<FoldedRuns> DecodeFoldedRuns(crdt::ActorId writer,
                                           absl::string_view row) {
  crdt::Reader in(WithoutChecksum(row));
  in.ExpectVersion();
  FoldedRuns runs;
  crdt::Dot fold;
  while (in.ok() && in.remaining() > 0) {
    if (const uint64_t number = in.Varint())
      fold = FoldOf(crdt::ReadActor(in), number);
    const crdt::DotRun run{writer, in.Varint(), in.Varint()};
    if (!IsFold(fold) || run.first == 0 || run.last() < run.first)
      return std::nullopt;
    runs.push_back({fold, run});
  }
  if (!in.ok()) return std::nullopt;
  std::ranges::stable_sort(runs, {}, &FoldTable::FoldedRun::run);
  uint64_t reach = 0;
  for (FoldTable::FoldedRun& one : runs)
    one.reach = reach = std::max(reach, one.run.last());
  return runs;
}

std::map<crdt::ActorId, FoldedRuns> RunsByWriter(const Fold& fold) {
  std::map<crdt::ActorId, FoldedRuns> by_writer;
  fold.events.ForEachRun([&](const crdt::DotRun& run) {
    by_writer[run.actor].push_back({fold.name, run});
    return true;
  });
  return by_writer;
}

// Whether a writer's index row lists exactly `runs` for their fold.
bool IsIndexed(const FoldedRuns& runs,
               absl::Span<const FoldTable::FoldedRun> row) {
  auto next = runs.begin();
  for (const FoldTable::FoldedRun& one : row) {
    if (one.fold != runs.front().fold) continue;
    if (next == runs.end() || next->run != one.run) return false;
    ++next;
  }
  return next == runs.end();
}

}  // namespace

absl::Status FoldTable::Noted(absl::Status status) {
  state_.Note(status);
  return status;
}

bool FoldTable::OkOrQuarantine(const absl::Status& lookup) {
  if (!lookup.ok()) state_.Quarantine(lookup);
  return lookup.ok();
}

absl::Status FoldTable::Corrupt(absl::string_view what) {
  return Noted(absl::DataLossError(absl::StrCat(
      "the fold table of partition ", Index(id_), " is corrupt: ", what)));
}

absl::StatusOr<crdt::EventSet> FoldTable::Open(crdt::Dot fold) {
  if (!known_.Contains(fold)) {
    return absl::UnavailableError(absl::StrCat(
        "fold ", crdt::ToString(fold), " has not reached this node yet"));
  }
  const auto row = rows_.Get(FoldKey(id_, fold));
  if (!row.ok()) return Noted(row.status());
  auto events =
      crdt::EventSet::Decode(*row == nullptr ? "" : WithoutChecksum(**row));
  if (!events.ok())
    return Corrupt(absl::StrCat("cannot read fold ", crdt::ToString(fold)));
  reads_ += events->interval_count();
  return events;
}

absl::StatusOr<absl::Span<const FoldTable::FoldedRun>> FoldTable::RunsOf(
    crdt::ActorId writer) {
  if (const auto it = cache_.find(writer); it != cache_.end())
    return absl::MakeConstSpan(it->second);
  ++reads_;
  const auto row = rows_.Get(FoldedWriterKey(id_, writer));
  if (!row.ok()) return Noted(row.status());
  std::optional<FoldedRuns> runs =
      *row == nullptr ? FoldedRuns() : DecodeFoldedRuns(writer, **row);
  if (!runs) return Corrupt("cannot read a row of its index");
  if (cached_runs_ >= kCachedRunsMax) ClearCache();
  cached_runs_ += 1 + runs->size();
  reads_ += runs->size() / kRunsPerIndexRead;
  return absl::MakeConstSpan(cache_[writer] = *std::move(runs));
}

absl::StatusOr<absl::Span<const FoldTable::FoldedRun>> FoldTable::RunsAround(
    const crdt::DotRun& events) {
  if (empty() || !crdt::IsClient(events.actor))
    return absl::Span<const FoldedRun>();
  DOVETAIL_ASSIGN_OR_RETURN(const auto runs, RunsOf(events.actor));
  const auto* const begin =
      std::ranges::lower_bound(runs, events.first, {}, &FoldedRun::reach);
  return absl::MakeConstSpan(
      begin, std::partition_point(begin, runs.end(), [&](const FoldedRun& one) {
        return one.run.first <= events.last();
      }));
}

absl::StatusOr<FoldTable::IndexRows> FoldTable::IndexChangesFor(
    const Fold& fold) {
  IndexRows changes;
  for (const auto& [writer, runs] : RunsByWriter(fold)) {
    auto indexed = RunsOf(writer);
    // The repair goes over all folds, and so restores all of such a row.
    if (repair_pass_ && absl::IsDataLoss(indexed.status()))
      indexed = absl::Span<const FoldedRun>();
    DOVETAIL_RETURN_IF_ERROR(indexed.status());
    if (IsIndexed(runs, *indexed)) continue;
    FoldedRuns row(indexed->begin(), indexed->end());
    std::erase_if(row,
                  [&](const FoldedRun& one) { return one.fold == fold.name; });
    row.insert(row.end(), runs.begin(), runs.end());
    changes.emplace_back(writer, EncodeFoldedRuns(row));
  }
  return changes;
}

void FoldTable::WriteIndex(IndexRows changes) {
  for (auto& [writer, row] : changes) {
    cache_.erase(writer);
    rows_.PutCold(FoldedWriterKey(id_, writer), std::move(row));
  }
}

absl::Status FoldTable::Learn(const Fold& fold) {
  DOVETAIL_ASSIGN_OR_RETURN(IndexRows changes, IndexChangesFor(fold));
  WriteIndex(std::move(changes));
  rows_.PutCold(FoldKey(id_, fold.name), WithChecksum(fold.events.Encode()));
  if (!known_.Contains(fold.name)) run_count_ += fold.events.interval_count();
  known_.Insert(fold.name);
  missing_.EraseRun({fold.name.actor, fold.name.counter, 1});
  SaveKnown();
  return absl::OkStatus();
}

std::optional<crdt::Dot> FoldTable::NextToScrub() {
  if (empty() || repair_pass_) return std::nullopt;
  if (unchecked_.empty()) unchecked_ = known_;
  return PopFirst(unchecked_);
}

absl::Status FoldTable::Scrub(crdt::Dot name) {
  if (!known_.Contains(name) || repair_pass_) return absl::OkStatus();
  Fold fold{name, {}};
  rows_.Evict(FoldKey(id_, name));
  DOVETAIL_ASSIGN_OR_RETURN(fold.events, Open(name));
  ClearCache();
  fold.events.ForEachRun([this](const crdt::DotRun& run) {
    rows_.Evict(FoldedWriterKey(id_, run.actor));
    return true;
  });
  DOVETAIL_ASSIGN_OR_RETURN(const IndexRows changes, IndexChangesFor(fold));
  if (changes.empty()) return absl::OkStatus();
  return Corrupt(
      absl::StrCat("the index does not match fold ", crdt::ToString(name)));
}

bool FoldTable::IsIntact(Storage& storage, PartitionId id, crdt::Dot name) {
  const auto view = storage.View(ReadMode::kBackground);
  // An empty row fails its checksum.
  const auto read = [&view](const std::string& key) {
    return view->Get(Family::kMeta, key).value_or(std::nullopt).value_or("");
  };
  auto events =
      crdt::EventSet::Decode(WithoutChecksum(read(FoldKey(id, name))));
  return events.ok() &&
         std::ranges::all_of(
             RunsByWriter({name, *std::move(events)}), [&](const auto& its) {
               const auto& [writer, runs] = its;
               const auto indexed =
                   DecodeFoldedRuns(writer, read(FoldedWriterKey(id, writer)));
               return indexed && IsIndexed(runs, *indexed);
             });
}

absl::StatusOr<bool> FoldTable::RepairSome(uint64_t pass, uint64_t runs) {
  if (empty()) return true;
  if (std::exchange(repair_pass_, pass) != pass) {
    unchecked_ = known_;
    ClearCache();
    SaveKnown();
  }
  for (const uint64_t end = reads_ + runs;
       !unchecked_.empty() && reads_ < end;) {
    const crdt::Dot name = PopFirst(unchecked_);
    absl::StatusOr<crdt::EventSet> events = Open(name);
    absl::StatusOr<IndexRows> changes =
        events.ok() ? IndexChangesFor({name, *std::move(events)})
                    : events.status();
    if (changes.ok()) {
      missing_.EraseRun({name.actor, name.counter, 1});
      WriteIndex(*std::move(changes));
    } else if (absl::IsDataLoss(changes.status())) {
      missing_.Insert(name);
    } else {
      unchecked_.Insert(name);
      return changes.status();
    }
  }
  if (!unchecked_.empty()) return false;
  unchecked_ = missing_;  // the disk may recover before a peer answers
  return true;
}

void FoldTable::EndRepair() {
  if (std::exchange(repair_pass_, std::nullopt)) SaveKnown();
}

absl::Status FoldTable::AcceptLoss() {
  std::map<crdt::Dot, crdt::EventSet> found;
  const auto collect = [&](absl::string_view key, absl::string_view row) {
    const crdt::ActorId writer{ReadBigEndian(key.substr(key.size() - 8))};
    for (const auto& [fold, run, reach] :
         DecodeFoldedRuns(writer, row).value_or(FoldedRuns())) {
      if (missing_.Contains(fold)) found[fold].InsertRun(run);
    }
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(rows_.Scan(FoldedWriterKey(id_, {}),
                                      RangeEnd(FoldsPrefix(id_)), collect,
                                      ReadMode::kBackground));
  for (crdt::EventSet left = missing_; !left.empty();) {
    const crdt::Dot name = PopFirst(left);
    DOVETAIL_RETURN_IF_ERROR(Learn({name, std::move(found[name])}));
  }
  return absl::OkStatus();
}

void FoldTable::SaveKnown() {
  std::string row;
  crdt::Writer out(&row);
  out.Byte(crdt::kCodecVersion);
  out.Byte(repair_pass_ ? 1 : 0);
  out.Varint(run_count_);
  known_.AppendTo(out);
  rows_.PutCold(KnownFoldsKey(id_), std::move(row));
}

absl::Status FoldTable::Load() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* const row,
                            rows_.Get(KnownFoldsKey(id_)));
  if (row == nullptr) return absl::OkStatus();
  crdt::Reader in(*row);
  in.ExpectVersion();
  if (in.Byte() != 0)
    state_.Quarantine(absl::DataLossError("its fold table is being repaired"));
  run_count_ = in.Varint();
  known_ = crdt::EventSet::ReadFrom(in).value_or(crdt::EventSet());
  return in.Finish().ok() ? absl::OkStatus()
                          : Corrupt("cannot read its list of folds");
}

void FoldTable::Forget() {
  known_ = unchecked_ = missing_ = {};
  run_count_ = 0;
  repair_pass_.reset();
  ClearCache();
}

void FoldTable::Drop() {
  if (!empty()) rows_.Delete(KnownFoldsKey(id_));
  Forget();
}

}  // namespace dovetail::replica
