#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "dovetail.h"
#include "tests/client/fake_node.h"
#include "tests/client/scratch_folder.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

using Reply =
    std::unique_ptr<const dovetail_reply, void (*)(const dovetail_reply*)>;
Reply Finish(dovetail_call* call) {
  return {dovetail_finish(call), dovetail_reply_free};
}

// Leaves calls of every kind unfinished. Returns the code of a write.
int UseOnce(dovetail_db* db) {
  const dovetail_place map{dovetail_text("b"), dovetail_text("k"), DOVETAIL_MAP,
                           nullptr, 0};
  dovetail_abandon(dovetail_sync(db, 10));
  dovetail_abandon(dovetail_session(db, {}, 0));
  dovetail_abandon(
      dovetail_document_save(db, &map, {}, dovetail_text("{}"), nullptr));
  dovetail_watch* const watch =
      Finish(dovetail_watch_open(db, map.bucket, {}, {}))->watch;
  Finish(dovetail_watch_next(watch));
  dovetail_call* const next = dovetail_watch_next(watch);
  dovetail_db* const once = Finish(dovetail_exactly_once(db))->db;
  dovetail_abandon(dovetail_read(once, &map, nullptr, nullptr));
  const int code =
      Finish(dovetail_document_save(db, &map, {}, dovetail_text(R"({"a": 1})"),
                                    nullptr))
          ->code;
  dovetail_db_free(once);
  dovetail_watch_free(watch);
  Finish(next);
  return code;
}

TEST_CASE(
    "C API: every call completes when another thread closes the database") {
  FakeNode node;
  const ScratchFolder folder;
  dovetail_edge_options options{};
  const std::string address = node.address();
  options.nodes = address.c_str();
  for (int round = 0; round < 10; ++round) {
    const Reply opened = Finish(
        round % 2 == 0 ? dovetail_connect(address.c_str(), nullptr)
                       : dovetail_open(folder.path().c_str(), &options, 0));
    REQUIRE_MESSAGE(opened->code == DOVETAIL_OK, std::string(opened->message));
    std::atomic<int> writes = 0;
    std::vector<std::thread> users;
    for (int i = 0; i < 3; ++i) {
      users.emplace_back([&] {
        while (UseOnce(opened->db) == DOVETAIL_OK) ++writes;
      });
    }
    Await([&] { return writes > round; });
    dovetail_close(opened->db);
    for (std::thread& user : users) user.join();
    CHECK(UseOnce(opened->db) == DOVETAIL_FAILED_PRECONDITION);
    dovetail_db_free(opened->db);
  }
}

}  // namespace
}  // namespace dovetail
