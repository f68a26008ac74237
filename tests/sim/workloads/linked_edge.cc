#include "tests/sim/workloads/linked_edge.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "tests/sim/world/voting_operator.h"

namespace dovetail::sim {
namespace {

bool IsRefusedOnlyForLostEvents(replica::PendingLog& log) {
  uint64_t count = 0;
  const auto look = [&count](replica::LoggedWrite&& logged) {
    count += absl::StrContains(logged.write.refusal.message(),
                               "superseded_dots_max");
    return true;
  };
  DOVETAIL_CHECK(log.Scan(0, look).ok());
  return count > 0 && count == log.counts().refused;
}

}  // namespace

LinkedEdge::LinkedEdge(Driver& world, uint64_t& actors,
                       LinkedEdgeOptions options)
    : world_(world), actors_(actors), options_(std::move(options)) {
  Start();
}

void LinkedEdge::Start() {
  const auto name_nodes = [this](internal::EdgeSettings settings) {
    const size_t first = world_.random().Below(world_.size());
    settings.nodes.clear();
    for (size_t i = 0; i < world_.size(); ++i)
      settings.nodes.push_back(
          absl::StrCat("node:", 1 + (first + i) % world_.size()));
    return settings;
  };
  storage_.emplace(disk_);
  absl::Status opened;
  do {  // a simulated disk is full for one commit
    core_.emplace(static_cast<EdgeHost&>(*this), *storage_, options_.edge);
    opened =
        core_->Open(name_nodes, options_.download, options_.narrow_entries_max);
  } while (absl::IsResourceExhausted(opened));
  DOVETAIL_CHECK(opened.ok());
  core_->Start();
}

void LinkedEdge::Stop(bool cleanly) {
  sync_.reset();
  if (cleanly) core_->Stop();
  ++starts_;
  core_.reset();
  storage_.reset();
}

void LinkedEdge::Restart() {
  Stop(/*cleanly=*/world_.random().Below(2) == 0);
  Start();
}

void LinkedEdge::SetOnline(bool is_online) {
  if (std::exchange(is_online_, is_online) == is_online) return;
  if (is_online) return core_->Wake();
  ++outages_;
}

absl::Status LinkedEdge::Write(std::vector<crdt::Operation> operations,
                               const CallOptions& call) {
  return core_->Execute(replica::WriteRequest{std::move(operations)}, call)
      .status();
}

// --- Syncs ---

std::vector<uint64_t> LinkedEdge::PendingPlaces() {
  std::vector<uint64_t> places;
  const auto note = [&places](replica::LoggedWrite&& logged) {
    if (logged.write.state != replica::PendingWrite::State::kLastWord)
      places.push_back(logged.place);
    return true;
  };
  DOVETAIL_CHECK(mirror().pending().Scan(0, note).ok());
  return places;
}

void LinkedEdge::BeginSync(absl::Duration timeout) {
  if (sync_) return;
  pending_before_sync_ = PendingPlaces();
  sync_.emplace(*core_, timeout, internal::SyncWait::Timeout::kTotal);
  PollSync();
  After(timeout, [this] { PollSync(); });
}

void LinkedEdge::OnChanged(const crdt::ObjectId& object) {
  if (changed_in_step_) changed_in_step_->insert(object);
}

void LinkedEdge::OnProgress() {
  if (const auto changed = std::exchange(changed_in_step_, std::nullopt))
    options_.on_step(*changed);
  if (sync_) Post([this] { PollSync(); });
}

void LinkedEdge::PollSync() {
  if (!sync_ || !sync_->Poll()) return;
  last_sync_ = sync_->Finish();
  sync_.reset();
  world_.Trace("edge: sync: " + last_sync_.ToString());
  const std::vector<uint64_t> left = PendingPlaces();
  if (last_sync_.ok() && !left.empty() &&
      std::ranges::binary_search(pending_before_sync_, left.front()))
    world_.Violate("a sync succeeds, but an earlier write is pending");
}

bool LinkedEdge::RunUntilSynced() {
  sync_.reset();
  last_sync_ = absl::UnknownError("no sync has ended");
  return world_.RunUntil(
      [this] {
        if (!last_sync_.ok()) BeginSync(absl::Seconds(10));
        return last_sync_.ok();
      },
      absl::Minutes(2));
}

bool LinkedEdge::Sync() {
  SetOnline(true);
  bool has_synced = RunUntilSynced();
  if (!has_synced &&
      absl::StrContains(last_sync_.message(), "were taken out")) {
    VotingOperator(world_).RemoveOutNodes();
    has_synced = RunUntilSynced();
  }
  History& history = world_.sim().history();
  // Do what the refusal advises, if the cluster can indeed have lost events.
  if (!has_synced && IsRefusedOnlyForLostEvents(mirror().pending()) &&
      history.MayHaveLostEvents()) {
    DOVETAIL_MARK("edge: discards a write that waits for lost events");
    history.OnEdgeDiscard();
    has_synced = core_->Discard(std::nullopt).ok() && RunUntilSynced();
  }
  SetOnline(false);
  return has_synced;
}

// --- The host ---

void LinkedEdge::After(absl::Duration delay, std::function<void()> task) {
  // Time passes between turns, as it does on a device.
  world_.After(delay + absl::Microseconds(50), [this, start = starts_,
                                                task = std::move(task)] {
    if (start != starts_) return;
    if (options_.before_task != nullptr) options_.before_task();
    if (options_.on_step != nullptr && downloader().NextWork() <= world_.now())
      changed_in_step_.emplace();
    task();
    changed_in_step_.reset();
  });
}

void LinkedEdge::Dial(const net::Endpoint& node, absl::Duration /*timeout*/,
                      OnDialed done) {
  After(world_.Between(0, 5), [this, id = size_t{node.port} - 1, done] {
    if (!is_online_ || !world_.runs(id))
      return done(absl::UnavailableError("connection refused"));
    done(std::make_unique<NodeConnection>(
        world_, id, [this, before = outages_] { return outages_ != before; },
        options_.uploads));
  });
}

replica::EdgeWriter LinkedEdge::DrawWriter(const net::IdentityName& /*who*/) {
  const uint64_t bits = ++actors_ * 0x9E3779B97F4A7C15u;
  return {crdt::MakeActorId(crdt::ActorKind::kSession, bits),
          absl::StrCat("secret ", actors_)};
}

uint32_t LinkedEdge::DrawSeed() {
  return static_cast<uint32_t>(world_.random().Next());
}

}  // namespace dovetail::sim
