#include "replica/edge/uploader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "crdt/check.h"
#include "replica/edge/overlay.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

using State = PendingWrite::State;

}  // namespace

RequestOptions Uploader::OptionsFor(Goal goal) {
  const bool to_majority = goal != Goal::kOne;
  RequestOptions options;
  options.write = goal == Goal::kMajority ? Level::Quorum()
                  : goal == Goal::kRegion ? Level::LocalQuorum()
                                          : Level::One();
  options.quorums = to_majority ? Quorums::kStrict : Quorums::kDefault;
  options.durability = to_majority ? Durability::kFsync : Durability::kWal;
  // A bucket's own may be meant for single writes without an fsync.
  options.timeout = absl::Seconds(5);
  return options;
}

Uploader::Uploader(PendingLog& log, const UploadOptions& options)
    : log_(log), options_(options), pause_(options.pause_min) {}

void Uploader::OnConnected(uint32_t partitions, absl::Duration now) {
  partitions_ = partitions;
  for (const auto& [id, flight] : flights_) {
    refused_from_ = std::min(refused_from_, flight.writes.front().place);
  }
  flights_.clear();
  BeginPass(now);
}

Uploader::Try Uploader::TryAll() {
  refused_at_ = -absl::InfiniteDuration();
  pause_ = options_.pause_min;
  wanted_ = pass_.number + 1;
  return {wanted_, log_.end()};
}

// The log decides: since that pass settled, a later one may have lifted a
// refusal, and not yet have sent what stayed behind it.
absl::StatusOr<Uploader::Outcome> Uploader::OutcomeOf(const Try& all) {
  if (settled_ < all.pass) return Outcome();
  Outcome outcome = absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(log_.Scan(0, [&](LoggedWrite&& oldest) {
    if (oldest.place >= all.end) return false;
    if (oldest.write.state == State::kLastWord) return true;
    outcome.reset();
    if (oldest.write.state == State::kRefused) outcome = oldest.write.refusal;
    return false;
  }));
  return outcome;
}

// --- Passes ---

bool Uploader::IsPassDue(absl::Duration now) const {
  if (pass_.halted) return now >= pass_at_;
  return pass_.cursor >= pass_.end && now >= std::min(pass_at_, refused_at_);
}

bool Uploader::MayRead(absl::Duration now) const {
  return !pass_.halted && pass_.cursor < log_.end() &&
         flights_.size() < options_.calls_max && !IsPassDue(now);
}

absl::Duration Uploader::NextTurn(absl::Duration now) const {
  if (MayRead(now)) return now;
  if (!flights_.empty()) {
    return flights_.rbegin()->second.sent ? absl::InfiniteDuration() : now;
  }
  return pass_.halted ? pass_at_ : std::min(pass_at_, refused_at_);
}

bool Uploader::WantsOtherGateway(absl::Duration now) const {
  return pass_.blames_gateway && flights_.empty() && IsPassDue(now);
}

bool Uploader::HasWork(absl::Duration now) const {
  return settled_ < wanted_ || !flights_.empty() || NextTurn(now) <= now;
}

void Uploader::BeginPass(absl::Duration now) {
  if (pass_.sent_remedy) refused_from_ = 0;
  if (pass_.met_limit) {
    refused_from_ = 0;
    ++gateways_at_limit_;
  }
  if (now >= refused_at_) {
    refused_from_ = 0;
    refused_at_ = absl::InfiniteDuration();
    gateways_at_limit_ = 0;
  }
  if (pass_.unfinished) pause_ = std::min(2 * pause_, options_.pause_max);
  const uint64_t number = pass_.number + 1;
  pass_ = Pass();
  order_.BeginPass();
  pass_.number = number;
  pass_.end = log_.end();
  pass_at_ = absl::InfiniteDuration();
  call_bytes_ = options_.call_bytes_min;
}

void Uploader::ComeAgain(absl::Duration at) {
  pass_.unfinished = true;
  if (!pass_.halted) pass_at_ = std::min(pass_at_, at);
}

void Uploader::NoteTrouble(const absl::Status& status, absl::Duration now) {
  if (status.ok()) return;
  trouble_ = status;
  ComeAgain(now + pause_);
}

void Uploader::Settle() {
  if (pass_.unfinished || pass_.cursor < pass_.end) return;
  for (const auto& [id, flight] : flights_) {
    if (flight.writes.front().place < pass_.end) return;
  }
  settled_ = pass_.number;
  pause_ = options_.pause_min;
  trouble_ = absl::OkStatus();
}

// --- Calls ---

absl::StatusOr<std::vector<UploadCall>> Uploader::Next(absl::Duration now) {
  if (flights_.empty() && IsPassDue(now)) BeginPass(now);
  if (MayRead(now)) DOVETAIL_RETURN_IF_ERROR(Read(now));
  Settle();
  std::vector<UploadCall> calls;
  for (auto& [id, flight] : flights_) {
    if (std::exchange(flight.sent, true)) continue;
    UploadCall& call = calls.emplace_back();
    call.id = id;
    call.secret = flight.writes.front().write.secret;
    call.options = OptionsFor(flight.goal);
    for (const Upload& logged : flight.writes) {
      call.writes.push_back({logged.write.operations, logged.write.id});
      if (logged.write.state != State::kLastWord) {
        call.writes.back().offline = log_.OfflineInfoOf(logged);
        call.writes.back().offline->predecessors = logged.predecessors;
      }
      call.bytes += BytesInCall(logged.write, logged.bytes);
    }
  }
  return calls;
}

// Looks at as much as one call takes, however little of it is to be sent.
absl::Status Uploader::Read(absl::Duration now) {
  ByGoal uploads;
  std::optional<crdt::ActorId> actor;
  size_t operations = 0;
  size_t bytes = 0;
  uint64_t until = log_.end();
  DOVETAIL_RETURN_IF_ERROR(log_.Scan(pass_.cursor, [&](LoggedWrite&& logged) {
    const PendingWrite& write = logged.write;
    operations += write.operations.size();
    bytes += BytesInCall(write, logged.bytes);
    if (actor && (actor != write.id.first.actor || bytes > call_bytes_ ||
                  operations > options_.call_operations_max)) {
      until = logged.place;
      return false;
    }
    actor = write.id.first.actor;
    if (write.state == State::kLastWord) {
      uploads[Goal::kOne].push_back({std::move(logged)});
      return true;
    }
    const bool refused = write.state == State::kRefused;
    using Role = UploadOrder::Role;
    Role role =
        refused || pass_.refusals.Blocks(write) ? Role::kParked : Role::kSent;
    if (order_.MustWait(write, pass_.refusals.IsRemedy(write)))
      role = Role::kWaiting;
    std::vector<crdt::Dot> predecessors = order_.Add(write, role, now);
    if (role != Role::kSent) {
      Park(write, now);
      if (!refused || logged.place < refused_from_) return true;
    }
    Add({std::move(logged), std::move(predecessors)}, uploads);
    return true;
  }));
  pass_.cursor = until;
  Launch(std::move(uploads));
  return absl::OkStatus();
}

void Uploader::Add(Upload upload, ByGoal& uploads) const {
  const auto lowered = pass_.lowered.find(PartitionOfWrite(upload.write));
  const Goal goal =
      lowered == pass_.lowered.end() ? Goal::kMajority : lowered->second;
  const State state = upload.write.state;
  if ((state == State::kRegional && goal >= Goal::kRegion) ||
      (state == State::kTaken && goal == Goal::kOne))
    return;
  uploads[goal].push_back(std::move(upload));
}

void Uploader::Launch(ByGoal uploads) {
  for (auto& [goal, writes] : uploads)
    flights_[next_call_++] = {goal, false, std::move(writes)};
}

void Uploader::Park(const PendingWrite& write, absl::Duration now) {
  pass_.refusals.Add(write);
  refused_at_ = std::min(refused_at_, now + options_.refused_pause);
}

PartitionId Uploader::PartitionOfWrite(const PendingWrite& write) const {
  const crdt::ObjectId& object = write.operations.front().object;
  return PartitionOf(object.bucket, object.key, partitions_);
}

// --- Answers ---

void Uploader::OnDiscarded(uint64_t place) {
  // For the writes that have waited for it.
  if (!pass_.halted) pass_at_ = -absl::InfiniteDuration();
  for (auto& [id, flight] : flights_) {
    if (flight.writes.front().place <= place &&
        place <= flight.writes.back().place) {
      flight.discarded.insert(place);
    }
  }
}

const LoggedWrite* Uploader::FindSent(uint64_t call, size_t index) const {
  const Flight& flight = flights_.at(call);
  const LoggedWrite& logged = flight.writes.at(index);
  return flight.discarded.contains(logged.place) ? nullptr : &logged;
}

void Uploader::OnAnswer(uint64_t call, absl::Span<const absl::Status> results,
                        absl::Duration now) {
  auto found = flights_.extract(call);
  DOVETAIL_CHECK(!found.empty());
  Flight& flight = found.mapped();
  DOVETAIL_CHECK(flight.writes.size() == results.size());
  call_bytes_ = std::min(2 * call_bytes_, options_.call_bytes_max);
  refused_from_ = std::max(refused_from_, flight.writes.back().place + 1);
  std::vector<LoggedWrite> safe;
  ByGoal retries;
  for (size_t i = 0; i < results.size(); ++i) {
    Upload& logged = flight.writes[i];
    if (flight.discarded.contains(logged.place)) continue;
    if (results[i].ok()) NoteArrived(logged.write, now);
    if (logged.write.state == State::kLastWord &&
        (results[i].ok() || IsRefusedWrite(results[i]))) {
      safe.push_back(std::move(logged));
    } else if (!results[i].ok()) {
      if (OnFailed(flight.goal, logged, results[i], now))
        Add(std::move(logged), retries);
    } else if (flight.goal == Goal::kMajority) {
      // For those that have stayed behind it.
      if (logged.write.state == State::kRefused) ComeAgain(now + pause_);
      if (pass_.refusals.IsRemedy(logged.write)) {
        pass_.sent_remedy = true;
        ComeAgain(now);
      }
      order_.OnSafe(logged.write, now);
      safe.push_back(std::move(logged));
    } else {
      const State state =
          flight.goal == Goal::kRegion ? State::kRegional : State::kTaken;
      NoteTrouble(log_.SetState(logged, state, {}), now);
    }
  }
  const absl::Status removed = log_.Remove(safe);
  if (removed.ok()) writes_made_safe_ += safe.size();
  NoteTrouble(removed, now);
  Launch(std::move(retries));
  Settle();
}

void Uploader::NoteArrived(const PendingWrite& write, absl::Duration now) {
  if (write.state == State::kLastWord) return;
  const absl::StatusOr<crdt::Delta> delta = DeltaOf(write);
  if (!delta.ok()) return NoteTrouble(delta.status(), now);
  arrived_[PartitionOfWrite(write)].InsertRun(delta->events);
}

std::vector<SessionToken> Uploader::Arrived() const {
  std::vector<SessionToken> tokens;
  for (const auto& [partition, events] : arrived_) {
    tokens.push_back({partitions_, partition, events, {}});
  }
  return tokens;
}

bool Uploader::HavePredecessorsArrived(const Upload& upload) const {
  const auto events = arrived_.find(PartitionOfWrite(upload.write));
  return std::ranges::all_of(upload.predecessors, [&](crdt::Dot dot) {
    return events != arrived_.end() && events->second.Contains(dot);
  });
}

bool Uploader::OnFailed(Goal goal, Upload& logged, const absl::Status& why,
                        absl::Duration now) {
  // The node's region may have no replicas, which is no fault of the write.
  if (IsRefusedWrite(why) && goal != Goal::kRegion) {
    // Progress: the next pass gets beyond it.
    if (logged.write.state != State::kRefused) pause_ = options_.pause_min;
    NoteTrouble(log_.SetState(logged, State::kRefused, why), now);
    Park(logged.write, now);
    // The full disk of one node has the same code as the limit of a bucket.
    if (absl::IsResourceExhausted(why) &&
        gateways_at_limit_ + 1 < options_.gateways) {
      pass_.met_limit = pass_.blames_gateway = true;
      NoteTrouble(why, now);
    }
    return false;
  }
  if (logged.write.state == State::kRefused) {
    NoteTrouble(log_.SetState(logged, State::kWaiting, {}), now);
  }
  if (absl::IsFailedPrecondition(why) && !HavePredecessorsArrived(logged)) {
    ComeAgain(now + pause_);  // the predecessor's error tells the cause
    return false;
  }
  NoteTrouble(why, now);
  const std::optional<absl::Duration> wait = RetryAfterOf(why);
  if (wait && absl::IsResourceExhausted(why)) {
    pass_.halted = true;
    pass_at_ = now + *wait;
    pause_ = options_.pause_min;
    return false;
  }
  pass_.blames_gateway = true;
  Goal& lowered = pass_.lowered[PartitionOfWrite(logged.write)];
  lowered =
      std::max(lowered, goal == Goal::kMajority && has_regions_ ? Goal::kRegion
                                                                : Goal::kOne);
  return goal != Goal::kOne;
}

}  // namespace dovetail::replica
