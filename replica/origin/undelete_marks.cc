#include "replica/origin/undelete_marks.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "replica/origin/fork_id.h"

namespace dovetail::replica {
namespace {

// From an ID's lower half to its mark's. Part of the format, and far beyond the
// distance of forks.
constexpr uint64_t kUndeleteMarkOffset = 0x756e'646c;

}  // namespace

OriginIds UndeleteMarks(const ClusterOrigin& source, uint64_t backup_ms,
                        const ClusterOrigin& target) {
  // An edge remembers `restored`, and accepts any cluster that shares an entry,
  // so no two targets may have the same marks. A cluster's own later backups
  // have its marks, so another loss needs new ones.
  const uint64_t occasion = Overlap(source.ids, target.ids) ? backup_ms : 0;
  const uint64_t upper =
      HashBytes(absl::StrCat(OriginName(target.ids), " ", occasion)).low << 32;
  OriginIds marks;
  for (const uint64_t id : source.History())
    AddOriginIds(marks,
                 {upper | static_cast<uint32_t>(id + kUndeleteMarkOffset)});
  return marks;
}

bool HasUndeleted(const ClusterOrigin& cluster, const OriginIds& history) {
  return std::ranges::any_of(cluster.restored, [&](uint64_t mark) {
    return !history.contains(mark) &&
           std::ranges::any_of(history, [mark](uint64_t id) {
             return AreRelatedIds(mark - kUndeleteMarkOffset, id);
           });
  });
}

}  // namespace dovetail::replica
