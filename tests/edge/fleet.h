// A cluster with one partition, many short-lived writers and one device.
#ifndef DOVETAIL_TESTS_EDGE_FLEET_H_
#define DOVETAIL_TESTS_EDGE_FLEET_H_

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/causality/fold.h"
#include "tests/edge/link.h"
#include "tests/edge/till.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {

struct Fleet {
  using Sent = Cluster::InFlight;
  using Prepared = crdt::SessionWriter::Prepared;
  using Filter = std::function<bool(const Sent&)>;

  template <class... Bodies>
  static bool Is(const Sent& sent) {
    return (std::holds_alternative<Bodies>(sent.message.body) || ...);
  }
  // Lets everything pass, but to and from `node` only these.
  template <class... Bodies>
  static Filter Only(uint32_t node) {
    return [node](const Sent& sent) {
      return (Index(sent.to) != node && Index(sent.from) != node) ||
             Is<Bodies...>(sent);
    };
  }

  explicit Fleet(const ShardOptions& options = {}, uint32_t nodes = 3)
      : cluster(nodes, 1, options) {
    Run(absl::Seconds(1));
  }
  Fleet(const ShardOptions& options, Placement placement)
      : cluster(std::move(placement), options) {
    Run(absl::Seconds(1));
  }

  // What `passes` rejects is lost.
  void Deliver(const Filter& passes = nullptr) {
    cluster.DeliverAll(
        [&](const Sent& sent) { return passes && !passes(sent); });
    cluster.network().clear();
  }
  void Run(absl::Duration time, const Filter& passes = nullptr) {
    for (const auto end = cluster.now().steady + time;
         cluster.now().steady < end;) {
      Deliver(passes);
      cluster.Advance(absl::Milliseconds(20));
    }
    Deliver(passes);
  }

  crdt::SessionWriter NewWriter() {
    return crdt::SessionWriter(till.options.draw_writer().actor);
  }
  Prepared Send(crdt::SessionWriter& writer, const crdt::Operation& operation,
                uint32_t node = 0) {
    Prepared prepared = writer.Prepare({operation}, {kNowMs, 0}).value();
    const auto reply = cluster.WriteOnce(node, prepared);
    REQUIRE_MESSAGE(reply.ok(), reply.status().ToString());
    return prepared;
  }
  // By a new writer, which then crashes. Nothing is delivered.
  Prepared Once(const crdt::Operation& operation, uint32_t node = 0) {
    crdt::SessionWriter writer = NewWriter();
    return Send(writer, operation, node);
  }
  // By so many new writers, which end cleanly.
  void Crowd(int writers, const crdt::Operation& operation,
             const Filter& passes = nullptr) {
    for (int i = 0; i < writers; ++i) {
      crdt::SessionWriter writer = NewWriter();
      Send(writer, operation);
      if (const auto word = writer.PrepareLastWord())
        REQUIRE(cluster.WriteOnce(0, *word).ok());
      Deliver(passes);
    }
  }
  void Write(const crdt::Operation& operation, uint32_t node = 0) {
    const auto reply = Await(cluster.Begin(node, {operation}), Only<>(node));
    REQUIRE_MESSAGE(reply.body.ok(), reply.body.status().ToString());
  }
  // What is still on its way then is not lost.
  ClientReply Await(RequestId id, const Filter& passes = nullptr) {
    while (true) {
      if (auto reply = cluster.Take(id)) return *std::move(reply);
      cluster.DeliverAll(
          [&](const Sent& sent) { return passes && !passes(sent); });
      cluster.Advance(absl::Milliseconds(1));
    }
  }
  // At R = 2, with `other` as the second replica.
  absl::StatusOr<crdt::ReadResult> ReadWith(uint32_t node, uint32_t other,
                                            const crdt::ReadSpec& spec,
                                            const Filter& passes = nullptr) {
    ReadRequest read;
    read.spec = spec;
    read.only = {NodeId{node}, NodeId{other}};
    const ClientReply reply =
        Await(cluster.Submit(node, read, Cluster::R(2)), passes);
    if (!reply.body.ok()) return reply.body.status();
    return std::get<ReadReply>(*reply.body).result;
  }
  static crdt::ReadSpec Whole(crdt::Type type, std::string key) {
    crdt::ReadSpec spec;
    spec.object = {"b", std::move(key), type};
    return spec;
  }
  // The first write that is on its way to `node`.
  Sent ReplicateTo(uint32_t node) {
    const auto it =
        std::ranges::find_if(cluster.network(), [node](const Sent& sent) {
          return Index(sent.to) == node && Is<Replicate>(sent);
        });
    REQUIRE((it != cluster.network().end()));
    return *it;
  }
  void Arrive(const Sent& sent) {
    cluster.network().push_back(sent);
    cluster.Deliver(cluster.network().size() - 1);
  }
  // Node 1 repairs the rows before `until` from node 0.
  void RepairUntil(const std::string& until) {
    cluster.at(1).StartRanges(NodeId{0}, cluster.now(), until);
    cluster.ForgetLog(1);  // ends the turn
    Deliver(Only<RangeQuery, RangeAnswer>(1));
  }

  void Restart(uint32_t node) {
    cluster.Crash(node);
    REQUIRE(cluster.Start(node).ok());
  }
  // While the node is down.
  void Corrupt(uint32_t node, const WriteBatch& damage) {
    cluster.Crash(node);
    REQUIRE(sim::SimStorage(cluster.disk(node))
                .Commit(damage, CommitMode::kSynced)
                .ok());
    REQUIRE(cluster.Start(node).ok());
  }
  void Follow() {
    REQUIRE(till.mirror->Subscribe({"b", ""}).ok());
    Sync();
  }
  // Returns the bytes of a fetch over a new connection.
  size_t Sync(uint32_t node = 0) {
    link.Connect(node);
    const size_t before = link.bytes;
    REQUIRE_MESSAGE(link.Fetch(), till.downloader->trouble().ToString());
    return link.bytes - before;
  }

  const crdt::EventSet& EventsAt(uint32_t node) {
    return cluster.at(node).ContextOf({}).applied;
  }
  const crdt::EventSet& Shown() const {
    return till.mirror->subscriptions().CursorOf({}).shown;
  }

  Cluster cluster;
  uint64_t actors = 0;
  Till till{actors};
  TillLink link{cluster, till};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_FLEET_H_
