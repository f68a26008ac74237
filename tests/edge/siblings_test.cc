// Concurrent values that are too large to reach an edge together.
#include <cstddef>
#include <cstdint>
#include <string>

#include "crdt/limits.h"
#include "tests/edge/link.h"

namespace dovetail::replica {
namespace {

using crdt::Type;

TEST_CASE("Siblings: an edge neither reads nor deletes a part of them") {
  for (const Type type : {Type::kMultiValue, Type::kRegister}) {
    for (const size_t bytes : {size_t{600'000}, crdt::kValueBytesMax}) {
      INFO(static_cast<int>(type), ", ", bytes);
      Cluster cluster(1, 1);
      uint64_t actors = 0;
      Till till{actors};
      TillLink link{cluster, till};
      link.Connect(0);
      crdt::Operation write = Op(type, crdt::Verb::kWrite, "k");
      write.observed = crdt::ObservedToken{write.object, {}, {}};
      for (const char sibling : {'a', 'b', 'c', 'd', 'e'}) {
        write.value = std::string(bytes, sibling);
        REQUIRE(cluster.Write(0, write).ok());
      }
      REQUIRE(till.mirror->Subscribe({"b", "k"}).ok());
      REQUIRE(link.Fetch());
      crdt::ReadSpec whole;
      whole.object = write.object;
      const auto read = till.mirror->Read(whole, kNowMs);
      CHECK(absl::IsResourceExhausted(read.status()) ==
            (type == Type::kMultiValue));
      const crdt::Operation removal = Op(type, crdt::Verb::kDelete, "k");
      CHECK(absl::IsResourceExhausted(till.Write({removal}, kNowMs).status()));

      crdt::Operation overwrite = Op(type, crdt::Verb::kWrite, "k");
      overwrite.value = "small";
      for (const crdt::Operation& next : {overwrite, removal}) {
        till.Do(next);
        link.Upload();
        cluster.DeliverAll();
        REQUIRE(link.Fetch());
      }
      CHECK_FALSE(cluster.Read(0, whole).value().view.present);
    }
  }
}

}  // namespace
}  // namespace dovetail::replica
