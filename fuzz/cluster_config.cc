// Any bytes as the configuration that a peer sends: refused, or taken. A
// node that takes it has a ring that its shards can use, and what it saves,
// also after an operator's next commands, it can read again.
#include <cstddef>
#include <cstdint>
#include <variant>

#include "crdt/check.h"
#include "fuzz/first_config.h"
#include "replica/cluster/placement_of.h"

namespace {

using namespace dovetail::replica;

void CheckUsable(Cluster& node) {
  for (const ClusterEvent::Any& event : node.TakeEvents()) {
    const auto* it = std::get_if<ClusterEvent::NewRing>(&event);
    if (it == nullptr) continue;
    const Placement placement =
        PlacementOf(*it->ring, it->lineage, it->before.get(), it->gone);
    DOVETAIL_CHECK(placement.partitions() == dovetail::fuzz::kConfigPartitions);
  }
  const auto saved = DecodeClusterConfig(EncodeClusterConfig(node.config()));
  DOVETAIL_CHECK(saved.ok() && *saved == node.config());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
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
  node.Commit(0, {}, /*force=*/true).IgnoreError();
  node.ChangeRights({{"client/web", "b", ""}, 2}, 9, {}).IgnoreError();
  node.ChangeBucket({BucketChange::Kind::kDelete, "b", {}}, 9, {})
      .IgnoreError();
  node.PauseTransfers(false, 9, {});
  CheckUsable(node);
  return 0;
}
