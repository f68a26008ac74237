// The C++ handle of the type json, and imports. tests/bindings/json_test.py has
// the merges.
#include "src/client/json.h"

#include <doctest/doctest.h>

#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/cli/json/bulk_writes.h"
#include "src/client/client.h"
#include "src/client/once_session.h"
#include "tests/client/fake_node.h"

namespace dovetail {
namespace {

TEST_CASE("Client: a json document is written and patched and read") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  const Json trip = db->bucket("trips").json("7");
  CHECK(trip.Read()->value == std::nullopt);
  CHECK(absl::IsFailedPrecondition(trip.Set("/a", "1").status()));
  CHECK(absl::IsInvalidArgument(trip.Write("[]").status()));
  REQUIRE(trip.Write({R"({"at": [47, 11], "old": 1})", {"/at"}}).ok());
  CHECK(absl::IsFailedPrecondition(trip.Set("/at/0", "48").status()));
  CHECK(trip.Patch(JsonPatch()
                       .Insert("/stops/-", R"("Linz")")
                       .Insert("/stops/-", R"("Graz")")
                       .Move("/stops/1", "/stops/0")
                       .Increment("/likes", 2)
                       .Remove("/old"))
            .ok());
  CHECK(trip.Read()->value ==
        R"({"at":[47,11],"likes":2,"stops":["Graz","Linz"]})");
}

TEST_CASE("Client: two drafts of a json document merge") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  const Json trip = db->bucket("trips").json("7");
  REQUIRE(trip.Write(R"({"a":0,"b":0,"c":0})").ok());
  JsonDraft mine = trip.ReadDraft()->value;
  JsonDraft theirs = JsonDraft::Decode(mine.Encode()).value();
  REQUIRE(trip.Save(mine, R"({"a":1,"b":0,"c":1})").ok());
  REQUIRE(trip.Save(theirs, R"({"a":0,"b":2,"c":2})").ok());
  CHECK(trip.Conflicts()->value.size() == 1);
  REQUIRE(trip.Save(mine, R"({"a":3,"b":0})").ok());
  CHECK(trip.Read()->value == R"({"a":3,"b":2,"c":2})");
  CHECK(trip.Conflicts()->value.empty());
}

TEST_CASE("Client: a save that is retried after a lost reply inserts once") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  const Json trip = db->bucket("trips").json("7");
  REQUIRE(trip.Write(R"({"l":[]})").ok());
  JsonDraft draft = trip.ReadDraft()->value;
  const char* const edited = R"({"l":[{"town":"Linz"}]})";
  node.SetBehaviour(Behaviour::kServeThenHangUp);
  REQUIRE(MayHaveTakenEffect(trip.Save(draft, edited).status()));
  node.SetBehaviour(Behaviour::kServe);
  CHECK(absl::IsFailedPrecondition(trip.Save(draft, R"({"l":[]})").status()));
  REQUIRE(trip.Save(draft, edited).ok());
  CHECK(trip.Read()->value == edited);
}

// Only an attempt that may have been applied obliges the next one to apply a
// lost edit, and with it the rest of the batch.
TEST_CASE("OnceSession: a refused attempt leaves no edit in doubt") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  auto session = db->ExactlyOnceSession().value();
  const Json trip = session->bucket("trips").json("7");
  REQUIRE(trip.Write("{}").ok());
  JsonDraft draft = trip.ReadDraft()->value;
  node.Refuse(SIZE_MAX, absl::UnavailableError("nothing was written"));
  WriteOptions options;
  options.timeout = absl::Milliseconds(300);
  const absl::Status saved = trip.Save(draft, R"({"a":1})", options).status();
  CHECK(!MayHaveTakenEffect(saved));
  CHECK(session->in_doubt() == 0);
}

// An import skips records once it has given up. If a late success undid that,
// it would go on, and never name the skipped ones.
TEST_CASE("BulkWrites: a late success does not resume what has stopped") {
  std::ostringstream printed;
  const cli::Output output{printed, printed};
  cli::BulkWrites writes(output, nullptr, "imported");
  const cli::BulkWrites::Done late = writes.Begin("line 1", 1);
  for (int i = 0; i < 1000; ++i)
    writes.Begin("a line", 1)(absl::UnavailableError("no node"));
  REQUIRE_FALSE(writes.CheckIsWorthGoingOn().ok());
  late(true);
  CHECK_FALSE(writes.CheckIsWorthGoingOn().ok());
}

}  // namespace
}  // namespace dovetail
