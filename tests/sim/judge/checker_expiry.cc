// What expires. Time hides an object at whoever answers, by the middle of the
// clocks that it knows of, and changes nothing (expiry_watch.h says what time a
// node can take it to be). Who writes to an object that has expired removes it
// first. All else that is removed is by a reaper, which nobody asks: such a
// delta is found in the log when its turn is over, and must be one that a node
// may make.
//
// Where it is open whether an object has expired for its writer, nobody can say
// what the write acts on: the object is not judged any more. The same goes for
// a time that a later write may have cancelled (workloads/ttl_history.h has
// those).
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/expiry.h"
#include "crdt/path.h"
#include "replica/hash.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"
#include "tests/sim/judge/checker.h"
#include "tests/sim/judge/convert.h"
#include "tests/sim/workloads/documents.h"
#include "tests/sim/workloads/offline_writes.h"
#include "tests/sim/workloads/queries.h"
#include "tests/sim/workloads/schemas.h"
#include "tests/sim/workloads/store_calls.h"
#include "tests/sim/workloads/ttls.h"

namespace dovetail::sim {

using replica::PartitionId;
using replica::Shard;

namespace {

const std::string kExpiryBucket = "b";

bool WritesValue(const oracle::Mutation& mutation) {
  using enum oracle::Verb;
  const oracle::Verb verb = mutation.verb;
  return verb == kAdd || verb == kWrite || verb == kWriteBlind ||
         verb == kEnable || verb == kDisable;
}

bool ReplacesObject(const oracle::Mutation& mutation) {
  using enum oracle::Verb;
  const oracle::Verb verb = mutation.verb;
  return !mutation.token && mutation.fields.empty() &&
         (verb == kWrite || verb == kDelete || verb == kClear ||
          verb == kReset);
}

bool IsPersisted(const oracle::Oracle& oracle, const oracle::Object& object,
                 const oracle::Events& events) {
  return std::ranges::count(oracle.SettingsOf(object, events),
                            oracle::Oracle::kNever,
                            &oracle::Oracle::Setting::at_ms) > 0;
}

// It was persisted, and has no values left.
bool IsAbandoned(const oracle::Oracle& oracle, const oracle::Object& object,
                 const oracle::Events& events) {
  return IsPersisted(oracle, object, events) &&
         !oracle.Read(object, {}, events).present;
}

// An object that was emptied loses only its "never". A string has nothing else
// left, and persisting it would write another.
oracle::Mutation RemovalOf(const oracle::Oracle& oracle,
                           const oracle::Object& object,
                           const oracle::Events& events) {
  oracle::Mutation gone;
  gone.object = object;
  const bool keeps_tombstones = object.kind != oracle::Kind::kString &&
                                IsAbandoned(oracle, object, events);
  gone.verb = keeps_tombstones ? oracle::Verb::kPersist : oracle::Verb::kDelete;
  return gone;
}

// Plans have no batch that persists an object and then changes its time again.
std::vector<oracle::Mutation> NeversOf(
    const std::vector<oracle::Mutation>& batch) {
  std::vector<oracle::Mutation> nevers;
  for (const oracle::Mutation& one : batch) {
    if (one.verb != oracle::Verb::kPersist ||
        one.object.kind == oracle::Kind::kString)
      continue;
    nevers.emplace_back(one).verb = oracle::Verb::kExpireNever;
  }
  return nevers;
}

// What is written of a counter then says how much of it was reset.
bool RemovesOnly(const crdt::Delta& delta) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    for (const auto& [dot, payload] : leaf.store.entries()) {
      if (!std::holds_alternative<crdt::Tally>(payload)) return false;
    }
  }
  return true;
}

// It replaces expiry times by "never", and touches no value.
bool PersistsOnly(const crdt::Delta& delta) {
  return std::ranges::all_of(delta.leaves, [](const crdt::DeltaLeaf& leaf) {
    return leaf.path == crdt::Path::OfExpiry() &&
           crdt::ExpiresMs(leaf.store) == crdt::kExpiresMsMax;
  });
}

// What is left of counters that were reset, and shows nothing; of what expires
// the time goes, too.
bool RetiresOnly(const crdt::Delta& delta) {
  return std::all_of(
      delta.leaves.begin(), delta.leaves.end(), [](const auto& leaf) {
        return leaf.store.empty() && crdt::HasTallies(crdt::LeafTypeOf(
                                         leaf.object.type, leaf.path.bytes()));
      });
}

// A string has its text, and with it its time, among the entries of counters.
bool TakesText(const crdt::DeltaLeaf& leaf, const oracle::Oracle& oracle) {
  return std::ranges::any_of(leaf.superseded, [&](crdt::Dot dot) {
    return oracle.WroteValue(ToOracle(leaf.object), crdt::ActorBits(dot.actor),
                             dot.counter);
  });
}

}  // namespace

replica::Now Checker::NowAt(uint32_t node) const {
  const int64_t us = scheduler_.now_us();
  return {absl::Microseconds(us), cluster_->node(node).clock.WallMs(us)};
}

uint32_t Checker::IndexOf(uint32_t node, const Shard& shard) const {
  const auto& lanes = cluster_->node(node).process->lanes;
  for (uint32_t i = 0; i < lanes.size(); ++i) {
    if (lanes[i].shard.get() == &shard) return i;
  }
  DOVETAIL_CHECK(false);
  return 0;
}

void Checker::LearnWhatExpires(const scenario::Action& action) {
  const auto* operate = std::get_if<scenario::Operate>(&action);
  if (operate == nullptr) return;
  for (const scenario::OperationStep& step : operate->steps) {
    const crdt::Verb verb = step.operation.verb;
    const bool until = verb == crdt::Verb::kWrite && step.operation.amount > 0;
    if (!crdt::SetsExpiry(verb) && !until) continue;
    crdt::ObjectId object = step.operation.object;
    object.bucket = kExpiryBucket;
    expiring_.insert(PartitionOf(object));
    expiring_objects_.insert(std::move(object));
  }
}

// --- Requests ----------------------------------------------------------------

// It is set by the clock of the turn, and the node, to which its request came
// first. That turn may be over, or a peer's word since then have changed what
// the middle of the clocks is.
uint64_t Checker::ExpiresFrom(const Pending& pending) const {
  if (pending.ticket || pending.handled_us < scheduler_.now_us()) return 0;
  int64_t least = INT64_MAX;
  for (const oracle::Mutation& mutation : pending.batch) {
    if (mutation.verb == oracle::Verb::kWrite &&
        mutation.object.kind == oracle::Kind::kString) {
      return 0;  // its text may have any time, or lose to one that has
    }
    if (mutation.verb != oracle::Verb::kExpire) continue;
    least = std::min(least, mutation.amount);
  }
  return expiry_
             .TimeInTurn(pending.at, ShardOf(pending.partition),
                         NowAt(pending.at))
             .least +
         static_cast<uint64_t>(least);
}

bool Checker::MayHavePassed(const Pending& pending,
                            const oracle::Object& object,
                            const TimeSpan& now) const {
  const auto settings = oracles_[Index(pending.partition)].SettingsOf(
      object, ToOracle(pending.visible));
  return std::any_of(settings.begin(), settings.end(), [&](const auto& one) {
    return one.at_ms == 0 &&
           std::any_of(in_turn_.begin(), in_turn_.end(), [&](const auto& run) {
             return run.partition == pending.partition &&
                    run.expires_from_ms <= now.most &&
                    crdt::ActorBits(run.events.actor) == one.actor &&
                    run.events.first <= one.counter &&
                    one.counter - run.events.first < run.events.count;
           });
  });
}

bool Checker::MayBeCancelled(const oracle::Object& object,
                             const oracle::Events& events) const {
  const auto writes = value_writes_.find(object);
  if (writes == value_writes_.end()) return false;
  const uint64_t at_ms =
      oracles_[Index(PartitionOf(FromOracle(object)))].ExpiresAt(object,
                                                                 events);
  return at_ms != 0 &&
         std::ranges::any_of(writes->second, [&](const ValueWrite& one) {
           return one.latest_ms >= at_ms &&
                  events.Contains(crdt::ActorBits(one.first.actor),
                                  one.first.counter);
         });
}

void Checker::NoteValuesWritten(uint32_t node, const Pending& pending,
                                const crdt::DotRun& run) {
  for (const oracle::Mutation& mutation : pending.batch) {
    if (!WritesValue(mutation) ||
        !expiring_objects_.contains(FromOracle(mutation.object)))
      continue;
    TimeSpan now =
        expiry_.TimeAt(node, ShardOf(pending.partition), NowAt(node));
    now.Include(pending.handled_at);
    value_writes_[mutation.object].push_back(
        {{run.actor, run.first}, now.most});
  }
}

void Checker::ExpectOf(uint32_t node, Pending& pending) {
  const oracle::Oracle& oracle = OracleOf(pending.partition);
  const oracle::Events visible = ToOracle(pending.visible);
  pending.first.clear();
  if (expiring_.contains(pending.partition)) {
    TimeSpan now =
        expiry_.TimeAt(node, ShardOf(pending.partition), NowAt(node));
    now.Include(pending.handled_at);  // a write that waits is judged as of then
    std::set<oracle::Object> seen;
    for (const oracle::Mutation& mutation : pending.batch) {
      const oracle::Object& object = mutation.object;
      if (!seen.insert(object).second) continue;
      const Has has =
          IsAbandoned(oracle, object, visible)
              ? Has::kExpired
              : HasExpiredBy(oracle.ExpiresAt(object, visible), now);
      // Without a majority and its clocks, it does not delete the object.
      const bool deletes =
          (pending.confirmed || ReplacesObject(mutation)) &&
          expiry_.KnowsMost(node, ShardOf(pending.partition),
                            cluster_->PlacementAt(node, pending.partition)
                                .Owners(pending.partition),
                            NowAt(node));
      pending.unknown = pending.unknown || has == Has::kMaybe ||
                        (has == Has::kExpired && !deletes) ||
                        MayBeCancelled(object, visible) ||
                        MayHavePassed(pending, object, now);
      if (has == Has::kExpired)
        pending.first.push_back(RemovalOf(oracle, object, visible));
    }
  }
  pending.last = NeversOf(pending.batch);
  std::vector<oracle::Mutation> all = pending.first;
  all.insert(all.end(), pending.batch.begin(), pending.batch.end());
  all.insert(all.end(), pending.last.begin(), pending.last.end());
  const crdt::ActorId actor = cluster_->node(node).process->actor;
  pending.expected = oracle.Expect(all, crdt::ActorBits(actor), visible);
  std::vector<bool>& missed = pending.expected.not_observed;
  missed.erase(missed.begin(), missed.begin() + static_cast<std::ptrdiff_t>(
                                                    pending.first.size()));
  missed.resize(pending.batch.size());
  // A persisted object has no TTL that another persist could remove.
  std::set<oracle::Object> timed;
  for (size_t i = 0; i < missed.size(); ++i) {
    const oracle::Mutation& one = pending.batch[i];
    if (one.verb == oracle::Verb::kExpire && !missed[i])
      timed.insert(one.object);
    if (one.verb == oracle::Verb::kPersist && !timed.contains(one.object) &&
        one.object.kind != oracle::Kind::kString &&
        IsPersisted(oracle, one.object, visible))
      missed[i] = true;
  }
}

// What is passed on says of an object that has expired that it is not there,
// and no more.
bool Checker::IsHidden(const Pending& pending, const replica::ReadReply& reply,
                       uint64_t expires_ms) {
  return reply.result.expired ||
         (pending.ticket && expires_ms != 0 && reply.result.expires_ms == 0);
}

oracle::View Checker::ShownOf(const Pending& pending,
                              const replica::ReadReply& reply,
                              const oracle::Events& events,
                              oracle::View there) {
  if (!pending.shown) return there;
  const crdt::ReadSpec& spec = *pending.spec;
  const oracle::Object object = ToOracle(spec.object);
  const oracle::Oracle& oracle = OracleOf(pending.partition);
  const uint64_t at_ms = oracle.ExpiresAt(object, events);
  const Has has = HasExpiredBy(at_ms, *pending.shown);
  const bool hidden = has == Has::kExpired ||
                      (has == Has::kMaybe && IsHidden(pending, reply, at_ms));
  return hidden ? oracle.Read(object, ToOracle(spec.fields), oracle::Events())
                : there;
}

// Answers are made in the turn in which they leave.
void Checker::NoteShown(uint32_t node, Shard& shard,
                        const replica::Output& output) {
  if (expiring_.empty()) return;
  const uint32_t lane = IndexOf(node, shard);
  const TimeSpan now = expiry_.TimeInTurn(node, lane, NowAt(node));
  clocks_[node].taken_max = std::max(clocks_[node].taken_max, now.most);
  const auto note = [&](Pending& pending) {
    if (pending.shown) pending.shown->Include(now);
    if (!pending.shown) pending.shown = now;
  };
  for (const replica::ClientReply& reply : output.replies) {
    const auto pending = pending_.find(reply.id);
    if (pending != pending_.end()) note(pending->second);
  }
  for (const replica::Envelope& envelope : output.messages) {
    const auto* forwarded =
        std::get_if<replica::Forwarded>(&envelope.message.body);
    if (forwarded == nullptr) continue;
    const auto pending =
        ByTicket(envelope.message.partition, forwarded->ticket);
    if (pending != pending_.end()) note(pending->second);
  }
  expiry_.OnTurnEnded(node, lane);
}

// --- Removal -----------------------------------------------------------------

void Checker::LookAtReaped() {
  for (Reaped& reaped : std::exchange(reaped_, {})) {
    if (!Attribute(reaped, /*in_time=*/true)) {
      reaped_in_vain_.push_back(std::move(reaped));
    }
  }
}

bool Checker::Attribute(const Reaped& reaped, bool in_time) {
  const auto& log =
      cluster_->node(reaped.node).disk.keys(replica::Family::kLog);
  const std::string key = replica::LogKey(
      reaped.partition, {reaped.minted.actor, reaped.minted.first});
  const auto row = log.find(key);
  if (row == log.end()) return false;
  const auto entry = replica::DecodeLogEntry(key, row->second);
  DOVETAIL_CHECK(entry.ok());
  const auto delta = crdt::Delta::Decode(entry->delta);
  DOVETAIL_CHECK(delta.ok() && !delta->leaves.empty());
  const crdt::ObjectId& object = delta->leaves.front().object;
  if (replica::IsRedisBucket(object.bucket) ||
      object.bucket == kOfflineBucket || object.bucket == kDocumentsBucket ||
      object.bucket == kQueriesBucket || object.bucket == kSchemasBucket ||
      object.bucket == kPromisesBucket ||
      object.bucket.starts_with(kTtlBucket)) {
    OracleOf(reaped.partition)
        .Skip(crdt::ActorBits(reaped.minted.actor), reaped.minted.first,
              reaped.minted.count);
    return true;
  }
  // Not by what the node had applied: its rows may be ahead of that.
  if (RetiresOnly(*delta) &&
      !TakesText(delta->leaves.front(), OracleOf(reaped.partition))) {
    OnRetired(reaped, *delta);
    return true;
  }
  // The oracle may lack the cancelled time of an object that is not judged.
  if (expiring_objects_.contains(object) &&
      (MayBeCancelled(ToOracle(object), ToOracle(reaped.before)) ||
       (!IsJudged(object) && PersistsOnly(*delta)))) {
    ForgetObject(reaped.partition, object, reaped.minted);
  } else if (expiring_objects_.contains(object) && RemovesOnly(*delta)) {
    OnRemoval(reaped, object, in_time);
  } else {
    OnViolation(absl::StrCat("node ", reaped.node, " changes ",
                             crdt::ToString(object),
                             ", and nobody asked for it"));
  }
  return true;
}

void Checker::OnRetired(const Reaped& reaped, const crdt::Delta& delta) {
  oracle::Oracle& oracle = OracleOf(reaped.partition);
  const uint64_t actor = crdt::ActorBits(reaped.minted.actor);
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const auto path = crdt::ParseLeafPath(leaf.object.type, leaf.path.bytes());
    DOVETAIL_CHECK(path.ok());
    std::set<crdt::ActorId> writers;
    for (const crdt::Dot dot : leaf.superseded) writers.insert(dot.actor);
    for (const crdt::ActorId writer : writers) {
      oracle.Retire(ToOracle(leaf.object), ToOracle(path->fields),
                    crdt::ActorBits(writer), actor, reaped.minted.first,
                    ToOracle(reaped.before));
    }
  }
  oracle.Skip(actor, reaped.minted.first, reaped.minted.count);
}

void Checker::ForgetObject(PartitionId partition, const crdt::ObjectId& object,
                           const crdt::DotRun& events) {
  unjudged_.insert(ToOracle(object));
  OracleOf(partition).Skip(crdt::ActorBits(events.actor), events.first,
                           events.count);
}

void Checker::OnRemoval(const Reaped& reaped, const crdt::ObjectId& object,
                        bool in_time) {
  const crdt::DotRun& events = reaped.minted;
  if (!IsJudged(object) || !Exact(reaped.node, reaped.partition) ||
      ShowsWhatWentAstray(reaped.node, reaped.partition)) {
    return ForgetObject(reaped.partition, object, events);
  }
  oracle::Oracle& oracle = OracleOf(reaped.partition);
  const oracle::Events seen = ToOracle(reaped.before);
  // A time that was set in this very turn is not known yet.
  const auto settings = oracle.SettingsOf(ToOracle(object), seen);
  if (std::any_of(settings.begin(), settings.end(),
                  [](const auto& one) { return one.at_ms == 0; })) {
    return ForgetObject(reaped.partition, object, events);
  }
  std::string wrong;
  if (in_time && !IsAbandoned(oracle, ToOracle(object), seen)) {
    wrong = WhyNotRemove(reaped.node, reaped.partition, object, seen);
  }
  if (!wrong.empty()) {
    return OnViolation(absl::StrCat("node ", reaped.node, " removes ",
                                    crdt::ToString(object), ", ", wrong));
  }
  const std::vector<oracle::Mutation> gone = {
      RemovalOf(oracle, ToOracle(object), seen)};
  const uint64_t actor = crdt::ActorBits(events.actor);
  const oracle::Expectation expected = oracle.Expect(gone, actor, seen);
  if (expected.events != events.count) {
    return OnViolation(absl::StrCat(
        "node ", reaped.node, " removes ", crdt::ToString(object), " with ",
        events.count, " events; it should be ", expected.events));
  }
  oracle.Record(gone, actor, events.first, events.count, seen);
}

std::string Checker::WhyNotRemove(uint32_t node, PartitionId partition,
                                  const crdt::ObjectId& object,
                                  const oracle::Events& before) {
  const replica::Now now = NowAt(node);
  const oracle::Object its = ToOracle(object);
  oracle::Oracle& oracle = OracleOf(partition);
  const uint64_t at_ms = oracle.ExpiresAt(its, before);
  if (at_ms == 0) return "which never expires";
  const auto grace = static_cast<uint64_t>(plan_.options.expiry_grace_ms);
  if (at_ms + grace > now.wall_ms) {
    return absl::StrCat("which expires at ", at_ms, "; its clock says ",
                        now.wall_ms);
  }
  if (!expiry_.MayAgree(
          node, ShardOf(partition),
          cluster_->PlacementAt(node, partition).Owners(partition),
          plan_.options.expiry_agreement_ms, now)) {
    return "though its clock differs from those of most owners";
  }
  // What a majority of the owners had when the reaper asked it must know of.
  constexpr int64_t kAsksForUs = 3'000'000;
  for (const Acknowledged& write : acknowledged_) {
    if (write.partition != partition ||
        write.at_quorum_of != cluster_->newest_ring() ||
        write.at_us + kAsksForUs > scheduler_.now_us()) {
      continue;
    }
    for (const auto& setting : oracle.SettingsOf(its, oracle.AllEvents())) {
      if (setting.actor == crdt::ActorBits(write.events.actor) &&
          write.events.Contains({write.events.actor, setting.counter}) &&
          setting.at_ms > now.wall_ms) {
        return absl::StrCat("which expires at ", setting.at_ms,
                            ", as a majority of its owners knows; it is ",
                            now.wall_ms);
      }
    }
  }
  return "";
}

bool Checker::MayHaveExpired(const crdt::ObjectId& object) {
  if (!expiring_objects_.contains(object)) return false;
  const oracle::Oracle& oracle = OracleOf(PartitionOf(object));
  const uint64_t at_ms = oracle.ExpiresAt(ToOracle(object), oracle.AllEvents());
  return at_ms != 0 && std::any_of(clocks_.begin(), clocks_.end(),
                                   [&](const ClockWatch& clock) {
                                     return clock.taken_max >= at_ms;
                                   });
}

std::string Checker::Overdue() {
  // Clocks that drift are known to each other as they were some time ago.
  constexpr int64_t kDriftPpmMax = 100;
  constexpr uint64_t kRemovedWithinMs = 10'000;
  if (expiring_objects_.empty() || plan_.options.drift_ppm > kDriftPpmMax) {
    return "";
  }
  uint64_t least = UINT64_MAX;
  uint64_t most = 0;
  for (uint32_t node = 0; node < cluster_->size(); ++node) {
    if (!cluster_->node(node).running()) return "";
    least = std::min(least, NowAt(node).wall_ms);
    most = std::max(most, NowAt(node).wall_ms);
  }
  const auto agreement =
      static_cast<uint64_t>(plan_.options.expiry_agreement_ms);
  if (most - least > agreement / 2) return "";
  for (const crdt::ObjectId& object : expiring_objects_) {
    const PartitionId partition = PartitionOf(object);
    if (!IsJudged(object) || Unfinished(partition)) continue;
    const uint64_t at_ms = OracleOf(partition).ExpiresAt(
        ToOracle(object),
        ToOracle(cluster_->AppliedAt(
            cluster_->ShardOf(FirstOwner(partition), partition), partition)));
    if (at_ms == 0 ||
        at_ms + kRemovedWithinMs +
                static_cast<uint64_t>(plan_.options.expiry_grace_ms) >
            least) {
      continue;
    }
    return absl::StrCat(crdt::ToString(object), " expired ", least - at_ms,
                        " ms ago, and nobody removes it");
  }
  return "";
}

}  // namespace dovetail::sim
