#include "tests/sim/world/sim_edges.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "replica/store/removals.h"

namespace dovetail::sim {

SimEdges::SimEdges(const Plan& plan, Driver& world, hooks::Run& hooks,
                   Checker& checker)
    : plan_(plan),
      world_(world),
      hooks_(hooks),
      chance_(plan.seed, "edges"),
      watch_(plan, world.sim(), checker) {}

void SimEdges::Start() {
  if (plan_.options.edges == 0) return;
  for (uint32_t i = 0; i < plan_.options.edges; ++i) {
    Seat& seat = seats_.emplace_back();
    seat.number = i;
    seat.edge.emplace(world_, actors_, DrawOptions(seat));
    if (!Strikes(plan_.options.edges_roam, 2))
      Toggle(seat, {EdgeWatch::kBucket, ""});
    if (!chance_.OneIn(3)) Toggle(seat, {"b", ""});
  }
  world_.After(absl::ZeroDuration(), [this] { Act(); });
}

LinkedEdgeOptions SimEdges::DrawOptions(Seat& seat) {
  LinkedEdgeOptions options;
  options.uploads.on_results = [this, &seat](auto& results) {
    OnResults(seat, results);
  };
  options.before_task = [this, &seat] {
    Enter(seat);
    const internal::EdgeState& state = seat.edge->core().state();
    Expect(state.disk_trouble);
    if (!absl::IsUnavailable(state.link_trouble)) Expect(state.link_trouble);
    watch_.OnSweeping(*seat.edge, seat.memory);
  };
  options.on_step = [this, &seat](auto& changed) { OnStep(seat, changed); };
  options.edge.partitions = 1u << chance_.Below(6);
  options.download.page_bytes_min = size_t{64} << chance_.Below(9);
  options.download.page_bytes_max = 4 * options.download.page_bytes_min;
  options.narrow_entries_max =
      static_cast<size_t>(plan_.options.narrow_entries_max) + seat.number % 2;
  return options;
}

// A device whose disk is full says so, and that is all.
void SimEdges::Expect(const absl::Status& status) {
  if (status.ok() || absl::IsResourceExhausted(status)) return;
  world_.Violate(absl::StrCat("a device fails: ", status.ToString()));
}

void SimEdges::Enter(const Seat& seat) {
  hooks_.SetNode(world_.sim().size() + seat.number, 1);
}

// --- What happens to them ---

void SimEdges::Act() {
  const int64_t duration = plan_.options.duration_us;
  if (world_.sim().now_us() >= duration) return;
  world_.After(absl::Microseconds(1 + chance_.Exponential(duration / 120)),
               [this] { Act(); });
  Seat& seat = seats_[chance_.Below(seats_.size())];
  LinkedEdge& edge = *seat.edge;
  Enter(seat);
  const uint64_t what = chance_.Below(100);
  world_.Trace(absl::StrCat("device ", seat.number, ": ", what));
  if (what < 55) {
    for (int left = Strikes(plan_.options.edges_hurry, 12) ? 24 : 1; left > 0;
         --left) {
      Write(seat, watch_.DrawEdit(edge, chance_));
    }
  } else if (what < 62) {
    GoOffline(seat, absl::Microseconds(chance_.Below32(4) * duration / 12));
  } else if (what < 72) {
    edge.BreakConnection();
  } else if (what < 80) {
    ChangeSubscription(seat);
  } else if (what < 92) {
    Restart(seat);
  } else if (what < 96) {
    edge.BeginSync(absl::Seconds(2));
  } else if (what < 98) {
    constexpr int64_t kTenYearsMs = int64_t{3650} * 86'400'000;
    edge.options().clock_offset_ms = chance_.Between(-1, 1) * kTenYearsMs;
  } else if (plan_.options.edges_fill_disks != 0) {
    seat.memory.was_full = true;
    edge.disk().FailCommit(1 + chance_.Below(3),
                           absl::ResourceExhaustedError("the disk is full"));
  }
}

bool SimEdges::Strikes(int64_t habit, uint64_t times) {
  return habit != 0 && world_.sim().now_us() < plan_.options.duration_us &&
         chance_.OneIn(times);
}

void SimEdges::Write(Seat& seat, const std::optional<crdt::Operation>& edit) {
  if (!edit) return;
  const bool fsync = chance_.OneIn(4);
  CallOptions call;
  call.durability = fsync ? Durability::kFsync : Durability::kWal;
  const absl::Status written = seat.edge->Write({*edit}, call);
  const bool cannot_look =
      replica::IsRemoval(*edit) && seat.edge->mirror().subscriptions().HeldOf(
                                       edit->object) != replica::Held::kWhole;
  if (!cannot_look || !absl::IsFailedPrecondition(written)) Expect(written);
  if (written.ok()) watch_.OnEdited(*edit, fsync, seat.memory);
}

void SimEdges::GoOffline(Seat& seat, absl::Duration time) {
  seat.edge->SetOnline(false);
  seat.offline_until = world_.now() + time;
  world_.After(time, [this, &seat] {
    if (world_.now() >= seat.offline_until) seat.edge->SetOnline(true);
  });
}

void SimEdges::ChangeSubscription(Seat& seat) {
  if (Strikes(plan_.options.edges_roam, 3))
    return Toggle(seat, {EdgeWatch::kBucket, ""});
  Toggle(seat, {"b", chance_.Pick<std::string>({"", "k", "k1", "u", "exact"})});
}

void SimEdges::Toggle(Seat& seat, const replica::Subscription& subscription) {
  LinkedEdge& edge = *seat.edge;
  if (!edge.mirror().subscriptions().all().contains(subscription))
    return Expect(edge.core().Subscribe(subscription));
  // The halves of EdgeCore::Unsubscribe, between which other threads can act.
  Expect(edge.mirror().Unsubscribe(subscription));
  edge.core().Wake();
  if (!chance_.OneIn(4)) return;
  watch_.OnSweeping(edge, seat.memory);
  Expect(edge.core().FreeSpace());
}

void SimEdges::Restart(Seat& seat) {
  LinkedEdge& edge = *seat.edge;
  // A power failure may also come in the middle of a clean stop.
  if (chance_.OneIn(4)) Expect(edge.mirror().EndWriter());
  edge.Stop(/*cleanly=*/chance_.OneIn(3));
  const uint64_t how = chance_.Below(5);
  if (how == 0) {
    edge.disk().CrashLosing(kAllBatches);
    seat.memory.LosePower();
  } else if (how == 1 && seat.image) {
    edge.disk() = SimDisk(*seat.image);
    seat.memory = seat.in_image;
  } else if (how == 2) {
    Seat& other = seats_[chance_.Below(seats_.size())];
    edge.disk() = SimDisk(other.edge->disk());
    seat.memory = other.memory;
  } else {
    seat.image.emplace(edge.disk());
    seat.in_image = seat.memory;
  }
  seat.memory.may_go_back = seat.memory.was_full;
  edge.Start();
  for (int64_t i = 0; i < plan_.options.edges_count; ++i)
    Write(seat, watch_.DrawAddition());
}

// --- What they react to ---

void SimEdges::OnStep(Seat& seat, const std::set<crdt::ObjectId>& changed) {
  watch_.Judge(*seat.edge, changed, seat.memory, chance_);
  const bool away =
      !seat.edge->mirror().subscriptions().keys().Has(EdgeWatch::kBucket, "");
  if (!changed.empty() && Strikes(plan_.options.edges_hurry, away ? 1 : 12))
    Write(seat, watch_.DrawReaction(changed));
}

void SimEdges::OnResults(Seat& seat, std::vector<net::ClientResult>& results) {
  for (net::ClientResult& result : results) {
    if (Strikes(plan_.options.edges_hurry, 5))
      result = absl::DeadlineExceededError("the owners did not answer in time");
  }
  // Just after the edge has got them.
  world_.After(absl::Milliseconds(2), [this, &seat, count = results.size()] {
    Enter(seat);
    if (Strikes(plan_.options.edges_roam, count > 4 ? 1 : 4))
      Toggle(seat, {EdgeWatch::kBucket, ""});
    // The next node may lack what has just become safe.
    if (Strikes(plan_.options.edges_roam, 2)) seat.edge->BreakConnection();
  });
}

std::string SimEdges::Unsettled() {
  if (seats_.empty() ||
      !world_.Requires(Guarantee::kEdgeCopies,
                       watch_.CanSettle() ? "" : "no owner is complete"))
    return "";
  const bool first = !std::exchange(read_anew_, true);
  std::string lacks;
  for (Seat& seat : seats_) {
    LinkedEdge& edge = *seat.edge;
    edge.disk().ClearFaults();
    Expect(edge.core().Subscribe({EdgeWatch::kBucket, ""}));
    if (first) watch_.ReadAnewWhatWasDamaged(edge);
    std::string its = watch_.Lacks(edge);
    if (its.empty()) continue;
    lacks = absl::StrCat("device ", seat.number, " ", its);
    edge.downloader().DoubtSaved();
    edge.downloader().TryAll();
    edge.uploader().TryAll();
  }
  if (!lacks.empty()) return lacks;
  for (Seat& seat : seats_) watch_.JudgeAtTheEnd(*seat.edge, seat.memory);
  return "";
}

}  // namespace dovetail::sim
