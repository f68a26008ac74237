#include "replica/cluster/index_table.h"

#include <algorithm>

#include "crdt/check.h"

namespace dovetail::replica {

absl::Status IndexTable::Create(NodeId author, uint64_t wall_ms,
                                const IndexDefinition& index) {
  const std::vector<IndexDefinition> all = All();
  if (std::ranges::binary_search(all, index)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(CheckNewIndex(index, all));
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(author, wall_ms));
  if (records_.size() >= kIndexRecordsMax) {
    return absl::ResourceExhaustedError(
        "too many nodes have created the same indexes at once; drop one");
  }
  seen_.Add(stamp);
  records_[{index, stamp}] = {};
  return absl::OkStatus();
}

absl::Status IndexTable::Drop(const IndexDefinition& index) {
  const size_t dropped = std::erase_if(records_, [&](const auto& record) {
    return record.first.first == index;
  });
  return dropped > 0 ? absl::OkStatus() : MissingIndexError(index);
}

void IndexTable::Merge(const IndexTable& theirs) {
  seen_.Merge(records_, theirs.records_, theirs.seen_, [](auto&, auto&) {});
  while (records_.size() > kIndexRecordsMax) records_.erase(--records_.end());
}

std::vector<IndexDefinition> IndexTable::All() const {
  std::vector<IndexDefinition> all;
  for (const auto& [key, nothing] : records_) {
    if (all.size() < kIndexesInUseMax &&
        (all.empty() || all.back() != key.first))
      all.push_back(key.first);
  }
  return all;
}

void IndexTable::AppendTo(crdt::Writer& out) const {
  out.Varint(records_.size());
  for (const auto& [key, nothing] : records_) {
    key.first.AppendTo(out);
    AppendStamp(out, key.second);
  }
  AppendSeen(out, seen_);
}

IndexTable IndexTable::ReadFrom(crdt::Reader& in) {
  constexpr size_t kRecordBytesMin = 2 + 2 + 1 + 1 + 8;
  IndexTable table;
  const size_t records = in.Count(kRecordBytesMin);
  if (records > kIndexRecordsMax) in.Fail("too many indexes");
  for (size_t i = 0; i < records && in.ok(); ++i) {
    std::pair key(IndexDefinition::ReadFrom(in), Stamp());
    key.second = ReadStamp(in);
    if (i > 0 && key <= table.records_.rbegin()->first)
      in.Fail("indexes out of order");
    table.records_[std::move(key)] = {};
  }
  table.seen_ = ReadSeen(in);
  CheckSeen(in, table.seen_, table.records_);
  return table;
}

}  // namespace dovetail::replica
