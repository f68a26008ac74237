// One fault that does not end, and clients that never rest. Random runs allow
// errors while a fault lasts; here there must be none after some seconds.
#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/homes/story.h"

namespace dovetail::homes {
namespace {

struct LastingFault {
  const char* name;
  void (*begin)(World&, size_t victim);
  bool victim_serves = true;
};

void Restart(World& world, size_t node) {
  world.Kill(node, /*power=*/false);
  world.Start(node);
}

constexpr auto kLastingFaults = std::to_array<LastingFault>({
    {"dies", [](World& w, size_t v) { w.Kill(v, /*power=*/true); }, false},
    {"hangs", [](World& w, size_t v) { w.Freeze(v); }, false},
    {"restarts", Restart},
    {"all restart",
     [](World& w, size_t) {
       for (size_t node = 0; node < w.size(); ++node) Restart(w, node);
     }},
    {"restarts on a full disk",
     [](World& w, size_t v) {
       Restart(w, v);
       w.disk(v).SetFull(true);
     },
     false},
    {"loses an owner", [](World& w, size_t v) { w.Break(v, (v + 1) % 3); }},
    {"loses another node", [](World& w, size_t v) { w.Break(v, 3); }},
    {"is cut off",
     [](World& w, size_t v) {
       for (size_t i = 1; i < w.size(); ++i) w.Break(v, (v + i) % w.size());
     },
     false},
    {"is no owner any more",
     [](World& w, size_t v) { w.ChangeRing({{3, (v + 1) % 3, (v + 2) % 3}}); }},
});

// Empty if there is none.
std::string LateError(const LastingFault& fault, uint64_t seed) {
  World world({.seed = seed,
               .nodes = 4,
               .owners = {{0, 1, 2}},
               .strict = seed % 2 == 0});
  const size_t victim = seed % 3;
  std::string error;
  int unanswered = 0;
  const auto load = [&](absl::Duration time, bool judged) {
    for (const auto end = world.now() + time; world.now() < end;) {
      world.RunFor(world.Between(0, 20));
      const size_t node = world.random().Below(world.size());
      if (!world.runs(node)) continue;
      const bool counts = judged && (node != victim || fault.victim_serves);
      if (counts) ++unanswered;
      world.Send(node, Story::Batch("incr n"),
                 [&, counts, node](const auto& answers) {
                   if (counts) --unanswered;
                   if (!counts || answers->at(0).ok()) return;
                   error = absl::StrCat("at ", node, ": ",
                                        answers->at(0).status().message());
                 });
    }
  };
  load(absl::Seconds(4), /*judged=*/false);
  fault.begin(world, victim);
  load(absl::Seconds(5), /*judged=*/false);
  load(absl::Seconds(3), /*judged=*/true);
  load(absl::Seconds(3), /*judged=*/false);
  return unanswered > 0 ? absl::StrCat(unanswered, " have no answer") : error;
}

TEST_CASE("Redis: a busy partition is served while one fault lasts" *
          doctest::test_suite("full")) {
  for (const LastingFault& fault : kLastingFaults) {
    for (uint64_t seed = 1; seed <= 6; ++seed) {
      CHECK_MESSAGE(LateError(fault, seed) == "", std::string(fault.name),
                    ", seed ", seed);
    }
  }
}

}  // namespace
}  // namespace dovetail::homes
