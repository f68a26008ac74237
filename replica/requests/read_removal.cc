// ReadCoordinator: reads on behalf of a write. They return no value, but say
// which events the coordinator lacks.
#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/hooks.h"
#include "replica/requests/read_coordinator.h"

namespace dovetail::replica {
namespace {

// The reaper removes expiry times without any client waiting for it. Until a
// majority knows that, such a time can still override a write's shorter TTL,
// and the write cannot supersede what its coordinator no longer has.
bool HasTimeRemovedHere(Partition& partition, const crdt::ObjectId& object,
                        const crdt::LeafPage& theirs) {
  const crdt::Path path = crdt::Path::OfExpiry();
  const crdt::Leaf* const times = theirs.leaves.Find(path);
  if (times == nullptr ||
      DOVETAIL_MUTANT("overwrite: a replica with a reaped time counts"))
    return false;
  const absl::StatusOr<crdt::Leaf> mine =
      partition.rows().objects().Get(object, path);
  partition.Note(mine.status());
  return mine.ok() &&
         std::ranges::any_of(times->entries(), [&](const auto& time) {
           return !mine->Contains(time.first) &&
                  partition.applied().Covers(time.first);
         });
}

}  // namespace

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
  if (removal == nullptr) return false;
  Partition& partition = core_.Get(job.partition);
  const bool lacks_required =
      removal->required != nullptr && (!answer.same || IsInconclusive(job)) &&
      !Coverage(answer.context.applied, partition.folds())
           .Covers(*removal->required) &&
      !DOVETAIL_MUTANT("removal: a retry vouches for what only it has removed");
  // A fallback node would not catch up.
  if (!lacks_required &&
      !(core_.placement.Owns(from, job.partition) &&
        HasTimeRemovedHere(partition, job.spec.object, answer.page)))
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
