#include "tests/homes/faults.h"

#include <numeric>
#include <vector>

namespace dovetail::homes {
namespace {

constexpr size_t kFaults = 6;

Owners DrawOwners(replica::SplitMix& random, size_t nodes) {
  Owners owners(2, std::vector<size_t>(nodes));
  for (std::vector<size_t>& row : owners) {
    std::iota(row.begin(), row.end(), 0);
    random.DrawToFront(row, nodes);
    row.resize(3);
  }
  return owners;
}

}  // namespace

World::Setup DrawSetup(uint64_t seed, Kind kind) {
  replica::SplitMix random(~seed);
  World::Setup setup;
  setup.seed = seed;
  setup.nodes = 3 + random.Below(4);
  setup.owners = DrawOwners(random, setup.nodes);
  setup.strict = kind == Kind::kStrict;
  setup.mishaps = random.Below(3) == 0 ? 0 : random.Below(60);
  if (random.Below(2) == 0) setup.home_back_after = absl::Seconds(1);
  return setup;
}

// Mostly one that is a home, or soon will be.
size_t Faults::DrawVictim() {
  return world_.owners()[Below(2)][Below(2) * Below(3)];
}

Faults::Undo Faults::Die(size_t node) {
  if (!world_.runs(node)) return [] {};
  if (Below(2) == 0) {  // in the middle of much that only some have heard
    world_.Fade(node);
    for (size_t i = 0; i < 30; ++i) {
      send_one_();
      world_.RunFor(world_.Between(0, 2));
    }
  }
  world_.Kill(node, (kind_ == Kind::kSloppy || node == frail_) && Below(3) > 0);
  return [this, node] { world_.Start(node); };
}

// From so many of the others.
Faults::Undo Faults::Cut(size_t node, size_t peers, bool both_ways) {
  std::vector<std::pair<size_t, size_t>> links;
  const size_t first = Below(world_.size() - 1);
  const bool outwards = Below(2) == 0;
  for (size_t i = 0; i < peers; ++i) {
    const size_t peer =
        (node + 1 + (first + i) % (world_.size() - 1)) % world_.size();
    if (outwards || both_ways) links.emplace_back(node, peer);
    if (!outwards || both_ways) links.emplace_back(peer, node);
  }
  for (const auto& [from, to] : links) world_.Break(from, to);
  return [this, links] {
    for (const auto& [from, to] : links) world_.Mend(from, to);
  };
}

// For one commit, or for a while.
Faults::Undo Faults::Fill(size_t node) {
  const size_t nth = 1 + Below(8);
  if (nth <= 5) {
    world_.disk(node).FailCommit(
        nth, absl::ResourceExhaustedError("the disk is full"));
    return [] {};
  }
  world_.disk(node).SetFull(true);
  return [this, node] { world_.disk(node).SetFull(false); };
}

Faults::Undo Faults::BeginFault() {
  const size_t node = DrawVictim();
  switch (Below(kind_ == Kind::kSloppy ? 7 : 10)) {
    case 0:
    case 1:
      return Die(node);
    case 2:
      world_.Pause(node);
      return [this, node] { world_.Resume(node); };
    case 3:
      return Cut(node, 1, Below(2) == 0);
    case 4:
      return Fill(node);
    case 5:
      world_.Starve(node, true);
      return [this, node] { world_.Starve(node, false); };
    case 6:
      if (world_.moves()) return [] {};
      world_.ChangeRing(DrawOwners(world_.random(), world_.size()));
      for (size_t i = 0; i < 100; ++i) {
        world_.After(world_.Between(0, 1'500), [this] { send_one_(); });
      }
      return [] {};
    case 7:
      return Die(frail_);
    default:
      return Cut(node, world_.size() - 1, Below(2) == 0);
  }
}

void Faults::ExpectHomes() {
  if (world_.homeless_at() < world_.now() - absl::Milliseconds(500)) return;
  finding_ = "a partition has no home, though all is well, at " +
             absl::FormatDuration(world_.homeless_at());
}

void Faults::Play() {
  const bool alone = kind_ == Kind::kSloppy;
  if (alone) ExpectHomes();
  for (size_t i = 0; i < (alone ? kFaults / 2 : kFaults * 2); ++i) {
    const absl::Duration lasts = world_.Between(0, Below(3) == 0 ? 300 : 3'500);
    world_.After(lasts, BeginFault());
    world_.RunFor(alone ? lasts + kRecovery : world_.Between(0, 2'500));
    if (alone) ExpectHomes();
  }
  world_.RunFor(absl::Seconds(4));
  world_.EndMishaps();
}

}  // namespace dovetail::homes
