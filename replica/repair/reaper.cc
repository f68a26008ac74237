#include "replica/repair/reaper.h"

#include <algorithm>
#include <vector>

#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "replica/shard/request_owner.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// What one turn looks at, some milliseconds of work, and when the next one
// does.
constexpr size_t kObjectsPerTurn = 100;
constexpr absl::Duration kNextTurnAfter = absl::Milliseconds(50);
constexpr int kExpirySpeedupMax = 16;
constexpr size_t kObjectsPerRead = 64;
constexpr size_t kObjectsInFlightMax = 2048;

}  // namespace

bool Reaper::IsMine(const Partition& partition) const {
  const PartitionId id = partition.id();
  const NodeId self = core_.identity.self;
  if (!core_.IsOwner(id) ||
      core_.quorum.StandingOf(id) != Standing::kComplete ||
      !partition.state().May(Use::kRead) ||
      !partition.state().May(Use::kMint)) {
    return false;
  }
  for (const NodeId owner : core_.placement.Owners(id)) {
    if (owner == self) return true;
    if (core_.peers.IsUp(owner) && core_.quorum.IsProbablyWhole(owner, id))
      return false;
  }
  return false;
}

uint64_t Reaper::LatestClockMs(Now now) const {
  return std::max(now.wall_ms, core_.peers.clocks().Time(now));
}

uint64_t Reaper::UntilMs(PartitionId partition, Now now) const {
  const PeerClocks::Agreement agreement = core_.peers.clocks().Ask(
      core_.identity.self, core_.placement.Owners(partition),
      core_.options.expiry_clock_agreement, now);
  if (agreement != PeerClocks::Agreement::kAgrees &&
      !DOVETAIL_MUTANT("reaper: whatever peers' clocks say")) {
    return 0;
  }
  const auto grace = static_cast<uint64_t>(
      absl::ToInt64Milliseconds(core_.options.expiry_grace));
  return now.wall_ms > grace ? now.wall_ms - grace : 0;
}

void Reaper::Round(Now now) {
  speedup_ = queue_.empty() ? std::max(speedup_ / 2, 1)
                            : std::min(speedup_ * 2, kExpirySpeedupMax);
  left_ =
      core_.options.expiry_objects_per_round * static_cast<size_t>(speedup_);
  core_.stats.expiry_held_back = 0;
  for (const auto& partition : core_.partitions) {
    if (IsMine(*partition)) BeginPass(*partition, now);
  }
  Refill(now);
  while (CanRead()) ReadNext();
}

void Reaper::BeginPass(Partition& partition, Now now) {
  const PartitionId id = partition.id();
  Pass& pass = passes_[id];
  if (pass.running) return;
  // These may be uncommitted, so they bound the next pass too.
  const uint64_t set_ms = partition.rows().objects().TakeEarliestExpiry();
  pass.earliest_ms = std::min(pass.earliest_ms, set_ms);
  if (pass.earliest_ms > LatestClockMs(now)) return;
  pass.until_ms = UntilMs(id, now);
  pass.held_back &= pass.until_ms == 0;
  if (pass.held_back) core_.stats.expiry_held_back = 1;
  if (pass.until_ms > 0 && pass.earliest_ms > pass.until_ms) return;
  pass.next_key = pass.earliest_ms == 0
                      ? ExpiryPrefix(id)
                      : ExpiryRange(id, pass.earliest_ms - 1).end;
  pass.earliest_ms = set_ms;
  pass.running = true;
  queue_.push_back(id);
}

void Reaper::Refill(Now now) {
  uint64_t set = 0;
  for (const auto& partition : core_.partitions)
    set += partition->rows().objects().expiries_set();
  const uint64_t newly_set = set - std::exchange(expiries_set_, set);
  budget_ = std::min(left_, kObjectsPerTurn);
  if (DOVETAIL_BUGGIFY("reaper: one object a turn"))
    budget_ = std::min<size_t>(budget_, 1);
  left_ -= budget_;
  if (speedup_ > 1)
    budget_ += std::min<uint64_t>(2 * newly_set, kObjectsInFlightMax / 2);
  next_turn_ = now.steady + kNextTurnAfter / speedup_;
}

bool Reaper::CanRead() const {
  return !queue_.empty() && budget_ > 0 &&
         busy_.size() + reading_ < kObjectsInFlightMax;
}

absl::StatusOr<Reaper::Entries> Reaper::ReadEntries(Storage& storage,
                                                    PartitionId partition,
                                                    const Pass& pass,
                                                    size_t max) {
  Entries entries;
  const auto collect = [&](absl::string_view key, absl::string_view) {
    const absl::StatusOr<ParsedExpiryKey> parsed = ParseExpiryKey(key);
    // What does not decode is due at once, and removed.
    if (parsed.ok()) {
      entries.earliest_ms = std::min(entries.earliest_ms, parsed->at_ms);
      if (parsed->at_ms > pass.until_ms) return false;
    }
    (entries.due.size() < max ? entries.due.emplace_back() : entries.next_key) =
        std::string(key);
    return entries.next_key.empty();
  };
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(Family::kMeta, pass.next_key,
                                        RangeEnd(ExpiryPrefix(partition)),
                                        collect));
  return entries;
}

void Reaper::ReadNext() {
  const PartitionId id = queue_.front();
  queue_.pop_front();
  const size_t max = std::min(budget_, kObjectsPerRead);
  budget_ -= max;
  reading_ += max;
  core_.ReadInBackground(
      [id, max, pass = passes_.at(id), warms = core_.background_reads,
       partitions = core_.placement.partitions()](Storage& storage) {
        absl::StatusOr<Entries> entries = ReadEntries(storage, id, pass, max);
        if (!warms || !entries.ok()) return entries;
        for (const std::string& key : entries->due) {
          const auto entry = ParseExpiryKey(key);
          if (!entry.ok()) continue;
          const ObjectKey row = MakeObjectKey(entry->object, id, partitions);
          // The shard meets an error again, and reports it.
          if (!storage.Get(Family::kRows, row.HeaderKey()).ok()) break;
        }
        return entries;
      },
      [this, id, max](const absl::StatusOr<Entries>& entries, Now now) {
        reading_ -= max;
        budget_ += max - (entries.ok() ? entries->due.size() : 0);
        OnEntries(id, entries, now);
      });
}

void Reaper::OnEntries(PartitionId id, const absl::StatusOr<Entries>& entries,
                       Now now) {
  Pass& pass = passes_.at(id);
  Partition& partition = core_.Get(id);
  absl::Status status = entries.status();
  const bool mine = IsMine(partition);
  const auto backlog = std::make_shared<const crdt::EventSet>(backlog_(id));
  for (size_t i = 0; mine && status.ok() && i < entries->due.size(); ++i) {
    status = AskIfDue(partition, entries->due[i], backlog, now);
    partition.Note(status);
  }
  if (!status.ok()) ++core_.stats.corruptions;
  if (!status.ok() || !mine) {
    pass = {};
    return;
  }
  pass.held_back =
      pass.until_ms == 0 && entries->earliest_ms <= LatestClockMs(now);
  if (pass.held_back) {
    DOVETAIL_MARK("reaper: the clock does not agree with enough others");
    core_.stats.expiry_held_back = 1;
  }
  pass.earliest_ms = std::min(pass.earliest_ms, entries->earliest_ms);
  pass.next_key = entries->next_key;
  pass.running = !pass.next_key.empty();
  if (pass.running) queue_.push_back(id);
  DOVETAIL_MARK_IF("reaper: the rest waits for another turn", budget_ == 0);
}

absl::Status Reaper::AskIfDue(Partition& partition, const std::string& key,
                              std::shared_ptr<const crdt::EventSet> backlog,
                              Now now) {
  const absl::StatusOr<ParsedExpiryKey> entry = ParseExpiryKey(key);
  if (entry.ok()) {
    if (busy_.contains(entry->object)) return absl::OkStatus();
    DOVETAIL_ASSIGN_OR_RETURN(
        const ObjectRows::Expiring here,
        partition.rows().objects().ExpiryOf(entry->object));
    if (here.due_ms() == entry->at_ms) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const bool awaits,
          partition.AwaitsRestore(entry->object,
                                  core_.ExpiryClockOf(partition.id())));
      if (awaits) return absl::OkStatus();
      busy_[entry->object] = {here.times, std::move(backlog)};
      ask_(Open({partition.id(), entry->object}), partition.id(), entry->object,
           now);
      return absl::OkStatus();
    }
    DOVETAIL_MARK("reaper: an entry that outlived its object");
  }
  core_.rows.DeleteOther(Family::kMeta, key);
  return absl::OkStatus();
}

void Reaper::OnTurnFailed(const FailedTurn& /*why*/) {
  for (auto& [id, pass] : passes_) pass.earliest_ms = 0;
}

RequestId Reaper::Open(Request request) {
  const RequestId id = RequestOf(RequestOwner::kReaper, next_request_++);
  open_.emplace(id, std::move(request));
  return id;
}

void Reaper::OnReplies(const std::vector<ClientReply>& replies) {
  for (const ClientReply& reply : replies) {
    auto found = open_.extract(reply.id);
    if (!found) continue;
    Request& request = found.mapped();
    if (request.removes) {
      busy_.erase(request.object);
      continue;
    }
    Answer answer{request.partition, std::move(request.object), std::nullopt};
    if (reply.body.ok())
      answer.expires_ms = std::get<ReadReply>(*reply.body).result.expires_ms;
    answers_.push_back(std::move(answer));
  }
}

void Reaper::OnAnswer(const Answer& answer, const Objects& pending, Now now) {
  DOVETAIL_CHECK(busy_.contains(answer.object));
  const Question asked = busy_.extract(answer.object).mapped();
  Partition& partition = core_.Get(answer.partition);
  if (!answer.expires_ms || !IsMine(partition) ||
      !partition.applied().Covers(*asked.backlog))
    return;
  if ((!pending.ok() || pending->contains(answer.object)) &&
      !DOVETAIL_MUTANT("reaper: does not wait for an intent"))
    return partition.Note(pending.status());
  // Both what a quorum holds and what is here, which is what is removed; of a
  // moment ago and of now.
  const uint64_t until_ms = UntilMs(answer.partition, now);
  const absl::StatusOr<ObjectRows::Expiring> here =
      partition.rows().objects().ExpiryOf(answer.object);
  if (!here.ok()) return partition.Note(here.status());
  if (here->times != asked.times || *answer.expires_ms > until_ms ||
      !crdt::HasExpired(here->due_ms(), until_ms)) {
    DOVETAIL_MARK("reaper: it expires later by now");
    return;
  }
  crdt::Operation removal;
  removal.object = answer.object;
  if (*answer.expires_ms != 0 && !here->is_cancelled() &&
      !here->is_abandoned()) {
    DOVETAIL_MARK("reaper: removes what has expired");
    ++core_.stats.expired_removed;
    removal.verb = crdt::Verb::kDelete;
  } else {
    DOVETAIL_MARK("reaper: removes a cancelled time");
    removal.verb = crdt::Verb::kPersist;
    // Only "never" overrides the time in a string's text, if there is one.
    if (here->visible > 0) crdt::MakeAbsolute(removal, now.wall_ms);
  }
  busy_.emplace(answer.object, asked);
  const RequestId id = Open({answer.partition, answer.object, true});
  remove_(id, answer.partition, std::move(removal), now);
}

void Reaper::OnTimers(Now now) {
  std::map<PartitionId, Objects> pending;
  for (const Answer& answer : std::exchange(answers_, {})) {
    const auto [its, is_new] = pending.try_emplace(answer.partition);
    if (is_new) its->second = pending_(answer.partition);
    OnAnswer(answer, its->second, now);
  }
  if (!queue_.empty() && now.steady >= next_turn_) Refill(now);
  while (CanRead()) ReadNext();
}

absl::Duration Reaper::next_deadline() const {
  if (!answers_.empty() || CanRead()) return absl::ZeroDuration();
  return queue_.empty() ? absl::InfiniteDuration() : next_turn_;
}

}  // namespace dovetail::replica
