// The C API of libdovetail.so, for clients and edge replicas (docs/c.md).
//
// A function that returns a dovetail_call starts an operation and returns at
// once. It copies its arguments and reports every error through the call. Pass
// each call to either dovetail_finish() or dovetail_abandon().
//
// Pointers to options and pages may be null, and zero members mean the default.
// Databases, watches and queues are thread-safe; a call belongs to one thread
// at a time. The library never calls back into the program. In a forked child,
// inherited objects fail with DOVETAIL_FAILED_PRECONDITION.
#ifndef DOVETAIL_SRC_C_INCLUDE_DOVETAIL_H_
#define DOVETAIL_SRC_C_INCLUDE_DOVETAIL_H_

#include "dovetail_edge.h"  // for bytes, places, changes, values and codes

#ifdef __cplusplus
extern "C" {
#endif

// A client, an edge replica, or a session of either.
typedef struct dovetail_db dovetail_db;
typedef struct dovetail_watch dovetail_watch;
typedef struct dovetail_call dovetail_call;
typedef struct dovetail_queue dovetail_queue;

// For example "0.5.0".
const char* dovetail_version(void);

// --- Calls and replies ---

// Later releases may append members.
typedef struct dovetail_reply {
  int code;
  const char* message;         // "" with DOVETAIL_OK
  bool may_have_taken_effect;  // otherwise a failed write had no effect

  // What the call has opened. The caller frees it separately.
  dovetail_db* db;
  dovetail_watch* watch;

  // Reads and listings.
  dovetail_value value;
  bool more;
  int held;
  uint64_t expires_ms;  // since 1970; 0: never
  dovetail_bytes token;

  // Writes, and the receipt of reads.
  bool changed;
  const bool* not_observed;  // for each mutation of dovetail_write()
  size_t not_observed_count;
  uint32_t replicas;        // that responded; 0 on an edge
  uint32_t fallback_nodes;  // among those
  bool fsynced;

  // Watches (src/client/watch.h) and saved sessions.
  dovetail_bytes session;
  dovetail_bytes cursor;
  bool missed;
  bool caught_up;

  // dovetail_document_read(): it took several pages, and kept changing.
  bool inconsistent;

  // With DOVETAIL_FAILED_PRECONDITION: a condition of the batch does not hold.
  bool condition_failed;

  // Of a partial result: its `fields` are named like the objects that could not
  // be read, and have the reason in `values[0]`.
  dovetail_value unreadable;
  uint64_t candidates;  // how many documents a query has read

  // With `condition_failed`: which one, counted from 0 among the conditions of
  // the batch, or -1 if the node has not said.
  int32_t condition_index;
} dovetail_reply;

// Returns whether the call has completed within the time, which may be 0.
bool dovetail_wait(dovetail_call* call, uint32_t timeout_ms);
// Waits for the call, frees it and returns its reply, which is never null.
const dovetail_reply* dovetail_finish(dovetail_call* call);
// Frees the call without waiting. A query stops; other operations continue.
void dovetail_abandon(dovetail_call* call);
void dovetail_reply_free(const dovetail_reply* reply);
// The first field of `value` with that name, or null.
const dovetail_value* dovetail_field(const dovetail_value* value,
                                     const char* name);

// --- Completion queues, for event loops ---

// On failure, returns null and sets errno.
dovetail_queue* dovetail_queue_new(void);
void dovetail_queue_free(dovetail_queue* queue);
// Readable while the queue holds tags. Poll it, but do not read or close it.
int dovetail_queue_fd(const dovetail_queue* queue);
// Adds `tag` to the queue once the call has completed. Replaces an earlier
// request for this call.
void dovetail_notify(dovetail_call* call, dovetail_queue* queue, uint64_t tag);
// Removes up to `capacity` tags without waiting, and returns their number.
size_t dovetail_queue_take(dovetail_queue* queue, uint64_t* tags,
                           size_t capacity);

// --- Opening and closing. The replies have `db` ---

// See ClientOptions in src/client/client.h.
typedef struct dovetail_client_options {
  const char* identity;  // null: $DOVETAIL_IDENTITY; "": no TLS
  const char* region;
  const char* zone;
  uint64_t timeout_ms;
  bool no_routing;
} dovetail_client_options;

// `nodes`: "HOST:PORT,HOST:PORT".
dovetail_call* dovetail_connect(const char* nodes,
                                const dovetail_client_options* options);

// Flags; see EdgeOptions in src/edge/edge.h.
enum { DOVETAIL_MUST_EXIST = 1, DOVETAIL_ACCEPT_NEW_CLUSTER = 2 };
dovetail_call* dovetail_open(const char* directory,
                             const dovetail_edge_options* options,
                             unsigned flags);

// A causal session, which continues `saved` unless that is empty. An edge first
// fetches what the saved session has seen.
dovetail_call* dovetail_session(dovetail_db* db, dovetail_bytes saved,
                                uint64_t timeout_ms);
// The reply has `session`. On an edge, sync first.
dovetail_call* dovetail_session_save(dovetail_db* session);

// A session that retries each write under one ID. Use one per process. An edge
// gives this guarantee anyway, and never has writes in doubt.
dovetail_call* dovetail_exactly_once(dovetail_db* db);
// Resends the session's writes that failed but may have taken effect.
dovetail_call* dovetail_resolve(dovetail_db* session, uint64_t timeout_ms);

// Also closes its sessions and watches. Unfinished calls complete or fail, and
// later ones fail. Other threads may be using it.
void dovetail_close(dovetail_db* db);
// Closes and frees it. Null is ignored, as by the other functions that free.
void dovetail_db_free(dovetail_db* db);

// --- Reading and writing ---

// A consistency level is one of these, or a number of replicas.
enum {
  DOVETAIL_QUORUM = -1,
  DOVETAIL_ALL = -2,
  DOVETAIL_LOCAL_ONE = -3,
  DOVETAIL_LOCAL_QUORUM = -4,
  DOVETAIL_EACH_QUORUM = -5
};
enum { DOVETAIL_SLOPPY = 1, DOVETAIL_STRICT = 2 };
enum { DOVETAIL_WAL = 1, DOVETAIL_FSYNC = 2 };

// An edge ignores the levels, `quorums` and the timeout.
typedef struct dovetail_options {
  int r;
  int w;
  int quorums;
  int durability;
  uint64_t timeout_ms;
  uint64_t ttl_ms;  // for all objects that a write changes
  bool want_token;  // for reads
} dovetail_options;

typedef struct dovetail_mutation {
  dovetail_change change;
  dovetail_bytes token;  // from a read: affect only what that read observed
} dovetail_mutation;

// Several mutations are one atomic batch.
dovetail_call* dovetail_write(dovetail_db* db,
                              const dovetail_mutation* mutations, size_t count,
                              const dovetail_options* options);
// Without a page, it reads and joins all pages.
dovetail_call* dovetail_read(dovetail_db* db, const dovetail_place* place,
                             const dovetail_page* page,
                             const dovetail_options* options);
// The reply has `value.flag`.
dovetail_call* dovetail_contains(dovetail_db* db, const dovetail_place* set,
                                 dovetail_bytes element,
                                 const dovetail_options* options);
// One page of keys and types, as the names of `value.fields`.
dovetail_call* dovetail_list(dovetail_db* db, dovetail_bytes bucket,
                             dovetail_bytes prefix, const dovetail_page* page,
                             const dovetail_options* options);

// Inserts after `index` more items from the position `after`, or from the front
// if that is empty. A negative index counts from the end.
dovetail_call* dovetail_list_insert(dovetail_db* db, const dovetail_place* list,
                                    dovetail_bytes after, int64_t index,
                                    dovetail_bytes value,
                                    const dovetail_options* options);

// --- JSON documents (docs/json.md). dovetail_write() takes DOVETAIL_WRITE and
// DOVETAIL_PATCH, and dovetail_read() returns the text ---

// An array of an edited document, and for each of its elements the index that
// it had in the draft, or -1.
typedef struct dovetail_json_origins {
  dovetail_bytes pointer;
  const int32_t* indexes;
  size_t index_count;
} dovetail_json_origins;

typedef struct dovetail_json {
  dovetail_bytes text;
  const dovetail_bytes* atomic;  // JSON Pointers of values that stay whole
  size_t atomic_count;
  const dovetail_json_origins* origins;  // optional
  size_t origin_count;
} dovetail_json;

// The reply has a draft in `token`. Unless the document is absent,
// `value.values` has its text and then the pointers of its atomic values.
dovetail_call* dovetail_json_read(dovetail_db* db, const dovetail_place* place,
                                  const dovetail_options* options);
// Writes what differs between the draft and `edited`. If the reply has a
// `token`, also after an error, that is the draft for the next save.
dovetail_call* dovetail_json_save(dovetail_db* db, dovetail_bytes draft,
                                  const dovetail_json* edited,
                                  const dovetail_options* options);
// The same for a batch: the reply has the value of a DOVETAIL_EDIT in
// `value.values[0]`. The draft cannot be saved again.
dovetail_call* dovetail_json_prepare(dovetail_db* db, dovetail_bytes draft,
                                     const dovetail_json* edited);
// `value.fields` has the losing values as JSON texts, named by their pointers.
dovetail_call* dovetail_json_conflicts(dovetail_db* db,
                                       const dovetail_place* place,
                                       const dovetail_options* options);

// --- Queries (docs/queries.md) ---

typedef struct dovetail_key_range {
  dovetail_bytes bucket;
  dovetail_bytes prefix;
  dovetail_bytes start;
  dovetail_bytes end;  // exclusive; empty: no bound
  bool values;         // each of `value.fields` has the object's whole value
} dovetail_key_range;

// Like dovetail_list().
dovetail_call* dovetail_scan(dovetail_db* db, const dovetail_key_range* range,
                             const dovetail_page* page,
                             const dovetail_options* options);
// The same, but it names the objects that it cannot read in `unreadable`.
dovetail_call* dovetail_scan_partial(dovetail_db* db,
                                     const dovetail_key_range* range,
                                     const dovetail_page* page,
                                     const dovetail_options* options);

// See FieldPredicate and DocumentQuery in replica/query/document_query.h.
typedef struct dovetail_predicate {
  dovetail_bytes field;
  dovetail_bytes op;
  dovetail_bytes value;
} dovetail_predicate;

typedef struct dovetail_query {
  dovetail_bytes bucket;
  dovetail_bytes prefix;
  const dovetail_predicate* where;
  size_t where_count;
  dovetail_bytes order_by;
  bool descending;
  uint32_t limit;
  dovetail_bytes after;
  bool scan;
} dovetail_query;

// Each of `value.fields` has a key as its name and the text in `values[0]`.
// With `more`, the reply's `cursor` is the `after` of the next page.
dovetail_call* dovetail_find(dovetail_db* db, const dovetail_query* query,
                             const dovetail_options* options);
// The reply has `watch`. Its dovetail_watch_next() replies like
// dovetail_find(): with the result, and then with the latest one whenever that
// has changed.
dovetail_call* dovetail_live_open(dovetail_db* db, const dovetail_query* query,
                                  const dovetail_options* options);

// The remaining members of DocumentQuery.
typedef struct dovetail_query_options {
  bool partial;
  // After the text, `values` has a draft, and then the pointers of the atomic
  // values.
  bool drafts;
  // The reply has no documents, but their count in `value.number` and the sum
  // as JSON text in `value.values[0]`.
  bool totals;
  dovetail_bytes sum;
  uint64_t deadline_ms;
} dovetail_query_options;

// Like dovetail_find() and dovetail_live_open().
dovetail_call* dovetail_find_with(dovetail_db* db, const dovetail_query* query,
                                  const dovetail_query_options* more,
                                  const dovetail_options* options);
dovetail_call* dovetail_live_open_with(dovetail_db* db,
                                       const dovetail_query* query,
                                       const dovetail_query_options* more,
                                       const dovetail_options* options);

typedef struct dovetail_index {
  dovetail_bytes bucket;
  dovetail_bytes field;
  bool per_tag;
  bool descending;
} dovetail_index;

// These reply with a map, whose fields are listed in docs/c.md. Creating an
// index does not wait for its build; poll dovetail_indexes() for that.
dovetail_call* dovetail_index_create(dovetail_db* db,
                                     const dovetail_index* index);
dovetail_call* dovetail_index_drop(dovetail_db* db,
                                   const dovetail_index* index);
dovetail_call* dovetail_indexes(dovetail_db* db, dovetail_bytes bucket);

// --- Documents in maps ---

// The reply has the JSON text in `value.values[0]`.
dovetail_call* dovetail_document_read(dovetail_db* db,
                                      const dovetail_place* map,
                                      const dovetail_options* options);
// Writes the changes from `original` to `edited`. If `original` is empty, it
// replaces the document.
dovetail_call* dovetail_document_save(dovetail_db* db,
                                      const dovetail_place* map,
                                      dovetail_bytes original,
                                      dovetail_bytes edited,
                                      const dovetail_options* options);

// --- Watches ---

// The reply has `watch`. Without a cursor, the watch first reports all existing
// objects. Edges have no cursors.
dovetail_call* dovetail_watch_open(dovetail_db* db, dovetail_bytes bucket,
                                   dovetail_bytes prefix,
                                   dovetail_bytes cursor);
// Completes with the next changed objects, in the form of a listing. One such
// call may be pending, and once it is abandoned, further ones fail.
dovetail_call* dovetail_watch_next(dovetail_watch* watch);
// The reply has in `value.values[0]` why the watch cannot reach the cluster at
// the moment, or an empty text. The watch keeps trying.
dovetail_call* dovetail_watch_trouble(dovetail_watch* watch);
// Like dovetail_close() and dovetail_db_free().
void dovetail_watch_close(dovetail_watch* watch);
void dovetail_watch_free(dovetail_watch* watch);

// --- Edges only. See the methods of Edge in src/edge/edge.h ---

dovetail_call* dovetail_subscribe(dovetail_db* edge, dovetail_bytes bucket,
                                  dovetail_bytes prefix);
dovetail_call* dovetail_unsubscribe(dovetail_db* edge, dovetail_bytes bucket,
                                    dovetail_bytes prefix);
dovetail_call* dovetail_evict(dovetail_db* edge, dovetail_bytes bucket,
                              dovetail_bytes prefix);
// Gives up after `timeout_ms` without progress, by default 30 s.
dovetail_call* dovetail_sync(dovetail_db* edge, uint64_t timeout_ms);
dovetail_call* dovetail_flush(dovetail_db* edge);
// These reply with a map, whose fields are listed in docs/c.md.
dovetail_call* dovetail_status(dovetail_db* edge);
dovetail_call* dovetail_refused(dovetail_db* edge, uint64_t limit);
dovetail_call* dovetail_pending(dovetail_db* edge, uint64_t limit);
dovetail_call* dovetail_lost_edits(dovetail_db* edge, uint64_t limit);
// The replies have the number of discarded writes in `value.number`.
dovetail_call* dovetail_discard(dovetail_db* edge, dovetail_bytes bucket,
                                dovetail_bytes key);
dovetail_call* dovetail_discard_all(dovetail_db* edge);
// Likewise of lost edits.
dovetail_call* dovetail_dismiss(dovetail_db* edge, dovetail_bytes bucket,
                                dovetail_bytes key);
dovetail_call* dovetail_dismiss_all(dovetail_db* edge);
// Deletes an edge that is not open. Without `force`, only if it has no
// pending writes or lost edits.
dovetail_call* dovetail_wipe(const char* directory, bool force);

#ifdef __cplusplus
}
#endif

#endif  // DOVETAIL_SRC_C_INCLUDE_DOVETAIL_H_
