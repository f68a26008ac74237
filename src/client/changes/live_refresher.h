// Keeps a live query or value up to date. It has no thread and no timer: its
// host adds what has changed, and calls Refresh() when that is due.
#ifndef DOVETAIL_SRC_CLIENT_CHANGES_LIVE_REFRESHER_H_
#define DOVETAIL_SRC_CLIENT_CHANGES_LIVE_REFRESHER_H_

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "replica/causality/session_token.h"
#include "replica/query/live_result.h"
#include "src/client/handles.h"
#include "src/client/live_query.h"
#include "src/client/watch.h"

namespace dovetail::internal {

// What has happened since the last refresh.
struct LiveWork {
  std::set<ObjectId> changed = {};
  // What reads must show, in place of earlier tokens of those partitions.
  std::map<replica::PartitionId, replica::SessionToken> seen = {};
  bool rerun = false;  // nothing is delivered before the first
  std::optional<Held> held = std::nullopt;  // with all changes so far
  absl::Status end = {};

  void Add(LiveWork more);
};

// Turns the changes of a watch that skips existing objects into work.
std::function<void(const Changes&)> FeedFromWatch(
    std::function<void(LiveWork)> tell);

class LiveRefresher : private Submitter, private Lister {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // Not between Refresh() and Conclude().
  void Add(LiveWork work);
  absl::Time due() const;
  // `source` and this must live until `done` runs, which may be at once.
  void Refresh(Submitter& source, Done done);
  // Takes the status of that, and delivers the result if it has changed, or a
  // final error. Returns whether it goes on.
  bool Conclude(const absl::Status& refreshed);
  // From any thread: requests fail from now on.
  void Cancel() { is_cancelled_ = true; }
  // Why the result lacks something although the last refresh has succeeded.
  virtual absl::Status Shortfall() const { return absl::OkStatus(); }

 protected:
  explicit LiveRefresher(const CallOptions& options) : options_(options) {}

  // Takes from `work` what it has dealt with. The rest is tried again soon.
  virtual void Update(LiveWork& work, Done done) = 0;
  // UINT64_MAX: nothing in the result expires.
  virtual uint64_t NextExpiryMs() const = 0;
  virtual absl::Status Deliver(Held held) = 0;
  virtual void Fail(const absl::Status& why) = 0;

  // Adds the tokens to the requests.
  Submitter& source() { return *this; }
  const CallOptions& options() const { return options_; }

 private:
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
  // `send` submits the request with or without its tokens.
  template <class Answer, class Send>
  void SendWithTokens(const CallOptions& options, Send send,
                      absl::AnyInvocable<void(Answer)> done);

  const CallOptions options_;
  Submitter* source_ = nullptr;
  LiveWork work_;
  bool has_news_ = false;
  bool has_begun_ = false;
  std::atomic<bool> is_cancelled_ = false;
  absl::Time not_before_ = absl::InfinitePast();
  absl::Time wake_at_ = absl::InfiniteFuture();
  std::optional<size_t> token_bytes_;  // of `work_.seen`, once needed
  // Set if the tokens were too large for a listing, which may then lag.
  absl::Time rerun_at_ = absl::InfiniteFuture();
  bool is_catching_up_ = false;  // this refresh is that rerun
  // A request has succeeded only without its tokens. They name a write that is
  // on unreachable nodes alone, which a new query would not show either.
  std::atomic<bool> are_tokens_unmet_ = false;
};

// Reads the documents that have changed, and runs the whole query only at the
// start, after missed changes, and to fill up a limited result.
class QueryRefresher : public LiveRefresher {
 public:
  // Errors: as of Matcher::Compile.
  static absl::StatusOr<replica::Matcher> Compile(std::string bucket,
                                                  DocumentQuery query);

  absl::Status Shortfall() const final;

 protected:
  QueryRefresher(replica::Matcher matcher, const CallOptions& options)
      : LiveRefresher(options),
        bucket_(matcher.bucket()),
        result_(std::move(matcher)) {}

  replica::LiveResult& result() { return result_; }

 private:
  void Update(LiveWork& work, Done done) final;
  uint64_t NextExpiryMs() const final;

  void Rerun(LiveWork& work, Done done);

  const std::string bucket_;
  replica::LiveResult result_;
  // When documents that could not be read are tried again without a change.
  uint64_t recheck_at_ms_ = 0;
};

// Delivers the whole result whenever it has changed.
class WholeResultRefresher final : public QueryRefresher {
 public:
  WholeResultRefresher(replica::Matcher matcher, const CallOptions& options,
                       OnLiveResult deliver)
      : QueryRefresher(std::move(matcher), options),
        deliver_(std::move(deliver)) {}

 private:
  absl::Status Deliver(Held held) override;
  void Fail(const absl::Status& why) override { deliver_(why); }

  const OnLiveResult deliver_;
  std::optional<FoundDocuments> delivered_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CHANGES_LIVE_REFRESHER_H_
