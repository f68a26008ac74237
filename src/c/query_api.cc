// The entry points of dovetail.h for listings, queries and indexes.
#include <string>
#include <utility>

#include "absl/types/span.h"
#include "crdt/check.h"
#include "src/c/edge_reports.h"
#include "src/c/entry.h"
#include "src/c/live_watch.h"
#include "src/client/answers.h"
#include "src/client/queries.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

absl::Status CopyQuery(const dovetail_query* given, std::string& bucket,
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
  DOVETAIL_RETURN_IF_ERROR(Copy(given->bucket, bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(given->prefix, query.prefix));
  DOVETAIL_RETURN_IF_ERROR(Copy(given->order_by, query.order_by));
  return Copy(given->after, query.after);
}

// Here and below, `keep` lets operations of several steps outlive the handle.
dovetail_call* StartIndexCall(dovetail_db* db, replica::IndexChange change,
                              const dovetail_index* index) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    if (index == nullptr) return Null("the index");
    replica::IndexRequest request{change,
                                  {"", "", index->per_tag, index->descending}};
    DOVETAIL_RETURN_IF_ERROR(Copy(index->bucket, request.index.bucket));
    DOVETAIL_RETURN_IF_ERROR(Copy(index->field, request.index.field));
    internal::StartIndexRequest(
        it, std::move(request), [call, keep = db->target](auto indexes) {
          call->Complete(indexes.ok() ? OutcomeOf(ReportOf(*indexes))
                                      : Outcome{indexes.status()});
        });
    return absl::OkStatus();
  });
}

}  // namespace

extern "C" {

dovetail_call* dovetail_list(dovetail_db* db, dovetail_bytes bucket,
                             dovetail_bytes prefix, const dovetail_page* page,
                             const dovetail_options* options) {
  const dovetail_key_range range{bucket, prefix, {}, {}, false};
  return dovetail_scan(db, &range, page, options);
}

dovetail_call* dovetail_scan(dovetail_db* db, const dovetail_key_range* keys,
                             const dovetail_page* page,
                             const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    if (keys == nullptr) return Null("the range");
    const dovetail_page part = page == nullptr ? dovetail_page() : *page;
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
    std::string bucket;
    ListOptions range{.limit = part.limit, .values = keys->values};
    DOVETAIL_RETURN_IF_ERROR(Copy(keys->bucket, bucket));
    DOVETAIL_RETURN_IF_ERROR(Copy(keys->prefix, range.prefix));
    DOVETAIL_RETURN_IF_ERROR(Copy(keys->start, range.start));
    DOVETAIL_RETURN_IF_ERROR(Copy(keys->end, range.end));
    DOVETAIL_ASSIGN_OR_RETURN(range.after, ListedAfter(bucket, part));
    internal::StartListing(it, bucket, range, internal::AsCallOptions(options),
                           [call, keep = db->target](auto listing) {
                             call->Complete(OutcomeOf(std::move(listing)));
                           });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_find(dovetail_db* db, const dovetail_query* asked,
                             const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
    std::string bucket;
    DocumentQuery query;
    DOVETAIL_RETURN_IF_ERROR(CopyQuery(asked, bucket, query));
    internal::StartQuery(it, bucket, query, internal::AsCallOptions(options),
                         [call, keep = db->target](auto found) {
                           call->Complete(OutcomeOfQuery(std::move(found)));
                         });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_live_open(dovetail_db* db, const dovetail_query* asked,
                                  const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
    std::string bucket;
    DocumentQuery query;
    DOVETAIL_RETURN_IF_ERROR(CopyQuery(asked, bucket, query));
    return it.OpenLive(bucket, query, options, call);
  });
}

dovetail_call* dovetail_index_create(dovetail_db* db,
                                     const dovetail_index* index) {
  return StartIndexCall(db, replica::IndexChange::kCreate, index);
}

dovetail_call* dovetail_index_drop(dovetail_db* db,
                                   const dovetail_index* index) {
  return StartIndexCall(db, replica::IndexChange::kDrop, index);
}

dovetail_call* dovetail_indexes(dovetail_db* db, dovetail_bytes bucket) {
  const dovetail_index any{bucket, {}, false, false};
  return StartIndexCall(db, replica::IndexChange::kNone, &any);
}

}  // extern "C"
}  // namespace dovetail::c_interface
