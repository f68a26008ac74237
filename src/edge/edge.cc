#include "src/edge/edge.h"

#include <utility>
#include <variant>

#include "crdt/check.h"
#include "net/new_position.h"
#include "src/client/operations/answers.h"
#include "src/client/sessions/saved_session.h"
#include "src/edge/core/edge_status.h"
#include "src/edge/core/pending_lists.h"
#include "src/edge/core/sessions.h"
#include "src/edge/directory.h"
#include "src/edge/edge_thread.h"
#include "src/edge/group_commit.h"
#include "src/edge/live_feed.h"

namespace dovetail {

class Edge::Impl final : public internal::Submitter {
 public:
  Impl(std::unique_ptr<replica::RocksStorage> storage,
       const EdgeOptions& options)
      : thread(std::move(storage), options) {}

  Operation WithPositions(Operation operation) {
    if (auto* const write = std::get_if<replica::WriteRequest>(&operation)) {
      for (Mutation& one : write->operations) net::SeedPositions(one, source());
    }
    return operation;
  }
  Result Execute(Operation operation, const CallOptions& options) {
    return commits.Execute(WithPositions(std::move(operation)), options);
  }
  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    done(Execute(std::move(operation), options));
  }
  // A call has run when Submit returns, on any thread.
  void CheckMayBlock() const override {}
  internal::EdgeLister& lister() override { return core.lister(); }

  internal::EdgeThread thread;
  internal::EdgeCore& core = thread.core();
  internal::GroupCommit commits{core};
};

absl::Status Edge::Wipe(const std::string& directory, bool force) {
  if (!force) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const auto edge,
        Open(directory, {.create = false, .sync_by_itself = false}));
    DOVETAIL_RETURN_IF_ERROR(internal::CheckMayWipe(edge->Status()));
  }
  return internal::WipeEdgeDirectory(directory);
}

absl::StatusOr<std::unique_ptr<Edge>> Edge::Open(const std::string& directory,
                                                 const EdgeOptions& options) {
  DOVETAIL_ASSIGN_OR_RETURN(auto storage,
                            internal::OpenEdgeDirectory(directory, options));
  auto impl = std::make_unique<Impl>(std::move(storage), options);
  DOVETAIL_RETURN_IF_ERROR(impl->thread.Start());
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

void Edge::Submit(Operation operation, const CallOptions& options,
                  absl::AnyInvocable<void(Result)> done) {
  impl_->commits.Submit(impl_->WithPositions(std::move(operation)), options,
                        std::move(done));
}

absl::Status Edge::Subscribe(absl::string_view bucket,
                             absl::string_view prefix) {
  return impl_->core.Subscribe({std::string(bucket), std::string(prefix)});
}

absl::Status Edge::Unsubscribe(absl::string_view bucket,
                               absl::string_view prefix) {
  return impl_->core.Unsubscribe({std::string(bucket), std::string(prefix)});
}

absl::Status Edge::Evict(absl::string_view bucket, absl::string_view prefix) {
  return impl_->core.Evict({std::string(bucket), std::string(prefix)});
}

Held Edge::Holds(absl::string_view bucket, absl::string_view prefix) {
  return impl_->core.Holds(bucket, prefix);
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed) {
  return Watch(bucket, prefix, std::move(changed), [] {});
}

Edge::WatchId Edge::Watch(absl::string_view bucket, absl::string_view prefix,
                          std::function<void(const ObjectId&)> changed,
                          std::function<void()> downloaded) {
  return WatchId{impl_->thread.watchers().Add(
      {std::string(bucket), std::string(prefix), std::move(changed),
       std::move(downloaded)})};
}

void Edge::Unwatch(WatchId id) {
  impl_->thread.watchers().Remove(static_cast<uint64_t>(id));
}

absl::StatusOr<std::unique_ptr<LiveQuery>> Edge::Live(
    absl::string_view bucket, const DocumentQuery& query,
    OnLiveResult changed) {
  return internal::StartLiveQuery(*this, impl_->thread.watchers(), bucket,
                                  query, std::move(changed));
}

absl::Status Edge::Flush() { return impl_->core.state().storage.Sync(); }

absl::Status Edge::SyncNow(absl::Duration timeout) {
  return impl_->thread.Await(internal::FullSync(
      impl_->core, timeout, internal::SyncWait::Timeout::kTotal));
}

absl::Status Edge::SyncUntilStalled(absl::Duration timeout) {
  return impl_->thread.Await(internal::FullSync(
      impl_->core, timeout, internal::SyncWait::Timeout::kWithoutProgress));
}

absl::Status Edge::CatchUp(absl::string_view session, absl::Duration timeout) {
  DOVETAIL_ASSIGN_OR_RETURN(auto tokens, internal::ReadSavedSession(session));
  return impl_->thread.Await(
      internal::CatchUp(impl_->core, timeout, std::move(tokens)));
}

void Edge::CancelSyncs() { impl_->core.CancelSyncs(); }

absl::StatusOr<std::string> Edge::AddToSession(absl::string_view session) {
  return internal::AddToSession(impl_->core.state(), session);
}

EdgeStatus Edge::Status() {
  EdgeStatus status = internal::StatusOf(impl_->core.state());
  status.disk_lost_writes = impl_->thread.disk_lost_writes();
  return status;
}

absl::StatusOr<std::vector<RefusedWrite>> Edge::Refused(size_t limit) {
  return internal::ListRefused(impl_->core.state(), limit);
}

absl::StatusOr<Listing> Edge::Pending(size_t limit) {
  return internal::ListPending(impl_->core.state(), limit);
}

absl::StatusOr<std::vector<PendingWrite>> Edge::PendingWrites(size_t limit) {
  return internal::ListPendingWrites(impl_->core.state(), limit);
}

absl::StatusOr<uint64_t> Edge::Discard(absl::string_view bucket,
                                       absl::string_view key) {
  return impl_->core.Discard({{std::string(bucket), std::string(key)}});
}

absl::StatusOr<uint64_t> Edge::DiscardAll() {
  return impl_->core.Discard(std::nullopt);
}

absl::StatusOr<std::vector<LostEdit>> Edge::LostEdits(size_t limit) {
  return internal::ListLostEdits(impl_->core.state(), limit);
}

absl::StatusOr<uint64_t> Edge::Dismiss(absl::string_view bucket,
                                       absl::string_view key) {
  return impl_->core.Dismiss({{std::string(bucket), std::string(key)}});
}

absl::StatusOr<uint64_t> Edge::DismissAll() {
  return impl_->core.Dismiss(std::nullopt);
}

}  // namespace dovetail
