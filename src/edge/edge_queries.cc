#include "src/edge/edge_queries.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::internal {
namespace {

class EdgeFeed final : public LiveFeed {
 public:
  EdgeFeed(Edge& edge, Edge::WatchId watch) : edge_(edge), watch_(watch) {}

  Submitter& submitter() override {
    return *edge_.bucket("").place().submitter;
  }
  void Stop() override { edge_.Unwatch(watch_); }
  absl::Status trouble() const override { return edge_.Status().trouble; }

 private:
  Edge& edge_;
  const Edge::WatchId watch_;
};

// For a change that was stored, and whose work then stopped with `why`.
absl::Status UnfinishedChange(const replica::IndexRequest& request,
                              const absl::Status& why) {
  const bool drops = request.change == replica::IndexChange::kDrop;
  return {
      why.code(),
      absl::StrCat(
          ToString(request.index), " has been ", drops ? "dropped" : "created",
          ", but the rest of the work is left for later: ", why.message())};
}

}  // namespace

void EdgeLister::SubmitList(replica::ListRequest request,
                            const CallOptions& /*options*/,
                            OnAnswer<replica::ListReply> done) {
  replica::LocalList list{std::move(request)};
  absl::Status status;
  while (status.ok() && !list.done) {
    const auto lock = state_.Lock();
    status = state_.mirror->Step(list, state_.TimeMs());
  }
  status.ok() ? done(std::move(list.page)) : done(status);
}

void EdgeLister::SubmitIndexes(
    replica::IndexRequest request,
    OnAnswer<std::vector<replica::IndexDefinition>> done) {
  auto lock = state_.Lock();
  absl::Status status = state_.mirror->indexes().Change(request);
  std::vector<replica::IndexDefinition> all = state_.mirror->indexes().All();
  lock.unlock();
  if (status.ok() && request.change != replica::IndexChange::kNone) {
    status = FinishIndexes();
    if (status.ok()) status = state_.storage->Sync();
    if (!status.ok()) status = UnfinishedChange(request, status);
  }
  std::erase_if(all, [&](const replica::IndexDefinition& index) {
    return index.bucket != request.index.bucket;
  });
  status.ok() ? done(std::move(all)) : done(status);
}

absl::Status EdgeLister::FinishIndexes() {
  for (bool more = true; more;) {
    const auto lock = state_.Lock();
    DOVETAIL_ASSIGN_OR_RETURN(more, state_.mirror->indexes().Step());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<LiveQuery>> StartLiveQuery(
    Edge& edge, Watchers& watchers, absl::string_view bucket,
    const DocumentQuery& query, OnLiveResult changed) {
  DOVETAIL_ASSIGN_OR_RETURN(
      auto runner, LiveRunner::Create(bucket, query, {}, std::move(changed)));
  const auto tell_held = [&edge, &live = *runner, bucket = std::string(bucket),
                          prefix = query.prefix] {
    live.Tell({.held = edge.Holds(bucket, prefix)});
  };
  const Edge::WatchId watch = edge.Watch(
      bucket, query.prefix,
      [&live = *runner](const ObjectId& object) { live.Tell({{object}}); },
      tell_held);
  // An older answer must not overtake that of a callback.
  watchers.Exclusively(tell_held);
  runner->Tell({.rerun = true});
  runner->Start(std::make_unique<EdgeFeed>(edge, watch));
  return std::make_unique<LiveQuery>(std::move(runner));
}

}  // namespace dovetail::internal
