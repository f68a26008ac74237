// A seed → a plan. Swarm testing (Groce et al., ISSTA 2012): which kinds of
// faults and operations a plan has at all is drawn first, each with a
// probability of one half, so that plans differ in character and not only in
// order. A tenth of the plans has no fault at all.
#ifndef DOVETAIL_TESTS_SIM_DRAWING_DRAW_H_
#define DOVETAIL_TESTS_SIM_DRAWING_DRAW_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/sim/drawing/plan.h"
#include "tests/sim/stream.h"

namespace dovetail::sim {

// In microseconds, the unit of plans.
inline constexpr int64_t kMs = 1'000;
inline constexpr int64_t kS = 1'000'000;

// swarm    everything, each kind with probability one half (the default)
// quiet    no faults
// network, process, disk, clock   faults of this sort alone
// loss     disks may lose every copy of a write: the loss must be loud
// expiry   everything, and objects that expire, as in some plans of the others
// moving   everything, and members that come and go all the time; where rows
//          of one are damaged, only that one and another may leave
// crowds   faults of the network, and many clients at once
// corners  no faults but those that lead into a narrow place
// autopilot  nodes join, drain, die and are wiped, under strict reads
// leases   Redis commands, while their leaseholders fail
// documents  edits of json documents during folds, repair and ring changes
// queries    likewise for queries, while indexes are built and dropped
// conditions  conditional batches, with the faults of `leases` and wrong clocks
// ttls     TTLs are set, extended and removed, with the faults of `documents`
// schemas  valid and forged edits under a schema, with the same faults
// promises  default settings, and one ordinary fault at a time
absl::StatusOr<Plan> DrawPlan(uint64_t seed, const std::string& profile);
const std::vector<std::string>& ProfileNames();

// Append an event: `sentence` at a node, and what befalls one.
void AddOperation(Plan& plan, uint32_t node, int64_t at_us,
                  const std::string& sentence, int64_t way, int64_t for_us);
void AddFault(Plan& plan, EventKind kind, uint32_t node, uint32_t peer,
              int64_t at_us, int64_t for_us, int64_t value = 0);

// draw_operations.cc: appends the operations and reads of clients.
// `expires`: some of them on objects that expire.
void DrawOperations(Plan& plan, bool expires);
// draw_crowds.cc: appends what many do at once.
void DrawCrowds(Plan& plan);
// draw_divergence.cc: appends reads of a wide counter whose replicas differ.
void DrawDivergence(Plan& plan);
// draw_corners.cc: the cluster for a narrow place, and what leads there.
void DrawCornerOptions(Plan& plan);
void DrawCorner(Plan& plan);
// draw_faults.cc: appends faults of the kinds that `profile` allows.
// `moving`: and many changes of members.
void DrawFaults(Plan& plan, const std::string& profile, bool moving);
// draw_votes.cc. In half of the plans with a ring, the cluster votes.
void DrawVotingOptions(Plan& plan, bool always);
// Appends what operators do in such a cluster, and adapts the other events.
void DrawVotingEvents(Plan& plan);
void DrawAutopilotOptions(Plan& plan);
void DrawAutopilotFaults(Plan& plan);
// draw_documents.cc: appends the events of `documents` and `queries`.
void DrawDocumentFaults(Plan& plan);
// Turns such a plan into one for the workload `ttls`; a fifth have no faults,
// and a fifth restore backups.
void UseTtlWorkload(Plan& plan);
// draw_leases.cc: the profiles `leases` and `conditions`; and the workloads of
// any other plan.
void DrawLeases(Plan& plan);
void DrawConditions(Plan& plan);
void DrawWorkloads(Plan& plan);
// draw_promises.cc
void DrawPromises(Plan& plan);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_DRAWING_DRAW_H_
