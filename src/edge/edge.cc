#include "src/edge/edge.h"

#include <unistd.h>

#include <algorithm>
#include <future>
#include <map>
#include <set>
#include <thread>
#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/new_position.h"
#include "net/tls/session_owner.h"
#include "replica/edge/discard.h"
#include "replica/partition/default_ttl.h"
#include "src/client/answers.h"
#include "src/client/saved_session.h"
#include "src/edge/edge_queries.h"
#include "src/edge/edge_state.h"
#include "src/edge/pending_lists.h"
#include "src/edge/sync_errors.h"
#include "src/edge/sync_wait.h"
#include "src/edge/uplink.h"

namespace dovetail {
namespace {

using internal::FirstRefusal;
using internal::SyncWait;
using internal::TakeLosses;
using internal::TimedOut;

replica::EdgeWriter DrawWriter(const net::IdentityName& who) {
  std::string secret(net::kSessionSecretBytes, '\0');
  // It waits until a device that has just booted has gathered chance.
  DOVETAIL_CHECK(getentropy(secret.data(), secret.size()) == 0);
  return {net::SessionOf(who, secret), secret};
}

std::vector<EdgeSubscription> ListOf(const replica::Subscriptions& book) {
  using State = replica::Subscriptions::State;
  std::vector<EdgeSubscription> list;
  for (const auto& [one, entry] : book.all()) {
    const bool refused = entry.state == State::kRefused;
    list.push_back(
        {one.bucket, one.prefix,
         refused ? Held::kNotHeld : book.HeldOf(one.bucket, one.prefix),
         refused ? absl::PermissionDeniedError(entry.refusal)
                 : absl::OkStatus()});
  }
  return list;
}

// Whether it acts only on what the edge holds.
bool ActsOnHeld(const Mutation& one) {
  return !one.observed &&
         (!replica::CanBegin(one) || crdt::SetsExpiry(one.verb) ||
          one.verb == (one.target_type() == Type::kEnableFlag
                           ? crdt::Verb::kDisable
                           : crdt::Verb::kEnable));
}

}  // namespace

class Edge::Impl final : public internal::Submitter {
 public:
  ~Impl() override {
    if (!thread_.joinable()) return;
    loop_->Stop();
    stop_returned_.set_value();
    thread_.join();
  }
  absl::Status Open(const std::string& directory, const EdgeOptions& options);

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    done(Execute(std::move(operation), options));
  }
  // A call has run when Submit returns, on any thread.
  void CheckMayBlock() const override {}
  internal::EdgeLister& lister() override { return lister_; }

  Result Execute(Operation operation, const CallOptions& options);
  absl::StatusOr<uint64_t> Discard(std::optional<replica::Discard::Key> only);
  absl::Status Sync(Edge& edge, absl::Duration timeout, SyncWait::Timeout kind);
  // Drops the rows that have expired, or that were unsubscribed or evicted.
  absl::Status FreeSpace();
  SyncWait Wait(absl::Duration timeout, SyncWait::Timeout kind) {
    return {state, [this] { Wake(); }, timeout, kind};
  }
  void Wake() {
    loop_->Post([this] { uplink_->Hurry(); });
  }

  internal::EdgeState state;
  bool disk_lost_writes = false;

 private:
  Result Write(replica::LocalWrite write);
  // One step; returns whether there is more.
  bool SweepExpired();
  // On the thread of the edge.
  void Run(std::promise<void> running);
  void EachSecond();
  void SyncDisk();

  internal::EdgeLister lister_{state};
  std::thread thread_;
  std::promise<void> stop_returned_;  // the loop must outlive its Stop()
  net::EventLoop* loop_ = nullptr;
  internal::Uplink* uplink_ = nullptr;
};

absl::Status Edge::Impl::Open(const std::string& directory,
                              const EdgeOptions& options) {
  state.options = options;
  DOVETAIL_ASSIGN_OR_RETURN(state.storage,
                            internal::OpenEdgeDirectory(directory, options));
  disk_lost_writes = state.storage->lost_synced_writes();
  state.disk_trouble = state.storage->MergeSmallFiles();
  replica::Mirror& mirror = state.mirror.emplace(
      *state.storage,
      replica::MirrorOptions{[this] { return DrawWriter(state.settings.who); },
                             options.partitions, options.pending_bytes_max});
  DOVETAIL_RETURN_IF_ERROR(mirror.Open());
  DOVETAIL_RETURN_IF_ERROR(state.clock.emplace(*state.storage).Open());
  DOVETAIL_ASSIGN_OR_RETURN(
      state.settings,
      internal::UpdateSettings(*state.storage, options,
                               mirror.pending().counts().writes()));
  replica::KnownCluster& cluster = mirror.cluster();
  if (options.accept_new_cluster ||
      (mirror.partitions() == 0 && !options.cluster.empty())) {
    cluster.name = options.cluster;
    cluster.origin.clear();
    state.SaveCluster();
  }
  state.uploader.emplace(
      mirror.pending(),
      replica::UploadOptions{.gateways = state.settings.nodes.size()});
  state.downloader.emplace(mirror, replica::DownloadOptions());
  std::promise<void> running;
  const std::future<void> runs = running.get_future();
  thread_ = std::thread(&Impl::Run, this, std::move(running));
  runs.wait();
  return absl::OkStatus();
}

void Edge::Impl::Run(std::promise<void> running) {
  net::EventLoop loop;
  internal::Uplink uplink(loop, state);
  const std::future<void> stop_returned = stop_returned_.get_future();
  loop_ = &loop;
  uplink_ = &uplink;
  running.set_value();
  EachSecond();
  loop.Run();
  {
    const auto lock = state.Lock();
    // Nobody is left to tell, and no write depends on it.
    state.mirror->EndWriter().IgnoreError();
  }
  SyncDisk();
  stop_returned.wait();
}

void Edge::Impl::EachSecond() {
  uplink_->Turn();
  const absl::Duration until = net::SteadyNow() + absl::Milliseconds(100);
  while (uplink_->has_checked_clock() && SweepExpired() &&
         net::SteadyNow() < until) {
  }
  SyncDisk();
  loop_->After(absl::Seconds(1), [this] { EachSecond(); });
}

void Edge::Impl::SyncDisk() {
  if (const auto lock = state.Lock(); !std::exchange(state.unsynced, false)) {
    return;
  }
  // After a failure the storage refuses every write with the same error.
  const absl::Status synced = state.storage->Sync();
  const auto lock = state.Lock();
  state.disk_trouble.Update(synced);
}

Result Edge::Impl::Execute(Operation operation, const CallOptions& options) {
  auto* const write = std::get_if<replica::WriteRequest>(&operation);
  const auto* const read = std::get_if<replica::ReadRequest>(&operation);
  if (write != nullptr ? write->id || write->session
                       : read->session || !read->only.empty()) {
    return absl::InvalidArgumentError(
        "an operation on an edge cannot specify an id, a session or nodes");
  }
  if (write != nullptr) {
    for (Mutation& one : write->operations) net::SeedPositions(one, source());
    return Write({std::move(write->operations),
                  options.durability.value_or(state.options.durability)});
  }
  replica::ReadReply reply;
  const auto lock = state.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(reply.result,
                            state.mirror->Read(read->spec, state.TimeMs()));
  reply.receipt.held = state.mirror->subscriptions().HeldOf(read->spec.object);
  return reply;
}

Result Edge::Impl::Write(replica::LocalWrite write) {
  absl::Status status;
  while (status.ok() && !write.done) {
    const auto lock = state.Lock();
    write.applies_default_ttl = !state.clock->MayHaveStopped(net::WallMs());
    status = state.mirror->Step(write, state.TimeMs());
    state.unsynced = true;
    Held& held = write.reply.receipt.held;
    for (size_t i = 0; i < write.reply.not_observed.size(); ++i) {
      const Mutation& one = write.operations[i];
      // A TTL that comes with a value needs nothing else.
      if (!ActsOnHeld(one) || (i > 0 && one.verb == crdt::Verb::kExpireAt &&
                               !write.reply.not_observed[i]))
        continue;
      held = std::max(held, state.mirror->subscriptions().HeldOf(one.object));
    }
    if (std::exchange(state.wake_on_write, false)) {
      loop_->Post([this] { uplink_->Turn(); });
    }
  }
  if (write.reply.deltas > 0 && state.watchers.any()) {
    std::set<ObjectId> told;
    for (size_t i = 0; i < write.operations.size(); ++i) {
      const ObjectId& object = write.operations[i].object;
      if (write.reply.not_observed[i] || !told.insert(object).second) continue;
      state.watchers.Tell(object);
    }
  }
  if (!status.ok()) return status;
  return std::move(write.reply);
}

absl::StatusOr<uint64_t> Edge::Impl::Discard(
    std::optional<replica::Discard::Key> only) {
  replica::Discard discard(*state.mirror, *state.uploader, *state.downloader,
                           std::move(only));
  const absl::Cleanup wake = [this] { Wake(); };
  while (!discard.done()) {
    std::set<ObjectId> changed;
    {
      const auto lock = state.Lock();
      state.unsynced = true;
      DOVETAIL_RETURN_IF_ERROR(discard.Step(changed, state.TimeMs()));
    }
    for (const ObjectId& object : changed) state.watchers.Tell(object);
  }
  // Else a power failure could bring them back, and they might be sent.
  DOVETAIL_RETURN_IF_ERROR(state.storage->Sync());
  return discard.writes();
}

absl::Status Edge::Impl::FreeSpace() {
  auto lock = state.Lock();
  while (!state.mirror->subscriptions().left().empty()) {
    std::set<ObjectId> changed;
    DOVETAIL_RETURN_IF_ERROR(state.downloader->SweepSome(changed));
    state.unsynced = true;
    lock.unlock();
    for (const ObjectId& object : changed) state.watchers.Tell(object);
    lock = state.Lock();
  }
  lock.unlock();
  while (SweepExpired()) {
  }
  DOVETAIL_RETURN_IF_ERROR(lister_.FinishIndexes());
  return state.storage->MergeSmallFiles();
}

bool Edge::Impl::SweepExpired() {
  const auto lock = state.Lock();
  const absl::StatusOr<bool> more = state.mirror->SweepExpired(state.TimeMs());
  if (!more.ok()) state.NoteWritten(more.status());
  return more.value_or(false);
}

// --- Edge ---

absl::Status Edge::Wipe(const std::string& directory, bool force) {
  if (!force) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const auto edge,
        Open(directory, {.create = false, .sync_by_itself = false}));
    if (const uint64_t pending = edge->Status().pending(); pending > 0) {
      return absl::FailedPreconditionError(absl::StrCat(
          pending,
          " pending write(s) would be lost; sync first, or force the wipe"));
    }
    if (const uint64_t lost = edge->Status().lost_edits; lost > 0) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the edge has the only copy of ", lost,
          " lost edit(s); review and dismiss them, or force the wipe"));
    }
  }
  return internal::WipeEdgeDirectory(directory);
}

absl::StatusOr<std::unique_ptr<Edge>> Edge::Open(const std::string& directory,
                                                 const EdgeOptions& options) {
  auto impl = std::make_unique<Impl>();
  DOVETAIL_RETURN_IF_ERROR(impl->Open(directory, options));
  return std::unique_ptr<Edge>(new Edge(std::move(impl)));
}

Edge::Edge(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Edge::~Edge() = default;

Bucket Edge::bucket(absl::string_view name) {
  return Bucket(internal::PlaceOfBucket(*impl_, name));
}

AsyncBucket Edge::async_bucket(absl::string_view name) {
  return AsyncBucket(internal::PlaceOfBucket(*impl_, name));
}

absl::StatusOr<BatchWritten> Edge::Run(const Batch& batch,
                                       const WriteOptions& options) {
  return internal::RunBatch(*impl_, batch, options).get();
}

absl::StatusOr<Listing> Edge::List(absl::string_view bucket,
                                   absl::string_view prefix,
                                   const std::optional<ObjectId>& after,
                                   uint32_t limit) {
  return internal::ListNow(
      impl_->lister(), {std::string(bucket), std::string(prefix), after, limit},
      {});
}

Result Edge::Execute(Operation operation, const CallOptions& options) {
  return impl_->Execute(std::move(operation), options);
}

absl::Status Edge::Subscribe(absl::string_view bucket,
                             absl::string_view prefix) {
  const auto lock = impl_->state.Lock();
  impl_->Wake();
  return impl_->state.mirror->Subscribe(
      {std::string(bucket), std::string(prefix)});
}

absl::Status Edge::Unsubscribe(absl::string_view bucket,
                               absl::string_view prefix) {
  internal::EdgeState& state = impl_->state;
  auto lock = state.Lock();
  DOVETAIL_RETURN_IF_ERROR(
      state.mirror->Unsubscribe({std::string(bucket), std::string(prefix)}));
  impl_->Wake();
  lock.unlock();
  return impl_->FreeSpace();
}

absl::Status Edge::Evict(absl::string_view bucket, absl::string_view prefix) {
  auto lock = impl_->state.Lock();
  DOVETAIL_RETURN_IF_ERROR(impl_->state.mirror->subscriptions().Evict(
      {std::string(bucket), std::string(prefix)}));
  lock.unlock();
  return impl_->FreeSpace();
}

Held Edge::Holds(absl::string_view bucket, absl::string_view prefix) {
  const auto lock = impl_->state.Lock();
  return impl_->state.mirror->subscriptions().HeldOf(bucket, prefix);
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed) {
  return Watch(bucket, prefix, std::move(changed), [] {});
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed,
                          std::function<void()> downloaded) {
  return WatchId{
      impl_->state.watchers.Add({std::string(bucket), std::string(prefix),
                                 std::move(changed), std::move(downloaded)})};
}

void Edge::Unwatch(WatchId id) {
  impl_->state.watchers.Remove(static_cast<uint64_t>(id));
}

absl::StatusOr<std::unique_ptr<LiveQuery>> Edge::Live(
    absl::string_view bucket, const DocumentQuery& query,
    OnLiveResult changed) {
  return internal::StartLiveQuery(*this, impl_->state.watchers, bucket, query,
                                  std::move(changed));
}

absl::Status Edge::Flush() { return impl_->state.storage->Sync(); }

absl::Status Edge::SyncNow(absl::Duration timeout) {
  return impl_->Sync(*this, timeout, SyncWait::Timeout::kTotal);
}

absl::Status Edge::SyncUntilStalled(absl::Duration timeout) {
  return impl_->Sync(*this, timeout, SyncWait::Timeout::kWithoutProgress);
}

absl::Status Edge::Impl::Sync(Edge& edge, absl::Duration timeout,
                              SyncWait::Timeout kind) {
  DOVETAIL_ASSIGN_OR_RETURN(const SyncWait::Synced synced,
                            Wait(timeout, kind).Sync());
  const EdgeStatus status = edge.Status();
  std::string left = absl::StrCat(
      status.pending(), status.pending() == 1 ? " write is" : " writes are",
      " pending");
  if (status.regional > 0)
    absl::StrAppend(&left, " (", status.regional, " on a regional majority)");
  if (synced.up && !synced.up->ok()) {
    const auto lock = state.Lock();
    if (const auto late = TakeLosses(*state.mirror); !late.ok()) {
      left = absl::StrCat(late.message(), "; ", left);
      state.SaveCluster();
    }
    return absl::FailedPreconditionError(
        absl::StrCat(left, ", ", status.refused,
                     " refused; the oldest: ", synced.up->message()));
  }
  if (synced.down) {
    const absl::Status freed = FreeSpace();
    const auto lock = state.Lock();
    state.NoteWritten(freed);
    replica::KnownCluster& cluster = state.mirror->cluster();
    if (!state.node_isolated) cluster.last_sync_ms = state.TimeMs();
    absl::Status outcome = TakeLosses(*state.mirror);
    state.SaveCluster();
    outcome.Update(FirstRefusal(status.subscriptions));
    return outcome;
  }
  if (!status.subscriptions.empty() && (synced.up || status.pending() == 0)) {
    left = status.partitions_behind == 0
               ? "the subscriptions are not up to date"
               : absl::StrCat(status.partitions_behind, " of ",
                              status.partitions, " partitions are behind");
  }
  return TimedOut(left, timeout, status);
}

absl::Status Edge::CatchUp(absl::string_view session, absl::Duration timeout) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto tokens,
                            internal::ReadSavedSession(session));
  DOVETAIL_ASSIGN_OR_RETURN(
      const bool fetched,
      impl_->Wait(timeout, SyncWait::Timeout::kTotal).CatchUp(tokens));
  const EdgeStatus status = Status();
  if (fetched) return FirstRefusal(status.subscriptions);
  return TimedOut("writes that the session has seen are missing", timeout,
                  status);
}

void Edge::CancelSyncs() {
  const auto lock = impl_->state.Lock();
  impl_->state.syncs_cancelled = true;
  impl_->state.progressed.notify_all();
}

absl::StatusOr<std::string> Edge::AddToSession(absl::string_view session) {
  std::map<replica::PartitionId, replica::SessionToken> tokens;
  if (!session.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(auto given, internal::ReadSavedSession(session));
    for (auto& token : given) tokens.emplace(token.partition, std::move(token));
  }
  auto lock = impl_->state.Lock();
  const std::vector<replica::SessionToken> arrived =
      impl_->state.uploader->Arrived();
  lock.unlock();
  for (const auto& [partition, token] : tokens) {
    if (arrived.empty()) break;
    DOVETAIL_RETURN_IF_ERROR(
        internal::CheckCluster(token, arrived.front().partitions));
  }
  for (const replica::SessionToken& own : arrived) {
    replica::SessionToken& token = tokens[own.partition];
    token.MergeFrom(own);
    const size_t bytes = token.Encode().size();
    if (bytes <= replica::kSessionTokenBytesMax) continue;
    return absl::ResourceExhaustedError(absl::StrCat(
        "the session would take ", bytes,
        " bytes for one partition; the limit is ",
        replica::kSessionTokenBytesMax, " (kSessionTokenBytesMax)"));
  }
  std::vector<replica::SessionToken> all;
  for (auto& [partition, token] : tokens) all.push_back(std::move(token));
  return replica::EncodeSession(all);
}

EdgeStatus Edge::Status() {
  internal::EdgeState& state = impl_->state;
  const auto lock = state.Lock();
  const replica::PendingCounts& counts = state.mirror->pending().counts();
  absl::Status trouble = state.disk_trouble;
  trouble.Update(state.link_trouble);
  trouble.Update(state.uploader->trouble());
  trouble.Update(state.downloader->trouble());
  if (state.node_isolated) {
    trouble.Update(
        absl::UnavailableError("the only nodes in reach are cut off from most "
                               "of the cluster, so fetched data may be stale"));
  }
  const replica::KnownCluster& cluster = state.mirror->cluster();
  const replica::DownloadCounts down = state.downloader->Counts();
  const uint64_t wall_ms = net::WallMs();
  return {
      .name = net::ToString(state.settings.who),
      .nodes = state.settings.nodes,
      .waiting = counts.waiting,
      .taken = counts.taken,
      .refused = counts.refused,
      .pending_bytes = counts.bytes,
      .connected_to = state.connected_to,
      .trouble = absl::Status(trouble.code(), trouble.message()),
      .disk_lost_writes = impl_->disk_lost_writes,
      .subscriptions = ListOf(state.mirror->subscriptions()),
      .partitions = down.partitions,
      .partitions_behind = down.behind,
      .received_objects = down.objects,
      .received_bytes = down.bytes,
      .pages = down.pages,
      .partitions_set_back = down.anew,
      .resent = down.resent,
      .clock_ahead = absl::Milliseconds(wall_ms) -
                     absl::Milliseconds(state.clock->TimeAt(wall_ms)),
      .last_sync =
          cluster.last_sync_ms == 0
              ? absl::InfinitePast()
              : absl::UnixEpoch() + absl::Milliseconds(cluster.last_sync_ms),
      .node_isolated = state.node_isolated,
      .extended_too_late = {cluster.too_late.begin(), cluster.too_late.end()},
      .regional = counts.regional,
      .lost_edits = state.mirror->lost_edits().size()};
}

absl::StatusOr<std::vector<RefusedWrite>> Edge::Refused(size_t limit) {
  return internal::ListRefused(impl_->state, limit);
}

absl::StatusOr<Listing> Edge::Pending(size_t limit) {
  return internal::ListPending(impl_->state, limit);
}

absl::StatusOr<std::vector<PendingWrite>> Edge::PendingWrites(size_t limit) {
  return internal::ListPendingWrites(impl_->state, limit);
}

absl::StatusOr<uint64_t> Edge::Discard(absl::string_view bucket,
                                       absl::string_view key) {
  return impl_->Discard({{std::string(bucket), std::string(key)}});
}

absl::StatusOr<uint64_t> Edge::DiscardAll() {
  return impl_->Discard(std::nullopt);
}

absl::StatusOr<std::vector<LostEdit>> Edge::LostEdits(size_t limit) {
  const auto lock = impl_->state.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(auto entries,
                            impl_->state.mirror->lost_edits().List(limit));
  std::vector<LostEdit> edits;
  for (replica::LostEditLog::Entry& one : entries) {
    edits.push_back({std::move(one.object),
                     absl::FromUnixMillis(static_cast<int64_t>(one.written_ms)),
                     std::move(one.step.op), std::move(one.step.pointer),
                     std::move(one.step.value)});
  }
  return edits;
}

absl::StatusOr<uint64_t> Edge::Dismiss(absl::string_view bucket,
                                       absl::string_view key) {
  const auto lock = impl_->state.Lock();
  impl_->state.unsynced = true;
  return impl_->state.mirror->lost_edits().Dismiss(
      {{std::string(bucket), std::string(key)}});
}

absl::StatusOr<uint64_t> Edge::DismissAll() {
  const auto lock = impl_->state.Lock();
  impl_->state.unsynced = true;
  return impl_->state.mirror->lost_edits().Dismiss(std::nullopt);
}

}  // namespace dovetail
