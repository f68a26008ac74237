// Consecutive patches of one document share one pass over it.
#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {
namespace {

TEST_CASE("Patches: a batch does what its patches do one by one") {
  const std::vector<crdt::Operation> patches = {
      JsonStep("increment", "/n", "2"),   JsonStep("set", "/l", "[1]"),
      JsonStep("remove", "/none"),        JsonStep("insert", "/l/0", "0"),
      JsonStep("increment", "/n", "3"),   Count("other", 1),
      JsonStep("remove", "/address/zip"), JsonStep("remove", "/address/zip")};
  Orders apart;
  Orders together;
  std::vector<bool> not_observed;
  for (const crdt::Operation& patch : patches)
    not_observed.append_range(
        apart.cluster.Write(0, patch).value().not_observed);
  const auto reply = together.Await(together.cluster.Begin(0, patches)).body;
  CHECK(std::get<WriteReply>(reply.value()).not_observed == not_observed);
  together.Deliver();
  CHECK(together.TextAt(1) == R"({"address":{"town":"Linz"},"l":[0,1],"n":5})");
  CHECK(together.TextAt(1) == apart.TextAt(0));
}

TEST_CASE("Patches: one that fails leaves nothing of its batch") {
  Orders it;
  const RequestId batch = it.cluster.Begin(
      0, {JsonStep("increment", "/n", "2"), JsonStep("set", "/no/where", "1")});
  CHECK(absl::StrContains(it.Await(batch).body.status().message(), "/no"));
  CHECK(it.TextAt(0) == kOrder);
}

// One pass for each would exceed kDotsPassedPerBatchMax.
TEST_CASE("Patches: a full batch passes over a large document once") {
  std::string document = R"({"n":0)";
  for (int i = 0; i < 5000; ++i) absl::StrAppend(&document, ",\"m", i, "\":0");
  Orders it;
  it.Write(PutJson(document + "}"));
  WriteRequest write{std::vector(crdt::kOperationsPerBatchMax,
                                 JsonStep("increment", "/n", "1"))};
  write.author = UserAuthor(1);
  CHECK(it.Await(it.cluster.Submit(0, write, Cluster::W(1))).body.status() ==
        absl::OkStatus());
  CHECK(absl::EndsWith(it.TextAt(0), R"("n":1000})"));
}

}  // namespace
}  // namespace dovetail::replica
