// Three replicas and an edge that share one json document.
#ifndef DOVETAIL_TESTS_EDGE_ORDERS_H_
#define DOVETAIL_TESTS_EDGE_ORDERS_H_

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/json/mutators.h"
#include "tests/edge/fleet.h"

namespace dovetail::replica {

inline constexpr char kOrder[] =
    R"({"address":{"town":"Linz","zip":4020},"n":0})";

inline crdt::Operation PutJson(std::string text, std::string key = "d") {
  crdt::Operation write =
      Op(crdt::Type::kJson, crdt::Verb::kWrite, std::move(key));
  write.value = std::move(text);
  return write;
}
inline crdt::Operation DeleteJson() {
  return Op(crdt::Type::kJson, crdt::Verb::kDelete, "d");
}
inline crdt::Operation JsonStep(absl::string_view op, absl::string_view pointer,
                                absl::string_view value = "") {
  crdt::Operation patch = Op(crdt::Type::kJson, crdt::Verb::kPatch, "d");
  patch.value = absl::StrCat(R"([{"op":")", op, R"(","path":")", pointer, "\"",
                             value.empty() ? "" : ",\"value\":", value, "}]");
  patch.positions.writer = 7;
  return patch;
}

// All three replicas have kOrder.
struct Orders : Fleet {
  explicit Orders(const ShardOptions& options = {}) : Fleet(options) {
    cluster.Complete();
    Write(PutJson(kOrder));
    Deliver();
  }
  void LimitValues(uint32_t bytes) {
    auto buckets = std::make_shared<BucketDefaults>();
    (*buckets)["b"].value_bytes_max = bytes;
    for (uint32_t i = 0; i < cluster.size(); ++i)
      cluster.at(i).HandleBuckets(buckets);
  }

  static std::string TextOf(const crdt::ReadResult& read) {
    return read.view.present ? read.view.values.at(0) : "absent";
  }
  std::string TextAt(uint32_t node) {
    return TextOf(cluster.Read(node, Whole(crdt::Type::kJson, "d")).value());
  }
  std::string TextOnEdge() { return TextOf(till.Read(crdt::Type::kJson, "d")); }
  crdt::Leaf EntriesAt(uint32_t node) {
    crdt::ReadSpec spec = Whole(crdt::Type::kJson, "d");
    spec.want_token = true;
    return *crdt::EntriesOf(*cluster.Read(node, spec).value().token).value();
  }
  absl::Status Try(const crdt::Operation& operation, uint32_t node = 0) {
    return Await(cluster.Begin(node, {operation}), Only<>(node)).body.status();
  }
  // The write is held back from the others; returns its message to `to`.
  Sent WriteApart(const crdt::Operation& operation, uint32_t node,
                  uint32_t to) {
    Write(operation, node);
    Sent sent = ReplicateTo(to);
    cluster.network().clear();
    return sent;
  }
  void Repair(uint32_t node, uint32_t source) {
    cluster.StartRanges(node, source);
    Run(absl::Seconds(5), Only<RangeQuery, RangeAnswer, FoldMessage>(node));
  }
  void Exchange() {
    link.Connect(0);
    till.uploader->TryAll();
    link.Run(absl::Seconds(2));
    REQUIRE(link.Fetch());
  }
  std::string LostPointers() {
    return absl::StrJoin(
        till.mirror->lost_edits().List(100).value(), " ",
        [](std::string* out, const auto& lost) { *out += lost.step.pointer; });
  }
  void Restore(const std::vector<sim::SimDisk>& backup) {
    link.HangUp();
    cluster.network().clear();
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      cluster.Crash(i, 0);
      cluster.disk(i) = backup[i];
    }
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      REQUIRE(cluster.Start(i).ok());
      cluster.at(i).HandleFlags({.complete = true});
    }
    Run(absl::Seconds(5));
  }
  void ExpectEverywhere(const std::string& text, size_t entries) {
    REQUIRE(cluster.Settle().has_value());
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      CHECK(TextAt(node) == text);
      CHECK(EntriesAt(node).size() == entries);
    }
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_ORDERS_H_
