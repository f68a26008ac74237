// What the option `ttl` adds to a batch, in C++, C and HTTP alike.
#include "src/client/operations/answers.h"

#include <doctest/doctest.h>

#include <vector>

#include "absl/time/time.h"

namespace dovetail {
namespace {

TEST_CASE("Client: a batch's TTL spares the objects that it only checks") {
  using crdt::Verb;
  for (const Verb condition :
       {Verb::kRequireAbsent, Verb::kRequireUnchanged, Verb::kRequireAtLeast}) {
    std::vector<Mutation> batch(3);
    batch[0].object = {"b", "{t}checked", Type::kCounter};
    batch[1].object = batch[2].object = {"b", "{t}changed", Type::kCounter};
    batch[0].verb = batch[1].verb = condition;
    batch[2].verb = Verb::kAdd;
    internal::AppendExpiries(absl::Hours(1), batch);
    REQUIRE(batch.size() == 4);
    CHECK(batch.back().object.key == "{t}changed");
  }
}

}  // namespace
}  // namespace dovetail
