#include "src/edge/edge.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <set>
#include <thread>
#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/tls/session_owner.h"
#include "replica/edge/discard.h"
#include "src/client/answers.h"
#include "src/client/saved_session.h"
#include "src/edge/edge_state.h"
#include "src/edge/uplink.h"

namespace dovetail {
namespace {

// Of the log that one look for refused writes holds others up for.
constexpr size_t kLookBytesMax = 256 << 10;
// A longer time would overflow the clock of a condition variable.
constexpr absl::Duration kSyncTimeoutMax = absl::Hours(24 * 365 * 10);
// Between questions to an owner that lacks what a session has seen.
constexpr std::chrono::milliseconds kCatchUpPause(100);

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

absl::Status FirstRefusal(const std::vector<EdgeSubscription>& subscriptions) {
  for (const EdgeSubscription& one : subscriptions) {
    if (one.refusal.ok()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the subscription to ", crdt::Word(one.bucket), " ",
        crdt::QuoteJson(one.prefix), " is refused: ", one.refusal.message()));
  }
  return absl::OkStatus();
}

// `left`: what was not done in time.
absl::Status TimedOut(absl::string_view left, absl::Duration timeout,
                      const EdgeStatus& status) {
  const std::string words =
      absl::StrCat(left, " after ", absl::FormatDuration(timeout),
                   status.trouble.ok() ? "" : ": ", status.trouble.message());
  return status.connected_to.empty() && !status.trouble.ok()
             ? absl::UnavailableError(words)
             : absl::DeadlineExceededError(words);
}

absl::Status CheckCluster(const replica::SessionToken& token,
                          uint32_t partitions) {
  if (token.partitions == partitions) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the session belongs to a cluster with ", token.partitions,
                   " partitions; this one has ", partitions));
}

// Whether the mirror has these events, wherever it is subscribed.
absl::StatusOr<bool> HasFetched(
    internal::EdgeState& state,
    const std::vector<replica::SessionToken>& session) {
  const uint32_t partitions = state.mirror->partitions();
  bool all = true;
  for (const replica::SessionToken& token : session) {
    if (partitions == 0) return false;
    DOVETAIL_RETURN_IF_ERROR(CheckCluster(token, partitions));
    // Each is looked at, so that all seals are asked about at once.
    all = state.downloader->HasFetched(token.partition, token.events) && all;
  }
  return all;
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

  Result Execute(Operation operation, const CallOptions& options);
  struct Synced {
    replica::Uploader::Outcome up;
    bool down = false;
  };
  // How far it has come, after `timeout` at the latest.
  absl::StatusOr<Synced> Sync(absl::Duration timeout);
  absl::StatusOr<bool> CatchUp(
      const std::vector<replica::SessionToken>& session,
      absl::Duration timeout);
  absl::StatusOr<uint64_t> Discard(std::optional<replica::Discard::Key> only);
  void Wake() {
    loop_->Post([this] { uplink_->Hurry(); });
  }

  internal::EdgeState state;
  bool disk_lost_writes = false;

 private:
  Result Write(replica::LocalWrite write);
  using Deadline = std::chrono::steady_clock::time_point;
  // Errors: FailedPrecondition, if waiting for the cluster cannot end well.
  absl::StatusOr<Deadline> DeadlineIn(absl::Duration timeout);
  // On the thread of the edge.
  void Run(std::promise<void> running);
  void EachSecond();
  void SyncDisk();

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
    return Write({std::move(write->operations),
                  options.durability.value_or(state.options.durability)});
  }
  replica::ReadReply reply;
  const auto lock = state.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(reply.result,
                            state.mirror->Read(read->spec, state.TimeMs()));
  const ObjectId& object = read->spec.object;
  reply.receipt.held =
      state.mirror->subscriptions().HeldOf(object.bucket, object.key);
  return reply;
}

Result Edge::Impl::Write(replica::LocalWrite write) {
  absl::Status status;
  while (status.ok() && !write.done) {
    const auto lock = state.Lock();
    status = state.mirror->Step(write, state.TimeMs());
    state.unsynced = true;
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

absl::StatusOr<Edge::Impl::Deadline> Edge::Impl::DeadlineIn(
    absl::Duration timeout) {
  if (state.settings.nodes.empty()) {
    return absl::FailedPreconditionError(
        "this edge has no nodes configured; specify them when opening it");
  }
  if (state.watchers.IsTellingOnThisThread()) {
    return absl::FailedPreconditionError(
        "waiting for a sync inside a watch callback would deadlock");
  }
  return std::chrono::steady_clock::now() +
         absl::ToChronoNanoseconds(
             std::clamp(timeout, absl::ZeroDuration(), kSyncTimeoutMax));
}

absl::StatusOr<bool> Edge::Impl::CatchUp(
    const std::vector<replica::SessionToken>& session, absl::Duration timeout) {
  DOVETAIL_ASSIGN_OR_RETURN(const Deadline deadline, DeadlineIn(timeout));
  auto lock = state.Lock();
  ++state.syncs_waiting;
  const absl::Cleanup leave = [this] {
    --state.syncs_waiting;
    state.downloader->ForgetSeals();
  };
  absl::StatusOr<bool> fetched;
  const auto over = [&] {
    fetched = HasFetched(state, session);
    return !fetched.ok() || *fetched;
  };
  // Events of other keys do not end a held call, so it asks again and again.
  while (!over() && std::chrono::steady_clock::now() < deadline) {
    const uint64_t since = state.downloader->TryAll();
    Wake();
    state.progressed.wait_until(lock, deadline, [&] {
      return state.downloader->IsLevel(since) || over();
    });
    state.progressed.wait_until(
        lock,
        std::min(deadline, std::chrono::steady_clock::now() + kCatchUpPause),
        over);
  }
  return fetched;
}

absl::StatusOr<Edge::Impl::Synced> Edge::Impl::Sync(absl::Duration timeout) {
  DOVETAIL_ASSIGN_OR_RETURN(const Deadline deadline, DeadlineIn(timeout));
  auto lock = state.Lock();
  ++state.syncs_waiting;
  const absl::Cleanup leave = [this] { --state.syncs_waiting; };
  replica::Downloader& downloader = *state.downloader;
  downloader.DoubtSaved();
  while (true) {
    const uint64_t resent = downloader.Counts().resent;
    const replica::Uploader::Try all = state.uploader->TryAll();
    // Also while the upload does not end, the download gets on.
    downloader.TryAll();
    Wake();
    absl::StatusOr<replica::Uploader::Outcome> up;
    state.progressed.wait_until(lock, deadline, [&] {
      up = state.uploader->OutcomeOf(all);
      return !up.ok() || up->has_value();
    });
    if (!up.ok()) return up.status();
    if (!up->has_value()) return Synced();
    const uint64_t since = downloader.TryAll();
    Wake();
    const bool down = state.progressed.wait_until(lock, deadline, [&] {
      return downloader.IsLevel(since) && !state.tells_watchers;
    });
    // Else the cluster had lost writes, which are pending again.
    if (!down || downloader.Counts().resent == resent) return Synced{*up, down};
  }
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
      DOVETAIL_RETURN_IF_ERROR(discard.Step(changed));
    }
    for (const ObjectId& object : changed) state.watchers.Tell(object);
  }
  // Else a power failure could bring them back, and they might be sent.
  DOVETAIL_RETURN_IF_ERROR(state.storage->Sync());
  return discard.writes();
}

// --- Edge ---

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
  replica::LocalList list{
      {std::string(bucket), std::string(prefix), after, limit}};
  while (!list.done) {
    const auto lock = impl_->state.Lock();
    DOVETAIL_RETURN_IF_ERROR(
        impl_->state.mirror->Step(list, impl_->state.TimeMs()));
  }
  return Listing{std::move(list.page.objects), list.page.more};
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
  while (!state.mirror->subscriptions().left().empty()) {
    std::set<ObjectId> changed;
    DOVETAIL_RETURN_IF_ERROR(state.downloader->SweepSome(changed));
    state.unsynced = true;
    lock.unlock();
    for (const ObjectId& object : changed) state.watchers.Tell(object);
    lock = state.Lock();
  }
  return absl::OkStatus();
}

Held Edge::Holds(absl::string_view bucket, absl::string_view prefix) {
  const auto lock = impl_->state.Lock();
  return impl_->state.mirror->subscriptions().HeldOf(bucket, prefix);
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed) {
  return WatchId{impl_->state.watchers.Add(
      {std::string(bucket), std::string(prefix), std::move(changed)})};
}

void Edge::Unwatch(WatchId id) {
  impl_->state.watchers.Remove(static_cast<uint64_t>(id));
}

absl::Status Edge::Flush() { return impl_->state.storage->Sync(); }

absl::Status Edge::SyncNow(absl::Duration timeout) {
  DOVETAIL_ASSIGN_OR_RETURN(const Impl::Synced synced, impl_->Sync(timeout));
  const EdgeStatus status = Status();
  std::string left = absl::StrCat(
      status.pending(), status.pending() == 1 ? " write is" : " writes are",
      " pending");
  if (synced.up && !synced.up->ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat(left, ", ", status.refused,
                     " refused; the oldest: ", synced.up->message()));
  }
  if (synced.down) return FirstRefusal(status.subscriptions);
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
  DOVETAIL_ASSIGN_OR_RETURN(const bool fetched,
                            impl_->CatchUp(tokens, timeout));
  const EdgeStatus status = Status();
  if (fetched) return FirstRefusal(status.subscriptions);
  return TimedOut("writes that the session has seen are missing", timeout,
                  status);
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
    DOVETAIL_RETURN_IF_ERROR(CheckCluster(token, arrived.front().partitions));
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
  const replica::DownloadCounts down = state.downloader->Counts();
  const uint64_t wall_ms = net::WallMs();
  return {.name = net::ToString(state.settings.who),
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
                         absl::Milliseconds(state.clock->TimeAt(wall_ms))};
}

absl::StatusOr<std::vector<RefusedWrite>> Edge::Refused(size_t limit) {
  std::vector<RefusedWrite> found;
  uint64_t from = 0;
  for (size_t bytes = kLookBytesMax; bytes >= kLookBytesMax;) {
    const auto lock = impl_->state.Lock();
    replica::PendingLog& log = impl_->state.mirror->pending();
    if (found.size() >= std::min<uint64_t>(limit, log.counts().refused)) break;
    bytes = 0;
    DOVETAIL_RETURN_IF_ERROR(log.Scan(from, [&](replica::LoggedWrite&& logged) {
      replica::PendingWrite& write = logged.write;
      if (write.state == replica::PendingWrite::State::kRefused) {
        found.push_back(
            {std::move(write.operations),
             absl::FromUnixMillis(static_cast<int64_t>(write.id.stamp.wall_ms)),
             write.refusal});
      }
      from = logged.place + 1;
      bytes += logged.bytes;
      return found.size() < limit && bytes < kLookBytesMax;
    }));
  }
  return found;
}

absl::StatusOr<uint64_t> Edge::Discard(absl::string_view bucket,
                                       absl::string_view key) {
  return impl_->Discard({{std::string(bucket), std::string(key)}});
}

absl::StatusOr<uint64_t> Edge::DiscardAll() {
  return impl_->Discard(std::nullopt);
}

}  // namespace dovetail
