#include "replica/requests/unfolded_events.h"

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::replica {

absl::StatusOr<crdt::EventSet> UnfoldedEvents::Of(const Partition& partition,
                                                  absl::Duration now) {
  constexpr size_t kRunsMax = kFollowBytesMax / 10;
  crdt::EventSet events = partition.applied().compact();
  const crdt::EventSet folds = FoldsIn(events);
  if (folds.empty()) return events;
  Opened& opened = opened_[partition.id()];
  if (!opened.folds.IsSubsetOf(folds)) opened = {};
  opened.used_at = now;
  if (!opened.too_many) {
    // A writer may be in several folds.
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::EventSet more,
        Coverage({}, partition.folds())
            .MissingEvents(folds.Minus(opened.folds), 3 * kRunsMax));
    opened.folds = folds;
    opened.events.UnionWith(more);
    opened.too_many =
        HasFolds(more) || opened.events.interval_count() > kRunsMax;
  }
  if (opened.too_many) {
    opened.events = {};
    return absl::UnavailableError(
        absl::StrCat("partition ", Index(partition.id()),
                     " has had too many writers for an edge or client of an "
                     "earlier release; upgrade it"));
  }
  events.Subtract(folds);
  events.UnionWith(opened.events);
  return events;
}

void UnfoldedEvents::DropUnused(absl::Duration now) {
  constexpr absl::Duration kKeptFor = absl::Minutes(10);
  std::erase_if(opened_, [&](const auto& its) {
    return !its.second.too_many && now - its.second.used_at > kKeptFor;
  });
}

}  // namespace dovetail::replica
