// How many owners a key has where the cluster has several regions. N counts in
// each of them: with N = 3, two regions keep six copies, and a quorum of those
// reaches across. Nobody expects that who has read "N = 3", so it is said
// wherever N is met.
#ifndef DOVETAIL_SRC_CLI_ADMIN_REGIONS_H_
#define DOVETAIL_SRC_CLI_ADMIN_REGIONS_H_

#include <cstdint>
#include <map>
#include <string>

#include "replica/cluster/ring.h"

namespace dovetail::cli {

// Owners of each partition, by region; of regions with members that own
// something.
std::map<std::string, uint32_t> OwnersByRegion(const replica::RingSpec& ring);

// One line without its end: the numbers, what a quorum of them is, and which
// level stays in one region. Empty where there is one region.
std::string RegionsText(const replica::RingSpec& ring);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_REGIONS_H_
