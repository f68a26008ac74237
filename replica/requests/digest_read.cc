#include "replica/requests/digest_read.h"

#include <algorithm>

#include "crdt/hooks.h"
#include "replica/store/digest.h"

namespace dovetail::replica {
namespace {

bool IsIntactAndComplete(const ShardCore& core, PartitionId partition) {
  const Partition& mine = core.Get(partition);
  return (mine.state().May(Use::kRead) && !mine.state().suspect() &&
          mine.repair().exact() &&
          core.quorum.StandingOf(partition) == Standing::kComplete) ||
         DOVETAIL_MUTANT("digest reads: a damaged replica agrees");
}

std::optional<Hash128> TrustedDigest(const ShardCore& core,
                                     PartitionId partition,
                                     const crdt::ObjectId& object) {
  if (core.options.reads_compare_rows || !IsIntactAndComplete(core, partition))
    return std::nullopt;
  const uint16_t leaf = DigestLeafOf(core.KeyOf(partition, object).hash_high,
                                     core.placement.partitions());
  return core.Get(partition).rows().sums().leaf(leaf).sum;
}

}  // namespace

std::optional<Hash128> DigestToOffer(const ShardCore& core,
                                     PartitionId partition,
                                     const crdt::ObjectId& object,
                                     const crdt::LeafPage& page) {
  const bool absent = std::ranges::all_of(
      page.leaves.children(),
      [](const auto& child) { return child.first.IsExpiry(); });
  if (absent && !DOVETAIL_MUTANT("digest reads: a digest confirms absence"))
    return std::nullopt;
  return TrustedDigest(core, partition, object);
}

bool AgreesByDigest(const ShardCore& core, PartitionId partition,
                    const ReadQuery& query) {
  return query.rows_digest &&
         query.rows_digest == TrustedDigest(core, partition, query.spec.object);
}

}  // namespace dovetail::replica
