// A device in C. `c_program DIRECTORY NODES IDENTITY` works offline, syncs,
// prints "waiting", and ends when somebody else has added to shop/c/bell.
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dovetail_edge.h"

#define T dovetail_text
#define CHECK(holds) Check(holds, __LINE__, #holds)
// Frees the last result, and keeps this one.
#define EXPECT(code, call) Expect(code, call, __LINE__)

static dovetail_edge* edge;
static const dovetail_result* last;

static void Check(bool holds, int line, const char* what) {
  if (holds) return;
  printf("line %d: %s\n", line, what);
  exit(1);
}

static void Expect(int code, const dovetail_result* result, int line) {
  dovetail_result_free(last);
  last = result;
  Check(result->code == code, line, result->message);
}

static dovetail_place At(const char* key, int type) {
  return (dovetail_place){.bucket = T("shop"), .key = T(key), .type = type};
}

static const dovetail_result* Write(dovetail_change change) {
  return dovetail_edge_write(edge, &change, 1, false);
}

static dovetail_value Read(dovetail_place place) {
  EXPECT(DOVETAIL_OK, dovetail_edge_read(edge, &place, NULL));
  return last->value;
}

static void SetsAndPages(void) {
  const dovetail_place list = At("c/list", DOVETAIL_SET);
  const dovetail_bytes items[] = {{"a\0b", 3}, T("milk"), T("tea")};
  EXPECT(DOVETAIL_OK, Write((dovetail_change){list, DOVETAIL_ADD, items, 3}));
  EXPECT(DOVETAIL_OK,
         Write((dovetail_change){list, DOVETAIL_REMOVE, items + 2, 1}));
  EXPECT(DOVETAIL_OK,
         dovetail_edge_read(edge, &list, &(dovetail_page){.limit = 1}));
  CHECK(last->more && last->value.values[0].size == 3);
  CHECK(last->held == DOVETAIL_NOT_READ_YET);
  const dovetail_name after = {.name = last->value.values[0]};
  EXPECT(DOVETAIL_OK,
         dovetail_edge_read(edge, &list, &(dovetail_page){.after = &after}));
  CHECK(!last->more && strcmp(last->value.values[0].data, "milk") == 0);
  EXPECT(DOVETAIL_OK, dovetail_edge_contains(edge, &list, T("milk")));
  CHECK(last->value.flag);
  EXPECT(DOVETAIL_OK, dovetail_edge_contains(edge, &list, T("tea")));
  CHECK(!last->value.flag);
}

static void MapsAndBatches(void) {
  const dovetail_name names[] = {{T("city"), DOVETAIL_REGISTER},
                                 {T("open"), DOVETAIL_EWFLAG},
                                 {T("visits"), DOVETAIL_COUNTER}};
  const dovetail_place ann = At("c/ann", DOVETAIL_MAP);
  dovetail_change batch[] = {{ann, DOVETAIL_WRITE, .value = T("Graz")},
                             {ann, DOVETAIL_ENABLE},
                             {ann, DOVETAIL_ADD, .amount = -7}};
  for (int i = 0; i < 3; ++i) {
    batch[i].place.path = &names[i];
    batch[i].place.path_count = 1;
  }
  EXPECT(DOVETAIL_OK, dovetail_edge_write(edge, batch, 3, true));
  const dovetail_value map = Read(ann);
  CHECK(map.field_count == 3 && map.fields[1].flag);
  CHECK(strcmp(map.fields[0].values[0].data, "Graz") == 0);
  CHECK(strcmp(map.fields[2].name.name.data, "visits") == 0);
  EXPECT(DOVETAIL_OK, Write((dovetail_change){ann, DOVETAIL_REMOVE_FIELD,
                                              .field = names[1]}));
  CHECK(Read(batch[2].place).number == -7 && Read(ann).field_count == 2);
  EXPECT(DOVETAIL_OK, dovetail_edge_list(edge, T("shop"), T("c/"), NULL));
  CHECK(last->value.field_count == 2);
  CHECK(last->value.fields[1].name.type == DOVETAIL_SET);
}

static void Mistakes(void) {
  const int bad = DOVETAIL_INVALID_ARGUMENT;
  const dovetail_place list = At("c/list", DOVETAIL_SET);
  EXPECT(bad, Write((dovetail_change){list, 0}));
  EXPECT(bad, Write((dovetail_change){At("c/list", 259), DOVETAIL_DELETE}));
  EXPECT(bad, Write((dovetail_change){list, DOVETAIL_ENABLE}));
  EXPECT(bad, Write((dovetail_change){list, DOVETAIL_ADD, NULL, 2}));
  EXPECT(bad, dovetail_edge_write(edge, NULL, 0, false));
  EXPECT(bad, dovetail_edge_read(edge, NULL, NULL));
  EXPECT(bad, dovetail_edge_read(NULL, &list, NULL));
  EXPECT(bad, dovetail_edge_subscribe(edge, (dovetail_bytes){NULL, 4}, T("")));
  EXPECT(bad, dovetail_edge_unsubscribe(edge, T("shop"), T("never")));
  EXPECT(bad, dovetail_edge_watch(edge, T("shop"), T(""), NULL, NULL, NULL));
}

static void Discarding(void) {
  const dovetail_change forbidden = {
      {T("vault"), T("gold"), DOVETAIL_COUNTER}, DOVETAIL_ADD, .amount = 1};
  for (int all = 0; all < 2; ++all) {
    EXPECT(DOVETAIL_OK, Write(forbidden));
    EXPECT(DOVETAIL_FAILED_PRECONDITION, dovetail_edge_sync(edge, 60000));
    EXPECT(DOVETAIL_OK,
           all ? dovetail_edge_discard_all(edge)
               : dovetail_edge_discard(edge, T("vault"), T("gold")));
    CHECK(last->value.number == 1);
    EXPECT(DOVETAIL_OK, dovetail_edge_sync(edge, 60000));
  }
}

static void Ring(void* bell, const dovetail_place* object) {
  CHECK(object->type == DOVETAIL_COUNTER);
  sem_post(bell);
}

int main(int argc, char** argv) {
  CHECK(argc == 4);
  const dovetail_edge_options options = {.nodes = argv[2], .identity = argv[3]};
  EXPECT(DOVETAIL_OK, dovetail_edge_open(argv[1], &options, &edge));
  dovetail_edge* second = edge;
  EXPECT(DOVETAIL_UNAVAILABLE, dovetail_edge_open(argv[1], NULL, &second));
  CHECK(second == NULL);
  dovetail_edge_close(edge);

  const dovetail_edge_options offline = {.sync_on_request_only = true};
  EXPECT(DOVETAIL_OK, dovetail_edge_open(argv[1], &offline, &edge));
  EXPECT(DOVETAIL_OK, dovetail_edge_subscribe(edge, T("shop"), T("c/")));
  SetsAndPages();
  MapsAndBatches();
  Mistakes();
  dovetail_sync_status status;
  EXPECT(DOVETAIL_OK, dovetail_edge_status(edge, &status));
  CHECK(status.waiting == 4 && !status.connected);
  dovetail_edge_close(edge);

  EXPECT(DOVETAIL_OK, dovetail_edge_open(argv[1], NULL, &edge));
  EXPECT(DOVETAIL_OK, dovetail_edge_sync(edge, 60000));
  Discarding();
  CHECK(!Read(At("c/bell", DOVETAIL_COUNTER)).present);
  CHECK(last->held == DOVETAIL_HELD);
  sem_t bell;
  uint64_t watch;
  CHECK(sem_init(&bell, 0, 0) == 0);
  EXPECT(DOVETAIL_OK, dovetail_edge_watch(edge, T("shop"), T("c/bell"), Ring,
                                          &bell, &watch));
  CHECK(puts("waiting") >= 0 && fflush(stdout) == 0);
  CHECK(sem_wait(&bell) == 0);
  dovetail_edge_unwatch(edge, watch);
  printf("%d\n", (int)Read(At("c/bell", DOVETAIL_COUNTER)).number);
  dovetail_result_free(last);
  dovetail_edge_close(edge);
  return 0;
}
