#include "src/cli/admin/backup_sources.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/cluster/placement_of.h"
#include "src/cli/progress.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

// A source of the last backup is worth a short wait, because its files are here
// already.
constexpr absl::Duration kAwaitAllSources = absl::Seconds(5);
// Since the last partition caught up.
constexpr absl::Duration kAwaitAnySource = absl::Seconds(20);

}  // namespace

absl::Status BackupSources::Refuse(absl::string_view why) const {
  std::vector<std::string> silent;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (absl::IsPermissionDenied(failures_[i])) return failures_[i];
    if (!failures_[i].ok())
      silent.push_back(absl::StrCat(nodes_[i].member.name, " (",
                                    failures_[i].message(), ")"));
  }
  return absl::UnavailableError(absl::StrCat(
      "no backup was made: ", why, silent.empty() ? "" : "; no answer from ",
      console::ShortList(silent), "; see `dovetail cluster health`"));
}

absl::StatusOr<net::NodeCopies> BackupSources::CollectEventsOf(
    const console::MemberClient& node) {
  std::optional<net::NodeCopies> first;
  for (uint32_t next = 0; next < events_.size();) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto reply,
                              node.Maintain(net::AskCopies{next}));
    const net::NodeCopies& page = reply.copies;
    if (!first) first = page;
    if (page.epoch != cluster_.ring->epoch())
      return absl::AbortedError(
          "no backup was made: the ring is changing; try again");
    if (page.process != first->process || page.events_end <= next)
      return absl::UnavailableError("it has restarted");
    for (const auto& [partition, bytes] : page.events) {
      // Hints are no part of a majority of owners.
      if (Index(partition) >= events_.size() ||
          !placement_->Concerns(node.member.id, partition))
        continue;
      DOVETAIL_ASSIGN_OR_RETURN(const auto events,
                                crdt::EventSet::Decode(bytes));
      const std::lock_guard lock(mutex_);
      events_[Index(partition)].UnionWith(events);
    }
    next = page.events_end;
  }
  return *first;
}

absl::Status BackupSources::CollectEvents() {
  const replica::Ring& ring = *cluster_.ring;
  DOVETAIL_ASSIGN_OR_RETURN(placement_,
                            replica::PlacementOf(*cluster_.config.ring));
  events_.resize(ring.partitions());
  bool settled = false;
  // A previous owner may drop its copy right after the owners have answered
  // without it. So if data moves, a second round gets what was handed off
  // meanwhile.
  for (int round = 0; round < 2 && !settled; ++round) {
    copies_.clear();
    size_t moving = 0;
    console::InParallel(nodes_.size(), [&](size_t i) {
      const absl::StatusOr<net::NodeCopies> said = CollectEventsOf(nodes_[i]);
      failures_[i] = said.status();
      if (!said.ok()) return;
      const std::lock_guard lock(mutex_);
      processes_[nodes_[i].member.id] = said->process;
      copies_[nodes_[i].member.id] =
          replica::DecodeCopyStates(said->states, ring.partitions());
      moving += said->moving ? 1 : 0;
    });
    settled = moving == 0;
  }
  const auto aborted = std::ranges::find_if(failures_, absl::IsAborted);
  if (aborted != failures_.end()) return *aborted;
  if (const auto missing =
          PartitionsWithoutCopy(FindCompleteCopies(ring.partitions(), copies_));
      !missing.empty())
    return Refuse("there is no complete copy of " + PartitionsText(missing));
  if (settled)
    placement_ = replica::PlacementOf(ring, cluster_.config.ring->lineage());
  const auto unsure = backup::PartitionsWithoutQuorum(*placement_, copies_);
  if (unsure.empty()) return absl::OkStatus();
  return Refuse(absl::StrCat("too few complete replicas of ",
                             PartitionsText(unsure),
                             " answered to include every acknowledged write"));
}

absl::StatusOr<replica::CopyStates> BackupSources::AskCaughtUp(
    const console::MemberClient& node) const {
  using replica::CopyState;
  replica::CopyStates caught_up(events_.size(), CopyState::kNone);
  for (size_t p = 0; p < events_.size();) {
    net::AskCopies ask;
    for (size_t bytes = 0; p < events_.size() && bytes <= net::kEventsPageBytes;
         ++p) {
      const auto partition = static_cast<replica::PartitionId>(p);
      if (placement_->Concerns(node.member.id, partition))
        bytes += (ask.wanted[partition] = events_[p].Encode()).size();
    }
    DOVETAIL_ASSIGN_OR_RETURN(const auto reply, node.Maintain(ask));
    const replica::CopyStates states = replica::DecodeCopyStates(
        reply.copies.states, cluster_.ring->partitions());
    for (const auto& [partition, events] : ask.wanted) {
      if (states[Index(partition)] == CopyState::kComplete)
        caught_up[Index(partition)] = CopyState::kComplete;
    }
  }
  return caught_up;
}

absl::StatusOr<std::vector<replica::NodeId>> BackupSources::Choose(
    const std::set<replica::NodeId>& preferred) {
  DOVETAIL_RETURN_IF_ERROR(CollectEvents());
  const uint32_t partitions = cluster_.ring->partitions();
  const auto ideal =
      backup::ChooseSources(FindCompleteCopies(partitions, copies_), preferred);
  const absl::Duration began = net::SteadyNow();
  absl::Duration progressed = began;
  ProgressLog log;
  for (size_t fewest = partitions;; absl::SleepFor(absl::Milliseconds(200))) {
    backup::CopiesByNode caught_up;
    console::InParallel(nodes_.size(), [&](size_t i) {
      if (!failures_[i].ok()) return;
      absl::StatusOr<replica::CopyStates> states = AskCaughtUp(nodes_[i]);
      failures_[i] = states.status();
      const std::lock_guard lock(mutex_);
      if (states.ok()) caught_up[nodes_[i].member.id] = *std::move(states);
    });
    const auto copies = FindCompleteCopies(partitions, caught_up);
    const auto behind = PartitionsWithoutCopy(copies);
    const absl::Duration now = net::SteadyNow();
    if (behind.empty()) {
      auto sources = backup::ChooseSources(copies, preferred);
      if (sources == ideal || now - began > kAwaitAllSources) return sources;
      continue;
    }
    if (behind.size() < fewest) progressed = now;
    fewest = std::min(fewest, behind.size());
    if (now - progressed > kAwaitAnySource)
      return Refuse(
          absl::StrCat("no complete copy of ", PartitionsText(behind),
                       " has caught up with recent writes. If data is moving, "
                       "wait for that, or back up without --to"));
    if (log.IsDue())
      progress_ << "waiting for " << PartitionsText(behind) << " to catch up"
                << std::endl;
  }
}

absl::Status BackupSources::CheckSameProcess(
    const console::MemberClient& node) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto reply, node.Maintain(net::AskCopies{}));
  return reply.copies.process == processes_.at(node.member.id)
             ? absl::OkStatus()
             : absl::UnavailableError("it has restarted");
}

}  // namespace dovetail::cli
