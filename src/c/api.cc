// The entry points of dovetail.h: they check and copy the arguments.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "dovetail.h"
#include "src/c/client_database.h"
#include "src/c/edge_database.h"
#include "src/c/edge_reports.h"
#include "src/c/entry.h"
#include "src/client/document.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/handle_calls.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

template <class T>
bool CloseHandle(OpaqueHandle<T>* handle) {
  if (handle == nullptr || handle->fork.inherited()) return false;
  handle->target->Close();
  return true;
}

absl::StatusOr<replica::Subscription> KeysOf(dovetail_bytes bucket,
                                             dovetail_bytes prefix) {
  replica::Subscription keys;
  DOVETAIL_RETURN_IF_ERROR(Copy(bucket, keys.bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(prefix, keys.prefix));
  return keys;
}

Outcome DocumentOutcome(absl::StatusOr<Reading<std::string>> json) {
  if (!json.ok()) return {json.status()};
  View text;
  text.present = json->present;
  text.values.push_back(std::move(json->value));
  return {.read = internal::WithValue(*std::move(json), std::move(text))};
}

absl::StatusOr<Document> DocumentAt(Database& db, const dovetail_place* map) {
  internal::Place place;
  place.submitter = &db;
  DOVETAIL_RETURN_IF_ERROR(CopyPlace(map, place));
  DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(place.object, place.fields));
  if ((place.fields.empty() ? place.object.type : place.fields.back().type) !=
      Type::kMap)
    return absl::InvalidArgumentError("a document needs a place of type map");
  return Document(Map(std::move(place)));
}

template <class Start>
dovetail_call* WithEdge(dovetail_db* db, Start start) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    auto* const edge = dynamic_cast<EdgeDatabase*>(&it);
    if (edge != nullptr) return start(*edge, call);
    return absl::InvalidArgumentError("this call needs an edge, not a client");
  });
}

template <class Work>
dovetail_call* OnEdge(dovetail_db* db, Work work) {
  return WithEdge(db, [&](EdgeDatabase& it, const CallPtr& call) {
    return it.Run(call, work);
  });
}

Outcome EdgeOutcome(absl::Status status) { return {std::move(status)}; }
Outcome EdgeOutcome(const absl::StatusOr<uint64_t>& count) {
  Outcome outcome{count.status()};
  outcome.read.value.type = Type::kCounter;
  outcome.read.value.number = static_cast<int64_t>(count.value_or(0));
  return outcome;
}

template <class Method>
dovetail_call* OnEdgeKeys(dovetail_db* db, dovetail_bytes bucket,
                          dovetail_bytes prefix, Method method) {
  return WithEdge(
      db, [&](EdgeDatabase& it, const CallPtr& call) -> absl::Status {
        DOVETAIL_ASSIGN_OR_RETURN(const auto keys, KeysOf(bucket, prefix));
        return it.Run(call, [keys, method](Edge& edge) {
          return EdgeOutcome((edge.*method)(keys.bucket, keys.prefix));
        });
      });
}

template <class Method>
dovetail_call* ReportFromEdge(dovetail_db* db, uint64_t limit, Method method) {
  constexpr size_t kDefaultReportLimit = 100;
  return OnEdge(db, [limit, method](Edge& it) {
    const auto items = (it.*method)(limit == 0 ? kDefaultReportLimit : limit);
    return items.ok() ? OutcomeOf(ReportOf(*items)) : Outcome{items.status()};
  });
}

}  // namespace

extern "C" {

const char* dovetail_version() { return DOVETAIL_VERSION; }

dovetail_call* dovetail_connect(const char* nodes,
                                const dovetail_client_options* given) {
  return StartCall([&](const CallPtr& call) {
    if (nodes == nullptr) return Null("the list of nodes");
    const std::vector<std::string> addresses =
        absl::StrSplit(nodes, absl::ByAnyChar(", "), absl::SkipEmpty());
    ClientOptions options;
    options.name = "libdovetail " DOVETAIL_VERSION;
    if (given != nullptr) {
      if (given->identity != nullptr) options.identity = given->identity;
      if (given->region != nullptr) options.region = given->region;
      if (given->zone != nullptr) options.zone = given->zone;
      if (given->timeout_ms != 0)
        options.timeout = TimeoutOf(given->timeout_ms);
      options.route = !given->no_routing;
    }
    CompleteOnThread(call, [=] { return ConnectClient(addresses, options); });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_open(const char* directory,
                             const dovetail_edge_options* given,
                             unsigned flags) {
  return StartCall([&](const CallPtr& call) {
    if (directory == nullptr) return Null("the directory");
    if (flags > (DOVETAIL_MUST_EXIST | DOVETAIL_ACCEPT_NEW_CLUSTER))
      return absl::InvalidArgumentError("unknown flags");
    EdgeOptions options = given == nullptr ? EdgeOptions() : OptionsOf(*given);
    options.create = (flags & DOVETAIL_MUST_EXIST) == 0;
    options.accept_new_cluster = (flags & DOVETAIL_ACCEPT_NEW_CLUSTER) != 0;
    CompleteOnThread(call, [path = std::string(directory), options] {
      return EdgeDatabase::Open(path, options);
    });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_session(dovetail_db* db, dovetail_bytes saved,
                                uint64_t timeout_ms) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    std::string bytes;
    DOVETAIL_RETURN_IF_ERROR(Copy(saved, bytes));
    return it.OpenSession(bytes, TimeoutOf(timeout_ms), call);
  });
}

dovetail_call* dovetail_session_save(dovetail_db* session) {
  return With(session, std::mem_fn(&Database::SaveSession));
}

dovetail_call* dovetail_exactly_once(dovetail_db* db) {
  return With(db, std::mem_fn(&Database::OpenExactlyOnce));
}

dovetail_call* dovetail_resolve(dovetail_db* session, uint64_t timeout_ms) {
  return With(session, [&](Database& it, const CallPtr& call) {
    return it.Resolve(TimeoutOf(timeout_ms), call);
  });
}

void dovetail_close(dovetail_db* db) { CloseHandle(db); }

void dovetail_db_free(dovetail_db* db) {
  if (CloseHandle(db)) delete db;
}

dovetail_call* dovetail_write(dovetail_db* db,
                              const dovetail_mutation* mutations, size_t count,
                              const dovetail_options* given) {
  return Run(db, StartWrite, mutations, count, given);
}

dovetail_call* dovetail_read(dovetail_db* db, const dovetail_place* place,
                             const dovetail_page* page,
                             const dovetail_options* options) {
  return Run(db, StartRead, place, page, nullptr, options);
}

dovetail_call* dovetail_contains(dovetail_db* db, const dovetail_place* set,
                                 dovetail_bytes element,
                                 const dovetail_options* options) {
  return Run(db, StartRead, set, nullptr, &element, options);
}

dovetail_call* dovetail_list_insert(dovetail_db* db, const dovetail_place* list,
                                    dovetail_bytes after, int64_t index,
                                    dovetail_bytes value,
                                    const dovetail_options* given) {
  return Run(db, StartListInsert, list, after, index, value, given);
}

dovetail_call* dovetail_document_read(dovetail_db* db,
                                      const dovetail_place* map,
                                      const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, ReadOptionsOf(given));
    DOVETAIL_ASSIGN_OR_RETURN(const Document document, DocumentAt(it, map));
    document.ReadAsync(options, [call, keep = db->target](auto json) {
      call->Complete(DocumentOutcome(std::move(json)));
    });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_document_save(dovetail_db* db,
                                      const dovetail_place* map,
                                      dovetail_bytes original,
                                      dovetail_bytes edited,
                                      const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, WriteOptionsOf(given));
    DOVETAIL_ASSIGN_OR_RETURN(const Document document, DocumentAt(it, map));
    std::optional<std::string> before;
    std::string after;
    if (original.size > 0)
      DOVETAIL_RETURN_IF_ERROR(Copy(original, before.emplace()));
    DOVETAIL_RETURN_IF_ERROR(Copy(edited, after));
    document.SaveAsync({before, after}, options,
                       [call, keep = db->target](auto written) {
                         call->Complete(WriteOutcome(std::move(written)));
                       });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_watch_open(dovetail_db* db, dovetail_bytes bucket,
                                   dovetail_bytes prefix,
                                   dovetail_bytes cursor) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto keys, KeysOf(bucket, prefix));
    std::string bytes;
    DOVETAIL_RETURN_IF_ERROR(Copy(cursor, bytes));
    return it.OpenWatch(keys, bytes, call);
  });
}

dovetail_call* dovetail_watch_next(dovetail_watch* watch) {
  return With(watch, std::mem_fn(&Watch::Next));
}

dovetail_call* dovetail_watch_trouble(dovetail_watch* watch) {
  return With(watch, std::mem_fn(&Watch::Trouble));
}

void dovetail_watch_close(dovetail_watch* watch) { CloseHandle(watch); }

void dovetail_watch_free(dovetail_watch* watch) {
  if (CloseHandle(watch)) delete watch;
}

dovetail_call* dovetail_subscribe(dovetail_db* edge, dovetail_bytes bucket,
                                  dovetail_bytes prefix) {
  return OnEdgeKeys(edge, bucket, prefix, &Edge::Subscribe);
}

dovetail_call* dovetail_unsubscribe(dovetail_db* edge, dovetail_bytes bucket,
                                    dovetail_bytes prefix) {
  return OnEdgeKeys(edge, bucket, prefix, &Edge::Unsubscribe);
}

dovetail_call* dovetail_evict(dovetail_db* edge, dovetail_bytes bucket,
                              dovetail_bytes prefix) {
  return OnEdgeKeys(edge, bucket, prefix, &Edge::Evict);
}

dovetail_call* dovetail_discard(dovetail_db* edge, dovetail_bytes bucket,
                                dovetail_bytes key) {
  return OnEdgeKeys(edge, bucket, key, &Edge::Discard);
}

dovetail_call* dovetail_discard_all(dovetail_db* edge) {
  return OnEdge(edge, [](Edge& it) { return EdgeOutcome(it.DiscardAll()); });
}

dovetail_call* dovetail_sync(dovetail_db* edge, uint64_t timeout_ms) {
  return WithEdge(edge, [&](EdgeDatabase& it, const CallPtr& call) {
    return it.Sync(TimeoutOf(timeout_ms), call);
  });
}

dovetail_call* dovetail_flush(dovetail_db* edge) {
  return OnEdge(edge, [](Edge& it) { return EdgeOutcome(it.Flush()); });
}

dovetail_call* dovetail_status(dovetail_db* edge) {
  return OnEdge(edge,
                [](Edge& it) { return OutcomeOf(ReportOf(it.Status())); });
}

dovetail_call* dovetail_refused(dovetail_db* edge, uint64_t limit) {
  return ReportFromEdge(edge, limit, &Edge::Refused);
}

dovetail_call* dovetail_pending(dovetail_db* edge, uint64_t limit) {
  return ReportFromEdge(edge, limit, &Edge::PendingWrites);
}

dovetail_call* dovetail_lost_edits(dovetail_db* edge, uint64_t limit) {
  return ReportFromEdge(edge, limit, &Edge::LostEdits);
}

dovetail_call* dovetail_dismiss(dovetail_db* edge, dovetail_bytes bucket,
                                dovetail_bytes key) {
  return OnEdgeKeys(edge, bucket, key, &Edge::Dismiss);
}

dovetail_call* dovetail_dismiss_all(dovetail_db* edge) {
  return OnEdge(edge, [](Edge& it) { return EdgeOutcome(it.DismissAll()); });
}

dovetail_call* dovetail_wipe(const char* directory, bool force) {
  return StartCall([&](const CallPtr& call) {
    if (directory == nullptr) return Null("the directory");
    CompleteOnThread(call, [path = std::string(directory), force] {
      return EdgeDatabase::Wipe(path, force);
    });
    return absl::OkStatus();
  });
}

}  // extern "C"

}  // namespace dovetail::c_interface
