#include "tests/sim/world/simulation.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/measure/transfer_pace.h"
#include "tests/sim/disks/disk_faults.h"
#include "tests/sim/hooks.h"
#include "tests/sim/judge/copy_watch.h"
#include "tests/sim/world/fault_injector.h"
#include "tests/sim/world/restore_operator.h"
#include "tests/sim/world/sim_edges.h"
#include "tests/sim/world/voting_operator.h"

namespace dovetail::sim {
namespace {

// After everything healed: how many sync rounds may it take to agree, and how
// much beyond them.
constexpr int64_t kRoundsMax = 12;
constexpr int64_t kConvergeExtraUs = 120'000'000;
// After the last request to a core: longer than its deadline.
constexpr int64_t kCoreAnswersUs = 12'000'000;
constexpr int64_t kFinalProbesUs = 60'000'000;
constexpr int64_t kLeasesSettleUs = 10'000'000;

class Simulation {
 public:
  Simulation(const Plan& plan, const RunSettings& settings)
      : plan_(plan),
        settings_(settings),
        scheduler_(plan.seed),
        trace_(settings.trace_from),
        hooks_(plan.seed, plan.options.buggify != 0, settings.mutant),
        checker_(plan, scheduler_, trace_),
        cluster_(plan, scheduler_, trace_, &hooks_, checker_, {}),
        probes_(plan.seed, "probes"),
        listings_(plan.seed, "listings"),
        sessions_(plan.seed, "sessions"),
        quorums_(plan.seed, "quorums"),
        lies_(plan.seed, "lies"),
        device_lies_(plan.seed, "lies of a device"),
        reuses_(plan.seed, "reuses") {
    checker_.Attach(cluster_);
  }

  Outcome Run() {
    cluster_.StartAll();
    edges_.Start();
    operator_.Start();
    workloads_.Start();
    restores_.Start();
    copies_.Start();
    for (size_t i = 0; i < plan_.events.size(); ++i) {
      scheduler_.At(plan_.events[i].at_us, [this, i] { Arrive(i); });
    }
    RunUntil(plan_.options.duration_us);
    faults_.Stop();
    CountCombinations();
    if (Going() && plan_.options.core != 0) RunCore();
    if (Going()) Heal();
    return Report();
  }

 private:
  bool Calm() const { return healed_ || core_alone_; }
  bool Going() const {
    return checker_.violation().empty() && trace_.events() < settings_.until;
  }

  void RunUntil(int64_t end_us) {
    uint64_t turns = cluster_.turns();
    while (Going() && scheduler_.RunOne(end_us)) {
      if (healed_ || turns == cluster_.turns()) continue;
      turns = cluster_.turns();
      if (!waiting_.empty()) StrikeWaiting();
      if (probes_.Permille(plan_.options.probe_permille)) ProbeSomething();
      // A listing costs what several reads do.
      if (listings_.Permille(plan_.options.probe_permille / 5)) {
        checker_.ListAny(listings_.Below32(cluster_.size()), listings_);
      }
      if (sessions_.Permille(plan_.options.probe_permille / 3)) {
        checker_.SessionReadAny(sessions_);
      }
      if (quorums_.Permille(plan_.options.probe_permille / 3)) {
        checker_.QuorumReadAny(quorums_);
      }
      if (lies_.Permille(plan_.options.lies_permille)) checker_.LieAny(lies_);
      if (plan_.options.edges > 0 &&
          device_lies_.Permille(plan_.options.device_lies_permille)) {
        checker_.LieAsDevice(device_lies_);
      }
      if (reuses_.Permille(plan_.options.reuses_permille) && reuses_left_ > 0) {
        --reuses_left_;
        checker_.ReuseNumbers(reuses_);
      }
    }
  }

  void CountCombinations() {
    const bool voted = cluster_.history().voted_changes() > 0;
    outcome_.with_voted_change = {
        {"any", voted},
        {"removes", voted && checker_.stats().removes > 0},
        {"folds", voted && cluster_.folded_runs() > 0},
        {"edges", voted && plan_.options.edges > 0},
        {"Redis commands", voted && driver_.commands_answered() > 0}};
  }

  void ProbeSomething() {
    const uint32_t node = probes_.Below32(cluster_.size());
    checker_.ProbeAny(node, probes_);
  }

  // As VOPR's liveness mode: a healthy majority needs nobody else, whatever
  // happened before and whoever stays away.
  void RunCore() {
    const auto nodes = static_cast<uint64_t>(plan_.options.core);
    core_alone_ = true;
    checker_.ReleaseWithheld();
    hooks_.SetBuggify(false);
    cluster_.HealCore(nodes);
    checker_.RequireAnswers(nodes,
                            scheduler_.now_us() + CoreSettlesUs(plan_.options));
    const int64_t asked_us =
        plan_.events.empty() ? 0 : plan_.events.back().at_us;
    RunUntil(std::max(asked_us, scheduler_.now_us()) + kCoreAnswersUs);
    const int64_t deadline = scheduler_.now_us() + ConvergeTimeUs();
    while (Going() && !checker_.Agree(nodes)) {
      if (scheduler_.now_us() >= deadline) {
        checker_.OnViolation("the nodes of a healthy majority do not agree");
      }
      RunUntil(scheduler_.now_us() + 1'000'000);
    }
    checker_.RequireAnswers(0, 0);
    core_alone_ = false;
  }

  int64_t ConvergeTimeUs() const {
    // A staged change that missed a node comes with an exchange of all there is
    // to gossip, to one node in 30 periods.
    const int64_t gossip_us =
        plan_.options.ring != 0 ? 120 * plan_.options.gossip_period_us : 0;
    // The autopilot may need several rings, one after the other.
    return kConvergeExtraUs * (1 + 3 * plan_.options.votes) + gossip_us +
           kRoundsMax * plan_.options.sync_period_max_us;
  }

  void Heal() {
    healed_ = true;
    checker_.ReleaseWithheld();
    hooks_.SetBuggify(false);
    cluster_.HealAll();
    const int64_t healed_us = scheduler_.now_us();
    const int64_t deadline =
        healed_us + ConvergeTimeUs() + TruncationTimeUs() + EmptyingTimeUs();
    bool converged = false;
    std::string autopilot;
    const auto wait_until = [&](int64_t end_us) {
      while (Going() && !converged && scheduler_.now_us() < end_us) {
        RunUntil(scheduler_.now_us() + 1'000'000);
        autopilot = operator_.Attend();
        converged =
            autopilot.empty() && restores_.done() && checker_.Converged();
      }
    };
    const int64_t without_round_trips = deadline + TransferTimeUs();
    wait_until(without_round_trips + RoundTripsUs());
    DOVETAIL_MARK_IF("cluster: converges late because of round trips",
                     converged && scheduler_.now_us() > without_round_trips);
    if (Going() && !converged && cluster_.AcceptLosses()) {
      wait_until(scheduler_.now_us() + ConvergeTimeUs());
    }
    outcome_.converged_after_us = scheduler_.now_us() - healed_us;
    if (converged && Going() && !cluster_.losses_accepted()) {
      SettleEdges();
      if (Going() && !workloads_.empty()) {
        RunUntil(scheduler_.now_us() + kLeasesSettleUs);
        workloads_.Finish();
      }
      checker_.ProbeAll();
      RunUntil(scheduler_.now_us() + kFinalProbesUs);
      // What has expired meanwhile may be on its way out.
      converged = checker_.Converged();
      wait_until(scheduler_.now_us() + ConvergeTimeUs());
    } else {
      constexpr Excuse kLost = "a node reports lost data";
      workloads_.Abandon(kLost);
      if (plan_.options.edges > 0)
        driver_.Requires(Guarantee::kEdgeCopies, kLost);
    }
    if (Going() && !autopilot.empty())
      checker_.OnViolation("the autopilot does not finish: " + autopilot);
    if (Going() && !restores_.done())
      checker_.OnViolation("the restore does not finish");
    if (Going()) checker_.FinalCheck(converged);
    if (Going() && converged) copies_.Finish();
  }

  // What they send, or what expires meanwhile, moves the nodes again.
  void SettleEdges() {
    const int64_t deadline = scheduler_.now_us() + 2 * ConvergeTimeUs();
    int64_t operator_acts_us = deadline - ConvergeTimeUs();
    while (Going() && plan_.options.edges > 0) {
      const std::string lacks = checker_.Agree(~uint64_t{0})
                                    ? edges_.Unsettled()
                                    : "the nodes do not agree";
      if (lacks.empty()) return;
      if (scheduler_.now_us() >= operator_acts_us &&
          absl::StrContains(lacks, "were taken out")) {
        operator_acts_us = deadline;
        driver_.Requires(Guarantee::kEdgeCopies,
                         "it waited until a node that was out was removed");
        operator_.RemoveOutNodes();
      }
      if (scheduler_.now_us() >= deadline) {
        checker_.OnViolation(absl::StrCat("the edges do not settle: ", lacks));
      }
      RunUntil(scheduler_.now_us() + 1'000'000);
    }
  }

  // Logs shrink by so many entries a round, and a plan may set that low.
  int64_t TruncationTimeUs() const {
    const int64_t step = plan_.options.truncate_entries_per_turn;
    if (step == 0) return 0;
    return 2 * static_cast<int64_t>(plan_.events.size()) / step *
           plan_.options.sync_period_min_us;
  }

  // On the fullest disk, with what is logged.
  size_t RowsMax() {
    size_t rows_max = 0;
    for (uint32_t node = 0; node < cluster_.size(); ++node) {
      SimDisk& disk = cluster_.node(node).disk;
      rows_max =
          std::max(rows_max, disk.keys(replica::Family::kRows).size() +
                                 disk.keys(replica::Family::kLog).size());
    }
    return rows_max;
  }

  // So do stand-ins that have handed over, by so many rows a round.
  int64_t EmptyingTimeUs() {
    return 2 * static_cast<int64_t>(RowsMax()) /
           plan_.options.empty_rows_per_turn * plan_.options.sync_period_min_us;
  }

  // What has come by ranges so far came no faster than the plan lets it: one
  // node after the other, as where all of them ask the same one. And as much
  // may still have to come as the fullest disk has.
  int64_t TransferTimeUs() {
    const int64_t rate = plan_.options.transfer_bytes_per_second;
    if (rate == 0) return 0;
    uint64_t bytes = 2 * RowsMax() * replica::TransferPace::kRowBytesMin;
    for (uint32_t node = 0; node < cluster_.size(); ++node) {
      if (!cluster_.node(node).running()) continue;
      for (const Lane& lane : cluster_.node(node).process->lanes) {
        const replica::ShardStats stats = lane.shard->stats();
        bytes += stats.range_bytes_sent +
                 stats.range_rows * replica::TransferPace::kRowBytesMin;
      }
    }
    return static_cast<int64_t>(bytes) * plan_.options.shards * 1'000'000 /
           rate;
  }

  // Each chunk of a range transfer takes a round trip, and may hold one row.
  int64_t RoundTripsUs() {
    const PlanOptions& options = plan_.options;
    const int64_t rows_per_chunk =
        1 + options.range_chunk_bytes /
                static_cast<int64_t>(replica::TransferPace::kRowBytesMin);
    return static_cast<int64_t>(RowsMax()) / rows_per_chunk *
           (options.region_round_trip_us + 2 * options.delay_mean_us);
  }

  Outcome Report() {
    outcome_.violation = checker_.violation();
    outcome_.trace_hash = trace_.hash();
    outcome_.events = trace_.events();
    outcome_.virtual_us = scheduler_.now_us();
    outcome_.turns = cluster_.turns();
    outcome_.clients = checker_.stats();
    outcome_.network = cluster_.network().stats();
    outcome_.excuses = cluster_.history().guarantees().ToExcuses();
    outcome_.marks = hooks_.marks();
    outcome_.buggified = hooks_.buggified();
    outcome_.mutant_passes = hooks_.mutant_passes();
    return std::move(outcome_);
  }

  Phase PhaseOf(uint32_t node) {
    const Node& its = cluster_.node(node);
    if (checker_.busy_at(node) > 0) return Phase::kRequests;
    if (!its.running() ||
        its.process->started_us + 2'000'000 > scheduler_.now_us()) {
      return Phase::kRecovering;
    }
    for (uint32_t peer = 0; peer < cluster_.size(); ++peer) {
      if (cluster_.network().IsCut(node, peer) ||
          cluster_.network().IsCut(peer, node)) {
        return Phase::kPartitioned;
      }
    }
    return checker_.LacksEvents(node) ? Phase::kCatchingUp : Phase::kQuiet;
  }

  void Arrive(size_t index) {
    const PlanEvent& event = plan_.events[index];
    if (!event.is_fault()) return checker_.Run(index);
    if (core_alone_) return;
    // Plans without votes lose disks while the cluster is founded.
    if (plan_.options.votes != 0 && LosesRows(event.kind) &&
        !driver_.ring().voted())
      return;
    // A plan that was edited may name nodes that are not there.
    if (event.node >= cluster_.size() || event.peer >= cluster_.size()) return;
    if (event.in) {
      waiting_.push_back(event);
    } else {
      Strike(event);
    }
  }

  // What waited for a phase of transfers (PlanEvent::in) that has come.
  void StrikeWaiting() {
    if (Calm()) return waiting_.clear();
    std::erase_if(waiting_, [&](const PlanEvent& event) {
      return event.at_us + kInPhaseWithinUs < scheduler_.now_us();
    });
    for (uint32_t node = 0; node < cluster_.size(); ++node) {
      const uint32_t phases = TransferPhasesOf(cluster_, node);
      if (phases == 0) continue;
      const auto due = std::find_if(
          waiting_.begin(), waiting_.end(), [&](const PlanEvent& event) {
            const bool here = node == event.node || !LosesRows(event.kind);
            return here && (phases & BitOf(*event.in)) != 0;
          });
      if (due == waiting_.end()) continue;
      PlanEvent event = *due;
      waiting_.erase(due);
      event.node = node;
      if (event.peer == node) event.peer = (node + 1) % cluster_.size();
      if (event.kind == EventKind::kWithhold) event.value = scheduler_.now_us();
      return Strike(event);  // which may end processes
    }
  }

  void Strike(const PlanEvent& event) {
    trace_.Add(scheduler_.now_us(), "fault", static_cast<uint64_t>(event.kind),
               event.node, event.peer, [&] { return ToText(event); });
    const Phase phase = PhaseOf(event.node);
    const auto kind = static_cast<size_t>(event.kind);
    ++outcome_.faults[kind][static_cast<size_t>(phase)];
    const uint32_t transfers = TransferPhasesOf(cluster_, event.node);
    for (size_t i = 0; i < outcome_.transfers[kind].size(); ++i) {
      outcome_.transfers[kind][i] += (transfers >> i) & 1;
    }
    faults_.Inject(event);
  }

  const Plan& plan_;
  const RunSettings& settings_;
  Scheduler scheduler_;
  Trace trace_;
  hooks::Run hooks_;
  Checker checker_;
  SimCluster cluster_;
  Driver driver_{plan_.seed, cluster_, scheduler_, trace_, checker_};
  SimEdges edges_{plan_, driver_, hooks_, checker_};
  Workloads workloads_{driver_};
  FaultInjector faults_{plan_, scheduler_, driver_, checker_, workloads_};
  VotingOperator operator_{driver_};
  RestoreOperator restores_{driver_};
  CopyWatch copies_{driver_};
  Stream probes_;
  Stream listings_;
  Stream sessions_;
  Stream quorums_;
  Stream lies_;
  Stream device_lies_;
  // Each causes turns, which draw more: unbounded in a large cluster.
  int reuses_left_ = 500;
  Stream reuses_;
  std::vector<PlanEvent> waiting_;  // until transfers are so far
  bool healed_ = false;
  bool core_alone_ = false;  // see RunCore
  Outcome outcome_;
};

}  // namespace

const char* PhaseName(Phase phase) {
  switch (phase) {
    case Phase::kQuiet:
      return "quiet";
    case Phase::kRequests:
      return "requests";
    case Phase::kRecovering:
      return "recovering";
    case Phase::kPartitioned:
      return "partitioned";
    case Phase::kCatchingUp:
      return "catching up";
  }
  return "";
}

Outcome RunPlan(const Plan& plan, const RunSettings& settings) {
  // On the heap: much of it is large, and the stack of a test may be small.
  return std::make_unique<Simulation>(plan, settings)->Run();
}

}  // namespace dovetail::sim
