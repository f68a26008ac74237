#include "replica/requests/write_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/maybe.h"
#include "replica/requests/expiry_check.h"
#include "replica/requests/offline_write.h"

namespace dovetail::replica {

void WriteJob::Take(WriteRequest& request) {
  operations = std::move(request.operations);
  expiry = request.expiry;
  once = request.id;
  offline = std::move(request.offline);
  is_upload = offline.has_value();
  if (is_upload) lost_edits = LostEdits::kReport;
  author = request.author;
  subject = std::move(request.subject);
  search = request.search;
  observation = std::move(request.observation);
}

void WriteJob::NoteMinted(const crdt::DotRun& minted) {
  crdt::DotRun& all = reply.events;
  // The node may write deltas of its own before a session's.
  if (all.count == 0 || all.actor != minted.actor) all = minted;
  all.count = minted.last() + 1 - all.first;
  events = minted;
  conflicts.clear();
  if (!is_rewrite) ++reply.deltas;
}

Verdict WriteJob::CountAck(const ShardCore& core, NodeId from) {
  if (!owners_are_late && !core.placement.Owns(from, partition) &&
      from != core.identity.self) {
    early_stand_ins.push_back(from);
    return CountStandIns();
  }
  return tally.AddSuccess(from);
}

Verdict WriteJob::CountFailure(NodeId from) {
  tally.AddFailure(from);
  return CountStandIns();
}

Verdict WriteJob::CountStandIns() {
  if (!early_stand_ins.empty() &&
      (owners_are_late || !set.OwnersSuffice(tally))) {
    for (const NodeId node : std::exchange(early_stand_ins, {}))
      tally.AddSuccess(node);
  }
  return tally.verdict();
}

void WriteJob::SetReceipt(const ShardCore& core,
                          const std::vector<NodeId>& nodes) {
  reply.receipt = core.ReceiptOf(partition, nodes, set.required(), durability);
  for (const NodeId node : observation.stand_ins) {
    if (!std::ranges::contains(reply.receipt.stand_ins, node))
      reply.receipt.stand_ins.push_back(node);
  }
}

absl::StatusOr<MutateOutcome> WriteJob::Mutate(ShardCore& core, RequestId id,
                                               Now now) {
  Partition& mine = core.Get(partition);
  ExpiryClock clock = core.ExpiryClockOf(partition, expiry.now_ms);
  clock.Adopt(expiry);
  clock.expired_after = expired_after;
  clock.schemas = {clock.buckets, subject, search};
  if (once) {
    const auto stamp = [&](crdt::Timestamp) {
      if (!core.clock.Receive(once->stamp, now.wall_ms)) {
        ++core.stats.clock_refusals;
      }
      return once->stamp;
    };
    if (!offline) {
      return mine.MutateOnce(operations, *once, stamp, clock, author);
    }
    const Upload upload{operations, *once, *offline, !is_upload, author};
    AppliedCorrections applied(mine, clock.schemas);
    absl::StatusOr<MutateOutcome> outcome =
        OfflineWrite(mine, clock, upload, applied)
            .Run([&](const ExpiryClock& its_clock) {
              return mine.MutateOnce(operations, *once, stamp, its_clock,
                                     author, lost_edits);
            });
    corrections = applied.deltas();
    core.stats.operations_minted += corrections.size();
    core.stats.deltas_applied += corrections.size();
    if (!outcome.ok() || !outcome->minted) SendCorrections(core);
    if (!corrections.empty() || MayHaveTakenEffect(outcome.status()))
      core.touched.push_back(partition);
    return outcome;
  }
  DOVETAIL_RETURN_IF_ERROR(PrepareExpiry(mine, id, operations, clock));
  return mine.Mutate(
      operations, resume_after,
      [&](crdt::Timestamp observed) {
        // Beyond the allowed drift `observed` stays behind on purpose: then
        // causality alone puts the new write above it.
        if (!core.clock.Receive(observed, now.wall_ms)) {
          ++core.stats.clock_refusals;
        }
        const bool ahead =
            DOVETAIL_BUGGIFY("clock: as far ahead as is allowed");
        return core.clock.Next(now.wall_ms +
                               (ahead ? crdt::HybridClock::kDriftMaxMs : 0));
      },
      clock, author);
}

void WriteJob::SendCorrections(ShardCore& core) const {
  for (const std::string& correction : corrections) {
    for (const NodeId owner : set.other_owners())
      core.Send(owner, partition, Replicate{correction, false});
  }
}

void WriteJob::AskStandIn(ShardCore& core) {
  if (stand_ins_asked >= set.stand_ins().size()) return;
  const NodeId node = set.stand_ins()[stand_ins_asked++];
  tally.Ask(node, set.DemandOf(node));
  SendDelta(core, node);
}

void WriteJob::SendDelta(ShardCore& core, NodeId node) const {
  for (const std::string& correction : corrections)
    core.Send(node, partition,
              Replicate{correction, false, relays.TargetsOf(node)});
  core.Send(node, partition,
            Replicate{delta, durability == Durability::kFsync,
                      relays.TargetsOf(node), std::nullopt, wants_conflicts()});
}

void WriteJob::BypassRelay(ShardCore& core, NodeId relay) {
  for (const NodeId target : relays.Bypass(relay)) {
    if (!tally.Answered(target)) SendDelta(core, target);
  }
}

bool WriteJob::BypassRelays(ShardCore& core) {
  const Relays bypassed = std::exchange(relays, {});
  bool any = false;
  for (const NodeId silent : tally.Silent()) {
    if (!bypassed.IsTarget(silent)) continue;
    DOVETAIL_MARK("write: a late relay is bypassed");
    SendDelta(core, silent);
    any = true;
  }
  return any;
}

void WriteJob::AskStandInFor(ShardCore& core, NodeId absent) {
  if (set.DemandOf(absent) != Tally::kNoDemand) AskStandIn(core);
}

// Of a clear in parts W was met for all of them but the last.
absl::Status WriteJob::TooLate() const {
  if (awaits_fence) {
    return absl::DeadlineExceededError(
        "timed out: too few previous owners are known to use the new ring; the "
        "write may still take effect");
  }
  const uint64_t parts = reply.deltas - (more && !has_delta() ? 0 : 1);
  if (!expired_after.bytes().empty()) {
    return absl::DeadlineExceededError(
        "timed out while deleting the expired content of this key, which comes "
        "first; the write itself has had no effect, so send it again");
  }
  if (parts > 0) {
    return absl::DeadlineExceededError(
        absl::StrCat("timed out partway through the removal: about ",
                     parts * crdt::kDotsPerClearDelta,
                     " values were removed and stay removed; send the same "
                     "request again to remove the rest"));
  }
  return absl::DeadlineExceededError(absl::StrCat(
      "W=", set.required(), " not met in time: ", tally.succeeded().size(),
      " acknowledged; the write may still take effect"));
}

}  // namespace dovetail::replica
