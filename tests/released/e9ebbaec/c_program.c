// A program as users wrote it for e9ebbaec: what that release added to
// dovetail.h. It is never changed.
//
//   c_program HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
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
_Static_assert(DOVETAIL_JSON == 15 && DOVETAIL_PATCH == 16 &&
                   DOVETAIL_EDIT == 17 && DOVETAIL_REQUIRE_ABSENT == 18 &&
                   DOVETAIL_REQUIRE_UNCHANGED == 19 &&
                   DOVETAIL_REQUIRE_AT_LEAST == 20 &&
                   DOVETAIL_UNAUTHENTICATED == 16,
               "a constant has changed");
_Static_assert(sizeof(void*) != 8 || (sizeof(dovetail_json_origins) == 32 &&
                                      sizeof(dovetail_json) == 48 &&
                                      sizeof(dovetail_key_range) == 72 &&
                                      sizeof(dovetail_predicate) == 48 &&
                                      sizeof(dovetail_query) == 96 &&
                                      sizeof(dovetail_index) == 40),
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

static dovetail_call* Change(dovetail_db* db, dovetail_place place, int verb,
                             const char* value) {
  const dovetail_mutation mutation = {
      .change = {.place = place, .verb = verb, .value = T(value)}};
  return dovetail_write(db, &mutation, 1, NULL);
}

static bool Has(dovetail_db* db, dovetail_place place, const char* text) {
  OK(dovetail_read(db, &place, NULL, NULL));
  return last->value.value_count == 1 && Is(last->value.values[0], text);
}

// The only item of a list in the last reply.
static const dovetail_value* Only(const char* list) {
  const dovetail_value* items = dovetail_field(&last->value, list);
  Check(items != NULL && items->field_count == 1, __LINE__, list);
  return &items->fields[0];
}

static bool Says(const dovetail_value* map, const char* name,
                 const char* text) {
  const dovetail_value* field = dovetail_field(map, name);
  return field != NULL && field->value_count == 1 && Is(field->values[0], text);
}

static bool FoundOnly(const char* key) {
  return last->value.field_count == 1 &&
         Is(last->value.fields[0].name.name, key);
}

static void UseDocuments(dovetail_db* db) {
  const dovetail_place trip = Place("trip", DOVETAIL_JSON);
  const dovetail_bytes atomic = T("/at");
  const dovetail_mutation create = {
      .change = {.place = trip,
                 .verb = DOVETAIL_WRITE,
                 .elements = &atomic,
                 .element_count = 1,
                 .value = T("{\"at\":[1,2],\"stops\":[\"a\"]}")}};
  OK(dovetail_write(db, &create, 1, NULL));
  OK(Change(db, trip, DOVETAIL_PATCH,
            "[{\"op\":\"insert\",\"path\":\"/stops/-\",\"value\":\"b\"}]"));

  OK(dovetail_json_read(db, &trip, NULL));
  CHECK(last->value.value_count == 2 && Is(last->value.values[1], "/at"));
  const int32_t indexes[] = {1, -1};
  const dovetail_json_origins origins = {
      .pointer = T("/stops"), .indexes = indexes, .index_count = 2};
  const dovetail_json edited = {
      .text = T("{\"at\":[1,2],\"stops\":[\"b\",\"c\"]}"),
      .atomic = &atomic,
      .atomic_count = 1,
      .origins = &origins,
      .origin_count = 1};
  OK(dovetail_json_save(db, last->token, &edited, NULL));

  const dovetail_json shorter = {.text = T("{\"stops\":[\"b\",\"c\"]}")};
  OK(dovetail_json_prepare(db, last->token, &shorter));
  const dovetail_mutation edit = {.change = {.place = trip,
                                             .verb = DOVETAIL_EDIT,
                                             .value = last->value.values[0]}};
  OK(dovetail_write(db, &edit, 1, NULL));
  CHECK(Has(db, trip, "{\"stops\":[\"b\",\"c\"]}"));
  CHECK(OK(dovetail_json_conflicts(db, &trip, NULL))->value.field_count == 0);

  const dovetail_place map = Place("in-a-map", DOVETAIL_MAP);
  CHECK(!OK(dovetail_document_read(db, &map, NULL))->inconsistent);
}

static void UseLists(dovetail_db* db) {
  const dovetail_place list = Place("list", DOVETAIL_LIST);
  OK(Change(db, list, DOVETAIL_PUSH_BACK, "b"));
  OK(dovetail_list_insert(db, &list, T(""), 0, T("a"), NULL));
  CHECK(OK(dovetail_read(db, &list, NULL, NULL))->value.field_count == 2);
  CHECK(Is(last->value.fields[0].values[0], "a"));
}

static void UseQueries(dovetail_db* db) {
  OK(Change(db, Place("{q}a", DOVETAIL_JSON), DOVETAIL_WRITE, "{\"due\":1}"));
  OK(Change(db, Place("{q}b", DOVETAIL_JSON), DOVETAIL_WRITE, "{\"due\":2}"));
  const dovetail_key_range range = {.bucket = T("c"),
                                    .prefix = T("{q}"),
                                    .start = T("{q}b"),
                                    .end = T("{q}c"),
                                    .values = true};
  OK(dovetail_scan(db, &range, NULL, NULL));
  CHECK(FoundOnly("{q}b") &&
        Is(last->value.fields[0].values[0], "{\"due\":2}"));

  const dovetail_index by_due = {.bucket = T("c"),
                                 .field = T("/due"),
                                 .per_tag = true,
                                 .descending = true};
  OK(dovetail_index_create(db, &by_due));
  while (dovetail_field(Only("indexes"), "built_percent")->number < 100) {
    poll(NULL, 0, 10);
    OK(dovetail_indexes(db, T("c")));
  }
  OK(dovetail_indexes(db, T("c")));
  CHECK(Says(Only("indexes"), "field", "/due"));
  CHECK(dovetail_field(Only("indexes"), "per_tag")->flag);
  CHECK(dovetail_field(Only("indexes"), "descending")->flag);

  const dovetail_predicate soon = {
      .field = T("/due"), .op = T("<"), .value = T("5")};
  dovetail_query query = {.bucket = T("c"),
                          .prefix = T("{q}"),
                          .where = &soon,
                          .where_count = 1,
                          .order_by = T("/due"),
                          .descending = true,
                          .limit = 1};
  OK(dovetail_find(db, &query, NULL));
  CHECK(FoundOnly("{q}b") && last->more);
  query.after = last->cursor;
  OK(dovetail_find(db, &query, NULL));
  CHECK(FoundOnly("{q}a") &&
        Is(last->value.fields[0].values[0], "{\"due\":1}"));
  query.after = T("");

  OK(dovetail_index_drop(db, &by_due));
  CHECK(dovetail_field(&last->value, "indexes")->field_count == 0);
  EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_find(db, &query, NULL));

  query.scan = true;
  dovetail_watch* live = OK(dovetail_live_open(db, &query, NULL))->watch;
  OK(dovetail_watch_next(live));
  CHECK(FoundOnly("{q}b"));
  OK(Change(db, Place("{q}c", DOVETAIL_JSON), DOVETAIL_WRITE, "{\"due\":3}"));
  do {
    OK(dovetail_watch_next(live));
  } while (!FoundOnly("{q}c"));
  CHECK(Is(OK(dovetail_watch_trouble(live))->value.values[0], ""));
  dovetail_watch_free(live);
}

static void UseConditions(dovetail_db* db) {
  const dovetail_place stock = Place("{tea}stock", DOVETAIL_COUNTER);
  const dovetail_place order = Place("{tea}order", DOVETAIL_JSON);
  const dovetail_mutation deliver = {
      .change = {.place = stock, .verb = DOVETAIL_ADD, .amount = 3}};
  OK(dovetail_write(db, &deliver, 1, NULL));
  const dovetail_options with_token = {.want_token = true};
  OK(dovetail_read(db, &stock, NULL, &with_token));
  const dovetail_mutation sell[] = {
      {.change = {.place = stock,
                  .verb = DOVETAIL_REQUIRE_AT_LEAST,
                  .amount = 2}},
      {.change = {.place = stock, .verb = DOVETAIL_ADD, .amount = -2}},
      {.change = {.place = order, .verb = DOVETAIL_REQUIRE_ABSENT}},
      {.change = {.place = order, .verb = DOVETAIL_WRITE, .value = T("{}")}},
      {.change = {.place = stock, .verb = DOVETAIL_REQUIRE_UNCHANGED},
       .token = last->token}};
  CHECK(!OK(dovetail_write(db, sell, 5, NULL))->condition_failed);
  EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_write(db, sell, 2, NULL));
  CHECK(last->condition_failed && !last->may_have_taken_effect);
  CHECK(OK(dovetail_read(db, &stock, NULL, NULL))->value.number == 1);
}

static void UseLostEdits(dovetail_db* edge, dovetail_db* db) {
  const dovetail_place plan = Place("plan", DOVETAIL_JSON);
  OK(Change(db, plan, DOVETAIL_WRITE, "{\"day\":{}}"));
  OK(dovetail_subscribe(edge, T("c"), T("plan")));
  OK(dovetail_sync(edge, kTimeoutMs));
  OK(Change(edge, plan, DOVETAIL_PATCH,
            "[{\"op\":\"set\",\"path\":\"/day/at\",\"value\":9}]"));
  OK(dovetail_pending(edge, 10));
  CHECK(Says(Only("writes"), "state", "waiting"));

  OK(Change(db, plan, DOVETAIL_PATCH,
            "[{\"op\":\"remove\",\"path\":\"/day\"}]"));
  EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_sync(edge, kTimeoutMs));
  OK(dovetail_status(edge));
  CHECK(dovetail_field(&last->value, "lost_edits")->number == 1);
  CHECK(dovetail_field(&last->value, "regional")->number == 0);
  CHECK(!dovetail_field(&last->value, "needs_login")->flag);
  OK(dovetail_lost_edits(edge, 10));
  const dovetail_value* lost = Only("edits");
  CHECK(Says(lost, "key", "plan") && Says(lost, "op", "set"));
  CHECK(Says(lost, "pointer", "/day/at") && Says(lost, "value", "9"));
  CHECK(OK(dovetail_dismiss(edge, T("c"), T("plan")))->value.number == 1);
  CHECK(OK(dovetail_dismiss_all(edge))->value.number == 0);
}

static void UseLogin(const char* url, const char* token_file) {
  const dovetail_client_options as_ann = {.identity = token_file};
  dovetail_db* db = OK(dovetail_connect(url, &as_ann))->db;
  dovetail_place note = {
      .bucket = T("notes"), .key = T("{u:ann}c"), .type = DOVETAIL_JSON};
  OK(Change(db, note, DOVETAIL_WRITE, "{}"));
  CHECK(Has(db, note, "{}"));
  note.key = T("{u:bob}c");
  EXPECT(DOVETAIL_PERMISSION_DENIED, Change(db, note, DOVETAIL_WRITE, "{}"));
  dovetail_db_free(db);
}

int main(int argc, char** argv) {
  CHECK(argc == 5);
  const dovetail_client_options options = {.identity = "",
                                           .timeout_ms = kTimeoutMs};
  dovetail_db* db = OK(dovetail_connect(argv[1], &options))->db;
  UseDocuments(db);
  UseLists(db);
  UseQueries(db);
  UseConditions(db);
  UseLogin(argv[3], argv[4]);

  char directory[4096];
  snprintf(directory, sizeof directory, "%s/c-edge", argv[2]);
  const dovetail_edge_options on_request = {.nodes = argv[1],
                                            .sync_on_request_only = true};
  dovetail_db* edge = OK(dovetail_open(directory, &on_request, 0))->db;
  UseLostEdits(edge, db);
  UseDocuments(edge);
  dovetail_db_free(edge);
  EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_wipe(directory, false));
  OK(dovetail_wipe(directory, true));

  dovetail_db_free(db);
  dovetail_reply_free(last);
  return 0;
}
