#include "src/c/edge_database.h"

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/c/edge_watch.h"
#include "src/c/live_watch.h"

namespace dovetail::c_interface {
namespace {

absl::Duration SyncTimeout(absl::Duration given) {
  return given > absl::ZeroDuration() ? given : absl::Seconds(30);
}

internal::Lister& ListerOf(Edge& edge) {
  return edge.bucket("").place().submitter->lister();
}

// RocksDB's thread pools are global, and are not restarted in a child.
bool RocksDbThreadsAreGone() {
  static const ForkCheck first_use;
  return first_use.inherited();
}

// Its static destructors wait for those threads, which hangs or crashes a
// child. Exit handlers run in reverse order, so call this after they are
// registered. Only glibc tells a handler the exit status; with another C
// library, such a child must end with _exit().
void SkipRocksDbDestructorsInChildren() {
#ifdef __GLIBC__
  const auto handler = [](int status, void*) {
    if (!RocksDbThreadsAreGone()) return;
    std::fflush(nullptr);
    std::_Exit(status);
  };
  DOVETAIL_CHECK(on_exit(handler, nullptr) == 0);
#endif
}

absl::Status UseRocksDb(absl::FunctionRef<absl::Status()> use) {
  if (RocksDbThreadsAreGone()) {
    return absl::FailedPreconditionError(
        "cannot open an edge after fork() because the parent process has "
        "opened one; fork earlier, or spawn a new process");
  }
  absl::Status used = use();
  // A failed attempt may have created only some of RocksDB's static objects.
  static std::atomic<bool> has_opened = false;
  if (!has_opened) SkipRocksDbDestructorsInChildren();
  if (used.ok()) has_opened = true;
  return used;
}

}  // namespace

Outcome EdgeDatabase::Wipe(const std::string& directory, bool force) {
  return {force ? Edge::Wipe(directory, true)
                : UseRocksDb([&] { return Edge::Wipe(directory); })};
}

Outcome EdgeDatabase::Open(const std::string& directory,
                           const EdgeOptions& options) {
  absl::StatusOr<std::unique_ptr<Edge>> edge;
  absl::Status opened = UseRocksDb(
      [&] { return (edge = Edge::Open(directory, options)).status(); });
  if (!opened.ok()) return {std::move(opened)};
  return OutcomeOf(std::make_shared<EdgeDatabase>(
      std::make_shared<EdgeWorker>(*std::move(edge)), std::nullopt));
}

template <class Done, class Work>
void EdgeDatabase::Post(Done done, Work work) {
  if (const absl::Status open = CheckOpen(); !open.ok()) return done(open);
  const auto shared = std::make_shared<Done>(std::move(done));
  const absl::Status posted =
      worker_->Post([work = std::move(work), shared](Edge& edge) mutable {
        work(edge, std::move(*shared));
      });
  if (!posted.ok()) (*shared)(posted);
}

void EdgeDatabase::Submit(Operation operation, const CallOptions& options,
                          absl::AnyInvocable<void(Result)> done) {
  Post(std::move(done), [operation = std::move(operation), options](
                            Edge& edge, auto then) mutable {
    edge.Submit(std::move(operation), options, std::move(then));
  });
}

void EdgeDatabase::SubmitList(replica::ListRequest request,
                              const CallOptions& options,
                              internal::OnAnswer<replica::ListReply> done) {
  Post(std::move(done),
       [request = std::move(request), options](Edge& edge, auto then) {
         ListerOf(edge).SubmitList(request, options, std::move(then));
       });
}

void EdgeDatabase::SubmitIndexes(
    replica::IndexRequest request,
    internal::OnAnswer<std::vector<replica::IndexDefinition>> done) {
  Post(std::move(done), [request = std::move(request)](Edge& edge, auto then) {
    ListerOf(edge).SubmitIndexes(request, std::move(then));
  });
}

absl::Status EdgeDatabase::OpenLive(const std::string& bucket,
                                    const DocumentQuery& query,
                                    const ReadOptions& /*options*/,
                                    const CallPtr& call) {
  return Run(call, [self = shared_from_this(), bucket, query](Edge& edge) {
    return LiveWatch::Open(*self, [&](OnLiveResult changed) {
      return edge.Live(bucket, query, std::move(changed));
    });
  });
}

absl::Status EdgeDatabase::OpenWatch(const replica::Subscription& keys,
                                     const std::string& cursor,
                                     const CallPtr& call) {
  DOVETAIL_RETURN_IF_ERROR(replica::Validate(keys));
  if (!cursor.empty())
    return absl::InvalidArgumentError("a watch on an edge takes no cursor");
  return Run(call, [self = shared_from_this(), keys](Edge&) {
    const auto watch = std::make_shared<EdgeWatch>(*self->worker_, keys);
    self->Adopt(watch);
    return OutcomeOf(watch);
  });
}

absl::Status EdgeDatabase::OpenSession(const std::string& saved,
                                       absl::Duration timeout,
                                       const CallPtr& call) {
  DOVETAIL_RETURN_IF_ERROR(CheckOpen());
  if (session_) return absl::InvalidArgumentError("sessions cannot be nested");
  const auto open = [self = shared_from_this(), saved,
                     timeout](Edge& edge) -> Outcome {
    if (!saved.empty()) {
      if (auto fetched = edge.CatchUp(saved, SyncTimeout(timeout));
          !fetched.ok())
        return {fetched};
    }
    const auto session = std::make_shared<EdgeDatabase>(self->worker_, saved);
    self->Adopt(session);
    return OutcomeOf(session);
  };
  return saved.empty() ? Run(call, open) : worker_->PostSync(call, open);
}

// As on a client, this also works after the session was closed.
absl::Status EdgeDatabase::SaveSession(const CallPtr& call) {
  return worker_->Post([call, earlier = session_.value_or("")](Edge& edge) {
    const EdgeStatus status = edge.Status();
    if (const uint64_t unsent = status.waiting + status.refused; unsent > 0) {
      return call->Complete({absl::FailedPreconditionError(
          absl::StrCat(unsent,
                       " write(s) have not reached the cluster, so the session "
                       "would omit them; sync first"))});
    }
    const absl::StatusOr<std::string> saved = edge.AddToSession(earlier);
    Outcome outcome{saved.status()};
    outcome.changes.session = saved.value_or("");
    call->Complete(std::move(outcome));
  });
}

absl::Status EdgeDatabase::OpenExactlyOnce(const CallPtr& call) {
  return OpenSession("", {}, call);
}

absl::Status EdgeDatabase::Resolve(absl::Duration /*timeout*/,
                                   const CallPtr& call) {
  return Run(call, [](Edge&) { return Outcome(); });
}

absl::Status EdgeDatabase::Sync(absl::Duration timeout, const CallPtr& call) {
  DOVETAIL_RETURN_IF_ERROR(CheckOpen());
  return worker_->PostSync(call, [timeout](Edge& edge) {
    return Outcome{edge.SyncUntilStalled(SyncTimeout(timeout))};
  });
}

absl::Status EdgeDatabase::Run(const CallPtr& call,
                               std::function<Outcome(Edge&)> work) {
  DOVETAIL_RETURN_IF_ERROR(CheckOpen());
  return worker_->Post([call, work = std::move(work)](Edge& edge) {
    CompleteWith(*call, [&] { return work(edge); });
  });
}

void EdgeDatabase::Shutdown() {
  if (!session_) worker_->Stop();
}

absl::Status EdgeDatabase::CheckOpen() {
  const std::lock_guard lock(mutex_);
  return closed() ? ClosedError() : absl::OkStatus();
}

}  // namespace dovetail::c_interface
