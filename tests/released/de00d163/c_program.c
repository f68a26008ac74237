// A program as users wrote it for de00d163: every function of dovetail.h.
// It is never changed.
//
//   c_program HOST:PORT DIRECTORY
#include <dovetail.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define T dovetail_text
#define CHECK(holds) Check(holds, __LINE__, #holds)
// Each returns the reply, which lives until the next call has finished.
#define EXPECT(code, call) Expect(code, call, __LINE__)
#define OK(call) EXPECT(DOVETAIL_OK, call)

enum { kTimeoutMs = 60000 };

// Compiled programs contain these numbers.
_Static_assert(DOVETAIL_QUORUM == -1 && DOVETAIL_ALL == -2 &&
                   DOVETAIL_LOCAL_ONE == -3 && DOVETAIL_LOCAL_QUORUM == -4 &&
                   DOVETAIL_EACH_QUORUM == -5 && DOVETAIL_SLOPPY == 1 &&
                   DOVETAIL_STRICT == 2 && DOVETAIL_WAL == 1 &&
                   DOVETAIL_FSYNC == 2 && DOVETAIL_MUST_EXIST == 1 &&
                   DOVETAIL_ACCEPT_NEW_CLUSTER == 2,
               "a constant has changed");
_Static_assert(sizeof(void*) != 8 || (sizeof(dovetail_options) == 40 &&
                                      sizeof(dovetail_client_options) == 40 &&
                                      sizeof(dovetail_mutation) == 144 &&
                                      sizeof(dovetail_value) == 72),
               "a struct has changed its size");

static const dovetail_reply* last;

static void Check(bool holds, int line, const char* what) {
  if (holds) return;
  printf("line %d: %s\n", line, what);
  exit(1);
}

static const dovetail_reply* Expect(int code, dovetail_call* call, int line) {
  const dovetail_reply* reply = dovetail_finish(call);
  dovetail_reply_free(last);
  last = reply;
  Check(reply->code == code, line, reply->message);
  return reply;
}

static bool Is(dovetail_bytes bytes, const char* text) {
  return bytes.size == strlen(text) && !memcmp(bytes.data, text, bytes.size);
}

static dovetail_place Place(const char* key, int type) {
  return (dovetail_place){.bucket = T("c"), .key = T(key), .type = type};
}

static dovetail_call* Add(dovetail_db* db, int64_t amount) {
  const dovetail_mutation add = {
      .change = {.place = Place("n", DOVETAIL_COUNTER),
                 .verb = DOVETAIL_ADD,
                 .amount = amount}};
  return dovetail_write(db, &add, 1, NULL);
}

static int64_t Total(dovetail_db* db) {
  const dovetail_place counter = Place("n", DOVETAIL_COUNTER);
  return OK(dovetail_read(db, &counter, NULL, NULL))->value.number;
}

static void UseSets(dovetail_db* db) {
  const dovetail_place cart = Place("cart", DOVETAIL_SET);
  const dovetail_bytes items[] = {T("bread"), T("milk")};
  const dovetail_options writing = {.w = DOVETAIL_ALL,
                                    .quorums = DOVETAIL_STRICT,
                                    .durability = DOVETAIL_FSYNC,
                                    .timeout_ms = kTimeoutMs,
                                    .ttl_ms = 3600000};
  dovetail_mutation mutation = {.change = {.place = cart,
                                           .verb = DOVETAIL_ADD,
                                           .elements = items,
                                           .element_count = 2}};
  OK(dovetail_write(db, &mutation, 1, &writing));
  CHECK(last->changed && last->fsynced);
  CHECK(last->replicas == 1 && last->fallback_nodes == 0);

  const dovetail_page first = {.limit = 1};
  OK(dovetail_read(db, &cart, &first, NULL));
  CHECK(last->more && Is(last->value.values[0], "bread"));
  const dovetail_options reading = {.r = DOVETAIL_QUORUM, .want_token = true};
  OK(dovetail_read(db, &cart, NULL, &reading));
  CHECK(last->value.value_count == 2 && last->token.size > 0);
  CHECK(last->held == DOVETAIL_HELD && last->expires_ms > 0);

  mutation.change.verb = DOVETAIL_REMOVE;
  mutation.change.element_count = 1;
  mutation.token = last->token;
  OK(dovetail_write(db, &mutation, 1, NULL));
  CHECK(last->not_observed_count == 1 && !last->not_observed[0]);
  CHECK(!OK(dovetail_contains(db, &cart, T("bread"), NULL))->value.flag);
  OK(dovetail_list(db, T("c"), T("ca"), NULL, NULL));
  CHECK(last->value.field_count == 1);
  CHECK(Is(last->value.fields[0].name.name, "cart"));
}

static void UseDocuments(dovetail_db* db, const char* key) {
  const dovetail_place map = Place(key, DOVETAIL_MAP);
  OK(dovetail_document_save(db, &map, T(""), T("{\"a\":1}"), NULL));
  OK(dovetail_document_save(db, &map, T("{}"), T("{\"b\":[2]}"), NULL));
  OK(dovetail_document_read(db, &map, NULL));
  CHECK(Is(last->value.values[0], "{\"a\":1,\"b\":[2]}"));
  EXPECT(DOVETAIL_INVALID_ARGUMENT,
         dovetail_document_save(db, &map, T(""), T("[]"), NULL));
  CHECK(!last->may_have_taken_effect);
}

static void UseSessions(dovetail_db* db) {
  dovetail_db* session = OK(dovetail_session(db, T(""), 0))->db;
  OK(Add(session, 1));
  OK(dovetail_session_save(session));
  dovetail_db_free(session);
  session = OK(dovetail_session(db, last->session, kTimeoutMs))->db;
  CHECK(Total(session) == 1);
  dovetail_db_free(session);

  dovetail_db* once = OK(dovetail_exactly_once(db))->db;
  OK(Add(once, 2));
  OK(dovetail_resolve(once, kTimeoutMs));
  dovetail_db_free(once);
}

static void UseQueues(dovetail_db* db) {
  dovetail_queue* queue = dovetail_queue_new();
  CHECK(queue != NULL);
  dovetail_call* call = Add(db, 4);
  dovetail_notify(call, queue, 17);
  struct pollfd ready = {.fd = dovetail_queue_fd(queue), .events = POLLIN};
  CHECK(poll(&ready, 1, kTimeoutMs) == 1);
  uint64_t tags[2];
  CHECK(dovetail_queue_take(queue, tags, 2) == 1 && tags[0] == 17);
  CHECK(dovetail_wait(call, 0));
  OK(call);
  dovetail_queue_free(queue);
  dovetail_abandon(dovetail_list(db, T("c"), T(""), NULL, NULL));
}

static void UseWatches(dovetail_db* db) {
  dovetail_watch* watch =
      OK(dovetail_watch_open(db, T("c"), T("cart"), T("")))->watch;
  size_t objects = 0;
  do {
    objects += OK(dovetail_watch_next(watch))->value.field_count;
  } while (!last->caught_up);
  CHECK(objects > 0 && !last->missed && last->cursor.size > 0);
  dovetail_watch_close(watch);
  dovetail_watch_free(watch);
}

static void UseEdge(dovetail_db* edge) {
  OK(dovetail_subscribe(edge, T("c"), T("n")));
  OK(Add(edge, 8));
  OK(dovetail_flush(edge));
  OK(dovetail_status(edge));
  CHECK(dovetail_field(&last->value, "pending")->number == 1);
  UseDocuments(edge, "offline");
  OK(dovetail_sync(edge, kTimeoutMs));
  CHECK(Total(edge) == 15);
  OK(dovetail_refused(edge, 10));
  CHECK(dovetail_field(&last->value, "writes")->field_count == 0);
  CHECK(OK(dovetail_discard(edge, T("c"), T("n")))->value.number == 0);
  CHECK(OK(dovetail_discard_all(edge))->value.number == 0);
  OK(dovetail_unsubscribe(edge, T("c"), T("n")));
  OK(dovetail_evict(edge, T("c"), T("")));
}

int main(int argc, char** argv) {
  CHECK(argc == 3 && strlen(dovetail_version()) >= 5);
  const dovetail_client_options options = {.identity = "",
                                           .region = "r1",
                                           .zone = "z1",
                                           .timeout_ms = kTimeoutMs,
                                           .no_routing = true};
  dovetail_db* db = OK(dovetail_connect(argv[1], &options))->db;
  UseSets(db);
  UseDocuments(db, "ann");
  UseSessions(db);
  UseQueues(db);
  UseWatches(db);

  char directory[4096];
  snprintf(directory, sizeof directory, "%s/c-edge", argv[2]);
  const dovetail_edge_options on_request = {.nodes = argv[1],
                                            .sync_on_request_only = true};
  EXPECT(DOVETAIL_FAILED_PRECONDITION,
         dovetail_open(directory, &on_request, DOVETAIL_MUST_EXIST));
  dovetail_db* edge = OK(dovetail_open(directory, &on_request, 0))->db;
  UseEdge(edge);
  dovetail_db_free(edge);

  CHECK(Total(db) == 15);
  dovetail_close(db);
  EXPECT(DOVETAIL_FAILED_PRECONDITION, Add(db, 1));
  dovetail_db_free(db);
  dovetail_reply_free(last);
  return 0;
}
