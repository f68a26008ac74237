// RangeSync: how far a partition has come, as operators are told.
#include <algorithm>

#include "replica/repair/range_sync.h"

namespace dovetail::replica {
namespace {

// How much of the partition has come. Keys are spread evenly by their hash, but
// for those of a large object, which has one: nobody says how many there are.
// So where a leaf that is not done has far more rows than others, as many are
// expected in all as there were events, which is right for what was added once,
// and else too many.
double FractionDone(const Partition& partition, uint32_t partitions) {
  constexpr int64_t kFew = 256;
  const KeyRange all = partition.rows().RowRange();
  uint32_t leaves = 0;
  int64_t in_part = 0;  // rows of the largest leaf that is done in part
  for (const KeyRange& done : partition.repair().progress().done.All()) {
    uint32_t end = kLeavesPerPartition;
    if (done.end != all.end) {
      end = LeafOfRowKey(done.end, partitions);
      in_part = std::max(
          in_part,
          partition.rows().sums().leaf(static_cast<uint16_t>(end)).count);
    }
    leaves +=
        end -
        (done.begin == all.begin ? 0 : LeafOfRowKey(done.begin, partitions));
  }
  const double by_keys = static_cast<double>(leaves) / kLeavesPerPartition;
  const int64_t rows = partition.rows().sums().total().count;
  const int64_t even = (rows - in_part) / std::max<int64_t>(1, leaves);
  if (in_part <= 2 * even + kFew) return by_keys;
  const size_t events =
      partition.repair().progress().common.compact().applied.dot_count();
  return std::min(1 - 1.0 / kLeavesPerPartition,
                  static_cast<double>(rows) /
                      static_cast<double>(std::max<size_t>(1, events)));
}

}  // namespace

Transfer RangeSync::ProgressOf(PartitionId id) const {
  Transfer transfer;
  transfer.partition = id;
  const auto session = sessions_.find(id);
  if (session != sessions_.end()) transfer.source = session->second.source;
  const auto bytes = bytes_.find(id);
  if (bytes != bytes_.end()) transfer.bytes = bytes->second;
  const Partition& partition = core_.Get(id);
  if (!partition.repair().progress().active) return transfer;
  transfer.ranges_done = FractionDone(partition, core_.placement.partitions());
  return transfer;
}

}  // namespace dovetail::replica
