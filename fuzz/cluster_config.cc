// Any bytes as the configuration or the vote that a peer sends: refused, or
// taken. A node that takes it has a ring that its shards can use, and what it
// saves, also after an operator's next commands, it can read again.
#include <cstddef>
#include <cstdint>
#include <variant>

#include "crdt/check.h"
#include "fuzz/first_config.h"
#include "replica/cluster/placement_of.h"
#include "replica/cluster/rendezvous.h"

namespace {

using namespace dovetail::replica;

void CheckUsable(Cluster& node) {
  for (const ClusterEvent::Any& event : node.TakeEvents()) {
    const auto* it = std::get_if<ClusterEvent::NewRing>(&event);
    if (it == nullptr) continue;
    const Placement placement = PlacementOf(
        *it->ring, it->lineage, it->before.get(), it->gone, it->voted);
    DOVETAIL_CHECK(placement.partitions() == dovetail::fuzz::kConfigPartitions);
  }
  const auto saved = DecodeClusterConfig(EncodeClusterConfig(node.config()));
  DOVETAIL_CHECK(saved.ok() && *saved == node.config());
}

// The node takes part in the vote, which every other member supports.
void CheckVote(absl::string_view bytes) {
  const auto vote = VoteMessage::Decode(bytes);
  if (!vote.ok()) return;
  DOVETAIL_CHECK(vote->Encode() == bytes);
  Cluster node = dovetail::fuzz::NodeOfFirstConfig();
  for (uint32_t peer = 2; peer <= 4; ++peer)
    node.HandleLinkUp(NodeId{peer}, {});
  if (!node.voting().HandleMessage(NodeId{2}, bytes, {}).ok()) return;
  for (int second = 0; second < 5; ++second) {
    const absl::Duration now = absl::Seconds(second);
    node.HandleTimers(now);
    for (const ClusterEnvelope& sent : node.TakeMessages()) {
      if (sent.kind != ClusterEnvelope::Kind::kVote) continue;
      using enum VoteMessage::Kind;
      VoteMessage answer = VoteMessage::Decode(sent.bytes).value();
      answer.kind = answer.kind == kPrepare ? kPromise : kAccepted;
      DOVETAIL_CHECK(
          node.voting().HandleMessage(sent.to, answer.Encode(), now).ok());
    }
  }
  CheckUsable(node);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckVote(bytes);
  if (const auto message = RendezvousMessage::Decode(bytes); message.ok())
    DOVETAIL_CHECK(message->Encode() == bytes);
  const auto config = DecodeClusterConfig(bytes);
  if (!config.ok()) return 0;
  const auto again = DecodeClusterConfig(EncodeClusterConfig(*config));
  DOVETAIL_CHECK(again.ok() && *again == *config);

  Cluster node = dovetail::fuzz::NodeOfFirstConfig();
  node.HandleLinkUp(NodeId{2}, {});
  if (!node.HandleConfig(NodeId{2}, bytes, {}).ok()) return 0;
  CheckUsable(node);
  // Each of them may be refused.
  node.Stage(Join(dovetail::fuzz::MemberNumber(9)), {}).IgnoreError();
  node.Commit(0, {}, CommitRule::kForce).IgnoreError();
  node.ChangeRights({{"client/web", "b", ""}, 2}, 9, {}).IgnoreError();
  node.ChangeBucket({BucketChange::Kind::kDelete, "b", {}}, 9, {})
      .IgnoreError();
  node.PauseTransfers(false, 9, {});
  node.HandleLinkUp(NodeId{3}, {});
  node.voting().Set({.hold = absl::Seconds(1)}, {}).IgnoreError();
  node.voting().Drain("2", {}).IgnoreError();
  node.HandleTimers(absl::Seconds(1));
  node.Commit(0, absl::Seconds(1), CommitRule::kWithoutVote).IgnoreError();
  CheckUsable(node);
  return 0;
}
