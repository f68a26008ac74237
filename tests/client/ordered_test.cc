// The handles of sorted sets and lists.
#include <doctest/doctest.h>

#include <cmath>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "crdt/limits.h"
#include "src/client/client.h"
#include "tests/client/fake_node.h"

namespace dovetail {
namespace {

TEST_CASE("Client: sorted sets and lists are read in pages") {
  FakeNode node;
  auto db = Client::Connect({node.address()}).value();
  auto ranks = db->bucket("game").zset("ranks");
  const std::string long_name(crdt::kElementBytesMax, 'z');
  CHECK(ranks.Add("bob", 2).ok());
  CHECK(ranks.Add(long_name, -1e300).ok());
  CHECK(ranks.AddMillionths("ann", 500'000).ok());
  CHECK(ranks.AddMillionths("bob", 1'000'000).ok());
  CHECK(ranks.Read({.limit = 2})->value ==
        std::vector<ScoredMember>{{"ann", 0.5}, {"bob", 3}});
  CHECK(ranks.Read({.after = "bob"})->value ==
        std::vector<ScoredMember>{{long_name, -1e300}});
  CHECK(ranks.Remove("bob").ok());
  CHECK(ranks.Score("bob")->value == std::nullopt);
  CHECK(ranks.Score("ann")->value == 0.5);
  CHECK(absl::StrContains(ranks.Add("ann", std::nan("")).status().message(),
                          "not a score"));

  auto log = db->bucket("game").list("log");
  for (const char* value : {"b", "c", "d"}) CHECK(log.PushBack(value).ok());
  CHECK(log.PushFront("a").ok());
  const std::vector<ListItem> first = log.Read({.limit = 2})->value;
  REQUIRE(first.size() == 2);
  CHECK(log.Write(first[0].position, "A").ok());
  CHECK(log.Remove(first[1].position).ok());
  std::string values;
  const std::vector<ListItem> all = log.Read()->value;
  for (const ListItem& item : all) values += item.value;
  CHECK(values == "Acd");
  CHECK(log.Read({.after = first[1].position})->value.front().value == "c");
  CHECK(absl::StrContains(log.Write("0", "v").status().message(),
                          "a list position must"));
}

}  // namespace
}  // namespace dovetail
