#include "replica/ownership/copies.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::replica {

void AddShardCopies(const CopyStates& shard, CopyStates& node) {
  node.resize(shard.size(), CopyState::kNone);
  for (size_t p = 0; p < shard.size(); ++p) {
    if (shard[p] != CopyState::kNone) node[p] = shard[p];
  }
}

std::string EncodeCopyStates(const CopyStates& states) {
  std::string bytes((states.size() + 3) / 4, '\0');
  for (size_t p = 0; p < states.size(); ++p)
    bytes[p / 4] |= static_cast<char>(static_cast<int>(states[p]) << p % 4 * 2);
  return bytes;
}

CopyStates DecodeCopyStates(absl::string_view bytes, uint32_t partitions) {
  CopyStates states(partitions, CopyState::kUnknown);
  for (size_t p = 0; p < partitions && p / 4 < bytes.size(); ++p)
    states[p] = static_cast<CopyState>(
        static_cast<uint8_t>(bytes[p / 4]) >> p % 4 * 2 & 3);
  return states;
}

std::vector<PartitionCopies> FindCompleteCopies(
    uint32_t partitions, const std::map<NodeId, CopyStates>& nodes) {
  std::vector<PartitionCopies> copies(partitions);
  for (const auto& [node, states] : nodes) {
    for (size_t p = 0; p < std::min(copies.size(), states.size()); ++p) {
      if (states[p] == CopyState::kComplete) copies[p].complete.push_back(node);
      if (states[p] == CopyState::kUnknown) ++copies[p].unknown;
    }
  }
  return copies;
}

std::vector<PartitionId> PartitionsWithoutCopy(
    const std::vector<PartitionCopies>& copies) {
  std::vector<PartitionId> missing;
  for (size_t p = 0; p < copies.size(); ++p) {
    if (copies[p].complete.empty())
      missing.push_back(static_cast<PartitionId>(p));
  }
  return missing;
}

std::string PartitionsText(const std::vector<PartitionId>& partitions) {
  constexpr size_t kRunsShown = 16;
  if (partitions.size() == 1)
    return absl::StrCat("partition ", Index(partitions.front()));
  std::vector<std::string> runs;
  size_t next = 0;
  while (next < partitions.size() && runs.size() < kRunsShown) {
    const size_t first = Index(partitions[next]);
    size_t last = first;
    while (++next < partitions.size() && Index(partitions[next]) == last + 1)
      ++last;
    runs.push_back(first == last ? absl::StrCat(first)
                                 : absl::StrCat(first, "-", last));
  }
  return absl::StrCat(partitions.size(), " partitions (",
                      absl::StrJoin(runs, ", "),
                      next < partitions.size() ? ", ...)" : ")");
}

}  // namespace dovetail::replica
