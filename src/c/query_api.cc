// The entry points of dovetail.h for listings, queries and indexes.
#include <string>

#include "crdt/check.h"
#include "src/c/entry.h"

namespace dovetail::c_interface {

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
  return Run(db, StartScan, keys, page, IfUnreadable::kFail, given);
}

dovetail_call* dovetail_scan_partial(dovetail_db* db,
                                     const dovetail_key_range* keys,
                                     const dovetail_page* page,
                                     const dovetail_options* given) {
  return Run(db, StartScan, keys, page, IfUnreadable::kName, given);
}

dovetail_call* dovetail_find(dovetail_db* db, const dovetail_query* asked,
                             const dovetail_options* given) {
  return dovetail_find_with(db, asked, nullptr, given);
}

dovetail_call* dovetail_find_with(dovetail_db* db, const dovetail_query* asked,
                                  const dovetail_query_options* more,
                                  const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) {
    return StartFind(
        it, asked, more, given, [call] { return call->abandoned(); },
        [call, keep = db->target](Outcome outcome) {
          call->Complete(std::move(outcome));
        });
  });
}

dovetail_call* dovetail_live_open(dovetail_db* db, const dovetail_query* asked,
                                  const dovetail_options* given) {
  return dovetail_live_open_with(db, asked, nullptr, given);
}

dovetail_call* dovetail_live_open_with(dovetail_db* db,
                                       const dovetail_query* asked,
                                       const dovetail_query_options* more,
                                       const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
    std::string bucket;
    DocumentQuery query;
    DOVETAIL_RETURN_IF_ERROR(CopyQuery(asked, more, bucket, query));
    return it.OpenLive(bucket, query, options, call);
  });
}

dovetail_call* dovetail_index_create(dovetail_db* db,
                                     const dovetail_index* index) {
  return Run(db, StartIndexCall, replica::IndexChange::kCreate, index);
}

dovetail_call* dovetail_index_drop(dovetail_db* db,
                                   const dovetail_index* index) {
  return Run(db, StartIndexCall, replica::IndexChange::kDrop, index);
}

dovetail_call* dovetail_indexes(dovetail_db* db, dovetail_bytes bucket) {
  const dovetail_index any{bucket, {}, false, false};
  return Run(db, StartIndexCall, replica::IndexChange::kNone, &any);
}

}  // extern "C"
}  // namespace dovetail::c_interface
