// The part of Homes that returns a partition to its first owner.
#include <algorithm>

#include "replica/commands/homes.h"
#include "replica/hash.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {
namespace {

// What the timeout of commands must allow for.
constexpr int kLeasesToHandBack = 4;
// After an owner has confirmed new events.
constexpr int kLeasesToBelieveRoom = 4;
// Each try holds commands up. In multiples of home_back_after.
constexpr int kHandBackAgainAfter = 20;

}  // namespace

bool Homes::OthersHaveRoom(PartitionId partition) const {
  const absl::Duration since =
      core_.steady - kLeasesToBelieveRoom * times_.Length(partition);
  const auto has_room = [&](NodeId node) {
    const auto room = had_room_.find(node);
    return node == core_.identity.self ||
           (room != had_room_.end() && room->second > since &&
            core_.disk.AdmittedAt(node) == SpaceUse::kNewData);
  };
  return std::ranges::all_of(core_.placement.Owners(partition), has_room);
}

bool Homes::MayHandBack(PartitionId partition, const Home& home) const {
  const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
  const absl::Duration lease = times_.Length(partition);
  const auto keeps_up = [&](NodeId node) {
    if (node == core_.identity.self) return true;
    const auto peer = home.peers.find(node);
    return peer != home.peers.end() && !leaving_peers_.contains(node) &&
           peer->second.round_sent + lease > home.copies_wanted_at &&
           core_.IsProbablyWhole(node, partition);
  };
  return home.term.number > 0 && !home.claim && home.sure &&
         core_.steady >= home.hands_back_from &&
         owners.front() != core_.identity.self &&
         std::ranges::all_of(owners, keeps_up) && OthersHaveRoom(partition);
}

void Homes::HandBack(bool has_long_write) {
  if (core_.steady < next_hand_back_) return;
  const ShardOptions& options = core_.options;
  next_hand_back_ = core_.steady + options.home_back_after;
  if (has_long_write || homes_.empty() || core_.placement.moves()) return;
  for (int database = 0; database < kRedisDatabases; ++database) {
    if (DefaultsOf(core_, RedisBucket(database)).timeout <
        kLeasesToHandBack * options.home_lease) {
      return;
    }
  }
  for (auto& [partition, home] : homes_) {
    if (!MayHandBack(partition, home)) continue;
    // It keeps its term, in which the writes under way are confirmed.
    home.lease_until = -absl::InfiniteDuration();
    home.hands_back_until = absl::InfiniteDuration();
  }
}

void Homes::BeginOrDropHandBack(PartitionId partition, Home& home) {
  if (!OthersHaveRoom(partition)) {
    home.hands_back_until = -absl::InfiniteDuration();
    return;
  }
  home.hint = core_.placement.Owners(partition).front();
  home.hands_back_until = core_.steady + 2 * times_.Length(partition);
  home.hands_back_from =
      core_.steady + kHandBackAgainAfter * core_.options.home_back_after;
}

}  // namespace dovetail::replica
