// ReadCoordinator: reads on behalf of a write. They return no value, but say
// which events the coordinator lacks.
#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/hooks.h"
#include "replica/requests/read_coordinator.h"

namespace dovetail::replica {

bool ReadCoordinator::IsInconclusive(const Job& job) {
  const auto* const removal = std::get_if<ForRemoval>(&job.asker);
  return removal != nullptr && (!removal->covered || job.page.truncated);
}

bool ReadCoordinator::FallBackToEvents(Job& job, const absl::Status& why) {
  // Any object of the partition will do, and a flag is never large.
  constexpr crdt::Type kSmall = crdt::Type::kEnableFlag;
  auto* const removal = std::get_if<ForRemoval>(&job.asker);
  if (removal == nullptr || !absl::IsResourceExhausted(why) ||
      job.spec.object.type == kSmall)
    return false;
  removal->covered = false;
  crdt::ReadSpec spec;
  spec.object = {job.spec.object.bucket, job.spec.object.key, kSmall};
  job.spec = std::move(spec);
  return true;
}

bool ReadCoordinator::SkipIfLagging(Jobs::iterator it, NodeId from,
                                    const ReadAnswer& answer) {
  Job& job = it->second;
  const auto* const removal = std::get_if<ForRemoval>(&job.asker);
  if (removal == nullptr || removal->required == nullptr ||
      (answer.same && !IsInconclusive(job)) ||
      Coverage(answer.context.applied, core_.Get(job.partition).folds())
          .Covers(*removal->required) ||
      DOVETAIL_MUTANT("removal: a retry vouches for what only it has removed"))
    return false;
  DOVETAIL_MARK("removal: a replica still has what was removed here");
  nudge_(from, job.partition);
  const auto next = std::ranges::find_if(
      job.not_asked, [this](NodeId node) { return core_.IsUp(node); });
  if (next != job.not_asked.end()) Ask(it->first, job, *next);
  return true;
}

void ReadCoordinator::FinishForRemoval(Jobs::iterator it) {
  const Job& job = it->second;
  crdt::EventSet theirs;
  if (job.same && IsInconclusive(job)) theirs = job.same->compact().applied;
  for (const auto& [peer, answer] : job.different) {
    theirs.UnionWith(answer.context.compact().applied);
  }
  removal_results_.emplace(
      std::get<ForRemoval>(job.asker).sequence,
      RemovalRead{core_.Get(job.partition).applied().Missing(theirs),
                  core_.ReceiptOf(job.partition, job.tally.succeeded(),
                                  job.tally.required(), Durability::kWal)});
  EraseJob(it, job.patience);
}

}  // namespace dovetail::replica
