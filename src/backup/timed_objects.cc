#include "src/backup/timed_objects.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/pieces.h"

namespace dovetail::backup {

TimedObjects::TimedObjects(const Source& source,
                           std::unique_ptr<replica::Storage> storage)
    : directory_(source.directory),
      partitions_(source.origin.partitions),
      storage_(std::move(storage)),
      rows_(*storage_, /*cache_bytes=*/1 << 20) {}

absl::StatusOr<std::unique_ptr<TimedObjects>> TimedObjects::Open(
    const Source& source) {
  DOVETAIL_ASSIGN_OR_RETURN(auto storage, OpenDatabase(source.directory));
  return std::unique_ptr<TimedObjects>(
      new TimedObjects(source, std::move(storage)));
}

absl::StatusOr<TimedObjects::Page> TimedObjects::Next(size_t limit) {
  Page page;
  while (page.objects.empty() && partition_ < partitions_) {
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
  if (events_.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(Copies copies, ReadCopies(directory_));
    events_ = std::move(copies.events);
  }
  const replica::ShardOptions options;
  replica::Pieces pieces(partition, partitions_, options);
  replica::ObjectRows objects(rows_, options, pieces, partition, partitions_);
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
