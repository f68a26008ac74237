// A program as users wrote it for f51e1539: the example from its manual, and
// what that release added to dovetail.h. It is never changed.
//
//   c_program HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
#include <dovetail.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define T dovetail_text
#define CHECK(holds) Check(holds, __LINE__, #holds)
// Each returns the reply, which lives until the next call has finished.
#define EXPECT(code, call) Expect(code, call, __LINE__)
#define OK(call) EXPECT(DOVETAIL_OK, call)

// Compiled programs contain this number.
_Static_assert(sizeof(void*) != 8 || sizeof(dovetail_query_options) == 32,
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

static void WriteOrder(dovetail_db* db, const char* key, const char* text) {
  const dovetail_mutation write = {
      .change = {.place = Place(key, DOVETAIL_JSON),
                 .verb = DOVETAIL_WRITE,
                 .value = T(text)}};
  OK(dovetail_write(db, &write, 1, NULL));
}

static void UseSets(dovetail_db* db) {
  const dovetail_place cart = Place("cart:1", DOVETAIL_SET);
  const dovetail_bytes milk = T("milk");
  const dovetail_mutation add = {.change = {.place = cart,
                                            .verb = DOVETAIL_ADD,
                                            .elements = &milk,
                                            .element_count = 1}};
  OK(dovetail_write(db, &add, 1, NULL));
  OK(dovetail_read(db, &cart, NULL, NULL));
  CHECK(last->value.value_count == 1 && Is(last->value.values[0], "milk"));
}

static void UseQueries(dovetail_db* db) {
  WriteOrder(db, "{q}a", "{\"total\":3}");
  WriteOrder(db, "{q}b", "{\"total\":4}");
  const dovetail_key_range range = {
      .bucket = T("c"), .prefix = T("{q}"), .values = true};
  OK(dovetail_scan_partial(db, &range, NULL, NULL));
  CHECK(last->value.field_count == 2 && last->unreadable.field_count == 0);

  const dovetail_query query = {
      .bucket = T("c"), .prefix = T("{q}"), .scan = true};
  const dovetail_query_options totals = {
      .totals = true, .sum = T("/total"), .deadline_ms = 60000};
  OK(dovetail_find_with(db, &query, &totals, NULL));
  CHECK(last->value.number == 2 && Is(last->value.values[0], "7"));
  CHECK(last->candidates == 2);

  const dovetail_query_options drafts = {.partial = true, .drafts = true};
  dovetail_watch* live =
      OK(dovetail_live_open_with(db, &query, &drafts, NULL))->watch;
  do {
    OK(dovetail_watch_next(live));
  } while (last->value.field_count < 2);
  CHECK(last->value.fields[0].value_count == 2);
  dovetail_watch_free(live);
}

static void UseConditions(dovetail_db* db) {
  const dovetail_place stock = Place("{tea}stock", DOVETAIL_COUNTER);
  const dovetail_place order = Place("{tea}order", DOVETAIL_JSON);
  const dovetail_mutation sell[] = {
      {.change = {.place = order, .verb = DOVETAIL_REQUIRE_ABSENT}},
      {.change = {.place = stock,
                  .verb = DOVETAIL_REQUIRE_AT_LEAST,
                  .amount = 2}},
      {.change = {.place = stock, .verb = DOVETAIL_ADD, .amount = -2}}};
  EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_write(db, sell, 3, NULL));
  CHECK(last->condition_failed && last->condition_index == 1);
}

int main(int argc, char** argv) {
  CHECK(argc == 5);
  dovetail_db* db = OK(dovetail_connect(argv[1], NULL))->db;
  UseSets(db);
  UseQueries(db);
  UseConditions(db);
  dovetail_reply_free(last);
  dovetail_db_free(db);
  return 0;
}
