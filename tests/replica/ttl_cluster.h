// The cluster on which the tests of TTLs play their histories, all about the
// key "k".
#ifndef DOVETAIL_TESTS_REPLICA_TTL_CLUSTER_H_
#define DOVETAIL_TESTS_REPLICA_TTL_CLUSTER_H_

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/session.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica::expiring {

inline crdt::Operation ExpireAt(crdt::Type type, uint64_t at_ms) {
  crdt::Operation operation = Op(type, crdt::Verb::kExpireAt, "k");
  operation.amount = static_cast<int64_t>(at_ms);
  return operation;
}

// Adds or writes `value`, a number, to the object "k".
inline crdt::Operation Put(crdt::Type type, const std::string& value) {
  if (type == crdt::Type::kSet) return AddTo("k", {value});
  if (type == crdt::Type::kCounter) return Count("k", std::stoll(value));
  crdt::Operation operation = Op(type, crdt::Verb::kWrite, "k");
  operation.value = type == crdt::Type::kJson ? "{\"v\":" + value + "}" : value;
  if (type == crdt::Type::kMap)
    operation.fields = {{value, crdt::Type::kRegister}};
  return operation;
}

inline constexpr crdt::Type kTypes[] = {
    crdt::Type::kSet, crdt::Type::kCounter, crdt::Type::kRegister,
    crdt::Type::kMap, crdt::Type::kString,  crdt::Type::kJson};

// A cluster in which one node can be cut off.
class TtlCluster : public Cluster {
 public:
  explicit TtlCluster(uint32_t nodes = 3) : Cluster(nodes) { Begin(); }
  explicit TtlCluster(Placement placement) : Cluster(std::move(placement), {}) {
    Begin();
  }

  void SetDefaultTtl(uint64_t ttl_ms) {
    auto buckets = std::make_shared<BucketDefaults>();
    (*buckets)["b"].ttl_ms = ttl_ms;
    for (uint32_t node = 0; node < size(); ++node)
      at(node).HandleBuckets(buckets);
  }
  void Isolate(uint32_t node) {
    isolated_ = node;
    for (uint32_t other = 0; other < size(); ++other) {
      if (other != node) Part(node, other);
    }
  }
  void Heal() {
    const uint32_t node = std::exchange(isolated_, std::nullopt).value();
    for (uint32_t other = 0; other < size(); ++other) {
      if (other != node) Meet(node, other);
    }
  }
  // While it is set, no node catches up; reads are answered.
  void HoldBackSync(bool holds) { holds_back_ = holds; }
  // While it is set, others learn which events the node has, but get none.
  void HoldBackEventsOf(std::optional<uint32_t> node) { withholds_ = node; }

  void Flush() {
    DeliverAll([this](const InFlight& item) {
      const auto& body = item.message.body;
      return (isolated_ && (item.from == NodeId{*isolated_} ||
                            item.to == NodeId{*isolated_})) ||
             (withholds_ && item.from == NodeId{*withholds_} &&
              !std::holds_alternative<Summary>(body)) ||
             (holds_back_ && !std::holds_alternative<ReadQuery>(body) &&
              !std::holds_alternative<ReadAnswer>(body));
    });
    network().clear();
  }
  void Pass(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      Advance(absl::Milliseconds(500));
      Flush();
    }
  }

  absl::StatusOr<ClientReply> Await(RequestId id) {
    for (int i = 0; i < 200; ++i) {
      Flush();
      if (std::optional<ClientReply> reply = Take(id)) {
        if (!reply->body.ok()) return reply->body.status();
        return *std::move(reply);
      }
      Advance(absl::Milliseconds(100));
    }
    return absl::InternalError("no reply");
  }
  absl::Status Try(uint32_t node, std::vector<crdt::Operation> batch,
                   RequestOptions options = W(1)) {
    return Await(Cluster::Begin(node, std::move(batch), options)).status();
  }
  void Do(uint32_t node, std::vector<crdt::Operation> batch) {
    REQUIRE(Try(node, std::move(batch)) == absl::OkStatus());
  }

  // What an edge writes now, and uploads later.
  WriteRequest Offline(std::vector<crdt::Operation> batch, Lifetime lifetime) {
    auto prepared = edge_.Prepare(std::move(batch), {now().wall_ms, 0}).value();
    WriteRequest write{std::move(prepared.operations), prepared.id};
    write.offline.emplace().lifetimes = {lifetime};
    return write;
  }
  WriteRequest OfflineWithTtl(crdt::Operation value, uint64_t ttl_ms) {
    const uint64_t at_ms = now().wall_ms + ttl_ms;
    const crdt::Type type = value.object.type;
    return Offline({std::move(value), ExpireAt(type, at_ms)},
                   {.after_ms = at_ms, .final_ms = at_ms});
  }
  void Upload(uint32_t node, WriteRequest write) {
    REQUIRE(Await(Submit(node, std::move(write), W(1))).status() ==
            absl::OkStatus());
  }

  // `operation` with the token of a read at `node`.
  crdt::Operation Observed(uint32_t node, crdt::Operation operation) {
    crdt::ReadSpec spec;
    spec.object = operation.object;
    spec.want_token = true;
    operation.observed = Read(node, spec).value().token;
    return operation;
  }
  // `writer` is "client", "session" or "edge".
  void WriteAs(const std::string& writer, uint32_t node,
               std::vector<crdt::Operation> batch) {
    if (writer == "client") return Do(node, std::move(batch));
    WriteRequest write = Offline(std::move(batch), {});
    write.offline->lifetimes.clear();
    if (writer == "session") write.offline.reset();
    Upload(node, std::move(write));
  }

  // What all owners show once every deletion that is due has been made.
  std::string Outcome(crdt::Type type = crdt::Type::kSet) {
    Pass(40);
    if (placement().Owners({}).size() == size()) CHECK(Differences() == "");
    std::string shown = Show(0, type, "k");
    for (const NodeId owner : placement().Owners({}))
      CHECK(Show(static_cast<uint32_t>(owner), type, "k") == shown);
    return shown;
  }

 private:
  void Begin() {
    Complete();
    Pass(2);  // the nodes compare their clocks
  }

  std::optional<uint32_t> isolated_;
  std::optional<uint32_t> withholds_;
  bool holds_back_ = false;
  crdt::SessionWriter edge_{crdt::MakeActorId(crdt::ActorKind::kSession, 7)};
};

// What one store shows after these values.
inline std::string ShownAfter(crdt::Type type,
                              const std::vector<std::string>& values) {
  TtlCluster store(1);
  for (const std::string& value : values) store.Do(0, {Put(type, value)});
  return store.Show(0, type, "k");
}

}  // namespace dovetail::replica::expiring

#endif  // DOVETAIL_TESTS_REPLICA_TTL_CLUSTER_H_
