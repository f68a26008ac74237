#include "src/edge/core/edge_core.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"
#include "crdt/check.h"
#include "replica/partition/default_ttl.h"

namespace dovetail::internal {
namespace {

// Whether it acts only on what the edge holds.
bool ActsOnHeld(const Mutation& one) {
  return !one.observed &&
         (!replica::CanBegin(one) || crdt::SetsExpiry(one.verb) ||
          one.verb == (one.target_type() == Type::kEnableFlag
                           ? crdt::Verb::kDisable
                           : crdt::Verb::kEnable));
}

}  // namespace

absl::Status EdgeCore::Open(ChangeSettings change,
                            const replica::DownloadOptions& download,
                            size_t narrow_entries_max) {
  const EdgeOptions& options = state_.options;
  replica::Mirror& mirror = state_.mirror.emplace(
      state_.storage,
      replica::MirrorOptions{
          .draw_writer =
              [this] { return state_.host.DrawWriter(state_.settings.who); },
          .partitions_guess = options.partitions,
          .pending_bytes_max = options.pending_bytes_max,
          .narrow_entries_max = narrow_entries_max});
  DOVETAIL_RETURN_IF_ERROR(mirror.Open());
  DOVETAIL_RETURN_IF_ERROR(state_.clock.emplace(state_.storage).Open());
  DOVETAIL_ASSIGN_OR_RETURN(state_.settings,
                            UpdateSettings(state_.storage, change,
                                           mirror.pending().counts().writes()));
  if (state_.settings.who.role == net::Role::kUser)
    mirror.schemas().set_user(state_.settings.who.name);
  replica::KnownCluster& cluster = mirror.cluster();
  if (options.accept_new_cluster ||
      (mirror.partitions() == 0 && !options.cluster.empty())) {
    cluster.BeginMove(options.cluster);
    state_.SaveCluster();
  }
  state_.uploader.emplace(
      mirror.pending(),
      replica::UploadOptions{.gateways = state_.settings.nodes.size()});
  state_.downloader.emplace(mirror, download);
  return absl::OkStatus();
}

void EdgeCore::Start() {
  uplink_.emplace(state_);
  state_.host.Post([this] { EachSecond(); });
}

void EdgeCore::Stop() {
  uplink_.reset();
  {
    const auto lock = state_.Lock();
    // Nobody is left to tell, and no write depends on it.
    state_.mirror->EndWriter().IgnoreError();
  }
  SyncDisk();
}

void EdgeCore::Wake() {
  state_.host.Post([this] { uplink_->Hurry(); });
}

void EdgeCore::EachSecond() {
  uplink_->Turn();
  const absl::Duration until = state_.SteadyNow() + absl::Milliseconds(100);
  while (uplink_->has_checked_clock() && SweepExpired() &&
         state_.SteadyNow() < until) {
  }
  SyncDisk();
  state_.host.After(absl::Seconds(1), [this] { EachSecond(); });
}

void EdgeCore::SyncDisk() {
  if (const auto lock = state_.Lock(); !std::exchange(state_.unsynced, false)) {
    return;
  }
  // After a failure the storage refuses every write with the same error.
  const absl::Status synced = state_.storage.Sync();
  const auto lock = state_.Lock();
  state_.disk_trouble.Update(synced);
}

Result EdgeCore::Execute(Operation operation, const CallOptions& options) {
  auto* const write = std::get_if<replica::WriteRequest>(&operation);
  const auto* const read = std::get_if<replica::ReadRequest>(&operation);
  if (write != nullptr ? write->id || write->session
                       : read->session || !read->only.empty()) {
    return absl::InvalidArgumentError(
        "an operation on an edge cannot specify an id, a session or nodes");
  }
  if (write != nullptr) {
    return Write({std::move(write->operations),
                  options.durability.value_or(state_.options.durability)});
  }
  replica::ReadReply reply;
  const auto lock = state_.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(reply.result,
                            state_.mirror->Read(read->spec, state_.TimeMs()));
  reply.receipt.held = state_.mirror->subscriptions().HeldOf(read->spec.object);
  return reply;
}

Result EdgeCore::Write(replica::LocalWrite write) {
  absl::Status status;
  while (status.ok() && !write.done) {
    const auto lock = state_.Lock();
    write.applies_default_ttl = !state_.clock->MayHaveStopped(state_.WallMs());
    status = state_.mirror->Step(write, state_.TimeMs());
    state_.unsynced = true;
    Held& held = write.reply.receipt.held;
    for (size_t i = 0; i < write.reply.not_observed.size(); ++i) {
      const Mutation& one = write.operations[i];
      // A TTL that comes with a value needs nothing else.
      if (!ActsOnHeld(one) || (i > 0 && one.verb == crdt::Verb::kExpireAt &&
                               !write.reply.not_observed[i]))
        continue;
      held = std::max(held, state_.mirror->subscriptions().HeldOf(one.object));
    }
    if (std::exchange(state_.wake_on_write, false)) {
      state_.host.Post([this] { uplink_->Turn(); });
    }
  }
  if (write.reply.deltas > 0 && state_.host.is_watched()) {
    std::set<ObjectId> told;
    for (size_t i = 0; i < write.operations.size(); ++i) {
      const ObjectId& object = write.operations[i].object;
      if (write.reply.not_observed[i] || !told.insert(object).second) continue;
      state_.host.OnChanged(object);
    }
  }
  if (!status.ok()) return status;
  return std::move(write.reply);
}

absl::StatusOr<uint64_t> EdgeCore::Discard(
    std::optional<replica::Discard::Key> only) {
  replica::Discard discard(*state_.mirror, *state_.uploader, *state_.downloader,
                           std::move(only));
  const absl::Cleanup wake = [this] { Wake(); };
  while (!discard.done()) {
    std::set<ObjectId> changed;
    {
      const auto lock = state_.Lock();
      state_.unsynced = true;
      DOVETAIL_RETURN_IF_ERROR(discard.Step(changed, state_.TimeMs()));
    }
    for (const ObjectId& object : changed) state_.host.OnChanged(object);
  }
  // Else a power failure could bring them back, and they might be sent.
  DOVETAIL_RETURN_IF_ERROR(state_.storage.Sync());
  return discard.writes();
}

absl::Status EdgeCore::FreeSpace() {
  auto lock = state_.Lock();
  while (!state_.mirror->subscriptions().left().empty()) {
    std::set<ObjectId> changed;
    DOVETAIL_RETURN_IF_ERROR(state_.downloader->SweepSome(changed));
    state_.unsynced = true;
    lock.unlock();
    for (const ObjectId& object : changed) state_.host.OnChanged(object);
    lock = state_.Lock();
  }
  lock.unlock();
  while (SweepExpired()) {
  }
  DOVETAIL_RETURN_IF_ERROR(lister_.FinishIndexes());
  return state_.host.CompactStorage();
}

bool EdgeCore::SweepExpired() {
  const auto lock = state_.Lock();
  const absl::StatusOr<bool> more =
      state_.mirror->SweepExpired(state_.TimeMs());
  if (!more.ok()) state_.NoteWritten(more.status());
  return more.value_or(false);
}

absl::Status EdgeCore::Subscribe(const replica::Subscription& keys) {
  const auto lock = state_.Lock();
  Wake();
  return state_.mirror->Subscribe(keys);
}

absl::Status EdgeCore::Unsubscribe(const replica::Subscription& keys) {
  auto lock = state_.Lock();
  DOVETAIL_RETURN_IF_ERROR(state_.mirror->Unsubscribe(keys));
  Wake();
  lock.unlock();
  return FreeSpace();
}

absl::Status EdgeCore::Evict(const replica::Subscription& keys) {
  auto lock = state_.Lock();
  DOVETAIL_RETURN_IF_ERROR(state_.mirror->subscriptions().Evict(keys));
  lock.unlock();
  return FreeSpace();
}

Held EdgeCore::Holds(absl::string_view bucket, absl::string_view prefix) {
  const auto lock = state_.Lock();
  return state_.mirror->subscriptions().HeldOf(bucket, prefix);
}

absl::StatusOr<uint64_t> EdgeCore::Dismiss(
    const std::optional<replica::LostEditLog::Key>& only) {
  const auto lock = state_.Lock();
  state_.unsynced = true;
  return state_.mirror->lost_edits().Dismiss(only);
}

void EdgeCore::CancelSyncs() {
  const auto lock = state_.Lock();
  state_.syncs_cancelled = true;
  state_.host.OnProgress();
}

}  // namespace dovetail::internal
