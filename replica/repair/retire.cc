#include "replica/repair/retire.h"

#include <algorithm>

#include "crdt/hooks.h"
#include "replica/shard/request_owner.h"

namespace dovetail::replica {
namespace {

// When the next delta is made while there is more: 10,000 rows a second.
constexpr absl::Duration kNextDeltaAfter = absl::Milliseconds(100);

}  // namespace

bool ResetRows::Add(std::string row, absl::Duration since) {
  const auto [it, inserted] = rows_.insert(std::move(row));
  if (inserted) waiting_.emplace_back(since, it);
  return inserted;
}

std::vector<std::string> ResetRows::TakeUntil(absl::Duration until,
                                              size_t max) {
  std::vector<std::string> rows;
  while (AnyUntil(until) && rows.size() < max) {
    rows.push_back(std::move(rows_.extract(waiting_.front().second).value()));
    waiting_.pop_front();
  }
  return rows;
}

bool Retirer::HasAll(const Partition& partition) const {
  const PartitionId id = partition.id();
  return core_.IsOwner(id) &&
         core_.quorum.StandingOf(id) == Standing::kComplete &&
         !partition.repair().lacks_rows();
}

void Retirer::Round(Now now) {
  rolls_.Round();
  CollectRows(now);
  CallRolls(now);
  Turn(now);
}

void Retirer::OnTimers(Now now) {
  if (now.steady >= next_turn_) Turn(now);
}

size_t Retirer::RowCount() const {
  size_t rows = 0;
  for (const auto& [partition, known] : known_) rows += known.rows();
  return rows;
}

void Retirer::CollectRows(Now now) {
  size_t rows = RowCount();
  for (const auto& partition : core_.partitions) {
    for (std::string& row :
         std::exchange(partition->entries().reset_rows, {})) {
      if (rows >= kRetireRowsMax) {
        DOVETAIL_MARK("retire: more rows than are kept in mind");
        break;
      }
      Known& known = known_[partition->id()];
      if (known.noted.Add(std::move(row), now.steady)) ++rows;
    }
  }
}

void Retirer::CallRolls(Now now) {
  for (const auto& partition : core_.partitions) {
    const auto it = known_.find(partition->id());
    const bool kept = it != known_.end() && !it->second.kept.empty();
    // A node that is alone knows at once, so that nothing has to be kept.
    if (!kept && (!rolls_.IsAlone() || !partition->entries().over.empty() ||
                  partition->empty())) {
      continue;
    }
    if (!HasAll(*partition)) continue;
    Known& known = known_[partition->id()];
    if (!core_.quorum.IsFirstOwner(partition->id()) && !known.left_by_others) {
      if (now.steady < known.kept_since + kOthersRetireIn) continue;
      known.left_by_others = true;
      LookAgain(known, now.steady);
      continue;
    }
    if (rolls_.Call(*partition)) OnRollCalled(known, now.steady);
  }
}

void Retirer::OnAnswer(NodeId from, PartitionId partition,
                       const RollAnswer& answer, Now now) {
  if (rolls_.OnAnswer(from, partition, answer)) {
    OnRollCalled(known_[partition], now.steady);
  }
}

void Retirer::OnRollCalled(Known& known, absl::Duration now) {
  known.left_by_others = false;
  LookAgain(known, now);
}

void Retirer::LookAgain(Known& known, absl::Duration now) {
  for (const std::string& row : std::exchange(known.kept, {})) {
    known.noted.Add(row, now);
  }
}

bool Retirer::IsDue(const Known& known, absl::Duration now) const {
  return known.noted.AnyUntil(now - kRetireAfter) ||
         known.of_living.AnyUntil(now - kOthersRetireIn);
}

void Retirer::Turn(Now now) {
  next_turn_ = absl::InfiniteDuration();
  const size_t count = core_.partitions.size();
  const size_t first = next_partition_;
  bool done = false;
  for (size_t i = 0; i < count; ++i) {
    const size_t place = (first + i) % count;
    Partition& partition = *core_.partitions[place];
    const auto known = known_.find(partition.id());
    if (known == known_.end() || !IsDue(known->second, now.steady) ||
        !partition.state().May(Use::kRead) ||
        !partition.state().May(Use::kMint)) {
      continue;
    }
    if (!done) {
      done = true;
      next_partition_ = place + 1;
      RetireSome(partition, known->second, now.steady);
      if (!IsDue(known->second, now.steady)) continue;
    }
    DOVETAIL_MARK("retire: the rest waits for another turn");
    next_turn_ = now.steady + kNextDeltaAfter;
    return;
  }
}

void Retirer::RetireSome(Partition& partition, Known& known,
                         absl::Duration now) {
  const bool second_look = !known.noted.AnyUntil(now - kRetireAfter);
  ResetRows& from = second_look ? known.of_living : known.noted;
  const absl::Duration until =
      now - (second_look ? kOthersRetireIn : kRetireAfter);
  std::vector<std::string> rows = from.TakeUntil(until, kRetireRowsAtOnce);
  absl::StatusOr<Retired> retired = partition.Retire(rows);
  if (!retired.ok()) {
    ++core_.stats.corruptions;
    return partition.Note(retired.status());
  }
  for (size_t i = retired->rows; i < rows.size(); ++i) {
    from.Add(std::move(rows[i]), until);
  }
  if (HasAll(partition)) {
    for (KeptRow& row : retired->kept) {
      Keep(partition, known, std::move(row), second_look, now);
    }
  }
  if (retired->minted) Publish(partition, *retired->minted);
}

void Retirer::Keep(const Partition& partition, Known& known, KeptRow row,
                   bool second_look, absl::Duration now) {
  bool unknown = false;
  bool living = false;
  for (const crdt::ActorId writer : row.writers) {
    const bool lives = rolls_.IsAlive(writer);
    living |= lives;
    unknown |= !lives && !rolls_.IsStranger(partition.id(), writer);
  }
  if (unknown) {
    if (known.kept.empty()) known.kept_since = now;
    known.kept.insert(std::move(row.row));
  } else if (living && !second_look) {
    // If it ends before it has retired it, somebody else has to.
    known.of_living.Add(std::move(row.row), now);
  }
}

void Retirer::Publish(const Partition& partition,
                      const MutateOutcome::Minted& minted) {
  const PartitionId id = partition.id();
  core_.touched.push_back(id);
  ++core_.stats.deltas_applied;
  DOVETAIL_TELL("write: ran",
                static_cast<uint64_t>(RequestOf(RequestOwner::kReaper, 0)),
                Index(id), crdt::ActorBits(minted.events.actor),
                minted.events.first, minted.events.count, 0);
  // Whoever misses it gets it by the next sync.
  for (const NodeId owner : core_.OwnersAndBefore(id)) {
    if (!core_.peers.IsUp(owner)) continue;
    core_.Send(owner, id, Replicate{minted.delta, false});
  }
}

}  // namespace dovetail::replica
