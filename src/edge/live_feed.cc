#include "src/edge/live_feed.h"

#include <string>
#include <utility>

#include "crdt/check.h"
#include "src/client/changes/live_runner.h"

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

}  // namespace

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
