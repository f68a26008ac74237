// The edge for C, and for every language that calls C: include this, and link
// dovetail::edge or libdovetail.so. What each call means and promises is in
// src/edge/edge.h and docs/edge.md. dovetail.h builds on these types, and also
// serves clients.
//
// A call that can fail returns a result, never null, which the caller gives to
// dovetail_result_free(); all that it points to lives until then. Arguments are
// borrowed for the call. Members of a struct that are zero mean "none" or "as
// usual". An edge is safe for use from any thread.
#ifndef DOVETAIL_SRC_EDGE_C_DOVETAIL_EDGE_H_
#define DOVETAIL_SRC_EDGE_C_DOVETAIL_EDGE_H_

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dovetail_edge dovetail_edge;

// Any bytes. Those in a result are followed by a zero, which `size` leaves out.
typedef struct dovetail_bytes {
  const char* data;
  size_t size;
} dovetail_bytes;
dovetail_bytes dovetail_text(const char* zero_terminated);

// The numbers of gRPC and Abseil.
enum {
  DOVETAIL_OK = 0,
  DOVETAIL_INVALID_ARGUMENT = 3,
  DOVETAIL_DEADLINE_EXCEEDED = 4,
  DOVETAIL_PERMISSION_DENIED = 7,
  DOVETAIL_RESOURCE_EXHAUSTED = 8,
  DOVETAIL_FAILED_PRECONDITION = 9,
  DOVETAIL_INTERNAL = 13,
  DOVETAIL_UNAVAILABLE = 14,
  DOVETAIL_DATA_LOSS = 15,
  DOVETAIL_UNAUTHENTICATED = 16
};

// Types: docs/semantics.md.
enum {
  DOVETAIL_REGISTER = 1,
  DOVETAIL_MV = 2,
  DOVETAIL_SET = 3,
  DOVETAIL_RWSET = 4,
  DOVETAIL_GSET = 5,
  DOVETAIL_EWFLAG = 6,
  DOVETAIL_DWFLAG = 7,
  DOVETAIL_COUNTER = 8,
  DOVETAIL_MAP = 9,
  DOVETAIL_STRING = 10,
  // Maps of scores by member, and of registers by position (docs/formats.md).
  DOVETAIL_ZSET = 11,
  DOVETAIL_LIST = 12,
  DOVETAIL_SCORE = 13,
  DOVETAIL_HLL = 14,  // added to as a set, read as a counter
  DOVETAIL_JSON = 15  // written and read as text (docs/json.md)
};

// Verbs, with the member of dovetail_change that each takes. What removes or
// replaces acts on what the edge shows at that moment.
enum {
  DOVETAIL_ADD = 1,     // sets: elements; counter: amount
  DOVETAIL_REMOVE = 2,  // elements
  DOVETAIL_CLEAR = 3,
  DOVETAIL_WRITE = 4,        // value; json: also elements, its atomic pointers
  DOVETAIL_WRITE_BLIND = 5,  // value
  DOVETAIL_ENABLE = 6,
  DOVETAIL_DISABLE = 7,
  DOVETAIL_RESET = 8,
  DOVETAIL_REMOVE_FIELD = 9,  // field
  DOVETAIL_DELETE = 10,
  DOVETAIL_EXPIRE_IN = 11,  // amount: milliseconds
  DOVETAIL_EXPIRE_AT = 12,  // amount: milliseconds since 1970
  DOVETAIL_PERSIST = 13,
  DOVETAIL_PUSH_BACK = 14,   // list: value
  DOVETAIL_PUSH_FRONT = 15,  // list: value
  DOVETAIL_PATCH = 16,       // json: value, a JSON array of steps
  DOVETAIL_EDIT = 17,        // json: value, from dovetail_json_prepare()
  // Conditions of a batch (docs/conditions.md); an edge refuses them.
  DOVETAIL_REQUIRE_ABSENT = 18,
  DOVETAIL_REQUIRE_UNCHANGED = 19,  // the mutation's token, or a json draft
  DOVETAIL_REQUIRE_AT_LEAST = 20    // counter, string: amount
};

// What is not `present` is absent in the cluster only with DOVETAIL_HELD.
enum { DOVETAIL_HELD = 0, DOVETAIL_NOT_READ_YET = 1, DOVETAIL_NOT_HELD = 2 };

// A field of a map, or an object of a bucket: the type is a part of the name.
typedef struct dovetail_name {
  dovetail_bytes name;
  int type;
} dovetail_name;

// An object, or with a path a field in it.
typedef struct dovetail_place {
  dovetail_bytes bucket;
  dovetail_bytes key;
  int type;
  const dovetail_name* path;
  size_t path_count;
} dovetail_place;

typedef struct dovetail_change {
  dovetail_place place;
  int verb;
  const dovetail_bytes* elements;
  size_t element_count;
  dovetail_bytes value;
  int64_t amount;
  dovetail_name field;
} dovetail_change;

// A part of a set, a map or a listing.
typedef struct dovetail_page {
  const dovetail_name* after;  // of an element, the type does not count
  uint32_t limit;
} dovetail_page;

typedef struct dovetail_value {
  dovetail_name name;  // of a field, or of a listed object
  bool present;
  bool flag;                     // flags; dovetail_edge_contains()
  int64_t number;                // counter
  const dovetail_bytes* values;  // register, mv, sets
  size_t value_count;
  const struct dovetail_value* fields;  // map; listing: the names alone
  size_t field_count;
} dovetail_value;

typedef struct dovetail_result {
  int code;
  const char* message;  // "" with DOVETAIL_OK
  // Of reads and listings.
  dovetail_value value;
  bool more;
  int held;
  uint64_t expires_ms;  // since 1970; 0: never
} dovetail_result;
// Null is ignored.
void dovetail_result_free(const dovetail_result* result);

typedef struct dovetail_edge_options {
  const char* cluster;
  const char* name;
  const char* nodes;  // "HOST:PORT,HOST:PORT"
  const char* identity;
  bool sync_on_request_only;
  uint64_t pending_bytes_max;
} dovetail_edge_options;

// `options` may be null. After a failure `*edge` is null.
const dovetail_result* dovetail_edge_open(const char* directory,
                                          const dovetail_edge_options* options,
                                          dovetail_edge** edge);
// Null is ignored.
void dovetail_edge_close(dovetail_edge* edge);

const dovetail_result* dovetail_edge_subscribe(dovetail_edge* edge,
                                               dovetail_bytes bucket,
                                               dovetail_bytes prefix);
const dovetail_result* dovetail_edge_unsubscribe(dovetail_edge* edge,
                                                 dovetail_bytes bucket,
                                                 dovetail_bytes prefix);

// Several changes are one atomic batch. It is on disk when the call returns,
// whatever `fsync` says; the options of dovetail.h can ask for less.
const dovetail_result* dovetail_edge_write(dovetail_edge* edge,
                                           const dovetail_change* changes,
                                           size_t count, bool fsync);
// `page` may be null.
const dovetail_result* dovetail_edge_read(dovetail_edge* edge,
                                          const dovetail_place* place,
                                          const dovetail_page* page);
const dovetail_result* dovetail_edge_contains(dovetail_edge* edge,
                                              const dovetail_place* set,
                                              dovetail_bytes element);
const dovetail_result* dovetail_edge_list(dovetail_edge* edge,
                                          dovetail_bytes bucket,
                                          dovetail_bytes prefix,
                                          const dovetail_page* page);

const dovetail_result* dovetail_edge_sync(dovetail_edge* edge,
                                          uint64_t timeout_ms);

typedef struct dovetail_sync_status {
  uint64_t waiting;
  uint64_t taken;
  uint64_t refused;
  uint64_t pending_bytes;
  uint64_t subscriptions_refused;
  uint64_t partitions;
  uint64_t partitions_behind;
  bool connected;
} dovetail_sync_status;
// Fills `status`, and returns what is wrong with the disk, link or cluster.
const dovetail_result* dovetail_edge_status(dovetail_edge* edge,
                                            dovetail_sync_status* status);

// Give up refused writes: those of one key, or all. `value.number` of the
// result says how many went.
const dovetail_result* dovetail_edge_discard(dovetail_edge* edge,
                                             dovetail_bytes bucket,
                                             dovetail_bytes key);
const dovetail_result* dovetail_edge_discard_all(dovetail_edge* edge);

// `object` lives for the call, which may come on another thread.
typedef void (*dovetail_changed)(void* context, const dovetail_place* object);
const dovetail_result* dovetail_edge_watch(dovetail_edge* edge,
                                           dovetail_bytes bucket,
                                           dovetail_bytes prefix,
                                           dovetail_changed changed,
                                           void* context, uint64_t* id);
void dovetail_edge_unwatch(dovetail_edge* edge, uint64_t id);

#ifdef __cplusplus
}
#endif

#endif  // DOVETAIL_SRC_EDGE_C_DOVETAIL_EDGE_H_
