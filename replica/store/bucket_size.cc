#include "replica/store/bucket_size.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr size_t kSampledObjectsMax = 10'000;
// Of large objects, a smaller sample must do.
constexpr size_t kSampledObjectsMin = 200;
constexpr uint64_t kSampledBytesMax = 256 << 20;

// The row prefixes of the objects with the smallest hashes, so that repeated
// measurements agree.
using ObjectSample = std::map<uint64_t, std::string>;

// `under` is empty for the listed objects.
absl::Status ScanObjects(
    Storage& storage, absl::string_view under, const KeyRange& range,
    absl::FunctionRef<bool(absl::string_view, const crdt::ObjectId&)> visit) {
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(
      Family::kIndex, absl::StrCat(under, range.begin),
      absl::StrCat(under, range.end),
      [&](absl::string_view key, absl::string_view) {
        key.remove_prefix(under.size());
        const absl::StatusOr<crdt::ObjectId> object = ParseIndexKey(key);
        damage = object.status();
        return damage.ok() && visit(key, *object);
      }));
  return damage;
}

absl::StatusOr<uint64_t> CountAndSample(Storage& storage,
                                        absl::string_view under,
                                        const BucketSizeRequest& request,
                                        absl::FunctionRef<bool()> stop,
                                        ObjectSample& sample) {
  const auto partitions = static_cast<uint32_t>(request.partitions.size());
  const KeyRange range = IndexRange(request.bucket, "");
  uint64_t objects = 0;
  const auto visit = [&](absl::string_view key, const crdt::ObjectId& object) {
    if (stop()) return false;
    const PartitionId partition =
        PartitionOf(object.bucket, object.key, partitions, request.by_slot);
    if (!request.partitions[Index(partition)]) return true;
    ++objects;
    const uint64_t rank = HashBytes(key).low;
    if (sample.size() == kSampledObjectsMax) {
      if (rank >= sample.rbegin()->first) return true;
      sample.erase(std::prev(sample.end()));
    }
    sample[rank] = MakeObjectKey(object, partition, partitions).prefix;
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(ScanObjects(storage, under, range, visit));
  return objects;
}

absl::StatusOr<BucketSize> MeasureObjects(Storage& storage,
                                          absl::string_view under,
                                          const BucketSizeRequest& request,
                                          absl::FunctionRef<bool()> stop) {
  BucketSize size;
  ObjectSample sample;
  DOVETAIL_ASSIGN_OR_RETURN(
      size.objects, CountAndSample(storage, under, request, stop, sample));
  uint64_t read = 0;
  uint64_t largest = 0;
  for (const auto& [rank, prefix] : sample) {
    if (stop() ||
        (read >= kSampledObjectsMin && size.bytes - largest > kSampledBytesMax))
      break;
    uint64_t bytes = 0;
    DOVETAIL_RETURN_IF_ERROR(
        storage.Scan(Family::kRows, prefix, RangeEnd(prefix),
                     [&](absl::string_view key, absl::string_view value) {
                       bytes += key.size() + value.size();
                       return !stop();
                     }));
    ++read;
    size.bytes += bytes;
    largest = std::max(largest, bytes);
  }
  if (stop()) return absl::CancelledError("the measurement was stopped");
  // Extrapolating from one huge object could put a bucket far over its quota.
  if (read > 1)
    size.bytes += (size.objects - read) * ((size.bytes - largest) / (read - 1));
  return size;
}

}  // namespace

absl::StatusOr<BucketSize> MeasureBucket(Storage& storage,
                                         const BucketSizeRequest& request,
                                         absl::FunctionRef<bool()> stop) {
  const std::unique_ptr<Storage> view = storage.View(ReadMode::kBackground);
  DOVETAIL_ASSIGN_OR_RETURN(BucketSize size,
                            MeasureObjects(*view, "", request, stop));
  DOVETAIL_ASSIGN_OR_RETURN(
      const BucketSize hidden,
      MeasureObjects(*view, kHiddenPrefix, request, stop));
  size.bytes += hidden.bytes;
  size.partitions =
      static_cast<uint64_t>(std::ranges::count(request.partitions, true));
  return size;
}

absl::StatusOr<std::vector<crdt::ObjectId>> ListHidden(
    Storage& storage, const std::string& bucket, const std::string& prefix,
    const std::optional<crdt::ObjectId>& after, size_t max) {
  KeyRange range = IndexRange(bucket, prefix);
  if (after) range.begin = std::max(range.begin, IndexKey(*after) + '\0');
  std::vector<crdt::ObjectId> objects;
  if (range.begin >= range.end) return objects;
  DOVETAIL_RETURN_IF_ERROR(
      ScanObjects(*storage.View(ReadMode::kBackground), kHiddenPrefix, range,
                  [&](absl::string_view, const crdt::ObjectId& object) {
                    objects.push_back(object);
                    return objects.size() < max;
                  }));
  return objects;
}

}  // namespace dovetail::replica
