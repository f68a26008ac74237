// Which nodes own a partition, and who stands in for one that cannot be
// reached: the one question everything else asks of the cluster's membership.
//
// A value. It is made of a committed ring (or of a fixed list, where every
// member owns everything) and replaced as a whole when the ring changes; its
// stamp says which of two is newer. Who can be *reached* is another question
// (Peers::IsUp), and it never changes who owns.
#ifndef DOVETAIL_REPLICA_OWNERSHIP_PLACEMENT_H_
#define DOVETAIL_REPLICA_OWNERSHIP_PLACEMENT_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "replica/ids.h"
#include "replica/ownership/regional_gap.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// The fewest of `replicas` that overlap every majority.
constexpr uint32_t HalfOf(uint32_t replicas) { return (replicas + 1) / 2; }

class Placement {
 public:
  // What requests need to know of a node.
  struct Member {
    NodeId id{};
    std::string name;
    std::string zone;
    std::string region;
    uint64_t disk = 0;       // that a voted ring names
    bool is_former = false;  // a member of the previous ring only
  };
  // One partition: the owners in order of preference, then those who stand in
  // for owners that cannot be reached, in the order in which they are asked.
  struct Row {
    std::vector<NodeId> nodes;
    uint32_t owners = 0;
    // Who owned it by the ring before, in order of preference, but for those
    // whose disks are lost; and how many these were with them.
    std::vector<NodeId> before = {};
    uint32_t owners_before = 0;
    std::vector<NodeId> lost = {};  // the rest of them
  };

  // Members are NodeId 0 .. members-1 and own every partition; `partitions` is
  // Q. The place in the list rotates with the partition, so that no node is
  // everyone's first choice.
  Placement(uint32_t members, uint32_t partitions) {
    for (uint32_t i = 0; i < members; ++i) {
      members_[NodeId{i}] = {NodeId{i}, absl::StrCat(i), "", ""};
    }
    for (uint32_t p = 0; p < partitions; ++p) {
      Row row;
      row.owners = members;
      for (uint32_t i = 0; i < members; ++i) {
        row.nodes.push_back(NodeId{(p + i) % members});
      }
      rows_.push_back(std::move(row));
    }
  }
  // Whether new owners may still have to be filled from those of before.
  enum class Transfers : bool { kDone, kUnderWay };
  // How the ring was committed, which decides what strict quorums guarantee.
  enum class Commit : uint8_t {
    kWithoutVotes,
    kVoted,
    kVotedRemoval,  // an operator has declared disks lost
    kVotedForced,   // VotedRing::forced
  };

  // One row for each partition. Requires: members of all nodes in the rows.
  Placement(const RingLineage& lineage, absl::Span<const Member> members,
            std::vector<Row> rows, Transfers transfers,
            Commit commit = Commit::kWithoutVotes)
      : lineage_(lineage),
        commit_(commit),
        moves_(transfers == Transfers::kUnderWay),
        rows_(std::move(rows)) {
    for (const Member& member : members) {
      members_[member.id] = member;
      one_region_ = one_region_ && member.region == members.front().region;
    }
    for (const Row& row : rows_) {
      DOVETAIL_CHECK(row.owners <= row.nodes.size());
      DOVETAIL_CHECK(row.before.size() <= row.owners_before);
      DOVETAIL_CHECK(moves_ || row.owners_before == 0);
      for (NodeId node : row.nodes) DOVETAIL_CHECK(members_.contains(node));
      for (NodeId node : row.before) DOVETAIL_CHECK(members_.contains(node));
    }
  }

  // Of rings that are named by their epochs alone, each grown from the one
  // before. `epoch_before`: of the ring before, while transfers are under way.
  Placement(uint64_t epoch, absl::Span<const Member> members,
            std::vector<Row> rows, uint64_t epoch_before = 0)
      : Placement(RingLineage{{epoch, {}},
                              {epoch > 0 ? epoch - 1 : 0, {}},
                              {epoch > 1 ? epoch - 2 : 0, {}}},
                  members, std::move(rows),
                  epoch_before != 0 ? Transfers::kUnderWay : Transfers::kDone) {
    DOVETAIL_CHECK(epoch_before == 0 || epoch_before + 1 == epoch);
  }

  const RingStamp& ring() const { return lineage_.ring; }
  uint64_t epoch() const { return ring().epoch; }
  // The ring before, also when its data has come; and the one before that.
  const RingStamp& parent() const { return lineage_.parent; }
  const RingStamp& grandparent() const { return lineage_.grandparent; }
  // Whether owners may have to be filled: not by a first ring, and no longer
  // once all have said that they are complete.
  bool moves() const { return moves_; }
  // Whether a listing must say which of its partitions were complete.
  bool ListsCompleteness() const { return voted() || moves(); }
  Commit commit() const { return commit_; }
  // Whether the autopilot took out nodes that may return with their data.
  bool has_nodes_out() const { return has_nodes_out_; }
  void set_has_nodes_out(bool any) { has_nodes_out_ = any; }
  // The names of those, and of other former members that may return with
  // writes that no owner has.
  const std::set<std::string>& awaited() const { return awaited_; }
  const std::vector<RegionalGap>& gaps() const { return gaps_; }
  void SetAbsent(std::set<std::string> awaited, std::vector<RegionalGap> gaps) {
    has_nodes_out_ = !awaited.empty();
    awaited_ = std::move(awaited);
    gaps_ = std::move(gaps);
  }
  // Null if there is none.
  const RegionalGap* FindGap(PartitionId partition,
                             const std::string& region) const {
    for (const RegionalGap& gap : gaps_) {
      if (gap.region == region && gap.partitions.contains(partition))
        return &gap;
    }
    return nullptr;
  }
  bool voted() const { return commit_ != Commit::kWithoutVotes; }
  // Whether what a node says by the ring `by` counts for requests by this one.
  // That of the ring before does, while its owners are asked, too. By any other
  // ring, one that lost to this among them, the node may hold what it has for
  // owners who are none here, and give it up when these have it.
  bool Counts(const RingStamp& by) const {
    return SameRing(by, ring()) || (moves_ && SameRing(by, parent()));
  }
  uint32_t partitions() const { return static_cast<uint32_t>(rows_.size()); }
  // How many replicas the partition has: N, or fewer where there are not so
  // many nodes.
  uint32_t replicas(PartitionId partition) const {
    return rows_[Index(partition)].owners;
  }

  absl::Span<const NodeId> Owners(PartitionId partition) const {
    const Row& row = rows_[Index(partition)];
    return absl::MakeConstSpan(row.nodes).first(row.owners);
  }
  absl::Span<const NodeId> StandIns(PartitionId partition) const {
    const Row& row = rows_[Index(partition)];
    return absl::MakeConstSpan(row.nodes).subspan(row.owners);
  }
  bool Owns(NodeId node, PartitionId partition) const {
    const absl::Span<const NodeId> owners = Owners(partition);
    return std::find(owners.begin(), owners.end(), node) != owners.end();
  }
  // Those of before whose disks are not lost; some mostly still own it.
  absl::Span<const NodeId> Before(PartitionId partition) const {
    return rows_[Index(partition)].before;
  }
  uint32_t replicas_before(PartitionId partition) const {
    return rows_[Index(partition)].owners_before;
  }
  // Here and below, a null `region` stands for all.
  uint32_t replicas_before(PartitionId partition,
                           const std::string* region) const {
    return CountIn(region, Before(partition)) +
           CountIn(region, rows_[Index(partition)].lost);
  }
  uint32_t CountIn(const std::string* region,
                   absl::Span<const NodeId> nodes) const {
    return static_cast<uint32_t>(std::ranges::count_if(nodes, [&](NodeId node) {
      return region == nullptr || RegionOf(node) == *region;
    }));
  }
  bool OwnedBefore(NodeId node, PartitionId partition) const {
    const absl::Span<const NodeId> owners = Before(partition);
    return std::find(owners.begin(), owners.end(), node) != owners.end();
  }
  // Owners, and who owned it before.
  bool Concerns(NodeId node, PartitionId partition) const {
    return Owns(node, partition) || OwnedBefore(node, partition);
  }

  const std::map<NodeId, Member>& members() const { return members_; }
  bool one_region() const { return one_region_; }
  // nullptr for a node that is no member.
  const Member* Find(NodeId node) const {
    const auto it = members_.find(node);
    return it == members_.end() ? nullptr : &it->second;
  }
  std::string NameOf(NodeId node) const {
    const Member* member = Find(node);
    return member == nullptr ? absl::StrCat("node ", Index(node))
                             : member->name;
  }
  // Empty for who is no member, and where there is one region only.
  const std::string& RegionOf(NodeId node) const {
    static const std::string* const kNone = new std::string;
    const Member* member = Find(node);
    return member == nullptr ? *kNone : member->region;
  }

 private:
  RingLineage lineage_;
  Commit commit_ = Commit::kWithoutVotes;
  bool moves_ = false;
  bool has_nodes_out_ = false;
  std::set<std::string> awaited_;
  std::vector<RegionalGap> gaps_;
  bool one_region_ = true;
  std::map<NodeId, Member> members_;
  std::vector<Row> rows_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_OWNERSHIP_PLACEMENT_H_
