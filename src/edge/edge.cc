#include "src/edge/edge.h"

#include <unistd.h>

#include <algorithm>
#include <future>
#include <set>
#include <thread>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/tls/session_owner.h"
#include "src/client/answers.h"
#include "src/edge/edge_state.h"
#include "src/edge/uplink.h"
#include "src/edge/watchers.h"

namespace dovetail {
namespace {

// Of the log that one look for refused writes holds others up for.
constexpr size_t kLookBytesMax = 256 << 10;
// A longer time would overflow the clock of a condition variable.
constexpr absl::Duration kSyncTimeoutMax = absl::Hours(24 * 365 * 10);

uint64_t WallMs() {
  return static_cast<uint64_t>(
      std::max<int64_t>(absl::ToUnixMillis(absl::Now()), 1));
}

replica::EdgeWriter DrawWriter(const net::IdentityName& who) {
  std::string secret(net::kSessionSecretBytes, '\0');
  // It waits until a device that has just booted has gathered chance.
  DOVETAIL_CHECK(getentropy(secret.data(), secret.size()) == 0);
  return {net::SessionOf(who, secret), secret};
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
  void CheckMayBlock() const override {}  // no callback runs on its thread

  Result Execute(Operation operation, const CallOptions& options);
  // What has become of the writes so far, after `timeout` at the latest.
  absl::StatusOr<replica::Uploader::Outcome> Await(absl::Duration timeout);

  internal::EdgeState state;
  internal::Watchers watchers;
  bool disk_lost_writes = false;

 private:
  Result Write(replica::LocalWrite write);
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
  DOVETAIL_ASSIGN_OR_RETURN(
      state.settings,
      internal::UpdateSettings(*state.storage, options,
                               mirror.pending().counts().writes()));
  state.uploader.emplace(
      mirror.pending(),
      replica::UploadOptions{.gateways = state.settings.nodes.size()});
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
        "an operation on an edge takes no id, no session and no nodes");
  }
  if (write != nullptr) {
    return Write({std::move(write->operations),
                  options.durability.value_or(state.options.durability)});
  }
  replica::ReadReply reply;
  const auto lock = state.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(reply.result,
                            state.mirror->Read(read->spec, WallMs()));
  return reply;
}

Result Edge::Impl::Write(replica::LocalWrite write) {
  absl::Status status;
  while (status.ok() && !write.done) {
    const auto lock = state.Lock();
    status = state.mirror->Step(write, WallMs());
    state.unsynced = true;
    if (std::exchange(state.wake_on_write, false)) {
      loop_->Post([this] { uplink_->Turn(); });
    }
  }
  if (write.reply.deltas > 0 && watchers.any()) {
    std::set<ObjectId> told;
    for (size_t i = 0; i < write.operations.size(); ++i) {
      const ObjectId& object = write.operations[i].object;
      if (write.reply.not_observed[i] || !told.insert(object).second) continue;
      watchers.Tell(object);
    }
  }
  if (!status.ok()) return status;
  return std::move(write.reply);
}

absl::StatusOr<replica::Uploader::Outcome> Edge::Impl::Await(
    absl::Duration timeout) {
  auto lock = state.Lock();
  const replica::Uploader::Try all = state.uploader->TryAll();
  ++state.syncs_waiting;
  loop_->Post([this] { uplink_->Hurry(); });
  absl::StatusOr<replica::Uploader::Outcome> outcome;
  state.progressed.wait_for(
      lock,
      absl::ToChronoNanoseconds(
          std::clamp(timeout, absl::ZeroDuration(), kSyncTimeoutMax)),
      [&] {
        outcome = state.uploader->OutcomeOf(all);
        return !outcome.ok() || outcome->has_value();
      });
  --state.syncs_waiting;
  return outcome;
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
    DOVETAIL_RETURN_IF_ERROR(impl_->state.mirror->Step(list, WallMs()));
  }
  return Listing{std::move(list.page.objects), list.page.more};
}

Result Edge::Execute(Operation operation, const CallOptions& options) {
  return impl_->Execute(std::move(operation), options);
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed) {
  return WatchId{impl_->watchers.Add(
      {std::string(bucket), std::string(prefix), std::move(changed)})};
}

void Edge::Unwatch(WatchId id) {
  impl_->watchers.Remove(static_cast<uint64_t>(id));
}

absl::Status Edge::Flush() { return impl_->state.storage->Sync(); }

absl::Status Edge::SyncNow(absl::Duration timeout) {
  if (impl_->state.settings.nodes.empty()) {
    return absl::FailedPreconditionError(
        "this edge knows no node: name some when it is opened");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const auto outcome, impl_->Await(timeout));
  if (outcome && outcome->ok()) return absl::OkStatus();
  const EdgeStatus status = Status();
  const std::string left = absl::StrCat(
      status.pending(), status.pending() == 1 ? " write is" : " writes are",
      " pending");
  if (outcome) {
    return absl::FailedPreconditionError(
        absl::StrCat(left, ", ", status.refused,
                     " refused; the oldest: ", outcome->message()));
  }
  const std::string words =
      absl::StrCat(left, " after ", absl::FormatDuration(timeout),
                   status.trouble.ok() ? "" : ": ", status.trouble.message());
  return status.connected_to.empty() && !status.trouble.ok()
             ? absl::UnavailableError(words)
             : absl::DeadlineExceededError(words);
}

EdgeStatus Edge::Status() {
  internal::EdgeState& state = impl_->state;
  const auto lock = state.Lock();
  const replica::PendingCounts& counts = state.mirror->pending().counts();
  absl::Status trouble = state.disk_trouble;
  trouble.Update(state.link_trouble);
  trouble.Update(state.uploader->trouble());
  return {.name = net::ToString(state.settings.who),
          .nodes = state.settings.nodes,
          .waiting = counts.waiting,
          .taken = counts.taken,
          .refused = counts.refused,
          .pending_bytes = counts.bytes,
          .connected_to = state.connected_to,
          .trouble = absl::Status(trouble.code(), trouble.message()),
          .disk_lost_writes = impl_->disk_lost_writes};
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

}  // namespace dovetail
