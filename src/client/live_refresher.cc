#include "src/client/live_refresher.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/client/make_lookup.h"
#include "src/client/saved_session.h"
#include "src/client/step_driver.h"

namespace dovetail::internal {
namespace {

// With more changed keys than this, the query is run instead.
constexpr size_t kChangedKeysMax = 100'000;
constexpr size_t kLiveReadsPerStep = 128;
constexpr absl::Duration kLiveRetryPause = absl::Milliseconds(500);
// The clocks of the nodes may be behind.
constexpr absl::Duration kExpiryRecheckPause = absl::Milliseconds(250);
constexpr absl::Duration kLaggingRerunPause = absl::Seconds(5);

bool IsFinalForLiveQuery(const absl::Status& error) {
  return absl::IsInvalidArgument(error) || absl::IsPermissionDenied(error) ||
         absl::IsFailedPrecondition(error);
}

// For a StepDriver. A document leaves `changed` once it has been read.
struct ChangedDocuments {
  std::set<ObjectId>* changed;
  replica::LiveResult* result;
  absl::Status error = {};

  replica::QueryStep Next() const {
    replica::QueryStep step;
    for (const ObjectId& object : *changed) {
      if (!error.ok() || step.reads.size() == kLiveReadsPerStep) break;
      step.reads.push_back(object);
    }
    return step;
  }
  void OnPage(const absl::StatusOr<replica::ListReply>&) {}
  void OnRead(const ObjectId& object, absl::StatusOr<replica::ReadReply> read) {
    const absl::Status updated =
        read.ok() ? result->Update(object.key, std::move(read->result))
                  : read.status();
    if (updated.ok()) changed->erase(object);
    error.Update(updated);
  }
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
  return true;
}

void LiveRefresher::Submit(Operation operation, const CallOptions& options,
                           absl::AnyInvocable<void(Result)> done) {
  if (is_cancelled_)
    return done(absl::CancelledError("the live query was closed"));
  auto& read = std::get<replica::ReadRequest>(operation);
  if (!work_.seen.empty()) {
    const ObjectId& object = read.spec.object;
    const auto token = work_.seen.find(replica::PartitionOf(
        object.bucket, object.key, work_.seen.begin()->second.partitions));
    if (token != work_.seen.end()) read.session = token->second;
  }
  source_->Submit(std::move(operation), options, std::move(done));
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
  if (*token_bytes_ <= replica::kListSessionBytesMax) {
    for (const auto& [partition, token] : work_.seen)
      request.session.push_back(token);
  } else if (!is_catching_up_) {
    rerun_at_ = std::min(rerun_at_, absl::Now() + kLaggingRerunPause);
  }
  source_->lister().SubmitList(std::move(request), options, std::move(done));
}

void LiveRefresher::SubmitIndexes(
    replica::IndexRequest request,
    absl::AnyInvocable<
        void(absl::StatusOr<std::vector<replica::IndexDefinition>>)>
        done) {
  source_->lister().SubmitIndexes(std::move(request), std::move(done));
}

// --- QueryRefresher ---

void QueryRefresher::Update(LiveWork& work, Done done) {
  if (work.rerun) return Rerun(work, std::move(done));
  std::erase_if(work.changed,
                [](const ObjectId& it) { return it.type != Type::kJson; });
  for (std::string& key : result_.ExpiredKeys(
           static_cast<uint64_t>(absl::ToUnixMillis(absl::Now()))))
    work.changed.insert({bucket_, std::move(key), Type::kJson});
  StepDriver<ChangedDocuments>::Start(
      source(), {&work.changed, &result_}, options(),
      [this, &work, done = std::move(done)](ChangedDocuments read) mutable {
        if (!read.error.ok() || !result_.NeedsRun()) return done(read.error);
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

absl::Status QueryRefresher::Deliver(Held held) {
  absl::StatusOr<FoundDocuments> found = result_.Current(held);
  if (!found.ok() || *found == delivered_) return found.status();
  deliver_(found);
  delivered_ = *std::move(found);
  return absl::OkStatus();
}

}  // namespace dovetail::internal
