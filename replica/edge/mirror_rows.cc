#include "replica/edge/mirror_rows.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "replica/store/keys.h"
#include "replica/store/subscribed_index.h"

namespace dovetail::replica {
namespace {

constexpr ObjectIndex kHiddenIndex{Family::kMeta, "eh"};
// A difference in a large object costs the leaves of one cut.
constexpr size_t kCutLeavesMax = 64;
constexpr size_t kCutBytesMax = 8 << 10;
constexpr size_t kDroppedPerStepMax = 4096;

// All that `one` speaks of.
crdt::Scope ScopeOfFollowed(const FollowedObject& followed,
                            const FollowedLeaf& one) {
  if (!one.scope) return ScopeBetween(one.path, followed.after, followed.last);
  std::vector<crdt::DotSpan> spans = one.scope->spans;
  for (const crdt::Leaf::Entry& entry : one.leaf.entries()) {
    if (crdt::IsClientEntry(entry)) spans.push_back({entry.first, entry.first});
  }
  return crdt::Scope::Of(one.scope->base, std::move(spans));
}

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

MirrorRows::MirrorRows(Storage& storage, size_t cache_bytes,
                       size_t narrow_entries_max)
    : storage_(storage),
      options_(),
      no_pieces_(PartitionId{0}, 1, options_),
      rows_(storage, cache_bytes),
      objects_(rows_, options_, no_pieces_) {
  objects_.DoWithoutSums();
  options_.narrow_entries_max = narrow_entries_max;
}

absl::StatusOr<bool> MirrorRows::IsHidden(const crdt::ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring its,
                            objects_.ExpiryOf(object));
  return its.leaves > 0 && its.visible == 0;
}

absl::Status MirrorRows::Update(const crdt::ObjectId& object,
                                const crdt::Path& path,
                                const crdt::Scope& scope,
                                ObjectRows::Change change) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool was_hidden, IsHidden(object));
  SumChanges unused;
  DOVETAIL_RETURN_IF_ERROR(
      objects_.UpdateExcerpt(object, path, scope, change, unused));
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
    absl::FunctionRef<bool(const crdt::ObjectId&)> wanted, size_t bytes_max,
    WideLeaves wide) {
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
        CutObject(object == first.object ? first : LeafPlace{object, {}}, wide,
                  room, page));
    if (!whole) page.until = {object, page.cuts.back().last};
  }
  return page;
}

absl::StatusOr<bool> MirrorRows::CutObject(const LeafPlace& from,
                                           WideLeaves wide, PageRoom& room,
                                           HeldPage& page) {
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
  const auto add = [&](const LeafPart& part) {
    const crdt::Total* const total = crdt::TotalOf(part.leaf);
    if (cut.last != crdt::Path() &&
        (total != nullptr || cut.total || leaves >= kCutLeavesMax ||
         bytes >= kCutBytesMax)) {
      end_cut();
      whole = !room.IsUsedUp();
      if (!whole) return false;
    }
    cut.last = part.end;
    cut.total = total != nullptr;
    const LeafWeight weight = cut.total
                                  ? LeafWeight{total->hash_low, 0}
                                  : Weigh(object.type, part.path, part.leaf);
    const size_t count =
        std::max<size_t>(1, crdt::CountClientEntries(part.leaf));
    cut.sum += weight.sum;
    leaves += count;
    bytes += weight.bytes;
    room.leaves -= static_cast<int64_t>(count);
    room.leaf_bytes -= static_cast<int64_t>(weight.bytes);
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(
      ForEachLeafPart(objects_, object, from.after, {}, wide, add));
  if (cut.total) {
    end_cut();
    whole = room.cuts > 0;
  }
  cut.last = {};
  if (whole) end_cut();
  return whole;
}

absl::StatusOr<std::optional<LeafPlace>> MirrorRows::FindWrongGuess(
    const FollowedObject& followed) {
  for (const FollowedLeaf& one : followed.leaves) {
    if (!one.rest || DOVETAIL_MUTANT("wide: every guess is right")) continue;
    const auto hash_of = [&](const crdt::Leaf& entries) {
      return ChangeOfLeaf(objects_.KeyOf(followed.object).prefix, one.path, {},
                          entries)
          .sum.low;
    };
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              objects_.Get(followed.object, one.path));
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf guessed,
        crdt::ExcerptOf(objects_, followed.object, one.path, held,
                        ScopeOfFollowed(followed, one)));
    const crdt::Total* const total = crdt::TotalOf(held);
    if (total == nullptr || total->hash_low - hash_of(guessed) != *one.rest) {
      return LeafPlace{followed.object,
                       crdt::EntryPath(one.path, kBeforeEntries)};
    }
  }
  return std::nullopt;
}

absl::StatusOr<std::optional<std::vector<FollowedLeaf>>> MirrorRows::DroppedBy(
    const FollowedObject& followed) {
  const std::vector<FollowedLeaf>& leaves = followed.leaves;
  std::vector<FollowedLeaf> dropped;
  size_t entries = 0;
  if (followed.complete) {
    auto named = leaves.begin();
    const auto look = [&](const LeafPart& part) {
      while (named != leaves.end() && named->path < part.path) ++named;
      const bool kept = named != leaves.end() && named->path == part.path;
      if (!kept && (dropped.empty() || dropped.back().path != part.path))
        dropped.push_back({part.path});
      // A long row of an earlier release is one part.
      if (part.leaf.size() <= kCutLeavesMax) {
        for (const crdt::Leaf::Entry& entry : part.leaf.entries())
          entries += crdt::IsClientEntry(entry) &&
                             !(kept && named->leaf.Contains(entry.first))
                         ? 1
                         : 0;
      }
      return std::max(dropped.size(), entries) <= kDroppedPerStepMax;
    };
    DOVETAIL_RETURN_IF_ERROR(ForEachLeafPart(objects_, followed.object,
                                             followed.after, followed.last,
                                             WideLeaves::kEntries, look));
  } else {
    for (const FollowedLeaf& one : leaves) {
      if (one.scope || !crdt::HasTallies(crdt::LeafTypeOf(followed.object.type,
                                                          one.path.bytes())))
        continue;
      DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                                objects_.Get(followed.object, one.path));
      const crdt::Total* const total = crdt::TotalOf(held);
      if (total != nullptr && total->count > one.leaf.size())
        entries += total->count - one.leaf.size();
    }
  }
  if (std::max(dropped.size(), entries) > kDroppedPerStepMax)
    return std::nullopt;
  return dropped;
}

absl::StatusOr<MirrorRows::Replaced> MirrorRows::Replace(
    FollowedObject followed,
    absl::FunctionRef<absl::Status(FollowedLeaf&)> lay) {
  DOVETAIL_ASSIGN_OR_RETURN(auto dropped, DroppedBy(followed));
  if (!dropped) return Replaced::kTooLarge;
  Replaced outcome = Replaced::kSame;
  for (std::vector<FollowedLeaf>* some : {&followed.leaves, &*dropped}) {
    for (FollowedLeaf& one : *some) {
      one.scope = ScopeOfFollowed(followed, one);
      DOVETAIL_RETURN_IF_ERROR(lay(one));
      if (crdt::IsDocument(followed.object, one.path) &&
          !DOVETAIL_MUTANT("json: an edge keeps what no root leads to"))
        crdt::DropUnreachable(one.leaf);
      if (!std::ranges::all_of(one.leaf.entries(), [&one](const auto& entry) {
            return one.scope->Has(entry);
          }))
        one.leaf = crdt::Inside(*one.scope, one.leaf);
      DOVETAIL_RETURN_IF_ERROR(
          Update(followed.object, one.path, *one.scope, [&](crdt::Leaf& held) {
            if (held != one.leaf) outcome = Replaced::kChanged;
            held = std::move(one.leaf);
            return absl::OkStatus();
          }));
    }
  }
  return outcome;
}

}  // namespace dovetail::replica
