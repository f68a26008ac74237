#include "replica/ownership/regional_gap.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/config_fields.h"

namespace dovetail::replica {

absl::Status GapError(const RegionalGap& gap) {
  return absl::UnavailableError(absl::StrCat(
      "no strict quorum in region ", crdt::Word(gap.region),
      ": it may lack writes that only ",
      gap.disk_lost ? "the lost disk of " : "", crdt::Word(gap.name),
      " has; see `dovetail cluster health`"));
}

void AppendGaps(crdt::Writer& out, const std::vector<RegionalGap>& gaps) {
  out.Varint(gaps.size());
  for (const RegionalGap& gap : gaps) {
    AppendId(out, gap.node);
    out.Bytes(gap.name);
    out.Bytes(gap.region);
    out.Fixed64(gap.disk);
    out.Varint(gap.disk_lost ? 1 : 0);
    out.Varint(gap.partitions.size());
    for (const PartitionId partition : gap.partitions)
      out.Varint(Index(partition));
  }
}

std::vector<RegionalGap> ReadGaps(crdt::Reader& in) {
  std::vector<RegionalGap> gaps;
  for (size_t left = in.Count(kMemberBytesMin); left > 0 && in.ok(); --left) {
    RegionalGap gap{
        ReadId(in),   ReadName(in),           ReadString(in, kZoneBytesMax),
        in.Fixed64(), ReadUint32(in, 1) == 1, {}};
    for (size_t count = in.Count(1); count > 0 && in.ok(); --count) {
      const auto partition =
          static_cast<PartitionId>(ReadUint32(in, kPartitionsMax - 1));
      if (!gap.partitions.empty() && partition <= *gap.partitions.rbegin())
        in.Fail("partitions out of order");
      gap.partitions.insert(partition);
    }
    gaps.push_back(std::move(gap));
  }
  if (gaps.empty()) in.Fail("empty list of regional gaps");
  return gaps;
}

}  // namespace dovetail::replica
