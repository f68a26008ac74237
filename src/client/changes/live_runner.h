// The thread of a live query.
#ifndef DOVETAIL_SRC_CLIENT_CHANGES_LIVE_RUNNER_H_
#define DOVETAIL_SRC_CLIENT_CHANGES_LIVE_RUNNER_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "src/client/changes/live_refresher.h"
#include "src/client/handles.h"
#include "src/client/live_query.h"

namespace dovetail::internal {

// Where changes come from, and where documents are read.
class LiveFeed {
 public:
  virtual ~LiveFeed() = default;
  virtual Submitter& submitter() = 0;
  // Afterwards it tells nothing more, and requests end soon.
  virtual void Stop() = 0;
  virtual absl::Status trouble() const = 0;
};

class LiveRunner {
 public:
  // Errors: as of Matcher::Compile.
  static absl::StatusOr<std::unique_ptr<LiveRunner>> Create(
      absl::string_view bucket, const DocumentQuery& query,
      const ReadOptions& options, OnLiveResult deliver);
  ~LiveRunner();

  void Start(std::unique_ptr<LiveFeed> feed);
  // From any thread, also before Start.
  void Tell(LiveWork work);
  absl::Status trouble() const;

 private:
  LiveRunner(replica::Matcher matcher, const CallOptions& options,
             OnLiveResult deliver)
      : refresher_(std::move(matcher), options, std::move(deliver)) {}

  void Run();
  // Returns when a refresh is due; false at the end.
  bool AwaitWork();

  std::unique_ptr<LiveFeed> feed_;
  WholeResultRefresher refresher_;  // of the thread

  mutable std::mutex mutex_;
  std::condition_variable told_;
  std::optional<LiveWork> news_;
  absl::Status trouble_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CHANGES_LIVE_RUNNER_H_
