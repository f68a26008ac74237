#include "src/c/operations.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "net/new_position.h"
#include "src/c/edge_reports.h"
#include "src/c/options.h"
#include "src/client/json_draft.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/list_insert.h"
#include "src/client/operations/queries.h"
#include "src/client/operations/whole_read.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

constexpr uint64_t kDefaultPageSize = 1'000;

absl::StatusOr<Token> TokenFor(const Mutation& mutation,
                               absl::string_view bytes) {
  if (mutation.verb != crdt::Verb::kRequireUnchanged ||
      mutation.object.type != Type::kJson)
    return Token::Decode(bytes);
  DOVETAIL_ASSIGN_OR_RETURN(const JsonDraft draft, JsonDraft::Decode(bytes));
  return draft.token();
}

absl::StatusOr<std::vector<Mutation>> MutationsOf(
    const dovetail_mutation* first, size_t count) {
  if (count == 0)
    return absl::InvalidArgumentError("the write has no mutations");
  if (first == nullptr) return Null("the array of mutations");
  if (count > crdt::kOperationsPerBatchMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the batch has ", count, " operations; the limit is ",
                     crdt::kOperationsPerBatchMax));
  }
  std::vector<Mutation> mutations;
  size_t bytes = 0;
  for (const dovetail_mutation& given : absl::MakeSpan(first, count)) {
    const dovetail_change& change = given.change;
    bytes += change.value.size + given.token.size;
    for (size_t i = 0; change.elements != nullptr && i < change.element_count;
         ++i)
      bytes += change.elements[i].size;
    if (bytes > 2 * crdt::kDeltaBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the write has at least ", bytes, " bytes; the limit is ",
          crdt::kValueBytesMax, " for a value and ", crdt::kDeltaBytesMax,
          " for a batch"));
    }
    Mutation& mutation = mutations.emplace_back();
    DOVETAIL_RETURN_IF_ERROR(Copy(change, mutation));
    if (given.token.size > 0) {
      if (given.token.data == nullptr) return Null("the token");
      auto token = TokenFor(mutation, {given.token.data, given.token.size});
      if (!token.ok()) {
        return absl::Status(
            token.status().code(),
            absl::StrCat("the token is invalid: ", token.status().message()));
      }
      mutation.observed = *std::move(token);
    }
    DOVETAIL_RETURN_IF_ERROR(crdt::Validate(mutation));
  }
  return mutations;
}

Outcome BatchOutcome(Result result, size_t mutations) {
  auto written = internal::ToBatchWritten(std::move(result));
  Outcome outcome{.status = written.status(), .is_write = true};
  if (!written.ok()) return outcome;
  outcome.read.receipt = std::move(written->receipt);
  outcome.changed = std::ranges::count(written->not_observed, false) > 0;
  outcome.not_observed = std::move(written->not_observed);
  outcome.not_observed.resize(mutations);  // without those of a TTL
  return outcome;
}

}  // namespace

absl::Status CopyQuery(const dovetail_query* given,
                       const dovetail_query_options* more, std::string& bucket,
                       DocumentQuery& query) {
  if (given == nullptr) return Null("the query");
  if (given->where == nullptr && given->where_count > 0)
    return Null("the array of predicates");
  for (const dovetail_predicate& it :
       absl::MakeSpan(given->where, given->where_count)) {
    FieldPredicate& predicate = query.where.emplace_back();
    DOVETAIL_RETURN_IF_ERROR(Copy(it.field, predicate.field));
    DOVETAIL_RETURN_IF_ERROR(Copy(it.op, predicate.op));
    DOVETAIL_RETURN_IF_ERROR(Copy(it.value, predicate.value));
  }
  query.descending = given->descending;
  query.limit = given->limit;
  query.scan = given->scan;
  if (more != nullptr) {
    query.partial = more->partial;
    query.drafts = more->drafts;
    query.totals = more->totals;
    query.deadline =
        absl::Milliseconds(std::min<uint64_t>(more->deadline_ms, INT64_MAX));
    DOVETAIL_RETURN_IF_ERROR(Copy(more->sum, query.sum));
  }
  DOVETAIL_RETURN_IF_ERROR(Copy(given->bucket, bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(given->prefix, query.prefix));
  DOVETAIL_RETURN_IF_ERROR(Copy(given->order_by, query.order_by));
  return Copy(given->after, query.after);
}

absl::Status StartWrite(internal::Submitter& it,
                        const dovetail_mutation* mutations, size_t count,
                        const dovetail_options* given, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto options, WriteOptionsOf(given));
  replica::WriteRequest request;
  DOVETAIL_ASSIGN_OR_RETURN(request.operations, MutationsOf(mutations, count));
  for (Mutation& one : request.operations) net::SeedPositions(one, it.source());
  internal::AppendExpiries(options.ttl, request.operations);
  it.Submit(std::move(request), internal::AsCallOptions(options),
            [done = std::move(done), count](Result result) mutable {
              done(BatchOutcome(std::move(result), count));
            });
  return absl::OkStatus();
}

absl::Status StartRead(internal::Submitter& it, const dovetail_place* place,
                       const dovetail_page* page, const dovetail_bytes* element,
                       const dovetail_options* given, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const ReadOptions options, ReadOptionsOf(given));
  crdt::ReadSpec spec;
  spec.want_token = options.want_token;
  DOVETAIL_RETURN_IF_ERROR(CopyPlace(place, spec));
  if (page != nullptr) DOVETAIL_RETURN_IF_ERROR(CopyPage(*page, spec));
  if (page != nullptr && spec.limit == 0) spec.limit = kDefaultPageSize;
  if (element != nullptr)
    DOVETAIL_RETURN_IF_ERROR(Copy(*element, spec.element.emplace()));
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(spec));
  auto then = [done = std::move(done)](Result result) mutable {
    auto read = internal::ToView(std::move(result));
    done(read.ok() ? Outcome{.read = *std::move(read)}
                   : Outcome{read.status()});
  };
  internal::ReadWhole(it, std::move(spec), internal::AsCallOptions(options),
                      std::move(then));
  return absl::OkStatus();
}

absl::Status StartListInsert(internal::Submitter& it,
                             const dovetail_place* list, dovetail_bytes after,
                             int64_t index, dovetail_bytes value,
                             const dovetail_options* given, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto options, WriteOptionsOf(given));
  internal::Place place;
  DOVETAIL_RETURN_IF_ERROR(CopyPlace(list, place));
  if (!place.fields.empty())
    return absl::InvalidArgumentError("an insert needs a list and no path");
  internal::ListInsert insert{std::move(place.object), "", index, ""};
  DOVETAIL_RETURN_IF_ERROR(Copy(after, insert.after));
  DOVETAIL_RETURN_IF_ERROR(Copy(value, insert.value));
  internal::InsertIntoList(
      it, std::move(insert), options,
      [done = std::move(done)](Result result) mutable {
        done(WriteOutcome(internal::ToWritten(std::move(result))));
      });
  return absl::OkStatus();
}

absl::Status StartScan(internal::Submitter& it, const dovetail_key_range* keys,
                       const dovetail_page* page, IfUnreadable if_unreadable,
                       const dovetail_options* given, OnOutcome done) {
  if (keys == nullptr) return Null("the range");
  const dovetail_page part = page == nullptr ? dovetail_page() : *page;
  DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
  std::string bucket;
  ListOptions range{.limit = part.limit,
                    .values = keys->values,
                    .partial = if_unreadable == IfUnreadable::kName};
  DOVETAIL_RETURN_IF_ERROR(Copy(keys->bucket, bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(keys->prefix, range.prefix));
  DOVETAIL_RETURN_IF_ERROR(Copy(keys->start, range.start));
  DOVETAIL_RETURN_IF_ERROR(Copy(keys->end, range.end));
  DOVETAIL_ASSIGN_OR_RETURN(range.after, ListedAfter(bucket, part));
  internal::StartListing(it, bucket, range, internal::AsCallOptions(options),
                         [done = std::move(done)](auto listing) mutable {
                           done(OutcomeOf(std::move(listing)));
                         });
  return absl::OkStatus();
}

absl::Status StartFind(internal::Submitter& it, const dovetail_query* asked,
                       const dovetail_query_options* more,
                       const dovetail_options* given,
                       std::function<bool()> is_cancelled, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
  std::string bucket;
  DocumentQuery query{.is_cancelled = std::move(is_cancelled)};
  DOVETAIL_RETURN_IF_ERROR(CopyQuery(asked, more, bucket, query));
  internal::StartQuery(it, bucket, query, internal::AsCallOptions(options),
                       [done = std::move(done)](auto found) mutable {
                         done(OutcomeOfQuery(std::move(found)));
                       });
  return absl::OkStatus();
}

absl::Status StartIndexCall(internal::Submitter& it,
                            replica::IndexChange change,
                            const dovetail_index* index, OnOutcome done) {
  if (index == nullptr) return Null("the index");
  replica::IndexRequest request{change,
                                {"", "", index->per_tag, index->descending}};
  DOVETAIL_RETURN_IF_ERROR(Copy(index->bucket, request.index.bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(index->field, request.index.field));
  internal::StartIndexRequest(it.lister(), std::move(request),
                              [done = std::move(done)](auto indexes) mutable {
                                done(indexes.ok()
                                         ? OutcomeOf(ReportOf(*indexes))
                                         : Outcome{indexes.status()});
                              });
  return absl::OkStatus();
}

}  // namespace dovetail::c_interface
