#include "src/backup/backup_reader.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "replica/hash.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/pieces.h"
#include "replica/store/field_index.h"
#include "replica/store/row_store.h"

namespace dovetail::backup {

struct BackupReader::Node {
  explicit Node(std::unique_ptr<replica::Storage> opened)
      : storage(std::move(opened)), rows(*storage, /*cache_bytes=*/1 << 20) {}

  const std::unique_ptr<replica::Storage> storage;
  replica::RowStore rows;
  std::deque<crdt::ObjectId> listed;
  std::optional<replica::KeyRange> unlisted;
};

BackupReader::BackupReader() = default;
BackupReader::~BackupReader() = default;

absl::StatusOr<std::unique_ptr<BackupReader>> BackupReader::Open(
    const std::vector<Source>& sources, const Coverage& coverage,
    uint64_t now_ms) {
  std::unique_ptr<BackupReader> reader(new BackupReader);
  reader->now_ms_ = now_ms;
  for (const size_t source : coverage.best) {
    std::unique_ptr<Node>& node = reader->nodes_[source];
    if (node == nullptr) {
      DOVETAIL_ASSIGN_OR_RETURN(auto storage,
                                OpenDatabase(sources[source].directory));
      node = std::make_unique<Node>(std::move(storage));
    }
    const auto partition =
        static_cast<replica::PartitionId>(reader->by_partition_.size());
    DOVETAIL_ASSIGN_OR_RETURN(
        const auto rebuilding,
        node->storage->Get(replica::Family::kMeta,
                           replica::LostIndexKey(partition)));
    if (rebuilding)
      return absl::FailedPreconditionError(
          absl::StrCat(sources[source].label,
                       " was taken while its node rebuilt an index, so its "
                       "keys cannot be listed; use another backup, or restore "
                       "this one into a new cluster"));
    reader->by_slot_ |= sources[source].settings.config.redis;
    reader->by_partition_.push_back(node.get());
  }
  return reader;
}

replica::PartitionId BackupReader::PartitionOf(
    const crdt::ObjectId& object) const {
  return replica::PartitionOf(object.bucket, object.key,
                              static_cast<uint32_t>(by_partition_.size()),
                              by_slot_);
}

void BackupReader::Seek(const replica::KeyRange& range) {
  const replica::KeyRange objects{
      std::max(range.begin, replica::SecondaryIndexRange().end), range.end};
  for (const auto& [source, node] : nodes_) {
    node->listed.clear();
    node->unlisted = objects;
  }
}

absl::Status BackupReader::Refill(Node& node) {
  constexpr size_t kListedAtOnce = 1000;
  if (!node.listed.empty() || !node.unlisted) return absl::OkStatus();
  const replica::KeyRange range = *std::exchange(node.unlisted, std::nullopt);
  absl::Status damage;
  const auto visit = [&](absl::string_view key, absl::string_view value) {
    if (node.listed.size() == kListedAtOnce) {
      node.unlisted = {std::string(key), range.end};
      return false;
    }
    absl::StatusOr<crdt::ObjectId> object = replica::ParseIndexKey(key);
    damage = object.status();
    if (!damage.ok() || object->bucket == replica::kIntentBucket ||
        by_partition_[Index(PartitionOf(*object))] != &node)
      return damage.ok();
    if (crdt::HasExpired(replica::ExpiresOfIndexValue(value), now_ms_)) {
      ++expired_;
    } else {
      node.listed.push_back(*std::move(object));
    }
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(node.storage->Scan(replica::Family::kIndex,
                                              range.begin, range.end, visit));
  return damage;
}

absl::StatusOr<std::optional<crdt::ObjectId>> BackupReader::Next() {
  Node* first = nullptr;
  for (const auto& [source, node] : nodes_) {
    DOVETAIL_RETURN_IF_ERROR(Refill(*node));
    if (!node->listed.empty() &&
        (first == nullptr || node->listed.front() < first->listed.front()))
      first = node.get();
  }
  if (first == nullptr) return std::nullopt;
  crdt::ObjectId object = std::move(first->listed.front());
  first->listed.pop_front();
  return object;
}

absl::StatusOr<crdt::ReadResult> BackupReader::Read(
    const crdt::ReadSpec& spec) {
  const auto partitions = static_cast<uint32_t>(by_partition_.size());
  const replica::PartitionId partition = PartitionOf(spec.object);
  const replica::ShardOptions options;
  replica::Pieces pieces(partition, partitions, options);
  replica::ObjectRows objects(by_partition_[Index(partition)]->rows, options,
                              pieces, partition, partitions);
  return crdt::Query(objects, spec, now_ms_);
}

}  // namespace dovetail::backup
