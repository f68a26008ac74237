#include "src/redis/connection_writes.h"

#include <algorithm>
#include <span>
#include <utility>

#include "replica/protocol/command_request.h"

namespace dovetail::redis {
namespace {

// One for each home that a partition has had. What is older, three homes in a
// row have had confirmed.
constexpr size_t kRunsKept = 3;
static_assert(kRunsKept <= replica::kOwnWritesMax);

template <class Entries>
auto EntriesOf(Entries& entries, replica::PartitionId partition) {
  constexpr auto kBy = &ConnectionWrites::Entry::partition;
  return std::span(std::ranges::lower_bound(entries, partition, {}, kBy),
                   std::ranges::upper_bound(entries, partition, {}, kBy));
}

}  // namespace

void ConnectionWrites::Add(replica::PartitionId partition,
                           const crdt::DotRun& made) {
  const auto its = EntriesOf(entries_, partition);
  for (Entry& entry : its) entry.copies = 0;
  auto gone = std::find_if(its.begin(), its.end(), [&](const Entry& entry) {
    return made.Contains({entry.run.actor, entry.run.first});
  });
  if (gone == its.end() && its.size() < kRunsKept) {
    entries_.insert(
        std::ranges::upper_bound(entries_, partition, {}, &Entry::partition),
        {made, partition});
    return;
  }
  if (gone == its.end()) gone = its.begin();
  *std::move(gone + 1, its.end(), gone) = {made, partition};
}

std::vector<crdt::DotRun> ConnectionWrites::In(
    replica::PartitionId partition) const {
  std::vector<crdt::DotRun> runs;
  for (const Entry& entry : EntriesOf(entries_, partition)) {
    runs.push_back(entry.run);
  }
  return runs;
}

void ConnectionWrites::SetCopies(replica::PartitionId partition,
                                 uint16_t copies) {
  for (Entry& entry : EntriesOf(entries_, partition)) entry.copies = copies;
}

void ConnectionWrites::GiveUp(replica::PartitionId partition) {
  std::erase_if(entries_, [&](const Entry& entry) {
    return entry.partition == partition;
  });
  given_up_ = true;
}

bool ConnectionWrites::TakeGivenUp() { return std::exchange(given_up_, false); }

}  // namespace dovetail::redis
