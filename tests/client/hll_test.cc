// The handle of HyperLogLogs.
#include <doctest/doctest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "src/client/client.h"
#include "src/client/once_session.h"
#include "tests/client/fake_node.h"

namespace dovetail {
namespace {

TEST_CASE("Client: an hll counts what was added to it, and to another") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  const Hll monday = db->bucket("visits").hll("monday");
  const Hll week = db->bucket("visits").hll("week");
  CHECK(monday.Count()->value == 0);
  CHECK(monday.Sketch()->value == std::nullopt);
  CHECK(monday.AddAll({"ann", "bob", "ann"}).ok());
  CHECK(week.AddAll({"bob", "cy"}).ok());
  const Token seen = *week.Count({.want_token = true})->token;
  CHECK(week.Merge(*monday.Sketch()->value, {.token = seen}).ok());
  CHECK(week.Add("di", {.token = seen}).ok());
  CHECK(week.Count()->value == 4);
  CHECK(absl::IsInvalidArgument(week.Merge("no sketch").status()));
}

TEST_CASE("OnceSession: adds to an hll leave one entry in each of its parts") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  auto session = db->ExactlyOnceSession().value();
  const Hll visitors = session->bucket("b").hll("h");
  for (int i = 0; i < 60; ++i) REQUIRE(visitors.Add(absl::StrCat(i)).ok());
  const auto read = visitors.Count({.want_token = true});
  CHECK(read->value == 60);
  for (const auto& [path, leaf] : read->token->leaves) {
    CHECK(leaf.dots.size() == 1);
  }
  Batch anew;
  anew.bucket("b").hll("h").Delete();
  anew.bucket("b").hll("h").Add("0");
  REQUIRE(session->Run(anew).ok());
  CHECK(visitors.Count()->value == 1);
}

}  // namespace
}  // namespace dovetail
