#include "replica/query/query_run.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/query/cannot_read.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

using SourceOrder = Matcher::Source::Order;

constexpr uint32_t kCandidatesPerPageMax = 1000;
constexpr size_t kReadsPerStepMax = 128;
constexpr size_t kRememberedKeysMax = 16 << 10;

}  // namespace

QueryRun::QueryRun(Matcher matcher, Use use, size_t page_bytes_max)
    : matcher_(std::move(matcher)),
      use_(use),
      matches_(matcher_.query(), page_bytes_max),
      reads_per_step_(kReadsPerStepMax) {
  const DocumentQuery& query = matcher_.query();
  // One more tells whether there is another page, and a cursor's own document
  // is proposed again.
  const uint32_t wanted =
      query.limit == 0 ? kCandidatesPerPageMax
                       : std::min(query.limit, kCandidatesPerPageMax - 2) +
                             (query.after.empty() ? 1 : 2);
  reads_per_step_ = std::min<size_t>(wanted, kReadsPerStepMax);
  for (auto& [scan, order] : matcher_.Sources()) {
    ListRequest request{
        matcher_.bucket(), query.prefix, std::nullopt,
        order == SourceOrder::kNone ? kCandidatesPerPageMax : wanted};
    if (!scan && order == SourceOrder::kKey && !query.after.empty())
      request.after = {request.bucket, matcher_.after_key(), crdt::Type::kJson};
    request.index = std::move(scan);
    sources_.push_back({order, std::move(request)});
  }
}

QueryStep QueryRun::Next() {
  if (error_.ok() && !lacking_drafts_.empty()) {
    reads_drafts_ = true;
    return {std::nullopt, std::exchange(lacking_drafts_, {}), reads_drafts_};
  }
  while (error_.ok() && !exhausted_ && !matches_.IsFinalBefore(frontier_)) {
    if (sources_.empty()) {
      error_ = NoSourceError();
      break;
    }
    Source& source = sources_.front();
    if (source.candidates.empty() && source.more) return {source.request};
    QueryStep step = ReadSome(source);
    std::rotate(sources_.begin(), sources_.begin() + 1, sources_.end());
    if (!step.empty()) return step;
  }
  return {};
}

QueryStep QueryRun::ReadSome(Source& source) {
  if (read_.size() > kRememberedKeysMax) read_.clear();
  reads_drafts_ = matcher_.query().drafts && 2 * admitted_ >= candidates_;
  QueryStep step{.want_tokens = reads_drafts_};
  while (!source.candidates.empty() && step.reads.size() < reads_per_step_) {
    Candidate& next = source.candidates.front();
    frontier_ = std::max(frontier_, next.frontier);
    if (read_.insert(next.key).second)
      step.reads.push_back(
          {matcher_.bucket(), std::move(next.key), crdt::Type::kJson});
    source.candidates.pop_front();
  }
  candidates_ += step.reads.size();
  exhausted_ = source.candidates.empty() &&
               (!source.more ||
                DOVETAIL_MUTANT("query: one page of candidates is enough"));
  reads_per_step_ = std::min(2 * reads_per_step_, kReadsPerStepMax);
  return step;
}

std::string QueryRun::FrontierOf(const Source& source, const std::string& value,
                                 const std::string& key) const {
  if (source.order == SourceOrder::kNone ||
      (source.request.index && value.empty()))
    return "";
  if (source.order == SourceOrder::kKey) return key + '\0';
  std::string place = EncodeIndexValue(value, matcher_.query().descending);
  if (value.size() < kIndexValueBytesMax) return place + key + '\0';
  // It may have been cut: without the terminator, this precedes all such.
  place.resize(place.size() - 2);
  return place;
}

void QueryRun::OnPage(absl::StatusOr<ListReply> page) {
  Source& source = sources_.front();
  ListRequest& request = source.request;
  if (page.ok() &&
      ((page->more && page->objects.empty()) ||
       (request.index && page->values.size() != page->objects.size())))
    page = absl::InvalidArgumentError("the node has sent an invalid listing");
  if (!page.ok()) {
    if (request.index && IsMissingIndex(page.status())) {
      missing_.push_back(request.index->IndexIn(request.bucket));
    } else {
      (absl::IsUnavailable(page.status()) ? incomplete_ : error_)
          .Update(page.status());
    }
    return sources_.pop_front();
  }
  held_ = std::max(held_, page->held);
  source.more = page->more;
  request.limit = std::min(2 * request.limit, kCandidatesPerPageMax);
  for (size_t i = 0; i < page->objects.size(); ++i) {
    const crdt::ObjectId& object = page->objects[i];
    const std::string value = request.index ? page->values[i] : "";
    if (object.type == crdt::Type::kJson)
      source.candidates.push_back(
          {object.key, FrontierOf(source, value, object.key)});
  }
  if (!source.more) return;
  request.after = std::move(page->objects.back());
  if (request.index)
    request.index->after_value = std::move(page->values.back());
}

void QueryRun::OnRead(const crdt::ObjectId& object,
                      absl::StatusOr<ReadReply> read) {
  auto match = read.ok() ? matcher_.Match(object.key, std::move(read->result))
                         : read.status();
  if (!match.ok()) return OnUnreadable(object, match.status());
  held_ = std::max(held_, read->receipt.held);
  std::optional<QueryMatch>& found = *match;
  if (!found) return;
  if (!matches_.Admits(found->place)) return matches_.Bound(found->place);
  if (matcher_.query().drafts && !reads_drafts_)
    return lacking_drafts_.push_back(object);
  ++admitted_;
  matches_.Add(*std::move(found));
}

void QueryRun::OnUnreadable(const crdt::ObjectId& object,
                            const absl::Status& why) {
  const bool goes_on = use_ == Use::kLive ? IsErrorOfObject(why)
                                          : matcher_.query().partial &&
                                                IsLeftOutOfPartialResult(why);
  if (goes_on && matches_.NoteUnreadable(object, why).ok()) return;
  const absl::Status error(why.code(), CannotRead(object, why.message()));
  const std::optional<absl::Duration> wait = RetryAfterOf(why);
  error_.Update(wait ? WithRetryAfter(error, *wait) : error);
}

absl::Status QueryRun::NoSourceError() const {
  if (!incomplete_.ok()) return incomplete_;
  if (missing_.empty()) {
    return absl::FailedPreconditionError(
        "no index can serve this query; add a predicate other than !=, or ask "
        "for a scan");
  }
  std::vector<std::string> names;
  for (const IndexDefinition& index : missing_) {
    if (std::ranges::count(names, ToString(index)) == 0)
      names.push_back(ToString(index));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the query needs ", absl::StrJoin(names, ", or "),
      "; create it, or ask for a scan, which reads every document. A per-tag "
      "index serves only prefixes with a whole {tag}"));
}

absl::StatusOr<FoundDocuments> QueryRun::Summary() const {
  DOVETAIL_RETURN_IF_ERROR(error_);
  DOVETAIL_ASSIGN_OR_RETURN(FoundDocuments found, matches_.Summary(held_));
  found.candidates = candidates_;
  if (matches_.is_bounded() || !exhausted_)
    found.cursor = matcher_.CursorAt(matches_.by_place().rbegin()->first);
  return found;
}

absl::StatusOr<FoundDocuments> QueryRun::Result() const {
  DOVETAIL_ASSIGN_OR_RETURN(FoundDocuments found, Summary());
  matches_.CopyDocuments(found);
  return found;
}

}  // namespace dovetail::replica
