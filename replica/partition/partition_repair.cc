// PartitionRepair: damage cleared away, and mended from a peer (scrub.h).
//
// The sums are of what was written; the rows are what can be read. Where the
// two differ, rows were lost or altered on the disk: what cannot be read is
// removed, the headers and the index are made to fit what is left, the sums
// become those of what is there, and the range is remembered as lost until a
// peer has said what belongs in it.
#include "replica/partition/partition_repair.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/partition/entry_rows.h"
#include "replica/partition/remains.h"

namespace dovetail::replica {
namespace {

// Deltas that a source lacks and that are replayed over what it has, at the
// most; a source that lacks more is asked later.
constexpr uint64_t kReplayedMax = 10'000;

}  // namespace

// --- Clearing away -----------------------------------------------------------

// A dot that this replica never knew (N1) is an altered one.
bool PartitionRepair::KnowsAll(const FoundRow& row) const {
  for (const auto& [path, leaf] : row.leaves) {
    for (const auto& [dot, payload] : leaf.entries()) {
      if (dot != crdt::kTotalDot && !applied().Covers(dot) &&
          !MayShow(rows_.KeyOf(*row.object).LeafKey(path), dot)) {
        return false;
      }
    }
  }
  return true;
}

absl::StatusOr<uint64_t> PartitionRepair::ClearDamage(const KeyRange& damaged) {
  DOVETAIL_ASSIGN_OR_RETURN(const LeafSpan leaves, rows_.LeavesAround(damaged));
  const uint32_t leaf = leaves.first;
  const KeyRange range = rows_.WholeAround(leaf, damaged);
  std::vector<std::string> gone;
  std::map<std::string, Remains> objects;  // by header key
  std::set<std::string> wide;              // row keys of leaves that may be
  for (const std::string& bound : {range.begin, range.end}) {
    if (std::string key = LeafKeyOf(bound); key != bound)
      wide.insert(std::move(key));
  }
  const auto look = [&](FoundRow&& row) {
    if (!row.header && (!row.object || row.entry ||
                        crdt::TotalOf(row.leaves[0].second) != nullptr))
      wide.insert(LeafKeyOf(row.key));
    if (!row.object || !KnowsAll(row)) return gone.push_back(row.key);
    Remains& remains = objects[rows_.KeyOf(*row.object).HeaderKey()];
    // Written since the header was lost.
    if (remains.inline_rows) return gone.push_back(row.key);
    remains.object = *row.object;
    remains.Add(row);
  };
  if (IsMiddleOfObject(range.begin)) {
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedRowKey first,
                              ParseRowKey(range.begin));
    const std::string header = rows_.KeyOf(first.object).HeaderKey();
    DOVETAIL_RETURN_IF_ERROR(ForEachRow(store_, {header, header + '\0'}, look));
  }
  DOVETAIL_RETURN_IF_ERROR(ForEachRow(store_, range, look));
  for (const std::string& key : gone) store_.Delete(key);
  DOVETAIL_ASSIGN_OR_RETURN(const LeafSum change,
                            rows_.RecutPieces(leaf, range));
  if (rows_.Divided(leaf)) {
    DOVETAIL_MARK("scrub: one piece is cleared");
    DOVETAIL_RETURN_IF_ERROR(rows_.CountAtEnds(leaf, range, objects));
  }
  for (const auto& [key, remains] : objects) {
    // Without its header, or with a later one, a removal has met none of the
    // rows that are there, wherever they are.
    const bool all_rows_stand = gone.empty() && change == LeafSum{};
    if (!remains.header || (all_rows_stand && !remains.Fits())) {
      const std::string prefix = rows_.KeyOf(remains.object).prefix;
      progress_.lost.Insert({prefix, RangeEnd(prefix)});
    }
    FitHeader(key, remains);
  }
  rows_.AddToSums({{static_cast<uint16_t>(leaf), change}});
  rows_.objects().indexes().Restart();
  progress_.lost.Insert(range);
  progress_.filling = progress_.mending = true;
  progress_changed_ = true;
  ++changes_;  // peers are told
  if (state_.look() != Look::kDue) state_.BeginLook();
  DOVETAIL_RETURN_IF_ERROR(RecountHeads(wide, range, !gone.empty()));
  return gone.size();
}

// Like headers, heads are made to fit what is left. Nobody reads them until the
// lost entries are back.
absl::Status PartitionRepair::RecountHeads(const std::set<std::string>& leaves,
                                           const KeyRange& range,
                                           bool rows_removed) {
  for (const std::string& key : leaves) {
    const absl::StatusOr<ParsedRowKey> at = ParseRowKey(key);
    const auto path =
        at.ok() ? crdt::ParseLeafPath(at->object.type, at->path.bytes())
                : at.status();
    if (!path.ok() || !crdt::HasTallies(path->leaf_type)) continue;
    // One count serves all pieces of a leaf that went with the same SST file.
    if (std::exchange(recounted_, key) == key && key < range.begin &&
        !rows_removed)
      continue;
    SumChanges changes;
    store_.Mark();
    const absl::StatusOr<bool> had_head =
        rows_.objects().RecountHead(at->object, at->path, changes);
    if (!had_head.ok()) {
      recounted_.clear();
      absl::Status failed = TakeBackRows(had_head.status());
      // A corrupt head or header is cleared with its own piece.
      if (absl::IsDataLoss(failed)) continue;
      return failed;
    }
    rows_.AddToSums(changes);
    // Without the head, writes have met none of the entries.
    if (!*had_head) progress_.lost.Insert({key, EntryKeys(key).end});
  }
  return absl::OkStatus();
}

void PartitionRepair::FitHeader(const std::string& header,
                                const Remains& remains) {
  const ObjectHeader& there = remains.there;
  if (there.count == 0) {
    store_.Delete(header);
  } else if (!remains.Fits()) {
    store_.Put(header, EncodeExplodedHeader(remains.object.type, there));
  }
  // What was listed stays so until a peer has said what is there; what is not,
  // the passes over the indexes find (scrub.h, reaper.h).
  if (there.visible > 0) {
    store_.PutOther(Family::kIndex, IndexKey(remains.object),
                    IndexValue(there.expires_ms()));
  }
  if (there.due_ms() > 0) {
    rows_.objects().PutExpiryEntry(id_, there.due_ms(), remains.object);
  }
}

void PartitionRepair::Suspect(uint64_t table) {
  DOVETAIL_CHECK(!state_.emptying());
  state_.Quarantine(absl::DataLossError(absl::StrCat(
      "SST file ", table, " cannot be read and is being dropped")));
  state_.Suspect(table);
  rows_.objects().indexes().Restart();
  store_.PutOther(Family::kMeta, SuspectKey(id_),
                  std::string(1, static_cast<char>(crdt::kCodecVersion)));
  // So that neither E nor the digest hangs on the log, which may be what goes.
  log_.Checkpoint(rows_);
}

void PartitionRepair::TableIsGone(const DamagedTable& table) {
  if (table.family == Family::kLog) {
    state_.Note(log_.Recount());
  } else {
    // A row that is cached would be held to be there, and not be put back.
    store_.ForgetCached();
  }
  state_.TableIsGone(table.number);
}

void PartitionRepair::AcceptLoss() {
  // What others give back of its own entries may be older.
  entries_.LetGo(next_counter_);
  progress_.lost = {};
  ++losses_;
  progress_changed_ = true;
  ++changes_;
}

void PartitionRepair::ForgetLook() {
  if (state_.look() != Look::kDone || known_.empty()) return;
  state_.SetLook(Look::kNotAsked);
  if (progress_.mending) state_.BeginLook();
}

void PartitionRepair::EndLook() {
  recounted_.clear();
  folds().EndRepair();
  if (state_.suspect()) store_.DeleteOther(Family::kMeta, SuspectKey(id_));
  state_.EndLook();
  ForgetUnrecorded();
  ++changes_;
}

// --- Mending -----------------------------------------------------------------

absl::StatusOr<std::optional<PartitionRepair::Replay>>
PartitionRepair::ReplayOver(const FoldedContext& theirs, bool partly) const {
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::EventSet missing,
      theirs.applied(folds()).MissingEvents(applied().compact(), kReplayedMax));
  if (partly) missing = missing.Intersect(log_.events());
  Replay replay;
  if (missing.empty()) return replay;
  if (!missing.IsSubsetOf(log_.events()) ||
      missing.dot_count() > kReplayedMax) {
    return std::nullopt;
  }
  crdt::EventSet read;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(log_.Read(
      missing, [&](const crdt::DotRun& events, absl::string_view bytes) {
        absl::StatusOr<crdt::Delta> delta = crdt::Delta::Decode(bytes);
        damage = delta.status();
        if (!delta.ok()) return false;
        read.InsertRun(events);
        for (crdt::DeltaLeaf& leaf : delta->leaves) {
          const std::string key = rows_.KeyOf(leaf.object).LeafKey(leaf.path);
          replay[key].emplace_back(events, std::move(leaf));
        }
        return true;
      }));
  if (!damage.ok()) return absl::DataLossError(damage.message());
  // What this turn has logged cannot be read before its commit.
  if (!missing.IsSubsetOf(read)) return std::nullopt;
  return replay;
}

// What belongs in a row that was lost: what the source has, with the deltas
// over it that it lacks.
absl::StatusOr<crdt::Leaf> PartitionRepair::Belongs(
    const std::string& key, crdt::Leaf theirs, const FoldedContext& context,
    const Replay& replay) const {
  const auto deltas = replay.find(key);
  if (deltas == replay.end()) return theirs;
  crdt::EventSet known;
  for (const auto& [events, leaf] : deltas->second) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto there,
                              context.At(folds(), key, leaf.store));
    for (const auto& [dot, payload] : leaf.store.entries()) {
      if (there.Contains(dot)) known.Insert(dot);
    }
    const crdt::DeltaLeafContext its(events, leaf);
    if (crdt::Join(theirs, known, leaf.store, its) != crdt::JoinResult::kOk) {
      return absl::DataLossError(
          "the delta log and a replica hold different values for the same dot");
    }
    known.InsertRun(events);
    for (const auto& [dot, payload] : leaf.store.entries()) known.Insert(dot);
    for (const crdt::Dot dot : leaf.superseded) known.Insert(dot);
  }
  return theirs;
}

// Where a loss is accepted the source lacks events that are in no log: of their
// values those are kept that are still here.
absl::StatusOr<crdt::Leaf> PartitionRepair::WithOwn(
    const std::string& key, const PlacedRow& source,
    const FoldedContext& theirs) {
  crdt::Leaf leaf = source.row.leaf;
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf mine,
      rows_.objects().GetExcerpt(source.row.object, source.row.path,
                                 source.scope));
  DOVETAIL_ASSIGN_OR_RETURN(const auto there, theirs.At(folds(), key, mine));
  for (const auto& [dot, payload] : mine.entries()) {
    if (!there.Contains(dot)) leaf.Set(dot, payload);
  }
  return leaf;
}

// What only this replica's log has may be lost, too.
absl::Status PartitionRepair::AddReplayed(const Replay& replay,
                                          const RangeQuestion& question,
                                          const KeyRange& range,
                                          SourceRows& rows) {
  std::vector<std::string> listed;
  for (size_t i = 0; i < question.keys.size(); ++i)
    question.AppendPlaces(i, range.end, listed);
  for (auto it = replay.lower_bound(LeafKeyOf(range.begin));
       it != replay.end() && BeforeEnd(it->first, range.end); ++it) {
    for (const auto& [events, leaf] : it->second) {
      for (const std::string& place :
           PlacesIn(rows_.objects(), leaf.object, leaf.path,
                    crdt::ClientDotsOf(leaf))) {
        if (place < range.begin || !BeforeEnd(place, range.end) ||
            rows.Has(place))
          continue;
        // If it was listed, the source has the same as was here.
        const auto before = watched_.find(place);
        DOVETAIL_ASSIGN_OR_RETURN(
            const PlacedRow held,
            !std::ranges::binary_search(listed, place) ? NothingAt(place)
            : before != watched_.end()                 ? before->second
                                       : HeldAt(rows_.objects(), place));
        rows.Add(place, held);
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> PartitionRepair::MendRange(
    const RangeQuestion& question, const KeyRange& range,
    const std::vector<RangeRow>& theirs, const std::vector<std::string>& differ,
    const FoldedContext& context, bool accept_loss) {
  DOVETAIL_CHECK(progress_.mending);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<Replay> replay,
                            ReplayOver(context, accept_loss));
  if (!replay) {
    DOVETAIL_MARK("mend: the source lacks what no log here has");
    return false;
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      SourceRows places,
      SourceRows::Of(rows_.objects(), theirs, range.end, differ));
  DOVETAIL_RETURN_IF_ERROR(AddReplayed(*replay, question, range, places));
  auto rows = std::move(places).ByLeaf();
  SumChanges changes;
  LiveDots live;
  const uint64_t restored = restored_;
  store_.Mark();
  for (auto& [key, row] : rows) {
    if (const auto deltas = replay->find(key); deltas != replay->end()) {
      for (const auto& [events, leaf] : deltas->second)
        crdt::MergeWriteTime(row.row.written, leaf.written);
    }
    absl::StatusOr<crdt::Leaf> belongs = row.row.leaf;
    if (accept_loss) belongs = WithOwn(key, row, context);
    if (belongs.ok()) {
      belongs = Belongs(key, *std::move(belongs), context, *replay);
    }
    absl::Status status =
        belongs.ok() ? Restore(key, row, crdt::Inside(row.scope, *belongs),
                               context, changes, live)
                     : belongs.status();
    if (!status.ok()) {
      restored_ = restored;
      return RollBackRows(std::move(status));
    }
  }
  KnowLive(live);
  rows_.AddToSums(changes);
  progress_.ahead.UnionWith(context.compact().applied);
  progress_.lost.Erase(range);
  if (accept_loss) ++losses_;
  progress_changed_ = true;
  return true;
}

// The row becomes what belongs there. A source may have events that have not
// come here yet; then the row is ahead of E, and is not read until they have.
// What is shown beyond that is damage, but for values whose events have not
// come to the source either.
absl::Status PartitionRepair::Restore(const std::string& key,
                                      const PlacedRow& source,
                                      const crdt::Leaf& belongs,
                                      const FoldedContext& theirs,
                                      SumChanges& changes, LiveDots& live) {
  return rows_.objects().UpdateExcerpt(
      source.row.object, source.row.path, source.scope,
      [&](crdt::Leaf& mine) {
        DOVETAIL_ASSIGN_OR_RETURN(const auto there,
                                  theirs.At(folds(), key, mine));
        crdt::Leaf mended;
        for (const auto& [dot, payload] : belongs.entries()) {
          if (!mine.Contains(dot) && MayShow(key, dot)) ++restored_;
          live.entries.emplace_back(key, dot);
          mended.Set(dot, payload);
        }
        for (const auto& [dot, payload] : mine.entries()) {
          if (!applied().Covers(dot) && MayShow(key, dot) &&
              !there.Contains(dot)) {
            mended.Set(dot, payload);
          }
        }
        mine = std::move(mended);
        return Collect(key, source.row, theirs, mine, live);
      },
      changes, source.row.written);
}

}  // namespace dovetail::replica
