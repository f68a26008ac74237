#include "replica/shard/dry_run.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/mutate.h"
#include "crdt/query.h"
#include "crdt/types/order.h"
#include "replica/commands/working_state.h"
#include "replica/hash.h"
#include "replica/requests/follow_page.h"
#include "replica/store/list_scan.h"
#include "replica/store/subscribed_index.h"

namespace dovetail::replica {

DryRun::DryRun(const Setup& setup, Storage& storage)
    : setup_(setup),
      storage_(storage),
      rows_(storage, /*cache_bytes=*/1 << 20),
      pieces_(setup.partition, setup.partitions, setup.options),
      objects_(rows_, setup.options, pieces_, setup.partition,
               setup.partitions) {
  objects_.DoWithoutSums();
}

absl::Status DryRun::ReadPieces(const crdt::ObjectId& object) {
  const uint16_t leaf =
      DigestLeafOf(objects_.KeyOf(object).hash_high, setup_.partitions);
  if (!setup_.uncached_pieces[leaf]) return absl::OkStatus();
  setup_.uncached_pieces[leaf] = false;
  const std::string prefix = PieceKey(setup_.partition, leaf, "");
  return storage_.Scan(
      Family::kMeta, prefix, RangeEnd(prefix),
      [](absl::string_view, absl::string_view) { return true; });
}

absl::Status DryRun::Run(const crdt::ReadSpec& read) {
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(read));
  DOVETAIL_ASSIGN_OR_RETURN(const auto header, objects_.ExpiryOf(read.object));
  return header.large ? crdt::CollectPage(objects_, read).status()
                      : absl::OkStatus();
}

absl::Status DryRun::Run(const std::vector<crdt::Operation>& operations) {
  const auto any_stamp = [](crdt::Timestamp observed) { return observed; };
  crdt::DeltaBuilder builder(objects_, {kSupposingActor, 1}, any_stamp);
  builder.set_effort(crdt::Effort::kLimited);
  for (const crdt::Operation& one : operations) {
    DOVETAIL_RETURN_IF_ERROR(crdt::Validate(one));
    DOVETAIL_RETURN_IF_ERROR(ReadPieces(one.object));
    DOVETAIL_ASSIGN_OR_RETURN(const auto header, objects_.ExpiryOf(one.object));
    // A relative time is not valid before the coordinator has resolved it.
    if (!header.large || one.verb == crdt::Verb::kExpireIn) continue;
    DOVETAIL_RETURN_IF_ERROR(builder.Add(one).status());
  }
  const std::optional<crdt::Delta> delta = builder.Finish();
  return delta ? Run(delta->leaves) : absl::OkStatus();
}

absl::Status DryRun::Run(const std::vector<crdt::DeltaLeaf>& leaves) {
  SumChanges unused;
  for (const crdt::DeltaLeaf& change : leaves) {
    DOVETAIL_RETURN_IF_ERROR(ReadPieces(change.object));
    // Only a change reads the nodes of an order tree.
    const auto join = [&change](crdt::Leaf& leaf) {
      if (!crdt::IsOrdered(change.object.type)) return absl::OkStatus();
      for (const crdt::Dot dot : change.superseded) leaf.Erase(dot);
      for (const auto& [dot, payload] : change.store.entries())
        leaf.Set(dot, payload);
      return absl::OkStatus();
    };
    DOVETAIL_RETURN_IF_ERROR(objects_.Update(
        change.object, change.path,
        [&change] { return crdt::Scope::Of({}, change); }, join, unused));
  }
  return absl::OkStatus();
}

absl::Status DryRun::Run(const CommandBatch& batch) {
  const crdt::CommandSet& commands = *setup_.options.commands;
  const BucketDefaults no_limits;
  const auto no_copies = [] { return uint32_t{0}; };
  uint64_t watches = 0;
  WorkingState state({setup_.options, no_limits, kSupposingActor}, objects_,
                     setup_.now_ms, watches, no_copies);
  DOVETAIL_RETURN_IF_ERROR(
      state.AddWork(kWorkBytesMax - setup_.work_bytes_max));
  for (size_t i = 0; i < batch.commands.size(); ++i) {
    const auto keys = commands.KeysOf(batch.commands[i]);
    if (keys.empty()) break;
    if (setup_.uncached_pieces.any() && commands.Writes(batch.commands[i])) {
      for (const absl::string_view key : keys) {
        DOVETAIL_RETURN_IF_ERROR(
            ReadPieces({batch.bucket, std::string(key), crdt::Type::kString}));
      }
    }
    DOVETAIL_RETURN_IF_ERROR(
        commands.Prefetch({batch.bucket, batch.commands[i], batch.dialect,
                           setup_.now_ms, batch.chance + i, batch.transaction},
                          state));
  }
  return absl::OkStatus();
}

absl::Status DryRun::Run(const ListRequest& list) {
  uint64_t listed = 0;
  size_t bytes = 0;
  return ListScan(list).Scan(storage_, [&](absl::string_view key,
                                           absl::string_view value) {
    if (!crdt::HasExpired(ExpiresOfIndexValue(value), setup_.now_ms)) ++listed;
    bytes += key.size();
    return listed <= uint64_t{list.limit} + 1 && bytes < crdt::kReplyBytesMax;
  });
}

absl::Status DryRun::Run(const FollowAsk& ask) {
  const LeafPlace from = ask.compare->from.value_or(LeafPlace());
  const auto wanted = [&](const crdt::ObjectId& object) {
    return ask.Find(PartitionOf(object.bucket, object.key,
                                setup_.partitions)) != nullptr;
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      const IndexedObjects found,
      ScanSubscribed(storage_, {}, SubscribedKeys(ask.subscriptions),
                     from.object, FollowPage::kPageWorkMax, wanted));
  if (ask.names_only) return absl::OkStatus();
  ObjectRows any_partition(rows_, setup_.options, pieces_);
  size_t work = 0;
  for (const crdt::ObjectId& object : found.objects) {
    DOVETAIL_RETURN_IF_ERROR(any_partition.Scan(
        object, {}, object == from.object ? from.after : crdt::Path(),
        [&](const crdt::Path&, const crdt::Leaf& leaf) {
          work += 1 + (crdt::EntriesBytesMax(leaf) >> 10);
          return work < FollowPage::kPageWorkMax;
        }));
    if (work >= FollowPage::kPageWorkMax) break;
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
