// Reads with a session: the part of the read coordinator that sees to it that
// an answer shows all that its client has seen.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/hooks.h"
#include "replica/requests/read_coordinator.h"

namespace dovetail::replica {

bool ReadCoordinator::Covered(const Job& job) const {
  return !job.session ||
         job.session->answered.In(core_.Get(job.partition).folds())
             .Covers(job.session->seen.events) ||
         DOVETAIL_MUTANT("session: a read answers what it has");
}

void ReadCoordinator::AskMore(Jobs::iterator it) {
  Job& job = it->second;
  Session& session = *job.session;
  const crdt::EventSet missing =
      session.answered.In(core_.Get(job.partition).folds())
          .Missing(session.seen.events);
  session.missing = missing.dot_count();
  if (!core_.IsOwner(job.partition) && missing.client_interval_count() > 0 &&
      HasFolds(session.answered.compact()) && LeaveToOwner(it))
    return;
  const auto ask = [&](absl::Span<const NodeId> nodes) {
    for (NodeId node : nodes) {
      if (job.tally.WasAsked(node) || !core_.IsUp(node)) continue;
      DOVETAIL_MARK("session: a read asks more replicas");
      if (core_.IsOwner(job.partition)) pull_(node, job.partition);
      Ask(it->first, job, node);
    }
  };
  if (!job.only) {
    ask(core_.placement.Owners(job.partition));
    if (!job.set.strict()) ask(core_.placement.StandIns(job.partition));
  }
  if (AnySilent(job) && session.again_at < absl::InfiniteDuration()) return;
  to_ask_again_.push_back(it->first);
}

bool ReadCoordinator::AnySilent(const Job& job) const {
  return job.tally.AnySilent([&](NodeId node) { return core_.IsUp(node); });
}

void ReadCoordinator::AskAgain(Jobs::iterator it) {
  DOVETAIL_MARK("session: a read asks again");
  Job again = std::move(it->second);
  EraseJob(it, again.patience);
  Launch(std::move(again));
}

crdt::EventSet ReadCoordinator::BasisOf(const Job& job) const {
  const crdt::EventSet& here = core_.Get(job.partition).applied().compact();
  crdt::EventSet events = job.session->answered.compact();
  if (DOVETAIL_MUTANT("session: a read's token is what is here")) events = here;
  // The joined page has the local one of now.
  if (!job.different.empty()) events.UnionWith(here);
  events.UnionWith(job.session->passed_over);
  return events;
}

std::optional<SessionToken> ReadCoordinator::TokenOf(
    const Job& job, const crdt::LeafPage& page) const {
  if (!job.session) return std::nullopt;
  SessionToken token{core_.placement.partitions(), job.partition,
                     sealer_.Shorten(job.partition, BasisOf(job)),
                     core_.clock.last()};
  for (const auto& [path, leaf] : page.leaves.children()) {
    for (const crdt::Leaf::Entry& entry : leaf.entries()) {
      if (const crdt::Stamped* stamped = crdt::StampedIn(entry.second)) {
        token.stamp = std::max(token.stamp, stamped->stamp);
      }
    }
  }
  return token;
}

absl::Status ReadCoordinator::DeadlineOf(const Job& job) const {
  if (!job.session || job.session->missing == 0) {
    return absl::DeadlineExceededError(absl::StrCat(
        "R=", job.tally.required(),
        " not met in time: ", job.tally.succeeded().size(), " answered",
        job.last_error.ok() ? "" : "; ", job.last_error.message()));
  }
  DOVETAIL_MARK("session: a read waits in vain");
  return absl::DeadlineExceededError(absl::StrCat(
      "the session has seen ", job.session->missing, " events of partition ",
      Index(job.partition),
      " that are missing on all nodes that answered in time: ",
      absl::StrJoin(job.tally.succeeded(), " ",
                    [&](std::string* out, NodeId node) {
                      absl::StrAppend(out, core_.placement.NameOf(node));
                    })));
}

void ReadCoordinator::ScheduleAskingAgain(Now now) {
  for (uint64_t sequence : std::exchange(to_ask_again_, {})) {
    auto it = jobs_.find(sequence);
    if (it == jobs_.end()) continue;
    Session& session = *it->second.session;
    if (AnySilent(it->second)) {  // they may be far away: longer every time
      session.again_at = now.steady + session.patience +
                         core_.AllowanceFor(it->second.partition);
      session.patience *= 2;
    } else {
      DOVETAIL_MARK("session: nobody who was asked covers it");
      session.again_at = now.steady + session.pause;
      session.pause =
          std::min(2 * session.pause, core_.options.session_ask_again_max);
    }
    SetAlarm(sequence, it->second);
  }
}

}  // namespace dovetail::replica
