// The thread of a live query. It reads the documents that its feed names, and
// runs the whole query only at the start, after missed changes, and to fill up
// a limited result.
#ifndef DOVETAIL_SRC_CLIENT_LIVE_RUNNER_H_
#define DOVETAIL_SRC_CLIENT_LIVE_RUNNER_H_

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "replica/query/live_result.h"
#include "replica/session_token.h"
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

class LiveRunner final : private Submitter, private Lister {
 public:
  struct News {
    std::vector<ObjectId> changed = {};
    // What reads must show, in place of earlier tokens of those partitions.
    std::vector<replica::SessionToken> seen = {};
    bool rerun = false;  // nothing is delivered before the first
    absl::Status end = {};
    std::optional<Held> held = std::nullopt;  // with all changes told so far
  };

  // Errors: as of Matcher::Compile.
  static absl::StatusOr<std::unique_ptr<LiveRunner>> Create(
      absl::string_view bucket, const DocumentQuery& query,
      const ReadOptions& options, OnLiveResult deliver);
  ~LiveRunner() override;

  void Start(std::unique_ptr<LiveFeed> feed);
  // From any thread, also before Start.
  void Tell(const News& news);
  absl::Status trouble() const;

 private:
  LiveRunner(replica::Matcher matcher, const CallOptions& options,
             OnLiveResult deliver);

  void Run();
  // Waits for work and takes it; false at the end.
  bool TakeWork(absl::Time not_before);
  absl::Status Refresh();
  absl::Status Rerun();
  absl::Status ReadChanged();

  // These add the tokens to the requests of the feed's submitter.
  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  absl::AnyInvocable<void(absl::StatusOr<replica::ListReply>)>
                      done) override;
  void SubmitIndexes(replica::IndexRequest request,
                     absl::AnyInvocable<void(
                         absl::StatusOr<std::vector<replica::IndexDefinition>>)>
                         done) override;
  void CheckMayBlock() const override {}
  Lister& lister() override { return *this; }

  struct Work {
    std::set<std::string> keys;
    std::map<replica::PartitionId, replica::SessionToken> seen;
    bool rerun = false;
    std::optional<Held> held = std::nullopt;

    void Add(Work more);
  };

  const std::string bucket_;
  const CallOptions options_;
  const OnLiveResult deliver_;
  std::unique_ptr<LiveFeed> feed_;

  // Of the thread.
  replica::LiveResult result_;
  Work taken_;
  bool has_run_ = false;
  std::optional<FoundDocuments> delivered_;
  absl::Time wake_at_ = absl::InfiniteFuture();
  // Set if the tokens were too large for a listing, which may then lag.
  absl::Time rerun_at_ = absl::InfiniteFuture();
  bool lists_with_tokens_ = true;

  mutable std::mutex mutex_;
  std::condition_variable told_;
  Work work_;
  bool has_news_ = false;
  absl::Status end_;
  absl::Status trouble_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_LIVE_RUNNER_H_
