// c_program NODE DIRECTORY: the parts of dovetail.h that Python does not reach.
#include <assert.h>
#include <dovetail.h>
#include <poll.h>
#include <stdio.h>

static const dovetail_reply* expect(int code, dovetail_call* call) {
  static const dovetail_reply* last = NULL;
  dovetail_reply_free(last);
  last = dovetail_finish(call);
  if (last->code != code) fprintf(stderr, "%d %s\n", last->code, last->message);
  assert(last->code == code && !last->may_have_taken_effect);
  return last;
}

static void use(dovetail_db* db) {
  const dovetail_bytes elements[] = {{"a", 1}, {"b", 1}, {"c", 1}, {NULL, 1}};
  const dovetail_place set = {{"c", 1}, {"k", 1}, DOVETAIL_SET, NULL, 0};
  const dovetail_mutation batch[] = {
      {.change = {.place = set,
                  .verb = DOVETAIL_ADD,
                  .elements = elements,
                  .element_count = 2}},
      {.change = {.place = set,
                  .verb = DOVETAIL_REMOVE,
                  .elements = elements + 2,
                  .element_count = 1}},
      {.change = {.place = set, .verb = DOVETAIL_PUSH_BACK}}};
  dovetail_call* call =
      dovetail_write(db, batch, 2, &(dovetail_options){.ttl_ms = 3600000});

  dovetail_queue* queue = dovetail_queue_new();
  struct pollfd ready = {dovetail_queue_fd(queue), POLLIN, 0};
  uint64_t tags[2];
  dovetail_notify(call, queue, 7);
  assert(poll(&ready, 1, 60000) == 1 && dovetail_wait(call, 0));
  assert(dovetail_queue_take(queue, tags, 2) == 1 && tags[0] == 7);
  assert(poll(&ready, 1, 0) == 0);
  dovetail_queue_free(queue);
  const dovetail_reply* reply = expect(DOVETAIL_OK, call);
  assert(reply->not_observed_count == 2);
  assert(!reply->not_observed[0] && reply->not_observed[1]);

  reply = expect(DOVETAIL_OK,
                 dovetail_read(db, &set, &(dovetail_page){.limit = 1}, NULL));
  assert(reply->value.value_count == 1 && reply->more && reply->expires_ms > 0);

  dovetail_call* invalid[] = {
      dovetail_write(db, batch, 0, NULL),
      dovetail_write(db, batch, 3, NULL),
      dovetail_write(db, NULL, 1, NULL),
      dovetail_write(NULL, batch, 1, NULL),
      dovetail_read(db, NULL, NULL, NULL),
      dovetail_read(db, &set, NULL, &(dovetail_options){.r = -6}),
      dovetail_read(db, &set, NULL, &(dovetail_options){.quorums = 3}),
      dovetail_contains(db, &set, elements[3], NULL),
      dovetail_document_read(db, &set, NULL),
      dovetail_session(db, elements[0], 0),
      dovetail_watch_next(NULL),
      dovetail_connect(NULL, NULL),
      dovetail_open(NULL, NULL, 0)};
  for (size_t i = 0; i < sizeof invalid / sizeof *invalid; ++i)
    expect(DOVETAIL_INVALID_ARGUMENT, invalid[i]);
}

int main(int argc, char** argv) {
  assert(argc == 3);
  dovetail_db* client =
      expect(DOVETAIL_OK, dovetail_connect(argv[1], NULL))->db;
  dovetail_db* edge = expect(DOVETAIL_OK, dovetail_open(argv[2], NULL, 0))->db;
  use(client);
  use(edge);
  expect(DOVETAIL_INVALID_ARGUMENT, dovetail_status(client));
  const dovetail_reply* status = expect(DOVETAIL_OK, dovetail_status(edge));
  assert(dovetail_field(&status->value, "pending")->number == 1);
  assert(dovetail_field(&status->value, "unknown") == NULL);
  dovetail_db_free(client);
  dovetail_db_free(edge);
}
