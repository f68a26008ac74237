#include "tests/sim/drawing/draw.h"

#include <algorithm>
#include <numeric>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/sim/disks/disk_faults.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::sim {
namespace {

void DrawClusterOptions(Stream& chance, PlanOptions& options) {
  // Three nodes are what most clusters have; one and seven what few try.
  static const std::vector<int64_t> sizes = {1, 2, 2, 3, 3, 3,
                                             3, 4, 5, 5, 6, 7};
  options.nodes = chance.Pick(sizes);
  options.partitions = int64_t{1} << chance.Below(5);
  options.shards = 1 + static_cast<int64_t>(chance.Below(3));
  static const std::vector<int64_t> caches = {0, 1, 500, 5'000, 64 << 20};
  options.row_cache_bytes = chance.Pick(caches);
  options.inline_leaves_max = chance.Between(1, 20);
  options.inline_bytes_max = chance.LogBetween(1, 1024);
  options.background_fsync = chance.OneIn(4) ? 0 : 1;
  // Long ones leave much for a power failure to take.
  options.fsync_period_us = chance.OneIn(4)
                                ? chance.Between(5'000'000, 30'000'000)
                                : chance.LogBetween(10'000, 5'000'000);
  options.sync_period_min_us = chance.LogBetween(100'000, 5'000'000);
  options.sync_period_max_us =
      options.sync_period_min_us * chance.Between(1, 12);
  options.sync_chunk_bytes = chance.LogBetween(1, 256 << 10);
  options.checkpoint_deltas = chance.LogBetween(1, 500);
  options.truncate_entries_per_turn =
      chance.OneIn(4) ? 0 : chance.LogBetween(1, 2048);
  options.read_hedge_after_us = chance.LogBetween(500, 500'000);
  if (chance.OneIn(10)) options.requests_in_flight_max = chance.Between(1, 4);
  options.turn_inputs_max = chance.LogBetween(1, 64);
  options.probe_permille = chance.Between(20, 300);
}

// In a third of the plans some clients lie; in a sixth one reuses numbers.
void DrawLies(Plan& plan) {
  if (Stream reusing(plan.seed, "reused numbers"); reusing.OneIn(6)) {
    plan.options.reuses_permille = reusing.LogBetween(2, 60);
  }
  Stream chance(plan.seed, "liars");
  if (!chance.OneIn(3)) return;
  plan.options.lies_permille = chance.LogBetween(2, 60);
  if (chance.Half()) {
    plan.options.superseded_dots_max = chance.LogBetween(1, 1'000);
  }
}

// In a third there are devices.
void DrawEdges(Plan& plan, bool fleet) {
  Stream chance(plan.seed, "devices");
  if (!chance.OneIn(3) && !fleet) return;
  plan.options.edges = chance.Between(1, 3);
  Stream habits(plan.seed, "habits of devices");
  plan.options.edges_fill_disks = habits.Between(0, 1);
  plan.options.edges_roam = habits.Between(0, 1);
  plan.options.edges_hurry = habits.Between(0, 1);
  if (Stream lying(plan.seed, "lying device"); lying.OneIn(3)) {
    plan.options.device_lies_permille = lying.LogBetween(2, 60);
  }
  if (chance.OneIn(3)) {
    plan.options.journal_bytes_max = chance.LogBetween(1'000, 50'000);
  }
  // So that their nodes get by ranges what no journal has.
  if (chance.OneIn(3))
    plan.options.log_bytes_max = chance.LogBetween(100, 1'000);
}

// In half of them a few writers count as many.
void DrawAbridging(Plan& plan) {
  Stream chance(plan.seed, "abridging");
  if (chance.Half()) plan.options.abridged_intervals_min = chance.Between(1, 5);
  // Both are for large contexts.
  if (plan.options.abridged_intervals_min < 5)
    plan.options.seal_intervals_min = 1;
}

// In most plans a few writers are enough for a fold, and for a wide leaf.
void DrawFolding(Plan& plan, bool fleet) {
  Stream chance(plan.seed, "folding");
  PlanOptions& options = plan.options;
  if (chance.OneIn(4) && !fleet) return;
  options.fold_writers_min = chance.Between(1, 3);
  options.narrow_entries_max = chance.Between(1, 3);
  if (chance.OneIn(4))
    options.old_rows_until_us = chance.LogBetween(300'000, 20'000'000);
  options.edges_count = chance.Between(0, 4);
  options.once_sessions = chance.LogBetween(fleet ? 4 : 1, 16);
  if (!fleet) return;
  // So that writers meet, and the time of a run goes to them.
  options.partitions = std::min<int64_t>(options.partitions, 2);
  options.shards = 1;
  options.probe_permille = chance.Between(5, 40);
  options.duration_us = chance.LogBetween(10'000'000, 30'000'000);
  // Only what has left the logs is folded.
  options.fsync_period_us = std::min<int64_t>(options.fsync_period_us, 200'000);
  options.sync_period_min_us = chance.LogBetween(200'000, 1'000'000);
  options.sync_period_max_us =
      options.sync_period_min_us * chance.Between(1, 4);
  options.checkpoint_deltas = chance.Between(1, 8);
  options.truncate_entries_per_turn = chance.LogBetween(4, 2048);
  if (chance.Half()) options.owners = 3;  // so that a quorum leaves one out
}

void DrawBackgroundIo(Plan& plan) {
  Stream chance(plan.seed, "background I/O");
  plan.options.deferred_acks = chance.OneIn(4) ? 0 : 1;
  if (chance.Half())
    plan.options.background_read_us = chance.LogBetween(10, 20'000);
}

// Half of the clusters have nodes that own only a part.
void DrawPlacement(Stream& chance, PlanOptions& options) {
  if (options.nodes > 1 && chance.Half()) {
    options.owners = chance.Between(1, options.nodes);
  }
  options.strict = chance.OneIn(4) ? 1 : 0;
  options.write_hedge_after_us = chance.LogBetween(500, 1'000'000);
  if (chance.OneIn(8)) options.hint_bytes_max = chance.LogBetween(1, 10'000);
  if (chance.OneIn(4)) {
    options.hint_age_max_us = chance.LogBetween(1'000, 60'000'000);
  }
  options.empty_rows_per_turn = chance.LogBetween(1, 2048);
  if (chance.Half()) {
    options.newborn_patience_us = chance.LogBetween(1'000, 10'000'000);
  }
}

// How long something is kept for an owner that cannot be reached, and how soon
// damage is found.
void DrawRepair(Stream& chance, PlanOptions& options) {
  if (chance.OneIn(4)) {
    options.log_age_max_us = chance.LogBetween(100'000, 60'000'000);
  }
  options.truncate_again_after_us = chance.LogBetween(1'000, 1'000'000);
  options.scrub_rows_per_round = chance.LogBetween(1, 1'000);
}

// In three of four clusters digest leaves are large before long.
void DrawPieces(Stream& chance, PlanOptions& options) {
  if (chance.OneIn(4)) return;
  options.big_leaf_rows = chance.LogBetween(2, 24);
  options.piece_bits = chance.Between(0, 3);
  options.divide_rows_per_round = chance.LogBetween(1, 64);
}

// Two thirds of the larger clusters have real rings.
void DrawRing(Stream& chance, PlanOptions& options) {
  if (options.nodes < 3 || chance.OneIn(3)) return;
  options.ring = 1;
  options.regions = chance.Half() ? 1 : 2;
  options.zones = chance.Between(1, 3);
  options.gossip_period_us = chance.LogBetween(200'000, 5'000'000);
  if (options.regions > 1 && chance.OneIn(3)) {
    options.owners_far = chance.Between(1, 3);
  }
}

// Half of the clusters take in ranges in small pieces, or slowly; some keep so
// little in their logs that new owners, and who was away, need ranges.
void DrawTransfers(Stream& chance, PlanOptions& options) {
  if (chance.OneIn(6)) options.log_bytes_max = chance.LogBetween(200, 50'000);
  if (chance.Half()) return;
  options.range_chunk_bytes = chance.LogBetween(1, 256 << 10);
  options.transfers_at_once = chance.Between(1, 4);
  if (chance.Half()) {
    // The shards share it. Slower ones take longer to look at a set of
    // thousands than a run waits for its nodes to agree.
    options.transfer_bytes_per_second =
        std::max(chance.LogBetween(3'000, 100'000), 10'000 * options.shards);
  }
}

// A ring, of which much moves, and soon; what is written is kept in few logs,
// or short ones.
void DrawMoves(Plan& plan) {
  Stream chance(plan.seed, "moves");
  PlanOptions& options = plan.options;
  options.nodes = chance.Between(3, 6);
  options.owners = chance.Between(1, 3);
  options.ring = 1;
  options.regions = chance.OneIn(4) ? 2 : 1;
  options.owners_far = 0;
  options.zones = 1;
  options.partitions = int64_t{1} << chance.Below(3);
  options.gossip_period_us = chance.LogBetween(100'000, 1'000'000);
  options.detect_us = chance.LogBetween(10'000, 1'000'000);
  options.sync_period_min_us = chance.LogBetween(100'000, 2'000'000);
  options.sync_period_max_us =
      options.sync_period_min_us * chance.Between(1, 4);
  options.duration_us = chance.LogBetween(10'000'000, 60'000'000);
  // Reads make turns, and turns make reads: more of them never ends.
  options.probe_permille = chance.Between(100, 300);
  if (options.regions == 1 && chance.OneIn(3)) options.zones = 2;
  // Ranges take several rounds.
  if (chance.Half()) {
    options.log_bytes_max = chance.LogBetween(100, 2'000);
    options.range_chunk_bytes = chance.LogBetween(1, 2'000);
  }
  // So does dropping what was handed over.
  if (chance.Half()) options.empty_rows_per_turn = chance.LogBetween(1, 8);
}

void DrawWeather(Stream& chance, PlanOptions& options) {
  options.delay_min_us = chance.LogBetween(1, 2'000);
  options.delay_mean_us = chance.LogBetween(10, 50'000);
  options.detect_us = chance.LogBetween(10'000, 10'000'000);
  options.step_us = chance.LogBetween(1, 500);
  options.commit_us = chance.LogBetween(1, 2'000);
  options.fsync_us = chance.LogBetween(1, 20'000);
  options.duration_us = chance.LogBetween(1'000'000, 90'000'000);
}

void DrawRandomFaults(Stream& chance, const std::string& profile,
                      PlanOptions& options) {
  const bool network =
      profile == "swarm" || profile == "damage" || profile == "network";
  const bool clock =
      profile == "swarm" || profile == "damage" || profile == "clock";
  if (network && chance.Half()) {
    options.loss_permille = chance.LogBetween(1, 300);
  }
  if (network && chance.Half()) {
    options.duplicate_permille = chance.LogBetween(1, 500);
  }
  if (network && chance.Half()) {
    options.late_permille = chance.LogBetween(1, 200);
  }
  if (clock && chance.Half()) options.drift_ppm = chance.LogBetween(1, 100'000);
  if (clock && chance.Half()) {
    constexpr int64_t kTenYearsMs = int64_t{10} * 365 * 86'400'000;
    options.offset_ms = chance.LogBetween(1, kTenYearsMs);
  }
}

// In a third of the clusters with a ring some requests leave it to their bucket
// how many must answer, and how durably; what it says changes.
void DrawBucket(Plan& plan) {
  Stream chance(plan.seed, "bucket");
  if (plan.options.ring == 0 || !chance.OneIn(3)) return;
  const int64_t permille = chance.Between(50, 700);
  for (PlanEvent& event : plan.events) {
    const bool unsaid = chance.Permille(permille);
    if (!event.is_fault() && unsaid) event.value += kWayUnsaid;
  }
  for (uint64_t changes = chance.Below(4); changes > 0; --changes) {
    BucketSays says;
    says.read = static_cast<WayLevel>(chance.Below(kWayLevels));
    says.write = static_cast<WayLevel>(chance.Below(kWayLevels));
    says.durability = chance.Between(0, 2);
    says.quorums = chance.Between(0, 2);
    PlanEvent event;
    event.kind = EventKind::kBucket;
    event.at_us = chance.Between(0, plan.options.duration_us);
    event.node = chance.Below32(static_cast<uint32_t>(plan.options.nodes));
    event.value = ValueOf(says);
    plan.events.push_back(std::move(event));
  }
}

void AddRights(Plan& plan, Stream& chance, uint32_t node, int64_t at_us) {
  PlanEvent event;
  event.kind = EventKind::kRights;
  event.at_us = std::min(at_us, plan.options.duration_us);
  event.node = node;
  RightsSay say;
  say.program = chance.Between(0, 1);
  say.give = chance.Half();
  say.rights = chance.Between(1, 63);
  event.value = ValueOf(say);
  plan.events.push_back(std::move(event));
}

// In a quarter of the clusters with a ring operators say who may do what, often
// at two nodes at once, and at a node that has just forgotten what they said.
void DrawRights(Plan& plan) {
  Stream chance(plan.seed, "rights");
  if (plan.options.ring == 0 || !chance.OneIn(4)) return;
  int64_t at_us = 0;
  for (uint64_t changes = 1 + chance.Below(8); changes > 0; --changes) {
    at_us = chance.Half() ? chance.Between(0, plan.options.duration_us)
                          : at_us + chance.LogBetween(1, 1'000'000);
    AddRights(plan, chance,
              chance.Below32(static_cast<uint32_t>(plan.options.nodes)), at_us);
  }
  for (const PlanEvent& loss : std::vector(plan.events)) {
    if (loss.kind != EventKind::kWipe && loss.kind != EventKind::kRestore) {
      continue;
    }
    AddRights(plan, chance, loss.node, chance.Between(0, loss.at_us));
    AddRights(plan, chance, loss.node,
              loss.at_us + loss.for_us + chance.LogBetween(1, 10'000));
  }
}

// All nodes of one region.
std::vector<int64_t> DrawRegion(const Plan& plan, Stream& chance) {
  const std::string region =
      RegionOf(plan, chance.Below32(static_cast<uint32_t>(plan.options.nodes)));
  std::vector<int64_t> core;
  for (int64_t node = 0; node < plan.options.nodes; ++node) {
    if (RegionOf(plan, static_cast<uint32_t>(node)) == region) {
      core.push_back(node);
    }
  }
  return core;
}

std::vector<int64_t> DrawMajority(const Plan& plan, Stream& chance) {
  std::vector<int64_t> others(static_cast<size_t>(plan.options.nodes));
  std::iota(others.begin(), others.end(), 0);
  std::vector<int64_t> core;
  while (core.size() <= others.size()) {
    const auto at = others.begin() +
                    static_cast<std::ptrdiff_t>(chance.Below(others.size()));
    core.push_back(*at);
    others.erase(at);
  }
  return core;
}

// A majority, or a region, that must do without the others for a while: each of
// it asks the rest of it, one request after the other.
void DrawCore(Plan& plan) {
  Stream chance(plan.seed, "core");
  if (plan.options.nodes < 3 || !chance.OneIn(3) || plan.options.votes != 0)
    return;
  // Its owners must not move away from it.
  for (const PlanEvent& event : plan.events) {
    if (event.kind == EventKind::kCommit) return;
  }
  // Who waits to be filled, or mended, refuses reads, and who could fill it may
  // be left out. Where logs are kept nobody is filled.
  const bool logs_are_short =
      plan.options.log_bytes_max < PlanOptions().log_bytes_max ||
      plan.options.log_age_max_us < PlanOptions().log_age_max_us ||
      std::any_of(
          plan.events.begin(), plan.events.end(),
          [](const PlanEvent& event) { return LosesRows(event.kind); });
  if (plan.options.truncate_entries_per_turn > 0 && logs_are_short) return;
  if (std::any_of(plan.events.begin(), plan.events.end(),
                  [](const PlanEvent& event) {
                    return event.kind == EventKind::kDamage;
                  })) {
    return;
  }
  const bool region = plan.options.regions > 1 && chance.Half();
  const std::vector<int64_t> core =
      region ? DrawRegion(plan, chance) : DrawMajority(plan, chance);
  for (const int64_t node : core) plan.options.core |= int64_t{1} << node;
  int64_t at = plan.options.duration_us + CoreSettlesUs(plan.options);
  const uint64_t rounds = 3 + chance.Below(5);
  for (uint64_t i = 0; i < rounds; ++i) {
    const char* const sentences[] = {"set add core c", "counter add core ",
                                     "register write core c"};
    const std::string quorum = absl::StrCat("=", core.size());
    PlanEvent event;
    event.for_us = 10'000'000;
    event.value = chance.OneIn(4) ? kWayFsync : 0;
    if (region) event.value |= WayOf(WayLevel::kLocalQuorum);
    event.at_us = at;
    const int64_t writer = chance.Pick(core);
    event.text = absl::StrCat("n", writer, " ", sentences[chance.Below(3)],
                              i + 1, " w", quorum);
    plan.events.push_back(event);
    event.at_us += chance.Between(1'000'000, 3'000'000);
    event.text =
        absl::StrCat("n", chance.Pick(core), " set read core r", quorum);
    plan.events.push_back(event);
    at = event.at_us + chance.Between(1'000'000, 3'000'000);
  }
}

void DrawFeatures(uint64_t seed, PlanOptions& options) {
  options.redis = Stream(seed, "redis").OneIn(3) ? 1 : 0;
  options.founders = Stream(seed, "founders").OneIn(2) ? 1 : 0;
  options.protocol5 = options.fsync_default = Stream(seed, "0.5").Below32(2);
  options.removals_read = Stream(seed, "removals").OneIn(2) ? 1 : 0;
}

void DrawReplication(uint64_t seed, PlanOptions& options) {
  Stream placement(seed, "placement");
  DrawPlacement(placement, options);
  Stream repair(seed, "repair");
  DrawRepair(repair, options);
  Stream pieces(seed, "pieces");
  DrawPieces(pieces, options);
  Stream ring(seed, "real-ring");
  DrawRing(ring, options);
  Stream transfers(seed, "transfers");
  DrawTransfers(transfers, options);
}

// The server's queues and connections, and the distance between regions.
void DrawTransport(Plan& plan, bool stalls) {
  Stream chance(plan.seed, "transport");
  PlanOptions& options = plan.options;
  if (chance.Half()) options.real_queues = 1;
  if (options.regions > 1 && chance.Half()) {
    options.region_round_trip_us = chance.Between(1 * kMs, 300 * kMs);
    options.gossip_period_us =
        std::max(options.gossip_period_us, 3 * options.region_round_trip_us);
  }
  for (uint64_t n = chance.Below(4);
       stalls && options.real_queues != 0 && n > 0; --n) {
    const uint32_t node = chance.Below32(static_cast<uint32_t>(options.nodes));
    const int64_t at = chance.Between(0, options.duration_us);
    const int64_t lasts = chance.LogBetween(100 * kMs, 20 * kS);
    AddFault(plan, EventKind::kWriteStall, node, 0, at, lasts,
             chance.Between(100, 1000));
  }
}

void DrawAutopilot(Plan& plan) {
  DrawAutopilotOptions(plan);
  DrawEdges(plan, /*fleet=*/false);
  DrawFolding(plan, /*fleet=*/false);
  DrawVotingOptions(plan, /*always=*/true);
  DrawOperations(plan, /*expires=*/false);
  DrawAutopilotFaults(plan);
  DrawTransport(plan, /*stalls=*/true);
  DrawWorkloads(plan);
  std::erase_if(plan.events, [&](const PlanEvent& event) {
    return event.at_us > plan.options.duration_us;
  });
}

void DrawDocumentOptions(Plan& plan) {
  Stream chance(plan.seed, "options");
  PlanOptions& options = plan.options;
  DrawClusterOptions(chance, options);
  DrawWeather(chance, options);
  DrawReplication(plan.seed, options);
  DrawAbridging(plan);
  DrawBackgroundIo(plan);
  DrawFeatures(plan.seed, options);
  DrawRandomFaults(chance, "network", options);
  DrawMoves(plan);
  DrawFolding(plan, /*fleet=*/true);
  options.redis = 1;
  options.buggify = chance.Half() ? 1 : 0;
  options.requests_in_flight_max = PlanOptions().requests_in_flight_max;
  options.duration_us = chance.Between(5 * kS, 12 * kS);
  options.workload_pause_us = chance.Between(20 * kMs, 50 * kMs);
  if (chance.OneIn(3))
    options.journal_bytes_max = chance.LogBetween(1'000, 50'000);
}

// The workload of that name, during folds, hash-tree repair and ring changes.
void DrawDocuments(Plan& plan, const std::string& profile) {
  const bool queries = profile == "queries";
  DrawDocumentOptions(plan);
  if (profile == "schemas") {
    plan.options.schemas = 1;
  } else {
    (queries ? plan.options.queries : plan.options.documents) = 2;
  }
  DrawVotingOptions(plan, /*always=*/queries);
  DrawDocumentFaults(plan);
  DrawTransport(plan, /*stalls=*/true);
  if (profile == "ttls") UseTtlWorkload(plan);
}

void DrawSwarm(Plan& plan, const std::string& profile) {
  const uint64_t seed = plan.seed;
  Stream chance(seed, "options");
  DrawClusterOptions(chance, plan.options);
  plan.options.answers_first = Stream(seed, "answers-first").Half() ? 1 : 0;
  DrawWeather(chance, plan.options);
  DrawReplication(seed, plan.options);
  DrawLies(plan);
  const bool fleet = profile == "fleet";
  DrawEdges(plan, fleet);

  DrawAbridging(plan);
  DrawBackgroundIo(plan);
  DrawFeatures(seed, plan.options);
  const bool calm = chance.OneIn(10) && !fleet;
  // Where every copy may go, or be damaged, nobody knows what still expires.
  const bool may_expire = profile != "loss" && profile != "damage";
  const bool expires =
      profile == "expiry" || (may_expire && Stream(seed, "expires").OneIn(4));
  const bool moving = profile == "moving" || fleet;
  const bool crowds = profile == "crowds";
  const bool corners = profile == "corners";
  const bool all = profile == "expiry" || moving;
  const std::string of = all       ? "swarm"
                         : crowds  ? "network"
                         : corners ? "quiet"
                                   : profile;
  const std::string sort = of == "swarm" && calm ? "quiet" : of;
  if (sort != "quiet") {
    DrawRandomFaults(chance, sort, plan.options);
    plan.options.buggify = chance.Half() ? 1 : 0;
  }
  plan.options.may_lose = sort == "loss" ? 1 : 0;
  if (moving) DrawMoves(plan);
  DrawFolding(plan, fleet);
  if (corners) DrawCornerOptions(plan);
  if (!corners && !crowds && may_expire)
    DrawVotingOptions(plan, /*always=*/false);
  DrawOperations(plan, expires);
  if (corners) {
    DrawCorner(plan);
  } else {
    DrawFaults(plan, fleet ? profile : sort, moving);
  }
  if (crowds && sort == "network") DrawCrowds(plan);
  if (fleet) DrawDivergence(plan);
  if (!crowds && !corners) {
    DrawBucket(plan);
    DrawRights(plan);
    if (sort != "quiet") DrawVotingEvents(plan);
    DrawTransport(plan, sort == "swarm" || sort == "disk");
    if (may_expire) DrawWorkloads(plan);
  }
  // What would come after everything has healed.
  std::erase_if(plan.events, [&](const PlanEvent& event) {
    return event.at_us > plan.options.duration_us;
  });
  if (sort != "quiet" && sort != "loss") DrawCore(plan);
}

}  // namespace

void AddOperation(Plan& plan, uint32_t node, int64_t at_us,
                  const std::string& sentence, int64_t way, int64_t for_us) {
  PlanEvent event;
  event.at_us = at_us;
  event.for_us = for_us;
  event.value = way;
  event.text = absl::StrCat("n", node, " ", sentence);
  plan.events.push_back(std::move(event));
}

void AddFault(Plan& plan, EventKind kind, uint32_t node, uint32_t peer,
              int64_t at_us, int64_t for_us, int64_t value) {
  PlanEvent event;
  event.kind = kind;
  event.value = value;
  event.at_us = at_us;
  event.node = node;
  event.peer = peer;
  event.for_us = for_us;
  plan.events.push_back(std::move(event));
}

const std::vector<std::string>& ProfileNames() {
  static const std::vector<std::string> names = {
      "swarm", "quiet",     "network", "process",   "disk",    "clock",
      "loss",  "damage",    "expiry",  "moving",    "crowds",  "corners",
      "fleet", "autopilot", "leases",  "documents", "queries", "conditions",
      "ttls",  "schemas",   "promises"};
  return names;
}

absl::StatusOr<Plan> DrawPlan(uint64_t seed, const std::string& profile) {
  const auto& names = ProfileNames();
  if (std::find(names.begin(), names.end(), profile) == names.end()) {
    return absl::InvalidArgumentError(absl::StrCat("no profile \"", profile,
                                                   "\"; there are ",
                                                   absl::StrJoin(names, ", ")));
  }
  Plan plan;
  plan.seed = seed;
  if (profile == "conditions") {
    DrawConditions(plan);
  } else if (profile == "promises") {
    DrawPromises(plan);
  } else if (profile == "leases") {
    DrawLeases(plan);
  } else if (profile == "autopilot") {
    DrawAutopilot(plan);
  } else {
    profile == "documents" || profile == "queries" || profile == "ttls" ||
            profile == "schemas"
        ? DrawDocuments(plan, profile)
        : DrawSwarm(plan, profile);
    // A peer's clock seems behind by the delay. The default allows for 2 s.
    PlanOptions& options = plan.options;
    while (options.expiry_agreement_ms * kMs < options.region_round_trip_us) {
      options.expiry_agreement_ms *= 2;
      options.expiry_grace_ms *= 2;
    }
  }
  std::stable_sort(
      plan.events.begin(), plan.events.end(),
      [](const PlanEvent& a, const PlanEvent& b) { return a.at_us < b.at_us; });
  return plan;
}

}  // namespace dovetail::sim
