#include "src/backup/timed_objects.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/pieces.h"

namespace dovetail::backup {

TimedObjects::TimedObjects(std::unique_ptr<replica::Storage> storage,
                           std::vector<crdt::EventSet> events)
    : storage_(std::move(storage)),
      rows_(*storage_, /*cache_bytes=*/1 << 20),
      events_(std::move(events)) {}

absl::StatusOr<std::unique_ptr<TimedObjects>> TimedObjects::Open(
    const Source& source) {
  DOVETAIL_ASSIGN_OR_RETURN(Copies copies, ReadCopies(source.directory));
  DOVETAIL_ASSIGN_OR_RETURN(auto storage, OpenDatabase(source.directory));
  return std::unique_ptr<TimedObjects>(
      new TimedObjects(std::move(storage), std::move(copies.events)));
}

absl::StatusOr<TimedObjects::Page> TimedObjects::Next(size_t limit) {
  Page page;
  while (page.objects.empty() && partition_ < events_.size()) {
    page.partition = static_cast<replica::PartitionId>(partition_);
    const std::string index = replica::ExpiryPrefix(page.partition);
    const std::string begin = std::max(index, std::exchange(resume_at_, {}));
    absl::Status damage;
    const auto visit = [&](absl::string_view key, absl::string_view) {
      if (page.objects.size() == limit) {
        resume_at_ = std::string(key);
        return false;
      }
      auto due = replica::ParseExpiryKey(key);
      damage = due.status();
      if (damage.ok() && due->object.bucket != replica::kIntentBucket)
        page.objects.push_back(std::move(due->object));
      return damage.ok();
    };
    DOVETAIL_RETURN_IF_ERROR(storage_->Scan(replica::Family::kMeta, begin,
                                            replica::RangeEnd(index), visit));
    DOVETAIL_RETURN_IF_ERROR(damage);
    if (resume_at_.empty()) ++partition_;
  }
  return page;
}

absl::StatusOr<bool> TimedObjects::LacksValueOf(
    replica::PartitionId partition, const crdt::ObservedToken& token) {
  const auto partitions = static_cast<uint32_t>(events_.size());
  const replica::ShardOptions options;
  replica::Pieces pieces(partition, partitions, options);
  replica::ObjectRows objects(rows_, options, pieces, partition, partitions);
  for (const auto& [path, observed] : token.leaves) {
    if (path.IsExpiry()) continue;
    std::vector<crdt::Dot> unseen = observed.dots;
    for (const auto& entry : observed.entries.entries())
      unseen.push_back(entry.first);
    std::erase_if(unseen, [&](crdt::Dot dot) {
      return events_[Index(partition)].Contains(dot);
    });
    if (unseen.empty()) continue;
    // A fold has taken the place of some events, but not of their entries.
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              objects.Get(token.object, path));
    if (std::ranges::any_of(unseen,
                            [&](crdt::Dot dot) { return !held.Contains(dot); }))
      return true;
  }
  return false;
}

}  // namespace dovetail::backup
