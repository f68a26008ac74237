// A read takes a small row in memory as it is. Nodes that collect its page leaf
// by leaf, as earlier releases always do, must come to the same.
#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

struct SmallRead {
  Hash128 digest;  // in the question to the other node
  crdt::ReadResult result;
};

// Both nodes write it apart, so that the leaf has two entries.
SmallRead ReadAfter(const std::vector<crdt::Operation>& writes,
                    size_t cache_bytes) {
  ShardOptions options;
  options.row_cache_bytes = cache_bytes;
  Cluster cluster(2, 1, options);
  for (const crdt::Operation& write : writes) {
    REQUIRE(cluster.Write(0, write).ok());
    REQUIRE(cluster.Write(1, write).ok());
  }
  cluster.DeliverAll();
  crdt::ReadSpec spec;
  spec.object = writes.front().object;
  spec.want_token = true;
  const RequestId id = cluster.BeginRead(0, spec, Cluster::R(2));
  REQUIRE(cluster.network().size() == 1);
  const Hash128 digest =
      std::get<ReadQuery>(cluster.network().front().message.body).digest;
  cluster.DeliverAll();
  CHECK(cluster.at(0).stats().read_mismatches == 0);
  return {digest,
          std::get<ReadReply>(cluster.Take(id).value().body.value()).result};
}

std::vector<crdt::Operation> WritesOfOneLeaf() {
  std::vector<crdt::Operation> writes = {
      Count("k", -7), Op(Type::kEnableFlag, Verb::kEnable, "k"),
      Op(Type::kDisableFlag, Verb::kDisable, "k")};
  for (const Type type : {Type::kRegister, Type::kMultiValue}) {
    for (const size_t bytes : {0u, 100u, 1000u, 20'000u}) {
      writes.push_back(Op(type, Verb::kWrite, "k"));
      writes.back().value = std::string(bytes, 'v');
    }
  }
  return writes;
}

TEST_CASE(
    "Small rows: a read asks and shows the same with and without a cache") {
  for (const crdt::Operation& write : WritesOfOneLeaf()) {
    CAPTURE(crdt::ToString(write.object));
    crdt::Operation expire = Op(write.object.type, Verb::kExpireIn, "k");
    expire.amount = 60'000;
    for (const auto& writes : {std::vector{write}, {write, expire}}) {
      const SmallRead hot = ReadAfter(writes, 1 << 20);
      const SmallRead cold = ReadAfter(writes, 0);
      CHECK((hot.digest == cold.digest));
      CHECK((hot.result.view == cold.result.view));
      CHECK((hot.result.token == cold.result.token));
      CHECK(hot.result.expires_ms == cold.result.expires_ms);
    }
  }
}

TEST_CASE("Small rows: a newer one in the other node's cache is not the same") {
  Cluster cluster(2);
  REQUIRE(cluster.Write(0, WriteTo("k", "old")).ok());
  cluster.DeliverAll();
  REQUIRE(cluster.Write(1, WriteTo("k", "new")).ok());
  cluster.network().clear();
  crdt::ReadSpec spec;
  spec.object = WriteTo("k", "").object;
  const RequestId id = cluster.BeginRead(0, spec, Cluster::R(2));
  cluster.DeliverAll();
  const auto read = std::get<ReadReply>(cluster.Take(id).value().body.value());
  CHECK(read.result.view.values.at(0) == "new");
}

}  // namespace
}  // namespace dovetail::replica
