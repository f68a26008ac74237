#include "src/cli/admin/regions.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/text.h"

namespace dovetail::cli {

std::map<std::string, uint32_t> OwnersByRegion(const replica::RingSpec& ring) {
  std::map<std::string, uint32_t> owners;
  for (const replica::RingMember& member : ring.members) {
    if (member.weight > 0) ++owners[member.region];
  }
  for (auto& [region, count] : owners) {
    const auto own = ring.replicas_in_region.find(region);
    count = std::min(count, own == ring.replicas_in_region.end() ? ring.replicas
                                                                 : own->second);
  }
  return owners;
}

std::string RegionsText(const replica::RingSpec& ring) {
  const auto owners = OwnersByRegion(ring);
  if (owners.size() < 2) return "";
  uint32_t all = 0;
  uint32_t most = 0;
  std::vector<std::string> parts;
  for (const auto& [region, count] : owners) {
    all += count;
    most = std::max(most, count);
    parts.push_back(absl::StrCat(count, " in ", crdt::Word(region)));
  }
  const uint32_t quorum = all / 2 + 1;
  return absl::StrCat("N applies to each region: ", absl::StrJoin(parts, ", "),
                      "; a quorum is ", quorum, " of these ", all,
                      quorum > most ? ", so it waits for other regions; "
                                      "local_quorum (--r, --w) waits for none"
                                    : "");
}

}  // namespace dovetail::cli
