#include "crdt/types/map.h"

#include <utility>

#include "crdt/dot_codec.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/types/counter.h"

namespace dovetail::crdt {
namespace {

// Leaves half of a delta to what the estimate below does not see.
constexpr size_t kClearBytesMax = kDeltaBytesMax / 2;
static_assert(kEntriesPerResetMax * (kDotBytesMax + 4 * kVarintBytesMax) +
                  kPathBytesMax <
              kDeltaBytesMax);

bool FitsOneDelta(const ObjectId& object, const Path& path,
                  const Removal& removal) {
  constexpr size_t kLengthsBytes = 8 * kVarintBytesMax;
  return object.bucket.size() + object.key.size() + path.bytes().size() +
             kLengthsBytes + EntriesBytesMax(removal.store) +
             kDotBytesMax * removal.superseded.size() <=
         kDeltaBytesMax;
}

// As many of the entries that are still to be taken back as a delta holds.
ObservedLeaf FirstToReset(const ObservedLeaf& leaf) {
  ObservedLeaf part;
  for (size_t i = 0; i < leaf.dots.size(); ++i) {
    if (leaf.tallies[i].fully_reset()) continue;
    part.dots.push_back(leaf.dots[i]);
    part.tallies.push_back(leaf.tallies[i]);
    if (part.dots.size() == kEntriesPerResetMax) break;
  }
  return part;
}

}  // namespace

absl::StatusOr<MutationOutcome> RemoveAll(DeltaBuilder& builder,
                                          const Path& place,
                                          const Path& resume_after) {
  const Type root = builder.operation().object.type;
  MutationOutcome outcome;
  Path last;
  size_t dots = 0;
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(builder.ObserveAll(
      place, resume_after, [&](const Path& path, const ObservedLeaf& leaf) {
        if (path.IsExpiry()) return true;
        const Type type = LeafTypeOf(root, path.bytes());
        const size_t here = DotsToRemove(type, leaf);
        if (here == 0) return true;
        if (path != place && builder.operation().verb == Verb::kRemoveField &&
            DOVETAIL_MUTANT("map: what is nested in a field stays")) {
          return true;
        }
        const bool first = dots == 0;
        dots += here;
        bytes += path.bytes().size() + here * (kDotBytesMax + sizeof(Tally));
        if (!first && (dots > kDotsPerClearDelta || bytes > kClearBytesMax)) {
          DOVETAIL_MARK("clear: goes on in another delta");
          outcome.more = true;
          outcome.resume_after = last;
          return false;
        }
        last = path;
        DOVETAIL_MARK_IF("clear: a counter on the way is reset",
                         type == Type::kCounter);
        Removal removal = RemovalOf(builder, type, leaf);
        // The next delta finds the rest there. A token would show it all again.
        if (HasTallies(type) && !builder.operation().observed &&
            !FitsOneDelta(builder.operation().object, path, removal)) {
          outcome.more = true;
          outcome.resume_after = resume_after;
          removal = RemovalOf(builder, type, FirstToReset(leaf));
        }
        if (!outcome.more && builder.observed_until()) {
          outcome.more = true;
          outcome.resume_after = *builder.observed_until();
        }
        builder.Emit(path, std::move(removal.store),
                     std::move(removal.superseded));
        return !outcome.more;
      }));
  // Last of all, so that what is left of an expired object stays expired.
  if (place.bytes().empty() && !outcome.more) {
    DOVETAIL_RETURN_IF_ERROR(RemoveExpiry(builder));
  }
  return outcome;
}

}  // namespace dovetail::crdt
