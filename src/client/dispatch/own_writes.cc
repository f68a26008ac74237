#include "src/client/dispatch/own_writes.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/hash.h"

namespace dovetail::internal {
namespace {

// Null for an inspection, which asks what certain replicas hold, and for a
// write with an id, which acts only on what it carries.
const crdt::ObjectId* OrdinaryTarget(const Pending& pending) {
  if (pending.options.here) return nullptr;
  if (const auto* read = std::get_if<replica::ReadRequest>(&pending.operation))
    return read->only.empty() ? &read->spec.object : nullptr;
  const auto& write = std::get<replica::WriteRequest>(pending.operation);
  return write.id || write.operations.empty() ? nullptr
                                              : &write.operations[0].object;
}

// Whether it only adds or overwrites values, with or without a TTL.
bool OnlyStoresValues(const Operation& operation) {
  const auto* const write = std::get_if<replica::WriteRequest>(&operation);
  return write != nullptr && !crdt::SetsExpiry(write->operations[0].verb) &&
         std::ranges::all_of(
             write->operations,
             [](crdt::Verb verb) {
               return verb == crdt::Verb::kAdd || verb == crdt::Verb::kWrite ||
                      verb == crdt::Verb::kWriteBlind || crdt::SetsExpiry(verb);
             },
             &crdt::Operation::verb);
}

bool IsFull(const replica::Receipt& receipt) {
  return receipt.stand_ins.empty() && receipt.required >= 2;
}

}  // namespace

void OwnWrites::Merge(Run run, Runs& runs) {
  const auto same = std::ranges::find_if(runs, [&](const Run& it) {
    return it.events.actor == run.events.actor && it.is_sloppy == run.is_sloppy;
  });
  if (same != runs.end()) {
    // A session leaves gaps in its events, which no replica ever fills.
    if (crdt::KindOf(run.events.actor) == crdt::ActorKind::kNode) {
      const uint64_t last = std::max(run.events.last(), same->events.last());
      run.events.first = std::min(run.events.first, same->events.first);
      run.events.count = last + 1 - run.events.first;
    } else {
      run.events = std::max(run.events, same->events);
    }
    run.written_at = std::max(run.written_at, same->written_at);
    run.settles_at = std::max(run.settles_at, same->settles_at);
    runs.erase(same);
  }
  runs.push_back(run);
}

OwnWrites::Key OwnWrites::KeyOf(const crdt::ObjectId& object) const {
  return {replica::PartitionOf(object.bucket, object.key, partitions_),
          HashOfKey(object)};
}

OwnWrites::Runs OwnWrites::RunsOf(const Key& key) const {
  Runs runs;
  const auto add = [&runs](const auto& table, const auto& its_key) {
    if (const auto found = table.find(its_key); found != table.end())
      runs.insert(runs.end(), found->second.begin(), found->second.end());
  };
  add(oldest_, key.first);
  add(older_, key);
  add(recent_, key);
  return runs;
}

void OwnWrites::Record(const replica::WriteRequest& write,
                       const replica::WriteReply& reply, absl::Duration now) {
  const replica::Receipt& receipt = reply.receipt;
  if (receipt.required < 2 || reply.events.count == 0 || receipt.nodes.empty())
    return;
  const Run run{reply.events, receipt.nodes.front(), !receipt.stand_ins.empty(),
                now};
  has_sloppy_writes_ |= run.is_sloppy;
  if (recent_.size() >= kRecentKeys) {
    // any order: it decides only which coordinator is tried first
    for (const auto& [key, runs] : older_) {
      for (const Run& old : runs) Merge(old, oldest_[key.first]);
    }
    older_ = std::exchange(recent_, {});
    recent_.reserve(kRecentKeys);
  }
  for (const crdt::Operation& one : write.operations)
    Merge(run, recent_[KeyOf(one.object)]);
}

OwnWrites::Runs OwnWrites::RunsOf(const Operation& operation) const {
  if (const auto* read = std::get_if<replica::ReadRequest>(&operation))
    return RunsOf(KeyOf(read->spec.object));
  Runs runs;
  for (const auto& one :
       std::get<replica::WriteRequest>(operation).operations) {
    for (const Run& run : RunsOf(KeyOf(one.object))) Merge(run, runs);
  }
  return runs;
}

bool OwnWrites::Require(Pending& pending, OwnWritesToken which,
                        absl::Duration now) const {
  // Nodes refuse session tokens there.
  if (replica::IsRedisBucket(OrdinaryTarget(pending)->bucket)) return false;
  const bool only_stores = OnlyStoresValues(pending.operation);
  const replica::PartitionId partition = KeyOf(*OrdinaryTarget(pending)).first;
  std::optional<replica::SessionToken>& session =
      std::visit([](auto& request) -> auto& { return request.session; },
                 pending.operation);
  replica::SessionToken token{partitions_, partition, {}, {}};
  for (const Run& run : RunsOf(pending.operation)) {
    const bool is_unsettled =
        run.is_sloppy &&
        now < (only_stores ? run.written_at + kSettleTime : run.settles_at);
    // Any earlier token already lists the unsettled ones.
    if (is_unsettled != (which == OwnWritesToken::kSloppy)) continue;
    token.events.InsertRun(run.events);
    pending.coordinator = run.coordinator;
  }
  if (token.events.empty() || DOVETAIL_MUTANT("own writes: are forgotten") ||
      (session && !session->CheckFits(partition, partitions_).ok()))
    return false;
  if (pending.own_writes == OwnWritesToken::kNone)
    pending.had_session = session.has_value();
  if (session) token.MergeFrom(*session);
  session = std::move(token);
  pending.own_writes = std::max(pending.own_writes, which);
  pending.weight = Weigh(pending.operation);
  return true;
}

void OwnWrites::Settle(const Operation& operation, absl::Duration now) {
  const crdt::EventSet& carried = std::visit(
      [](const auto& request) -> auto& { return request.session->events; },
      operation);
  const auto settle_in = [&](auto& table, const auto& key) {
    const auto found = table.find(key);
    if (found == table.end()) return;
    for (Run& run : found->second) {
      if (carried.ContainsRun(run.events))
        run.settles_at = std::min(run.settles_at, now + kSettleTime);
    }
  };
  const auto settle = [&](const crdt::ObjectId& object) {
    const Key key = KeyOf(object);
    settle_in(oldest_, key.first);
    settle_in(older_, key);
    settle_in(recent_, key);
  };
  if (const auto* read = std::get_if<replica::ReadRequest>(&operation))
    return settle(read->spec.object);
  for (const auto& one : std::get<replica::WriteRequest>(operation).operations)
    settle(one.object);
}

void OwnWrites::Prepare(Pending& pending, absl::Duration now) const {
  if (has_sloppy_writes_ && OrdinaryTarget(pending) != nullptr)
    Require(pending, OwnWritesToken::kSloppy, now);
}

bool OwnWrites::OnResult(Pending& pending, Result& result, uint32_t partitions,
                         absl::Duration now) {
  if (partitions_ == 0) partitions_ = partitions;
  if (partitions_ == 0) return false;
  const bool has_token = pending.own_writes != OwnWritesToken::kNone;
  const auto* const write =
      std::get_if<replica::WriteRequest>(&pending.operation);
  if (has_token && write == nullptr &&
      absl::IsDeadlineExceeded(result.status())) {
    result = absl::UnavailableError(
        absl::StrCat("no node that could be reached in time has this client's "
                     "earlier writes to the key: ",
                     result.status().message()));
  }
  if (!result.ok()) return false;
  if (auto* written = std::get_if<replica::WriteReply>(&*result)) {
    if (has_token && IsFull(written->receipt)) Settle(pending.operation, now);
    if (write != nullptr) Record(*write, *written, now);
    if (has_token && !pending.had_session) written->session.reset();
    return false;
  }
  auto& reply = std::get<replica::ReadReply>(*result);
  if (!reply.receipt.stand_ins.empty() && OrdinaryTarget(pending) != nullptr &&
      pending.own_writes != OwnWritesToken::kAll &&
      Require(pending, OwnWritesToken::kAll, now))
    return true;
  if (has_token && IsFull(reply.receipt)) Settle(pending.operation, now);
  if (has_token && !pending.had_session) reply.session.reset();
  return false;
}

void OwnWrites::KeepCoordinators(
    absl::FunctionRef<bool(replica::NodeId)> is_member) {
  const auto prune = [is_member](auto& table) {
    for (auto& [key, runs] : table) {  // any order
      runs.erase(std::ranges::remove_if(runs,
                                        [is_member](const Run& it) {
                                          return !is_member(it.coordinator);
                                        })
                     .begin(),
                 runs.end());
    }
  };
  prune(recent_);
  prune(older_);
  prune(oldest_);
}

}  // namespace dovetail::internal
