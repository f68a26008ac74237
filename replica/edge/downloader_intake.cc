// Downloader: what needs no network. Answers become rows and cursors, and the
// rows of subscriptions that have ended go.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "replica/causality/fold.h"
#include "replica/edge/downloader.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

// An answer has all that earlier answers had. So if it shows an own edit
// without its target, the cluster has lost the target, for example in a
// restore. No node reports that, because it cannot tell a lost write from a
// late one.
absl::Status LayOverDocument(Overlay& overlay, Mirror& mirror,
                             const crdt::ObjectId& document,
                             const crdt::EventSet& applied,
                             FollowedLeaf& leaf) {
  const std::vector<crdt::Dot> at_node = crdt::OrphansOf(leaf.leaf);
  DOVETAIL_RETURN_IF_ERROR(
      mirror.lost_edits().RetractOrphans(document, leaf.leaf, at_node));
  DOVETAIL_RETURN_IF_ERROR(overlay.Lay(document, applied, leaf));
  if (at_node.empty()) return absl::OkStatus();
  std::vector<crdt::Dot> orphans;
  std::ranges::set_intersection(at_node, crdt::OrphansOf(leaf.leaf),
                                std::back_inserter(orphans));
  for (const uint64_t place : overlay.PlacesAt(document, leaf.path)) {
    DOVETAIL_ASSIGN_OR_RETURN(auto write, mirror.pending().Find(place));
    if (!write) continue;
    DOVETAIL_RETURN_IF_ERROR(mirror.lost_edits().AddOrphans(
        {place, 0, *std::move(write)}, document, orphans));
  }
  return absl::OkStatus();
}

// A full edge must be able to learn that its data has been removed.
SpaceUse SpaceUseOfAnswer(const FollowAnswer& answer) {
  for (const FollowedObject& object : answer.objects) {
    for (const FollowedLeaf& followed : object.leaves) {
      if (!followed.leaf.empty()) return SpaceUse::kNewData;
    }
  }
  return SpaceUse::kRemoval;
}

}  // namespace

absl::Duration Downloader::NextWork() {
  Notice();
  const bool any = follower_.HasAnswer() || !subscriptions_.left().empty() ||
                   review_.HasWork();
  return any && !mirror_.IsResettingInParts() ? work_due_
                                              : absl::InfiniteDuration();
}

std::set<crdt::ObjectId> Downloader::Work(Now now) {
  std::set<crdt::ObjectId> changed;
  if (NextWork() > now.steady) return changed;
  RowStore& turn = mirror_.rows().turn();
  turn.Mark();
  disk_trouble_ = Step(now, changed);
  if (disk_trouble_.ok()) return changed;
  turn.RollBack();
  work_due_ = now.steady + options_.pause_max / 8;
  return changed;
}

absl::Status Downloader::Step(Now now, std::set<crdt::ObjectId>& changed) {
  if (review_.HasWork()) {
    return review_.Step([this](PartitionId partition, uint64_t place) {
      using Absence = SavedReview::Absence;
      if (!follower_.Follows(partition)) return Absence::kNotFollowed;
      const bool lost =
          place < overdue_.place && follower_.IsLevel(partition, overdue_.call);
      return lost ? Absence::kLost : Absence::kTooEarly;
    });
  }
  if (!subscriptions_.left().empty()) return SweepSome(changed);
  const auto [ask, answer] = follower_.Oldest();
  if (!answer.refusals.empty()) {
    absl::Status taken = TakeRefusals(ask, answer);
    follower_.DropOldest();
    return taken;
  }
  const bool folds =
      std::ranges::any_of(answer.parts, [this](const FollowAnswer::Part& part) {
        return part.applied ||
               HasFolds(subscriptions_.CursorOf(part.partition).shown);
      });
  if (folds || !answer.objects.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool indexed, overlay_.CatchUp());
    if (!indexed) return absl::OkStatus();
  }
  // It does not say whether a writer that has appeared since is in a fold.
  if (folds && !std::ranges::includes(ask.writers, overlay_.Writers())) {
    follower_.DropOldest();
    return absl::OkStatus();
  }
  return Take(now, changed);
}

absl::Status Downloader::Take(Now now, std::set<crdt::ObjectId>& changed) {
  const auto [ask, answer] = follower_.Oldest();
  FollowCursors cursors = follower_.CursorsAfterOldest(now.wall_ms);
  std::set<crdt::ObjectId> taken;
  const SpaceUse use = SpaceUseOfAnswer(answer);
  absl::Status status;
  if (ask.compare && !ask.compare->from) status = AskAboutOvertakers(cursors);
  if (status.ok()) status = TakeRows(answer, cursors, taken);
  if (status.ok()) status = subscriptions_.CommitWith(std::move(cursors), use);
  if (!status.ok()) {
    follower_.DropOldest();
    return status;
  }
  changed = std::move(taken);
  counts_.objects += changed.size();
  if (answer.next || !answer.objects.empty()) ++counts_.pages;
  review_.LookAgain();

  // The rows are in: a failure from here on leaves work for a later answer.
  FollowCursors set_back = follower_.TookOldest(now.steady);
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.NoteFilled(mirror_.partitions()));
  if (set_back.empty()) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(review_.DoubtAll());
  counts_.anew += set_back.size();
  return subscriptions_.CommitWith(std::move(set_back));
}

// A write that was made after the call may have reached the owner before it. If
// it was removed there again, the owner found no difference to report. Later
// pages of a comparison count all new events as unseen anyway.
absl::Status Downloader::AskAboutOvertakers(FollowCursors& cursors) {
  if (DOVETAIL_MUTANT("edge: no write overtakes a comparison") ||
      cursors.empty())
    return absl::OkStatus();
  absl::Status damage;
  const auto note = [&](LoggedWrite&& logged) {
    if (logged.write.state == PendingWrite::State::kLastWord) return true;
    const absl::StatusOr<crdt::Delta> delta = DeltaOf(logged.write);
    damage.Update(delta.status());
    if (!delta.ok()) return false;
    const crdt::ObjectId& object = delta->leaves.front().object;
    const auto cursor = cursors.find(
        PartitionOf(object.bucket, object.key, mirror_.partitions()));
    if (cursor != cursors.end() &&
        cursor->second.shown.ContainsRun(delta->events))
      cursor->second.unseen.InsertRun(delta->events);
    return true;
  };
  // The partitions of one call share it.
  const uint64_t from = compared_before_[cursors.begin()->first];
  DOVETAIL_RETURN_IF_ERROR(mirror_.pending().ScanSaved(from, note));
  DOVETAIL_RETURN_IF_ERROR(mirror_.pending().Scan(from, note));
  return damage;
}

absl::Status Downloader::TakeRows(FollowAnswer& answer, FollowCursors& cursors,
                                  std::set<crdt::ObjectId>& changed) {
  for (FollowedObject& followed : answer.objects) {
    const crdt::ObjectId object = followed.object;
    const auto cursor = cursors.find(
        PartitionOf(object.bucket, object.key, mirror_.partitions()));
    if (cursor == cursors.end() ||
        !subscriptions_.keys().Has(object.bucket, object.key)) {
      continue;
    }
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<LeafPlace> missed,
                              mirror_.rows().FindWrongGuess(followed));
    if (FollowCursor& its = cursor->second;
        missed && (!its.compares || missed < its.from)) {
      its.compares = true;
      its.from = missed;
    }
    const auto lay = [&](FollowedLeaf& leaf) {
      return crdt::IsDocument(object, leaf.path)
                 ? LayOverDocument(overlay_, mirror_, object,
                                   cursor->second.shown, leaf)
                 : overlay_.Lay(object, cursor->second.shown, leaf);
    };
    DOVETAIL_ASSIGN_OR_RETURN(const MirrorRows::Replaced replaced,
                              mirror_.rows().Replace(std::move(followed), lay));
    if (replaced == MirrorRows::Replaced::kChanged) changed.insert(object);
    if (replaced == MirrorRows::Replaced::kTooLarge) {
      cursor->second.BeginComparing();
    }
  }
  return absl::OkStatus();
}

absl::Status Downloader::SweepSome(std::set<crdt::ObjectId>& changed) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool indexed, overlay_.CatchUp());
  if (!indexed) return absl::OkStatus();
  mirror_.rows().turn().Mark();
  absl::Status swept = Sweep(changed);
  if (swept.ok()) return swept;
  mirror_.rows().turn().RollBack();
  changed.clear();
  return swept;
}

absl::Status Downloader::Sweep(std::set<crdt::ObjectId>& changed) {
  const std::set<Subscription>& left = subscriptions_.left();
  const auto unwanted = [this](const crdt::ObjectId& object) {
    return !subscriptions_.keys().Has(object.bucket, object.key);
  };
  if (swept_for_ != subscriptions_.version()) swept_until_.reset();
  swept_for_ = subscriptions_.version();
  MirrorRows& rows = mirror_.rows();
  DOVETAIL_ASSIGN_OR_RETURN(
      const HeldPage page,
      rows.PageOf(SubscribedKeys({left.begin(), left.end()}), swept_until_,
                  unwanted, kFollowPageBytesMax, WideLeaves::kEntries));
  LeafPlace place = swept_until_.value_or(LeafPlace());
  for (const HeldCut& cut : page.cuts) {
    if (cut.object != place.object) place = {cut.object, {}};
    const auto lay = [&](FollowedLeaf& leaf) {
      ForgetOwnEntry(cut.object, leaf.path, rows.turn());
      return overlay_.LayPending(cut.object, leaf);
    };
    DOVETAIL_ASSIGN_OR_RETURN(
        const MirrorRows::Replaced replaced,
        rows.Replace({cut.object, true, place.after, cut.last}, lay));
    if (replaced == MirrorRows::Replaced::kChanged) changed.insert(cut.object);
    place.after = cut.last;
  }
  DOVETAIL_RETURN_IF_ERROR(
      page.until ? rows.turn().Commit(CommitMode::kWritten, SpaceUse::kRemoval)
                 : subscriptions_.NoteSwept());
  swept_until_ = page.until;
  if (!page.until && subscriptions_.all().empty()) overlay_.Clear();
  return absl::OkStatus();
}

}  // namespace dovetail::replica
