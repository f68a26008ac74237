#include "replica/cluster/restore_table.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "crdt/text.h"

namespace dovetail::replica {
namespace {

constexpr size_t kRestoredNameBytesMax = 255;

}  // namespace

absl::Status RestoreTable::Set(const std::string& cluster, bool unfinished,
                               NodeId node, uint64_t wall_ms) {
  if (cluster.empty() || cluster.size() > kRestoredNameBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a cluster's name has 1 to ", kRestoredNameBytesMax, " bytes"));
  }
  if (!unfinished && std::ranges::count(Unfinished(), cluster) == 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("no backup of a cluster named ", crdt::Word(cluster),
                     " is being restored"));
  }
  Entry& entry = entries_[cluster];
  entry = {StampAfter(entry.changed, node, wall_ms), unfinished};
  ForgetOldest();
  return absl::OkStatus();
}

void RestoreTable::Merge(const RestoreTable& theirs) {
  for (const auto& [cluster, entry] : theirs.entries_) {
    Entry& mine = entries_[cluster];
    mine = std::max(mine, entry);
  }
  ForgetOldest();
}

void RestoreTable::ForgetOldest() {
  const auto is_older = [](const auto& a, const auto& b) {
    return std::tie(a.second.unfinished, a.second.changed, a.first) <
           std::tie(b.second.unfinished, b.second.changed, b.first);
  };
  while (entries_.size() > kClustersMax)
    entries_.erase(std::ranges::min_element(entries_, is_older));
}

std::vector<std::string> RestoreTable::Unfinished() const {
  std::vector<std::string> clusters;
  for (const auto& [cluster, entry] : entries_) {
    if (entry.unfinished) clusters.push_back(cluster);
  }
  return clusters;
}

void RestoreTable::AppendTo(crdt::Writer& out) const {
  out.Varint(entries_.size());
  for (const auto& [cluster, entry] : entries_) {
    out.Bytes(cluster);
    AppendStamp(out, entry.changed);
    out.Byte(entry.unfinished ? 1 : 0);
  }
}

RestoreTable RestoreTable::ReadFrom(crdt::Reader& in) {
  RestoreTable table;
  const size_t count = in.Count(2 + 9 + 1);
  if (count > kClustersMax) in.Fail("too many restores");
  std::string last;
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const std::string cluster(in.Bytes(kRestoredNameBytesMax));
    const Stamp changed = ReadStamp(in);
    const uint8_t unfinished = in.Byte();
    if (cluster <= last || changed.counter < 1 ||
        changed.counter > kCounterMax || unfinished > 1)
      in.Fail("invalid restore state");
    table.entries_[last = cluster] = {changed, unfinished == 1};
  }
  return table;
}

}  // namespace dovetail::replica
