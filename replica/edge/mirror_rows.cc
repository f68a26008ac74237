#include "replica/edge/mirror_rows.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/store/keys.h"
#include "replica/store/subscribed_index.h"

namespace dovetail::replica {
namespace {

constexpr ObjectIndex kHiddenIndex{Family::kMeta, "eh"};
// A difference in a large object costs the leaves of one cut.
constexpr size_t kCutLeavesMax = 64;
constexpr size_t kCutBytesMax = 8 << 10;
constexpr size_t kDroppedPerStepMax = 4096;

}  // namespace

struct MirrorRows::PageRoom {
  int64_t name_bytes = 0;
  int64_t leaves = 2000;
  int64_t leaf_bytes = 1 << 20;
  int64_t cuts = kFollowCutsMax;

  bool IsUsedUp() const {
    return std::min({name_bytes, leaves, leaf_bytes, cuts}) <= 0;
  }
};

MirrorRows::MirrorRows(Storage& storage, size_t cache_bytes)
    : storage_(storage),
      options_(),
      no_pieces_(PartitionId{0}, 1, options_),
      rows_(storage, cache_bytes),
      objects_(rows_, options_, no_pieces_) {
  objects_.DoWithoutSums();
}

absl::StatusOr<bool> MirrorRows::IsHidden(const crdt::ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring its,
                            objects_.ExpiryOf(object));
  return its.leaves > 0 && its.visible == 0;
}

absl::Status MirrorRows::Update(
    const crdt::ObjectId& object, const crdt::Path& path,
    absl::FunctionRef<absl::Status(crdt::Leaf&)> change) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool was_hidden, IsHidden(object));
  SumChanges unused;
  DOVETAIL_RETURN_IF_ERROR(
      objects_.Update(object, path, /*partitions=*/1, change, unused));
  DOVETAIL_ASSIGN_OR_RETURN(const bool hidden, IsHidden(object));
  if (hidden == was_hidden ||
      DOVETAIL_MUTANT("edge: what shows nothing is never compared")) {
    return absl::OkStatus();
  }
  std::string key = absl::StrCat(kHiddenIndex.prefix, IndexKey(object));
  if (hidden) {
    rows_.PutOther(kHiddenIndex.family, std::move(key), "");
  } else {
    rows_.DeleteOther(kHiddenIndex.family, std::move(key));
  }
  return absl::OkStatus();
}

absl::StatusOr<HeldPage> MirrorRows::PageOf(
    const SubscribedKeys& keys, const std::optional<LeafPlace>& from,
    absl::FunctionRef<bool(const crdt::ObjectId&)> wanted, size_t bytes_max) {
  HeldPage page{from, std::nullopt, {}};
  const LeafPlace first = from.value_or(LeafPlace());
  std::vector<crdt::ObjectId> held;
  for (const ObjectIndex& index : {ObjectIndex(), kHiddenIndex}) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const IndexedObjects found,
        ScanSubscribed(storage_, index, keys, first.object, kFollowCutsMax,
                       wanted));
    held.insert(held.end(), found.objects.begin(), found.objects.end());
    if (found.next && (!page.until || *found.next < page.until->object)) {
      page.until = {*found.next, {}};
    }
  }
  std::sort(held.begin(), held.end());
  held.erase(std::unique(held.begin(), held.end()), held.end());
  PageRoom room{static_cast<int64_t>(bytes_max)};
  for (const crdt::ObjectId& object : held) {
    if (page.until && object >= page.until->object) break;
    if (room.IsUsedUp()) {
      page.until = {object, {}};
      break;
    }
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool whole,
        CutObject(object == first.object ? first : LeafPlace{object, {}}, room,
                  page));
    if (!whole) page.until = {object, page.cuts.back().last};
  }
  return page;
}

absl::StatusOr<bool> MirrorRows::CutObject(const LeafPlace& from,
                                           PageRoom& room, HeldPage& page) {
  const crdt::ObjectId& object = from.object;
  HeldCut cut{object, {}, 0};
  size_t leaves = 0;
  size_t bytes = 0;
  const auto end_cut = [&] {
    --room.cuts;
    room.name_bytes -= std::ssize(object.bucket) + std::ssize(object.key) +
                       std::ssize(cut.last.bytes()) + 12;
    page.cuts.push_back(std::exchange(cut, {object, {}, 0}));
    leaves = bytes = 0;
  };
  bool whole = true;
  DOVETAIL_RETURN_IF_ERROR(
      objects_.Scan(object, {}, from.after,
                    [&](const crdt::Path& path, const crdt::Leaf& leaf) {
                      if (leaves == kCutLeavesMax || bytes >= kCutBytesMax) {
                        end_cut();
                        whole = !room.IsUsedUp();
                        if (!whole) return false;
                      }
                      const LeafWeight weight = Weigh(object.type, path, leaf);
                      cut.last = path;
                      cut.sum += weight.sum;
                      ++leaves;
                      bytes += weight.bytes;
                      --room.leaves;
                      room.leaf_bytes -= static_cast<int64_t>(weight.bytes);
                      return true;
                    }));
  cut.last = {};
  if (whole) end_cut();
  return whole;
}

absl::StatusOr<MirrorRows::Replaced> MirrorRows::Replace(
    FollowedObject followed,
    absl::FunctionRef<absl::Status(FollowedLeaf&)> lay) {
  std::vector<FollowedLeaf>& leaves = followed.leaves;
  std::vector<FollowedLeaf> dropped;
  if (followed.complete) {
    auto named = leaves.begin();
    DOVETAIL_RETURN_IF_ERROR(objects_.ScanBetween(
        followed.object, followed.after, followed.last,
        [&](const crdt::Path& path, const crdt::Leaf&) {
          while (named != leaves.end() && named->path < path) ++named;
          if (named == leaves.end() || named->path != path) {
            dropped.push_back({path});
          }
          return dropped.size() <= kDroppedPerStepMax;
        }));
    if (dropped.size() > kDroppedPerStepMax) return Replaced::kTooLarge;
  }
  Replaced outcome = Replaced::kSame;
  for (std::vector<FollowedLeaf>* some : {&leaves, &dropped}) {
    for (FollowedLeaf& one : *some) {
      DOVETAIL_RETURN_IF_ERROR(lay(one));
      DOVETAIL_RETURN_IF_ERROR(
          Update(followed.object, one.path, [&](crdt::Leaf& held) {
            if (held != one.leaf) outcome = Replaced::kChanged;
            held = std::move(one.leaf);
            return absl::OkStatus();
          }));
    }
  }
  return outcome;
}

}  // namespace dovetail::replica
