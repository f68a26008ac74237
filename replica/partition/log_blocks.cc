#include "replica/partition/log_blocks.h"

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

bool IsOfNode(const crdt::DotRun& events) {
  return crdt::KindOf(events.actor) == crdt::ActorKind::kNode;
}

// Clients may be many, and write one entry each.
bool IsInBlock(const crdt::DotRun& events) {
  return events.count == 1 && IsOfNode(events);
}

}  // namespace

crdt::Dot LogBlocks::BlockOf(const crdt::DotRun& events) const {
  return {events.actor, events.first - (events.first - 1) % block_events_};
}

void LogBlocks::Add(const crdt::DotRun& events, size_t bytes) {
  if (!IsInBlock(events)) return;
  Block& block = blocks_[BlockOf(events)];
  ++block.entries;
  block.bytes += bytes;
}

void LogBlocks::Remove(const crdt::DotRun& events, size_t bytes) {
  if (!IsInBlock(events)) return;
  const auto block = blocks_.find(BlockOf(events));
  if (block == blocks_.end()) return;  // a damaged disk has made it up
  block->second.bytes -= bytes;
  if (--block->second.entries == 0) blocks_.erase(block);
}

std::vector<LogBlocks::Full> LogBlocks::TakeFull(const crdt::EventSet& events,
                                                 size_t entries_max) {
  std::vector<Full> taken;
  // Those that are not full count too: their entries are read and removed next.
  size_t blocks_left = entries_max / block_events_;
  events.ForEachRun([&](const crdt::DotRun& run) {
    if (!IsOfNode(run)) return false;  // nodes come first
    auto block = blocks_.lower_bound({run.actor, run.first});
    for (; blocks_left > 0 && block != blocks_.end(); --blocks_left) {
      const auto& [first, counted] = *block;
      if (first.actor != run.actor || first.counter > run.last() ||
          run.last() - first.counter < block_events_ - 1) {
        break;
      }
      if (counted.entries != block_events_) {
        ++block;
        continue;
      }
      DOVETAIL_MARK("truncate: a block goes unread");
      taken.push_back(
          {{first.actor, first.counter, block_events_}, counted.bytes});
      block = blocks_.erase(block);
    }
    return blocks_left > 0;
  });
  return taken;
}

}  // namespace dovetail::replica
