// What the parts of a shard share: its partitions, its clock, and the outputs
// of the turn that is under way. The parts do not know one another, and meet
// in shard.cc.
#ifndef DOVETAIL_REPLICA_SHARD_SHARD_CORE_H_
#define DOVETAIL_REPLICA_SHARD_SHARD_CORE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "crdt/hlc.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/partition/journal.h"
#include "replica/partition/partition.h"
#include "replica/shard/disk_room.h"
#include "replica/shard/peers.h"
#include "replica/shard/quorum_rules.h"
#include "replica/shard/shard.h"

namespace dovetail::replica {

struct ShardCore {
  ShardCore(const ShardOptions& options_in, const Placement& placement_in,
            const Shard::Identity& identity_in, Storage& storage_in)
      : options(options_in),
        placement(placement_in),
        identity(identity_in),
        storage(storage_in),
        unlisted(identity_in.unlisted != nullptr
                     ? identity_in.unlisted
                     : std::make_shared<UnlistedBoard>(
                           placement_in.partitions(), identity_in.shards)),
        rows(storage_in, options_in.row_cache_bytes) {
    rows.AllowReserve();
  }

  const ShardOptions& options;
  Placement placement;
  std::shared_ptr<const BucketDefaults> buckets =
      std::make_shared<const BucketDefaults>();
  const Shard::Identity identity;
  Storage& storage;
  const std::shared_ptr<UnlistedBoard> unlisted;
  RowStore rows;
  crdt::HybridClock clock;
  ShardStats stats;

  SupersededBytes superseded_bytes;
  Journal journal{options.journal_bytes_max};

  // Partition p is at p / shards; this shard owns those with
  // p mod shards == identity.shard.
  std::vector<std::unique_ptr<Partition>> partitions;
  bool Owns(PartitionId partition) const {
    return Index(partition) < placement.partitions() &&
           Index(partition) % identity.shards == identity.shard;
  }
  Partition& Get(PartitionId partition) {
    DOVETAIL_CHECK(Owns(partition));
    return *partitions[Index(partition) / identity.shards];
  }
  const Partition& Get(PartitionId partition) const {
    DOVETAIL_CHECK(Owns(partition));
    return *partitions[Index(partition) / identity.shards];
  }

  std::vector<IndexDefinition> indexes;  // of the cluster
  // As ChooseIndex, if it has an IndexScan.
  absl::Status ChooseIndexFor(ListRequest& request) const;

  ClusterFlags flags;
  PartitionId PartitionOf(absl::string_view bucket,
                          absl::string_view key) const {
    return replica::PartitionOf(bucket, key, placement.partitions(),
                                flags.redis);
  }
  ObjectKey KeyOf(PartitionId partition, const crdt::ObjectId& object) const {
    return MakeObjectKey(object, partition, placement.partitions());
  }

  Peers peers{options, placement, identity.self, identity.region};
  QuorumRules quorum{options,    placement, identity,
                     partitions, peers,     *unlisted};

  ExpiryClock ExpiryClockOf(PartitionId partition, uint64_t now_ms = 0) const {
    const auto owners = placement.Owners(partition);
    return {now_ms != 0 ? now_ms : peers.clocks().Time(time),
            peers.clocks().KnowsMost(identity.self, owners, time),
            buckets.get(), &peers.linked(), owners};
  }

  // The owners of a partition without this node, in order of preference.
  std::vector<NodeId> OtherOwners(PartitionId partition) const {
    const absl::Span<const NodeId> all = placement.Owners(partition);
    std::vector<NodeId> owners(all.begin(), all.end());
    std::erase(owners, identity.self);
    return owners;
  }
  // These, and who owned it by the ring before.
  std::vector<NodeId> OwnersAndBefore(PartitionId partition) const {
    std::vector<NodeId> nodes = OtherOwners(partition);
    for (NodeId node : placement.Before(partition)) {
      if (node == identity.self || placement.Owns(node, partition)) continue;
      nodes.push_back(node);
    }
    return nodes;
  }
  // Whether this node is to hold all of the partition. If not, it stands in
  // for owners: it holds what reached it until they have it.
  bool IsOwner(PartitionId partition) const {
    return placement.Owns(identity.self, partition);
  }

  // ResourceExhausted if this node holds as much for other nodes as it may, and
  // this would be more of it.
  absl::Status RoomToStandIn(PartitionId partition) const;
  // Bytes of deltas held for others.
  uint64_t HintBytes() const;
  // The registers of `leaf` move the clock; a timestamp too far ahead stays in
  // its payload and moves none.
  void ReceiveStamps(const crdt::Leaf& leaf, Now now);
  // Who vouches, for a receipt.
  Receipt ReceiptOf(PartitionId partition, const std::vector<NodeId>& nodes,
                    uint32_t required, Durability durability) const {
    Receipt receipt{nodes, {}, required, durability};
    for (NodeId node : nodes) {
      if (!placement.Owns(node, partition)) receipt.stand_ins.push_back(node);
    }
    return receipt;
  }

  // --- The turn ---
  // Of the input that is being handled.
  absl::Duration steady;
  Now time;
  void SetTime(Now input) {
    time = input;
    steady = input.steady;
  }
  Output output;
  // The turn's commit must reach stable storage before its outputs leave.
  bool turn_synced = false;

  // Calls `read(Storage&)` on a reader thread and `done(result, now)` in a
  // later turn; without background_reads, both at once. `read` must own all it
  // uses.
  template <class Read, class Done>
  void ReadInBackground(Read read, Done done) {
    if (!background_reads) return done(read(storage), time);
    reads.push_back([read = std::move(read),
                     done = std::move(done)](Storage& from) -> ReadCompletion {
      return [result = read(from), done](Now now) { done(result, now); };
    });
  }
  bool background_reads = false;
  std::vector<BackgroundRead> reads;  // they survive a failed turn

  DiskRoom disk{identity.self, storage};
  absl::Status RoomOnDisk(SpaceUse use) const {
    return disk.Check(use, steady);
  }
  // Whether the disk of `node` is full, and a reachable, complete owner has
  // more room.
  bool AnotherHasMoreRoom(NodeId node, PartitionId partition) const;

  // Partitions that this turn changed, each at least once.
  std::vector<PartitionId> touched;

  // What the shard says to itself; it is heard before the turn ends.
  std::deque<Message> to_self;

  // A message to this node about a partition of another shard goes out like
  // those to peers, and the driver brings it there.
  template <class Body>
  void Send(NodeId to, PartitionId partition, Body body,
            ClientTag client = ClientTag::kNone) {
    if (to == identity.self && Owns(partition)) {
      to_self.push_back(Message{partition, std::move(body)});
      return;
    }
    // Made in its place: a message has hundreds of bytes, whatever its body.
    struct Made {
      NodeId to;
      PartitionId partition;
      Body& body;
      ClientTag client;
      operator Envelope() const {  // NOLINT(google-explicit-constructor)
        return {to, {partition, std::move(body), client}};
      }
    };
    output.messages.emplace_back(Made{to, partition, body, client});
  }
  // In the first second of its life a node reaches few, though all is well: who
  // is refused for that is told to ask again.
  absl::Duration opened = -absl::InfiniteDuration();
  static constexpr absl::Duration kConnectTime = absl::Seconds(1);
  void Reply(RequestId id, absl::Status error);
  template <class Body>
  void Reply(RequestId id, Body body) {
    output.replies.push_back(
        {id, std::variant<WriteReply, ReadReply, ListReply>(std::move(body))});
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_SHARD_CORE_H_
