// A removal without a token removes what a read at its R would show.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

// Node 0 misses `write`.
void WriteBehindItsBack(Cluster& cluster, const crdt::Operation& write) {
  REQUIRE(cluster.Write(1, write).ok());
  cluster.DeliverAll([](const auto& sent) { return sent.to == NodeId{0}; });
  cluster.network().clear();
}

RequestOptions RemovingAt(uint32_t r) {
  RequestOptions options = Cluster::W(1);
  options.read = Level::Count(r);
  return options;
}

std::vector<std::pair<crdt::Operation, crdt::Operation>> WritesAndRemovals() {
  crdt::Operation field = Op(Type::kMap, Verb::kWrite, "k");
  field.fields = {{"f", Type::kRegister}};
  crdt::Operation remove_field = Op(Type::kMap, Verb::kRemoveField, "k");
  remove_field.child = field.fields.front();
  return {{AddTo("k", {"a"}), RemoveFrom("k", {"a"})},
          {AddTo("k", {"a"}), Op(Type::kSet, Verb::kClear, "k")},
          {WriteTo("k", "v"), Op(Type::kRegister, Verb::kDelete, "k")},
          {Count("k", 5), Op(Type::kCounter, Verb::kReset, "k")},
          {field, remove_field},
          {Op(Type::kEnableFlag, Verb::kEnable, "k"),
           Op(Type::kEnableFlag, Verb::kDisable, "k")},
          {Op(Type::kDisableFlag, Verb::kDisable, "k"),
           Op(Type::kDisableFlag, Verb::kEnable, "k")}};
}

TEST_CASE("Removal: it takes what its coordinator has missed, unless R is 1") {
  for (const auto& [write, removal] : WritesAndRemovals()) {
    for (const uint32_t r : {1, 2, 3}) {
      Cluster cluster(3);
      WriteBehindItsBack(cluster, write);
      const RequestId id = cluster.Begin(0, {removal}, RemovingAt(r));
      cluster.DeliverAll();
      REQUIRE(cluster.Settle());
      REQUIRE(cluster.Take(id).value().body.ok());
      crdt::ReadSpec spec;
      spec.object = write.object;
      CHECK(cluster.Read(2, spec)->view.present == (r == 1));
    }
  }
}

TEST_CASE("Removal: a write that is pipelined behind it stays") {
  Cluster cluster(3);
  WriteBehindItsBack(cluster, AddTo("k", {"a"}));
  cluster.Begin(0, {Op(Type::kSet, Verb::kDelete, "k")}, RemovingAt(2));
  cluster.Begin(0, {AddTo("k", {"b"})});
  cluster.DeliverAll();
  REQUIRE(cluster.Settle());
  CHECK(cluster.Show(2, Type::kSet, "k") == "{b}");
}

TEST_CASE("Removal: it does not wait for replicas that cannot be reached") {
  Cluster cluster(3);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  cluster.Part(0, 1);
  cluster.Part(0, 2);
  REQUIRE(cluster.Write(0, RemoveFrom("k", {"a"}), RemovingAt(2)).ok());
  CHECK(cluster.Show(0, Type::kSet, "k") == "{}");
}

}  // namespace
}  // namespace dovetail::replica
