#include "replica/repair/log_reader.h"

#include <algorithm>

#include "crdt/delta_size.h"
#include "crdt/hooks.h"
#include "replica/repair/reused_numbers.h"
#include "replica/store/read_ahead.h"

namespace dovetail::replica {
namespace {

// In one SyncDeltas, unless a single delta has more: about what
// sync_chunk_bytes has of small ones.
constexpr size_t kChunkRows = 500;

}  // namespace

bool LogReader::Defers(NodeId peer, PartitionId id,
                       const crdt::EventSet& missing) {
  if (!core_.background_reads || resuming_) return false;
  // Entries are larger than their deltas.
  ReadAhead ahead{
      Family::kLog, {}, kChunkRows + 1, 2 * core_.options.sync_chunk_bytes};
  missing.Intersect(core_.Get(id).log().events())
      .ForEachRun([&](const crdt::DotRun& run) {
        ahead.ranges.push_back({LogKey(id, {run.actor, run.first}),
                                LogKey(id, {run.actor, run.last()}) + '\0'});
        return ahead.ranges.size() < ahead.rows_max;
      });
  if (ahead.ranges.empty()) return false;
  const auto [entry, is_new] = deferred_.try_emplace({id, peer});
  entry->second.UnionWith(missing);
  if (!is_new) return true;
  DOVETAIL_MARK("sync: the log is read ahead");
  core_.ReadInBackground(std::move(ahead), [this, peer, id](bool, Now) {
    resuming_ = true;
    resume_(peer, id, deferred_.extract({id, peer}).mapped());
    resuming_ = false;
  });
  return true;
}

LogReader::Chunk LogReader::Read(PartitionId id, const crdt::EventSet& logged) {
  const Partition& partition = core_.Get(id);
  Chunk result;
  SyncDeltas& chunk = result.message;
  const auto take = [&](const crdt::DotRun& events, absl::string_view delta) {
    const size_t its_rows = crdt::LeavesOf(delta);
    if (!chunk.deltas.empty() &&
        (result.bytes + delta.size() > core_.options.sync_chunk_bytes ||
         result.rows + its_rows > kChunkRows ||
         DOVETAIL_BUGGIFY("sync: a small chunk"))) {
      DOVETAIL_MARK("sync: more than one chunk");
      chunk.more = true;
      return false;
    }
    result.bytes += delta.size();
    result.rows += its_rows;
    chunk.deltas.emplace_back(delta);
    result.found.InsertRun(events);
    return true;
  };
  absl::Status read = partition.log().Read(logged, take);
  if (read.ok() && !chunk.more) {
    crdt::EventSet unfound = logged.Minus(result.found);
    // Entries of this turn are not found either, and need no search.
    if (std::ranges::count(core_.touched, id) > 0) {
      unfound = unfound.Intersect(partition.log().settled());
    }
    read = ReadStraddling(partition.log(), unfound, take);
  }
  DOVETAIL_MARK_IF("sync: the log cannot be read", !read.ok());
  if (!read.ok()) ++core_.stats.corruptions;
  return result;
}

}  // namespace dovetail::replica
