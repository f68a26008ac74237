#include "replica/store/bucket_size.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "absl/status/status.h"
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

absl::StatusOr<uint64_t> CountAndSample(Storage& storage,
                                        const BucketSizeRequest& request,
                                        absl::FunctionRef<bool()> stop,
                                        ObjectSample& sample) {
  const auto partitions = static_cast<uint32_t>(request.partitions.size());
  const KeyRange range = IndexRange(request.bucket, "");
  uint64_t objects = 0;
  absl::Status damage;
  const auto visit = [&](absl::string_view key, absl::string_view) {
    const absl::StatusOr<crdt::ObjectId> object = ParseIndexKey(key);
    damage = object.status();
    if (!damage.ok() || stop()) return false;
    const PartitionId partition =
        PartitionOf(object->bucket, object->key, partitions, request.by_slot);
    if (!request.partitions[Index(partition)]) return true;
    ++objects;
    const uint64_t rank = HashBytes(key).low;
    if (sample.size() == kSampledObjectsMax) {
      if (rank >= sample.rbegin()->first) return true;
      sample.erase(std::prev(sample.end()));
    }
    sample[rank] = MakeObjectKey(*object, partition, partitions).prefix;
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(
      storage.Scan(Family::kIndex, range.begin, range.end, visit));
  DOVETAIL_RETURN_IF_ERROR(damage);
  return objects;
}

}  // namespace

absl::StatusOr<BucketSize> MeasureBucket(Storage& storage,
                                         const BucketSizeRequest& request,
                                         absl::FunctionRef<bool()> stop) {
  const std::unique_ptr<Storage> view = storage.View(ReadMode::kBackground);
  BucketSize size;
  size.partitions =
      static_cast<uint64_t>(std::ranges::count(request.partitions, true));
  ObjectSample sample;
  DOVETAIL_ASSIGN_OR_RETURN(size.objects,
                            CountAndSample(*view, request, stop, sample));
  uint64_t read = 0;
  uint64_t largest = 0;
  for (const auto& [rank, prefix] : sample) {
    if (stop() ||
        (read >= kSampledObjectsMin && size.bytes - largest > kSampledBytesMax))
      break;
    uint64_t bytes = 0;
    DOVETAIL_RETURN_IF_ERROR(
        view->Scan(Family::kRows, prefix, RangeEnd(prefix),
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

}  // namespace dovetail::replica
