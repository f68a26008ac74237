#include "src/client/operations/queries.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "replica/protocol/subscription.h"
#include "src/client/connection/awaited.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/step_driver.h"

namespace dovetail::internal {
namespace {

using replica::QueryStep;

size_t BytesOfView(const View& view) {
  size_t bytes = sizeof(View);
  for (const std::string& value : view.values)
    bytes += sizeof value + value.size();
  for (const auto& [field, inner] : view.fields)
    bytes += field.name.size() + BytesOfView(inner);
  return bytes;
}

// A page of a listing with the values. It leaves out what has vanished since it
// was listed, and is not empty unless it is the last.
class ValueListing {
 public:
  ValueListing(replica::ListRequest request, const ListOptions& range)
      : request_(std::move(request)), is_partial_(range.partial) {}

  QueryStep Next() {
    constexpr size_t kReadsPerStep = 64;
    if (!error_.ok() || bytes_ > replica::kFoundBytesMax) return {};
    if (unread_.empty() && more_ && values_.empty()) return {request_};
    QueryStep step;
    for (; !unread_.empty() && step.reads.size() < kReadsPerStep;
         unread_.pop_front())
      step.reads.push_back(std::move(unread_.front()));
    return step;
  }

  void OnPage(absl::StatusOr<replica::ListReply> page) {
    if (!page.ok()) return error_.Update(page.status());
    more_ = page->more && !page->objects.empty();
    held_ = std::max(held_, page->held);
    if (more_) request_.after = page->objects.back();
    unread_.assign(page->objects.begin(), page->objects.end());
  }

  void OnRead(const ObjectId& object,
              absl::StatusOr<replica::ReadReply> reply) {
    auto read = reply.ok() ? ToView(*std::move(reply)) : reply.status();
    if (!read.ok()) return OnUnreadable(object, read.status());
    if (!read->present) return;
    bytes_ += BytesOfView(read->value);
    values_.emplace(object, *std::move(read));
  }

  absl::StatusOr<Listing> Take() {
    if (!error_.ok()) return error_;
    Listing listing{{}, more_ || !unread_.empty(), {}, held_};
    for (auto& [object, value] : values_) {
      listing.objects.push_back(object);
      listing.values.push_back(std::move(value));
    }
    for (auto& [object, why] : unreadable_) {
      // The next page begins after the last value, and names the rest.
      if (listing.more && listing.objects.back() < object) break;
      listing.unreadable.push_back({object, std::move(why)});
    }
    return listing;
  }

 private:
  void OnUnreadable(const ObjectId& object, const absl::Status& why) {
    if (is_partial_ && replica::IsLeftOutOfPartialResult(why) &&
        unreadable_.size() < replica::kUnreadableMax) {
      unreadable_.emplace(object, why.message());
    } else {
      error_.Update(why);
    }
  }

  replica::ListRequest request_;
  bool is_partial_;
  std::map<ObjectId, std::string> unreadable_;
  bool more_ = true;
  std::deque<ObjectId> unread_;
  std::map<ObjectId, Reading<View>> values_;
  size_t bytes_ = 0;
  Held held_ = Held::kWhole;
  absl::Status error_;
};

// A run that ends at its deadline, or when its caller has given up.
struct BoundedRun : replica::QueryRun {
  absl::Duration deadline;  // a steady time
  std::function<bool()> is_cancelled;
  std::function<absl::Status(size_t)> hold;
  absl::Status room = {};

  void OnRead(const ObjectId& object, absl::StatusOr<replica::ReadReply> read) {
    if (!room.ok()) return;
    QueryRun::OnRead(object, std::move(read));
    if (hold) room = hold(matches().bytes());
    if (!room.ok()) Abort(room);
  }

  QueryStep Next() {
    if (SteadyNow() >= deadline) {
      Abort(absl::DeadlineExceededError(absl::StrCat(
          "the query has reached its deadline after ", candidates(),
          " candidates",
          candidates() == 0 ? "; check that the nodes are up"
                            : "; narrow it, or use a more selective index")));
    } else if (is_cancelled && is_cancelled()) {
      Abort(absl::CancelledError("the query was cancelled"));
    }
    return QueryRun::Next();
  }
};

void AskProgress(Lister& lister, const replica::IndexDefinition& index,
                 OnAnswer<uint32_t> done) {
  replica::ListRequest request{index.bucket, "", std::nullopt, 1};
  request.index = {index.field, index.per_tag, index.descending};
  request.index->progress = true;
  CallOptions options;
  options.read = Level::One();
  lister.SubmitList(std::move(request), options,
                    [done = std::move(done)](auto page) mutable {
                      if (!page.ok()) return done(page.status());
                      done(page->built_percent);
                    });
}

// Fills in the progress of those from `first` on, one after the other.
void AddProgress(Lister& lister, std::vector<IndexStatus> indexes, size_t first,
                 OnAnswer<std::vector<IndexStatus>> done) {
  if (first == indexes.size()) return done(std::move(indexes));
  const replica::IndexDefinition index = indexes[first].index;
  AskProgress(
      lister, index,
      [&lister, indexes = std::move(indexes), first,
       done = std::move(done)](absl::StatusOr<uint32_t> percent) mutable {
        // Another node may not have heard of it yet.
        if (!percent.ok() && !replica::IsMissingIndex(percent.status()))
          return done(percent.status());
        indexes[first].built_percent = percent.value_or(0);
        AddProgress(lister, std::move(indexes), first + 1, std::move(done));
      });
}

}  // namespace

OnAnswer<replica::ListReply> AsListing(OnAnswer<Listing> done) {
  return [done = std::move(done)](
             absl::StatusOr<replica::ListReply> page) mutable {
    if (!page.ok()) return done(page.status());
    done(Listing{std::move(page->objects), page->more, {}, page->held});
  };
}

void StartListing(Submitter& submitter, const std::string& bucket,
                  const ListOptions& range, const CallOptions& options,
                  OnAnswer<Listing> done) {
  const absl::Status valid =
      Validate(replica::Subscription{bucket, range.prefix});
  if (!valid.ok()) return done(valid);
  replica::ListRequest request{bucket, range.prefix, range.after, range.limit};
  request.start = range.start;
  request.end = range.end;
  if (!range.values) {
    return submitter.lister().SubmitList(std::move(request), options,
                                         AsListing(std::move(done)));
  }
  StepDriver<ValueListing>::Start(
      submitter, ValueListing(std::move(request), range), options,
      [done = std::move(done)](ValueListing run) mutable { done(run.Take()); });
}

absl::StatusOr<Listing> ListNow(Lister& lister, replica::ListRequest request,
                                const CallOptions& options) {
  Awaited<absl::StatusOr<Listing>> answer;
  lister.SubmitList(std::move(request), options,
                    AsListing([&](auto it) { answer.Set(std::move(it)); }));
  return answer.Take();
}

void StartQuery(Submitter& submitter, const std::string& bucket,
                const DocumentQuery& query, const CallOptions& options,
                OnAnswer<FoundDocuments> done, QueryMemory memory) {
  auto matcher = replica::Matcher::Compile(bucket, query);
  if (!matcher.ok()) return done(matcher.status());
  const absl::Duration deadline = query.deadline == absl::ZeroDuration()
                                      ? absl::InfiniteDuration()
                                      : SteadyNow() + query.deadline;
  StepDriver<BoundedRun>::Start(
      submitter,
      {replica::QueryRun(*std::move(matcher), replica::QueryRun::Use::kOnce,
                         memory.page_bytes_max),
       deadline, query.is_cancelled, std::move(memory.hold)},
      options,
      [done = std::move(done)](const BoundedRun& run) mutable {
        done(run.Result());
      },
      deadline);
}

replica::IndexDefinition IndexOf(const Place& bucket, absl::string_view field,
                                 const IndexOptions& options) {
  return {bucket.object.bucket, std::string(field), options.per_tag,
          options.descending};
}

void StartIndexRequest(Lister& lister, replica::IndexRequest request,
                       OnAnswer<std::vector<IndexStatus>> done) {
  const absl::Status valid =
      request.change == replica::IndexChange::kNone
          ? Validate(replica::Subscription{request.index.bucket, ""})
          : Validate(request.index);
  if (!valid.ok()) return done(valid);
  lister.SubmitIndexes(request, [&lister, request,
                                 done = std::move(done)](auto defined) mutable {
    if (!defined.ok()) return done(defined.status());
    if (request.change == replica::IndexChange::kCreate)
      defined = std::vector{request.index};
    std::vector<IndexStatus> indexes;
    for (replica::IndexDefinition& index : *defined)
      indexes.push_back({std::move(index)});
    AddProgress(lister, std::move(indexes), 0, std::move(done));
  });
}

void StartIndex(Lister& lister, replica::IndexDefinition index,
                OnAnswer<IndexStatus> done) {
  StartIndexRequest(lister, {replica::IndexChange::kCreate, std::move(index)},
                    [done = std::move(done)](auto indexes) mutable {
                      if (!indexes.ok()) return done(indexes.status());
                      done(std::move(indexes->front()));
                    });
}

absl::Status CreateIndexAndWait(Lister& lister,
                                const replica::IndexDefinition& index,
                                absl::FunctionRef<void(uint32_t)> progress) {
  // A node may fail during a long build.
  constexpr int kFailuresInARowMax = 5;
  Awaited<absl::StatusOr<IndexStatus>> created;
  StartIndex(lister, index, [&](auto it) { created.Set(std::move(it)); });
  DOVETAIL_ASSIGN_OR_RETURN(const IndexStatus first, created.Take());
  absl::Duration pause = absl::Milliseconds(10);
  int failures = 0;
  for (uint32_t built = first.built_percent; built < 100;) {
    progress(built);
    absl::SleepFor(failures > 0 ? absl::Seconds(1) : pause);
    pause = std::min(2 * pause, absl::Milliseconds(500));
    Awaited<absl::StatusOr<uint32_t>> answer;
    AskProgress(lister, index, [&](auto it) { answer.Set(std::move(it)); });
    const absl::StatusOr<uint32_t> percent = answer.Take();
    failures = percent.ok() ? 0 : failures + 1;
    if (failures == kFailuresInARowMax) return percent.status();
    built = percent.value_or(built);
  }
  return absl::OkStatus();
}

}  // namespace dovetail::internal
