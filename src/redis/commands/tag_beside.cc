#include "src/redis/commands/tag_beside.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/cluster/ring.h"
#include "replica/hash.h"

namespace dovetail::redis {
namespace {

// Keys that share one of so many partitions share one of any fewer.
constexpr uint32_t kFinestPartitions = replica::kPartitionsMax;

size_t FinestPartitionOf(absl::string_view key) {
  return replica::Index(replica::PartitionOf("redis:0", key, kFinestPartitions,
                                             /*by_slot=*/true));
}

const std::vector<std::string>& TagsOfFinest() {
  static const auto& tags = *[] {
    auto* const all = new std::vector<std::string>(kFinestPartitions);
    for (uint32_t number = 0, found = 0; found < kFinestPartitions; ++number) {
      std::string tag = absl::StrCat("{", number, "}");
      std::string& its = (*all)[FinestPartitionOf(tag)];
      found += its.empty() ? 1 : 0;
      if (its.empty()) its = std::move(tag);
    }
    return all;
  }();
  return tags;
}

}  // namespace

const std::string& TagBeside(absl::string_view key) {
  return TagsOfFinest()[FinestPartitionOf(key)];
}

const std::string& TagIn(replica::PartitionId partition, uint32_t partitions) {
  const size_t each = kFinestPartitions / partitions;
  return TagsOfFinest()[each * replica::Index(partition)];
}

}  // namespace dovetail::redis
