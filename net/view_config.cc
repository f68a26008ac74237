#include "net/view_config.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "replica/ownership/regional_gap.h"

namespace dovetail::net {

void SetVotingConfig(const replica::ClusterConfig& config, ClusterView& view) {
  replica::ClusterConfig voting{config.ring, config.staged, {}, {}, {}};
  voting.autopilot = config.autopilot;
  if (config.ring->voted() && !config.ring->voted()->gaps.empty()) {
    replica::VotedRing voted = *config.ring->voted();
    crdt::Writer out(&view.regional_gaps);
    AppendGaps(out, std::exchange(voted.gaps, {}));
    voting.ring = config.ring->WithVotes(std::move(voted));
  }
  view.voting_config = replica::EncodeClusterConfig(voting);
}

void SetFeatureNames(const replica::ClusterConfig& config, ClusterView& view) {
  // Programs of 0.4.0 look for these before they restore or use schemas.
  constexpr const char* kRequired[] = {"permissions",
                                       "lists",
                                       "hll",
                                       "strings",
                                       "atomic-stores",
                                       "votes",
                                       "folds",
                                       "wide-counters",
                                       "check-bytes",
                                       "quotas",
                                       "regional-gaps",
                                       "json",
                                       "queries",
                                       "conditions",
                                       "users",
                                       "write-times",
                                       "index-wildcards",
                                       "sharing",
                                       "schemas",
                                       "backup-permission",
                                       "audit"};
  const auto list_of = [&view](bool is_enabled) -> auto& {
    return is_enabled ? view.features : view.pending_features;
  };
  list_of(config.complete).append_range(kRequired);
  list_of(config.origin.has_value()).emplace_back("origin");
  if (config.redis) view.features.emplace_back("redis");
  for (const replica::FeatureRow& row : replica::kFeatureTable)
    list_of(config.features.Has(row.feature)).emplace_back(row.name);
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
