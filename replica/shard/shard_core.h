// What the parts of a shard share: its partitions, its clock, and the outputs
// of the turn that is under way. No rules live here; the parts do not know one
// another and meet in shard.cc.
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
#include "replica/measure/peer_clocks.h"
#include "replica/measure/peer_times.h"
#include "replica/partition/journal.h"
#include "replica/partition/partition.h"
#include "replica/shard/disk_room.h"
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
        rows(storage_in, options_in.row_cache_bytes),
        peer_times(options_in, placement) {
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

  FeatureSet features;  // enabled in the cluster
  PartitionId PartitionOf(absl::string_view bucket,
                          absl::string_view key) const {
    return replica::PartitionOf(bucket, key, placement.partitions(),
                                features.Has(Feature::kRedis));
  }
  ObjectKey KeyOf(PartitionId partition, const crdt::ObjectId& object) const {
    return MakeObjectKey(object, partition, placement.partitions());
  }

  // Nodes that can be reached.
  std::map<NodeId, crdt::ActorId> peers_up;  // with their incarnations
  // In its last hello, also of who is out of reach now.
  std::map<NodeId, FeatureSet> said_it_knows;
  // False unless it can be reached.
  bool Supports(NodeId node, Feature feature) const {
    return peers_up.contains(node) && said_it_knows.at(node).Has(feature);
  }
  bool IsUp(NodeId node) const {
    return node == identity.self || peers_up.contains(node);
  }

  // How quickly they answer.
  PeerTimes peer_times;

  // Whose replicas a local level at this node means. Empty while there is one
  // region only.
  const std::string& Region() const {
    const bool member = placement.Find(identity.self) != nullptr;
    return member || placement.one_region() ? placement.RegionOf(identity.self)
                                            : identity.region;
  }

  bool IsRemote(NodeId node) const {
    return !placement.one_region() && node != identity.self &&
           placement.RegionOf(node) != Region();
  }
  // Zero on a LAN. Another region counts as far until it has been measured.
  absl::Duration RoundTripTo(NodeId node) const;
  // The longest one to an owner of the partition, present or previous.
  absl::Duration RoundTripToOwners(PartitionId partition) const;
  // What a timer that suits a LAN adds for an exchange with them.
  absl::Duration AllowanceFor(NodeId node) const {
    return PeerTimes::AllowanceFor(RoundTripTo(node));
  }
  absl::Duration AllowanceFor(PartitionId partition) const {
    return PeerTimes::AllowanceFor(RoundTripToOwners(partition));
  }
  // Sorts this region first, and then the others by their round trips.
  std::pair<bool, absl::Duration> DistanceTo(NodeId node) const {
    if (!IsRemote(node)) return {};
    return {true, RoundTripTo(node)};
  }
  // What is known of their clocks; by these objects expire.
  PeerClocks peer_clocks;
  ExpiryClock ExpiryClockOf(PartitionId partition, uint64_t now_ms = 0) const {
    const auto owners = placement.Owners(partition);
    return {now_ms != 0 ? now_ms : peer_clocks.Time(time),
            peer_clocks.KnowsMost(identity.self, owners, time), buckets.get(),
            &peers_up, owners};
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
  // False on another disk than a voted ring names for this node.
  bool IsDiskAdmitted() const {
    const Placement::Member* const self =
        placement.voted() ? placement.Find(identity.self) : nullptr;
    return self == nullptr || self->disk == identity.disk ||
           DOVETAIL_MUTANT("votes: a new disk counts for quorums");
  }
  // What acknowledgements, answers and summaries carry.
  RingStamp AnswerStamp() const {
    return IsDiskAdmitted() ? placement.ring() : EpochOnly(placement.ring());
  }
  bool IsStrict(const RequestOptions& request) const {
    return (request.quorums == Quorums::kDefault
                ? options.quorums_default
                : request.quorums) == Quorums::kStrict;
  }
  // A strict request under a voted ring counts only answers with that ring's
  // stamp.
  bool IsFenced(const RequestOptions& request) const {
    return placement.voted() && IsStrict(request);
  }
  // For the board: whether a listing here may lack objects of the partition.
  bool IsUnlisted(PartitionId partition) const {
    return Get(partition).state().unlisted() ||
           (placement.voted() && placement.Concerns(identity.self, partition) &&
            StandingOf(partition) == Standing::kPartial);
  }
  // Updates the board. A partition leaves it only if its state is `committed`.
  void Publish(PartitionId partition, bool committed) {
    const bool lacks = IsUnlisted(partition);
    if (lacks || committed) unlisted->Set(partition, lacks);
    if (!placement.ListsCompleteness()) return;
    unlisted->SetRing(
        partition, placement.ring(),
        committed && StandingOf(partition) == Standing::kComplete);
  }
  // What this node's word about the partition is worth (filling.h).
  Standing StandingOf(PartitionId partition) const;
  // The same, if a voted ring names this node's disk.
  std::optional<Standing> ExactStandingOf(PartitionId partition) const {
    if (!placement.voted() || !IsDiskAdmitted()) return std::nullopt;
    return StandingOf(partition);
  }
  // Whether what is here of the partition may be told as such. While partitions
  // move, it is known to be a part of the truth.
  absl::Status MayAnswer(PartitionId partition) const {
    const Partition& mine = Get(partition);
    const RangeProgress& progress = mine.repair().progress();
    const bool part =
        placement.moves() && !progress.mending && progress.lost.empty();
    return part ? mine.state().Allows(Use::kHold) : Readable(partition);
  }
  // Whether what is here of the partition is what there is.
  absl::Status Readable(PartitionId partition) const;
  // What others have said of theirs by this placement.
  std::map<std::pair<PartitionId, NodeId>, Standing> standings;
  // Those of them that came with the stamp of this voted ring.
  std::map<std::pair<PartitionId, NodeId>, Standing> exact_standings;
  // Whether what `node` holds is probably not a part of the truth alone. Who
  // has said nothing yet is taken at what the placement makes it.
  bool IsProbablyWhole(NodeId node, PartitionId partition) const;
  // Whether that is so of anybody but this node, within reach or not.
  bool AnotherIsWhole(PartitionId partition) const;
  // Whether no such owner within reach comes before this node.
  bool IsFirstOwner(PartitionId partition) const;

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
    if (client != ClientTag::kNone && !Supports(to, Feature::kClientTags)) {
      client = ClientTag::kNone;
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
