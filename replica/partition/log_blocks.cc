#include "replica/partition/log_blocks.h"

#include <iterator>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

bool IsOfNode(const crdt::DotRun& events) {
  return crdt::KindOf(events.actor) == crdt::ActorKind::kNode;
}

}  // namespace

crdt::Dot LogBlocks::BlockOf(const crdt::DotRun& events) const {
  return {events.actor, events.first - (events.first - 1) % block_events_};
}

void LogBlocks::Add(const crdt::DotRun& events, size_t bytes) {
  constexpr uint32_t kEventsMax = (1 << kEventBits) - 1;
  constexpr uint32_t kBytesMax = (1 << kByteBits) - 1;
  // Clients may be many, and write one entry each.
  if (!IsOfNode(events) || events.count > kEventsMax || bytes > kBytesMax)
    return;
  const crdt::Dot first = BlockOf(events);
  Block& block = blocks_[first];
  if (block.entries.empty()) block.entries.resize(block_events_);
  Entry& entry = block.entries[events.first - first.counter];
  if (entry.events == 0) ++block.used;
  entry.events = events.count & kEventsMax;
  entry.bytes = bytes & kBytesMax;
}

size_t LogBlocks::Take(const crdt::EventSet& events, size_t max,
                       Visitor visit) {
  size_t taken = 0;
  events.ForEachRun([&](const crdt::DotRun& run) {
    if (!IsOfNode(run)) return false;  // nodes come first
    taken += TakeRun(run, max - taken, visit);
    return taken < max;
  });
  DOVETAIL_MARK_IF("truncate: a block goes unread", taken > 0);
  return taken;
}

size_t LogBlocks::TakeRun(const crdt::DotRun& run, size_t max, Visitor visit) {
  size_t taken = 0;
  const auto end = blocks_.upper_bound({run.actor, run.last()});
  for (auto it = blocks_.lower_bound(BlockOf(run)); it != end && taken < max;) {
    Block& block = it->second;
    for (size_t i = 0; i < block.entries.size() && taken < max; ++i) {
      Entry& entry = block.entries[i];
      const crdt::DotRun events{run.actor, it->first.counter + i, entry.events};
      if (events.count == 0 || events.first < run.first ||
          events.last() > run.last())
        continue;
      visit(events, size_t{entry.bytes});
      entry.events = 0;
      --block.used;
      ++taken;
    }
    it = block.used == 0 ? blocks_.erase(it) : std::next(it);
  }
  return taken;
}

}  // namespace dovetail::replica
