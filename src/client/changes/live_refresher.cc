#include "src/client/changes/live_refresher.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/query/cannot_read.h"
#include "src/client/dispatch/make_lookup.h"
#include "src/client/operations/step_driver.h"
#include "src/client/sessions/saved_session.h"

namespace dovetail::internal {
namespace {

// With more changed keys than this, the query is run instead.
constexpr size_t kChangedKeysMax = 100'000;
constexpr size_t kLiveReadsPerStep = 128;
constexpr absl::Duration kLiveRetryPause = absl::Milliseconds(500);
// The clocks of the nodes may be behind.
constexpr absl::Duration kExpiryRecheckPause = absl::Milliseconds(250);
constexpr absl::Duration kLaggingRerunPause = absl::Seconds(5);
// How long a request waits for a replica that has what its tokens name.
constexpr absl::Duration kTokenPatience = absl::Seconds(2);
constexpr uint64_t kUnreadableRecheckPauseMs = 30'000;

bool IsFinalForLiveQuery(const absl::Status& error) {
  return absl::IsInvalidArgument(error) || absl::IsPermissionDenied(error) ||
         absl::IsFailedPrecondition(error);
}

// For a StepDriver. A document leaves `changed` unless its read may succeed
// soon. One that fails does not hold up the others.
class ChangedDocuments {
 public:
  ChangedDocuments(std::set<ObjectId>& changed, replica::LiveResult& result)
      : changed_(&changed), result_(&result) {}

  replica::QueryStep Next() {
    replica::QueryStep step{.want_tokens = result_->query().drafts};
    for (auto it = last_ ? changed_->upper_bound(*last_) : changed_->begin();
         it != changed_->end() && error_.ok() &&
         step.reads.size() < kLiveReadsPerStep;
         ++it)
      step.reads.push_back(*it);
    if (!step.empty()) last_ = step.reads.back();
    return step;
  }
  void OnPage(const absl::StatusOr<replica::ListReply>&) {}
  void OnRead(const ObjectId& object, absl::StatusOr<replica::ReadReply> read) {
    const absl::Status updated =
        read.ok() ? result_->Update(object.key, std::move(read->result))
                  : read.status();
    if (updated.ok() || replica::IsErrorOfObject(updated))
      changed_->erase(object);
    error_.Update(replica::IsLeftOutOfPartialResult(updated)
                      ? result_->OnUnreadable(object, updated)
                      : updated);
  }
  const absl::Status& error() const { return error_; }

 private:
  std::set<ObjectId>* changed_;
  replica::LiveResult* result_;
  std::optional<ObjectId> last_;
  absl::Status error_;
};

}  // namespace

void LiveWork::Add(LiveWork more) {
  changed.merge(more.changed);
  for (auto& [partition, token] : more.seen) seen[partition] = std::move(token);
  if (more.held) held = more.held;
  rerun |= more.rerun || changed.size() > kChangedKeysMax;
  if (rerun) changed.clear();
  if (!more.end.ok()) end.Update(Unshared(more.end));
}

std::function<void(const Changes&)> FeedFromWatch(
    std::function<void(LiveWork)> tell) {
  return [tell = std::move(tell),
          was_caught_up = false](const Changes& changes) mutable {
    LiveWork work{{changes.objects.begin(), changes.objects.end()}};
    // The first run must begin after the watch has, in every partition.
    work.rerun = changes.caught_up &&
                 (!std::exchange(was_caught_up, true) || changes.missed);
    work.end = changes.status;
    auto seen = ReadSavedSession(changes.session);
    work.end.Update(seen.status());
    for (size_t i = 0; seen.ok() && i < seen->size(); ++i)
      work.seen.emplace((*seen)[i].partition, std::move((*seen)[i]));
    tell(std::move(work));
  };
}

// --- LiveRefresher ---

void LiveRefresher::Add(LiveWork work) {
  work_.Add(std::move(work));
  token_bytes_.reset();
  has_begun_ |= work_.rerun;
  has_news_ = has_begun_ || !work_.end.ok();
}

absl::Time LiveRefresher::due() const {
  return std::max(not_before_, has_news_ ? absl::InfinitePast()
                                         : std::min(wake_at_, rerun_at_));
}

void LiveRefresher::Refresh(Submitter& source, Done done) {
  source_ = &source;
  has_news_ = false;
  if (!work_.end.ok()) return done(work_.end);
  is_catching_up_ = rerun_at_ <= absl::Now();
  if (is_catching_up_) {
    rerun_at_ = absl::InfiniteFuture();
    work_.rerun = true;
  }
  Update(work_, std::move(done));
}

bool LiveRefresher::Conclude(const absl::Status& refreshed) {
  const absl::Time now = absl::Now();
  if (are_tokens_unmet_.exchange(false)) {
    work_.seen.clear();
    token_bytes_.reset();
    // In case the replicas that answered were only late.
    rerun_at_ = std::min(rerun_at_, now + kLaggingRerunPause);
  }
  if (!refreshed.ok() && !IsFinalForLiveQuery(refreshed)) {
    wake_at_ = not_before_ = now + kLiveRetryPause;
    return true;
  }
  const absl::Status delivered =
      refreshed.ok() ? Deliver(work_.held.value_or(Held::kWhole)) : refreshed;
  if (!delivered.ok()) {
    Fail(delivered);
    return false;
  }
  const uint64_t expiry_ms = NextExpiryMs();
  wake_at_ =
      expiry_ms == UINT64_MAX
          ? absl::InfiniteFuture()
          : std::max(absl::FromUnixMillis(static_cast<int64_t>(expiry_ms)),
                     now + kExpiryRecheckPause);
  if (!work_.changed.empty())
    wake_at_ = std::min(wake_at_, now + kLiveRetryPause);
  return true;
}

template <class Answer, class Send>
void LiveRefresher::SendWithTokens(const CallOptions& options, Send send,
                                   absl::AnyInvocable<void(Answer)> done) {
  if (are_tokens_unmet_) return send(false, options, std::move(done));
  CallOptions brief = options;
  if (brief.timeout == absl::ZeroDuration() || brief.timeout > kTokenPatience)
    brief.timeout = kTokenPatience;
  send(true, brief,
       [this, options, send, done = std::move(done)](Answer first) mutable {
         const bool may_lack_writes = absl::IsUnavailable(first.status()) ||
                                      absl::IsDeadlineExceeded(first.status());
         if (!may_lack_writes || is_cancelled_) return done(std::move(first));
         send(false, options,
              [this, done = std::move(done)](Answer second) mutable {
                if (second.ok()) are_tokens_unmet_ = true;
                done(std::move(second));
              });
       });
}

void LiveRefresher::Submit(Operation operation, const CallOptions& options,
                           absl::AnyInvocable<void(Result)> done) {
  if (is_cancelled_)
    return done(absl::CancelledError("the live query was closed"));
  const auto& read = std::get<replica::ReadRequest>(operation);
  const auto token = work_.seen.empty()
                         ? work_.seen.end()
                         : work_.seen.find(replica::PartitionOf(
                               read.spec.object.bucket, read.spec.object.key,
                               work_.seen.begin()->second.partitions));
  if (token == work_.seen.end())
    return source_->Submit(std::move(operation), options, std::move(done));
  const auto send = [this, read, &seen = token->second](
                        bool with_token, const CallOptions& its, auto then) {
    replica::ReadRequest request = read;
    if (with_token) request.session = seen;
    source_->Submit(std::move(request), its, std::move(then));
  };
  SendWithTokens<Result>(options, send, std::move(done));
}

void LiveRefresher::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<replica::ListReply>)> done) {
  if (is_cancelled_)
    return done(absl::CancelledError("the live query was closed"));
  if (!token_bytes_) {
    token_bytes_ = 0;
    for (const auto& [partition, token] : work_.seen)
      *token_bytes_ += token.Encode().size();
  }
  const bool has_room = *token_bytes_ <= replica::kListSessionBytesMax;
  if (!has_room && !is_catching_up_)
    rerun_at_ = std::min(rerun_at_, absl::Now() + kLaggingRerunPause);
  if (!has_room || work_.seen.empty()) {
    return source_->lister().SubmitList(std::move(request), options,
                                        std::move(done));
  }
  const auto send = [this, request](bool with_tokens, const CallOptions& its,
                                    auto then) {
    replica::ListRequest list = request;
    for (const auto& [partition, token] : work_.seen) {
      if (with_tokens) list.session.push_back(token);
    }
    source_->lister().SubmitList(std::move(list), its, std::move(then));
  };
  SendWithTokens<absl::StatusOr<replica::ListReply>>(options, send,
                                                     std::move(done));
}

void LiveRefresher::SubmitIndexes(
    replica::IndexRequest request,
    absl::AnyInvocable<
        void(absl::StatusOr<std::vector<replica::IndexDefinition>>)>
        done) {
  source_->lister().SubmitIndexes(std::move(request), std::move(done));
}

// --- QueryRefresher ---

absl::StatusOr<replica::Matcher> QueryRefresher::Compile(std::string bucket,
                                                         DocumentQuery query) {
  if (query.deadline != absl::ZeroDuration() || query.is_cancelled) {
    return absl::InvalidArgumentError(
        "a live query has no deadline; it runs until it is closed");
  }
  return replica::Matcher::Compile(std::move(bucket), std::move(query));
}

absl::Status QueryRefresher::Shortfall() const {
  const auto& unreadable = result_.matches().unreadable();
  if (unreadable.empty()) return absl::OkStatus();
  const auto& [object, why] = unreadable.begin()->second;
  return absl::UnavailableError(replica::CannotRead(object, why));
}

uint64_t QueryRefresher::NextExpiryMs() const {
  return std::min(result_.NextExpiryMs(), result_.matches().unreadable().empty()
                                              ? UINT64_MAX
                                              : recheck_at_ms_);
}

void QueryRefresher::Update(LiveWork& work, Done done) {
  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(absl::Now()));
  if (now_ms >= recheck_at_ms_) {
    recheck_at_ms_ = now_ms + kUnreadableRecheckPauseMs;
    for (const auto& [key, it] : result_.matches().unreadable())
      work.changed.insert(it.object);
  }
  if (work.rerun) return Rerun(work, std::move(done));
  std::erase_if(work.changed,
                [](const ObjectId& it) { return it.type != Type::kJson; });
  for (std::string& key : result_.ExpiredKeys(now_ms))
    work.changed.insert({bucket_, std::move(key), Type::kJson});
  StepDriver<ChangedDocuments>::Start(
      source(), {work.changed, result_}, options(),
      [this, &work,
       done = std::move(done)](const ChangedDocuments& read) mutable {
        if (!read.error().ok() || !result_.NeedsRun())
          return done(read.error());
        Rerun(work, std::move(done));
      });
}

void QueryRefresher::Rerun(LiveWork& work, Done done) {
  work.rerun = true;
  StepDriver<replica::QueryRun>::Start(
      source(), result_.NewRun(), options(),
      [this, &work,
       done = std::move(done)](const replica::QueryRun& run) mutable {
        const absl::Status reset = result_.Reset(run);
        work.rerun = !reset.ok();
        work.changed.clear();
        done(reset);
      });
}

absl::Status WholeResultRefresher::Deliver(Held held) {
  result().TakeChanges();  // or they would pile up
  absl::StatusOr<FoundDocuments> found = result().Current(held);
  if (!found.ok() || *found == delivered_) return found.status();
  deliver_(found);
  delivered_ = *std::move(found);
  return absl::OkStatus();
}

}  // namespace dovetail::internal
