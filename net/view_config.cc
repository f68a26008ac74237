#include "net/view_config.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "replica/ownership/regional_gap.h"

namespace dovetail::net {

void SetVotingConfig(const replica::ClusterConfig& config, ClusterView& view) {
  replica::ClusterConfig voting{config.ring, config.staged, {}, {}, {}};
  voting.features = {replica::Feature::kVotes};
  voting.autopilot = config.autopilot;
  if (config.ring->voted() && !config.ring->voted()->gaps.empty()) {
    replica::VotedRing voted = *config.ring->voted();
    crdt::Writer out(&view.regional_gaps);
    AppendGaps(out, std::exchange(voted.gaps, {}));
    voting.ring = config.ring->WithVotes(std::move(voted));
  }
  view.voting_config = replica::EncodeClusterConfig(voting);
}

absl::StatusOr<replica::ClusterConfig> ConfigIn(const ClusterView& view) {
  DOVETAIL_ASSIGN_OR_RETURN(
      replica::ClusterConfig config,
      replica::DecodeClusterConfig(
          view.voting_config.empty() ? view.config : view.voting_config));
  if (view.regional_gaps.empty() || !config.ring || !config.ring->voted())
    return config;
  replica::VotedRing voted = *config.ring->voted();
  crdt::Reader in(view.regional_gaps);
  voted.gaps = replica::ReadGaps(in);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  config.ring = config.ring->WithVotes(std::move(voted));
  return config;
}

}  // namespace dovetail::net
