#include "replica/cluster/admission.h"

#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

bool Lists(const Applicant& node, const Applicant& member) {
  return FindMember(node.config.ring->ring(), member.id) != nullptr;
}

bool IsAlone(const Applicant& node) {
  return node.config.ring->ring().members.size() == 1 && Lists(node, node);
}

// A cluster that was created with an origin never had members that predate
// origins, so such a node cannot know a ring that this cluster does not.
bool Predates(const Applicant& old, const Applicant& young) {
  const ClusterConfig& config = young.config;
  return config.origin && !config.origin->by_upgrade() && !old.founder &&
         old.config.ring != config.ring &&
         !config.ring->GrewFrom(*old.config.ring);
}

std::string DescribeApplicant(const Applicant& node) {
  const ClusterConfig& config = node.config;
  return absl::StrCat(node.name, " (origin ",
                      config.origin ? OriginName(config.origin->ids) : "none",
                      ", members: ", config.ring->ring().members.size(), ")");
}

}  // namespace

Hash128 FirstRingDigest(const ClusterConfig& config) {
  const CommittedRing& ring = *config.ring;
  if (ring.epoch() == 1) return ring.digest();
  if (ring.ancestors().size() == ring.epoch() - 1)
    return ring.ancestors().back();
  return config.origin ? config.origin->first_ring : Hash128{};
}

absl::Status CheckSameCluster(const Applicant& a, const Applicant& b) {
  const Hash128 first_a = FirstRingDigest(a.config);
  const Hash128 first_b = FirstRingDigest(b.config);
  const bool same_list =
      first_a == first_b || first_a == Hash128{} || first_b == Hash128{};
  const bool same = a.config.origin && b.config.origin
                        ? Overlap(a.config.origin->ids, b.config.origin->ids)
                        : same_list && !Predates(a, b) && !Predates(b, a);
  if (same) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "node ", DescribeApplicant(b), " belongs to another cluster than ",
      DescribeApplicant(a), same_list ? "" : ", with other initial members",
      "; to move a node, start it with --join and an empty data directory"));
}

bool IsUnconfigured(const Applicant& node) {
  const ClusterConfig& config = node.config;
  const bool fresh = config.origin
                         ? !config.origin->by_upgrade() && IsAlone(node)
                         : node.founder;
  return fresh && config.epoch() == 1 && config.staged.empty() &&
         config.buckets.unused() && config.rights.unused() &&
         config.indexes.unused() && config.schemas.unused();
}

bool ShouldAdopt(const Applicant& node, const Applicant& other) {
  if (!IsUnconfigured(node) || IsAlone(other)) return false;
  if (IsUnconfigured(other))
    return IsAlone(node) && Lists(other, node) && Lists(other, other);
  // A lone node dials nobody, so `other` knows it by name. The autopilot may
  // have taken it out of the ring while it was down.
  if (IsAlone(node) && other.config.autopilot.settings().on) return true;
  return Lists(other, node) || Lists(node, other);
}

}  // namespace dovetail::replica
