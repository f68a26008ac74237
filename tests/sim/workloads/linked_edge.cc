#include "tests/sim/workloads/linked_edge.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::sim {

LinkedEdge::LinkedEdge(Driver& world, uint64_t& actors, OnWritten on_written)
    : world_(world), actors_(actors), on_written_(std::move(on_written)) {
  Start();
}

void LinkedEdge::Start() {
  storage_ = disk_.Open().value();
  core_.emplace(static_cast<EdgeHost&>(*this), *storage_, EdgeOptions());
  const auto name_nodes = [this](internal::EdgeSettings settings) {
    const size_t first = world_.random().Below(world_.size());
    settings.nodes.clear();
    for (size_t i = 0; i < world_.size(); ++i)
      settings.nodes.push_back(
          absl::StrCat("node:", 1 + (first + i) % world_.size()));
    return settings;
  };
  DOVETAIL_CHECK(core_->Open(name_nodes).ok());
  core_->Start();
}

void LinkedEdge::Restart() {
  sync_.reset();
  if (world_.random().Below(2) == 0) core_->Stop();
  ++starts_;
  core_.reset();
  storage_.reset();
  Start();
}

void LinkedEdge::SetOnline(bool is_online) {
  if (std::exchange(is_online_, is_online) == is_online) return;
  if (is_online) return core_->Wake();
  ++outages_;
}

absl::Status LinkedEdge::Write(std::vector<crdt::Operation> operations) {
  return core_->Execute(replica::WriteRequest{std::move(operations)}, {})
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

void LinkedEdge::OnProgress() {
  if (sync_) Post([this] { PollSync(); });
}

void LinkedEdge::PollSync() {
  if (!sync_ || !sync_->Poll()) return;
  const absl::Status outcome = sync_->Finish();
  sync_.reset();
  world_.Trace("edge: sync: " + outcome.ToString());
  has_synced_ = outcome.ok();
  const std::vector<uint64_t> left = PendingPlaces();
  if (has_synced_ && !left.empty() &&
      std::ranges::binary_search(pending_before_sync_, left.front()))
    world_.Violate("a sync succeeds, but an earlier write is pending");
}

bool LinkedEdge::Sync() {
  SetOnline(true);
  sync_.reset();
  has_synced_ = false;
  const bool has_ended = world_.RunUntil(
      [this] {
        if (!has_synced_) BeginSync(absl::Seconds(10));
        return has_synced_;
      },
      absl::Minutes(2));
  SetOnline(false);
  return has_ended;
}

// --- The host ---

void LinkedEdge::After(absl::Duration delay, std::function<void()> task) {
  // Time passes between turns, as it does on a device.
  world_.After(delay + absl::Microseconds(50),
               [this, start = starts_, task = std::move(task)] {
                 if (start == starts_) task();
               });
}

void LinkedEdge::Dial(const net::Endpoint& node, absl::Duration /*timeout*/,
                      OnDialed done) {
  After(world_.Between(0, 5), [this, id = size_t{node.port} - 1, done] {
    if (!is_online_ || !world_.runs(id))
      return done(absl::UnavailableError("connection refused"));
    done(std::make_unique<NodeConnection>(
        world_, id, [this, before = outages_] { return outages_ != before; },
        on_written_));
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
