// A program as users wrote it for 666189f: every function of dovetail_edge.h.
// It is never changed.
//
//   c_program HOST:PORT DIRECTORY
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

static void Count(void* changes, const dovetail_place* object) {
  CHECK(object->type == DOVETAIL_SET);
  ++*(int*)changes;
}

int main(int argc, char** argv) {
  CHECK(argc == 3);
  char directory[4096];
  snprintf(directory, sizeof(directory), "%s/c-edge", argv[2]);
  const dovetail_edge_options options = {NULL, NULL, argv[1],
                                         NULL, true, 1 << 20};
  EXPECT(DOVETAIL_OK, dovetail_edge_open(directory, &options, &edge));
  EXPECT(DOVETAIL_OK, dovetail_edge_subscribe(edge, T("shop"), T("c/")));
  int changes = 0;
  uint64_t watch;
  EXPECT(DOVETAIL_OK, dovetail_edge_watch(edge, T("shop"), T("c/list"), Count,
                                          &changes, &watch));
  SetsAndPages();
  dovetail_edge_unwatch(edge, watch);
  CHECK(changes == 2);
  MapsAndBatches();
  dovetail_sync_status status;
  EXPECT(DOVETAIL_OK, dovetail_edge_status(edge, &status));
  CHECK(status.waiting == 4 && !status.connected);

  EXPECT(DOVETAIL_OK, dovetail_edge_sync(edge, 60000));
  CHECK(Read(At("c/list", DOVETAIL_SET)).value_count == 2);
  CHECK(last->held == DOVETAIL_HELD);
  EXPECT(DOVETAIL_OK, dovetail_edge_discard(edge, T("shop"), T("c/list")));
  EXPECT(DOVETAIL_OK, dovetail_edge_discard_all(edge));
  CHECK(last->value.number == 0);
  EXPECT(DOVETAIL_OK, dovetail_edge_unsubscribe(edge, T("shop"), T("c/")));
  dovetail_result_free(last);
  dovetail_edge_close(edge);
  return 0;
}
