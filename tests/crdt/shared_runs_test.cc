// The events of clients in an event set, at sizes where they take many slots.
// Their twin is the same set with actors of nodes, which is kept another way.
#include <doctest/doctest.h>
#include <malloc.h>

#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include "crdt/dot.h"
#include "crdt/event_set.h"

namespace dovetail::crdt {
namespace {

DotRun As(ActorKind kind, DotRun run) {
  run.actor = MakeActorId(kind, ActorBits(run.actor));
  return run;
}
DotRun OfClient(const DotRun& run) { return As(ActorKind::kSession, run); }

std::vector<DotRun> RunsOf(const EventSet& set) {
  std::vector<DotRun> runs;
  set.ForEachRun([&](const DotRun& run) {
    runs.push_back(As(ActorKind::kNode, run));
    return true;
  });
  return runs;
}

struct Twins {
  EventSet nodes;
  EventSet clients;
};

class Schedule {
 public:
  explicit Schedule(uint64_t seed)
      : random_(seed),
        actors_(uint64_t{1} << Below(11)),
        counters_(8 + 4096 / actors_ * (1 + Below(4))),
        // From the start, from a high bit, and up to the very last counter.
        base_(std::vector<uint64_t>{0, uint64_t{1} << 61,
                                    ~uint64_t{0} - counters_}[Below(3)]) {}

  void Step() {
    Twins& one = sets_[Below(sets_.size())];
    const Twins& other = sets_[Below(sets_.size())];
    const uint64_t what = Below(12);
    if (what < 6) {
      for (uint64_t left = uint64_t{1} << Below(9); left > 0; --left) {
        Change(one, what == 0);
      }
    } else if (what == 6) {
      one = Twins(other);
    } else if (what == 7) {
      one.nodes.UnionWith(other.nodes);
      one.clients.UnionWith(other.clients);
    } else if (what == 8) {
      one = {one.nodes.Minus(other.nodes), one.clients.Minus(other.clients)};
    } else if (what == 9) {
      one = {one.nodes.Intersect(other.nodes),
             one.clients.Intersect(other.clients)};
    } else if (what == 10) {
      one.clients.ShareWith(other.clients);
    } else {
      one.clients = EventSet::Decode(one.clients.Encode()).value();
    }
    for (const Twins& each : sets_) Judge(each, one);
  }

 private:
  uint64_t Below(uint64_t end) { return random_() % end; }
  DotRun AnyRun() {
    const uint64_t first = 1 + Below(counters_);
    const uint64_t most = Below(50) == 0 ? counters_ - first + 1 : 1;
    return {ActorId{Below(actors_)}, base_ + first, 1 + Below(most)};
  }
  void Change(Twins& twins, bool erase) {
    const DotRun run = AnyRun();
    const auto change = erase ? &EventSet::EraseRun : &EventSet::InsertRun;
    (twins.nodes.*change)(run);
    (twins.clients.*change)(OfClient(run));
  }
  void Judge(const Twins& it, const Twins& other) {
    REQUIRE((RunsOf(it.clients) == RunsOf(it.nodes)));
    REQUIRE(it.clients.actor_count() == it.nodes.actor_count());
    REQUIRE(it.clients.interval_count() == it.nodes.interval_count());
    REQUIRE(it.clients.empty() == it.nodes.empty());
    REQUIRE((it.clients == other.clients) == (it.nodes == other.nodes));
    REQUIRE(it.clients.IsSubsetOf(other.clients) ==
            it.nodes.IsSubsetOf(other.nodes));
    const DotRun run = AnyRun();
    const DotRun its = OfClient(run);
    REQUIRE(it.clients.Contains({its.actor, its.first}) ==
            it.nodes.Contains({run.actor, run.first}));
    const auto found = it.clients.RunOf({its.actor, its.first});
    const auto twin = it.nodes.RunOf({run.actor, run.first});
    REQUIRE((twin ? found == OfClient(*twin) : !found));
    REQUIRE(it.clients.ContainsRun(its) == it.nodes.ContainsRun(run));
    REQUIRE(it.clients.IntersectsRun(its) == it.nodes.IntersectsRun(run));
    REQUIRE((RunsOf(it.clients.OfActor(its.actor)) ==
             RunsOf(it.nodes.OfActor(run.actor))));
  }

  std::mt19937_64 random_;
  const uint64_t actors_;
  const uint64_t counters_;
  const uint64_t base_;
  std::vector<Twins> sets_{3};
};

TEST_CASE(
    "Shared runs: they are the same set as unshared ones, in all copies") {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    INFO("seed ", seed);
    Schedule schedule(seed);
    for (int step = 0; step < 150; ++step) schedule.Step();
  }
}

size_t Allocated() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

TEST_CASE("Shared runs: versions of a context take the memory of one") {
  constexpr size_t kWriters = 100'000;
  std::mt19937_64 random(1);
  const auto write = [&random](EventSet& set) {
    set.InsertRun(OfClient({ActorId{random()}, 1, 1 + random() % 100}));
  };
  const size_t before = Allocated();
  EventSet applied;
  for (size_t i = 0; i < kWriters; ++i) write(applied);
  CHECK(Allocated() - before <= 14 * kWriters);
  std::vector<EventSet> versions;
  for (int i = 0; i < 4; ++i) {
    versions.push_back(applied);
    write(applied);
    // As it comes from a peer.
    versions.push_back(EventSet::Decode(applied.Encode()).value());
    write(versions.back());
    versions.back().ShareWith(applied);
  }
  CHECK(Allocated() - before <= 20 * kWriters);
  CHECK(versions.back().Minus(versions.front()).interval_count() == 5);
}

}  // namespace
}  // namespace dovetail::crdt
