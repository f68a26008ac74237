// The laws of the type json, over random histories of three replicas.
#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/json/collect.h"
#include "crdt/json/mutators.h"
#include "tests/crdt/json_orders.h"
#include "tests/crdt/json_world.h"
#include "tests/crdt/property.h"

namespace dovetail::crdt::model {
namespace {

// `history` returns "" or what is wrong.
void CheckHistories(const std::string& name, int runs,
                    std::string (*history)(JsonWorld&, const DrawBelow&)) {
  const PropertyPlan plan = PlanProperty(name, runs);
  std::mt19937_64 random(plan.seed);
  const DrawBelow below = [&random](size_t count) { return random() % count; };
  for (int run = 0; run < plan.runs; ++run) {
    JsonWorld world(below);
    const std::string wrong = history(world, below);
    if (!wrong.empty()) PrintReplayAtExit(name, plan);
    REQUIRE_MESSAGE(wrong.empty(), wrong);
  }
}
#define DOVETAIL_JSON_LAW(sentence, runs, history)    \
  TEST_CASE("json: " sentence) {                      \
    CheckHistories("json: " sentence, runs, history); \
  }

std::string CheckConverged(JsonWorld& world) {
  world.DeliverAll();
  if (world.at(0) != world.at(1) || world.at(0) != world.at(2))
    return "diverged";
  Leaf leaf = world.at(0).leaf;
  return DropUnreachable(leaf).empty() ? world.CheckAgainstModel()
                                       : "entries are left over";
}

std::string RandomEdits(JsonWorld& world, const DrawBelow& below) {
  for (int step = 0; step < 60; ++step) {
    std::string wrong;
    if (below(5) < 2) {
      wrong = world.EditAtRandom(below(JsonWorld::kReplicas));
    } else {
      world.Communicate();
    }
    if (step % 4 == 0) wrong += world.CheckAgainstModel() + world.CheckLaws();
    if (!wrong.empty()) return wrong;
  }
  return CheckConverged(world);
}
DOVETAIL_JSON_LAW("edits, reads and the join are those of the model", 200,
                  RandomEdits)

std::string OrderEdits(JsonWorld& world, const DrawBelow& below) {
  OrderLedger ledger(below(2) == 0);
  std::vector<JsonReplica> drafts;
  for (int step = 0; step < 80; ++step) {
    const size_t replica = below(JsonWorld::kReplicas);
    if (below(2) == 0) {
      world.Communicate();
    } else {
      drafts.push_back(world.at(replica));
      const bool is_stale = below(3) == 0;
      const JsonReplica& seen =
          drafts[is_stale ? below(drafts.size()) : drafts.size() - 1];
      OrderLedger::Edit edit = ledger.Draw(seen.Read(), below);
      if (is_stale) edit.operation.observed = seen.Token();
      if (world.Mutate(replica, {edit.operation}).ok()) ledger.OnDone(edit);
    }
    for (size_t i = 0; i < JsonWorld::kReplicas; ++i) {
      if (std::string wrong = ledger.CheckWhole(world.at(i).Read());
          !wrong.empty())
        return wrong;
    }
  }
  const std::string wrong = CheckConverged(world);
  return wrong + ledger.CheckWhole(world.at(0).Read()) +
         ledger.CheckComplete(world.at(0).Read());
}
DOVETAIL_JSON_LAW("no fragment or duplicate ever shows and nothing is lost",
                  500, OrderEdits)

std::string SavedPair(JsonWorld& world, const DrawBelow& below) {
  const std::string a = DrawDocument(below).dump();
  const std::string b = DrawDocument(below).dump();
  Operation save;
  save.object = JsonWorld::kObject;
  save.verb = Verb::kPatch;
  save.value = absl::StrCat(R"([{"op":"save","value":)", b, "}]");
  save.positions.writer = 9;
  absl::Status status = world.Write(0, a);
  status.Update(
      ResolveOperation(save, world.at(0).leaf, [](Dot) { return false; }));
  status.Update(world.Mutate(1, {save}));  // where `a` has not arrived
  world.DeliverAll();
  return status.ok() && world.at(2).Read() == b
             ? ""
             : absl::StrCat(a, " saved as ", b, " is ", world.at(2).Read());
}
DOVETAIL_JSON_LAW("a save of any document over any other is read back", 3000,
                  SavedPair)

// Each writer inserts next to one of its own, in any direction.
std::string ConcurrentRuns(JsonWorld& world, const DrawBelow& below) {
  const size_t size = below(3);
  const size_t gap = below(size + 1);
  world
      .Write(0, absl::StrCat("{\"l\":[",
                             absl::StrJoin(std::vector(size, 9), ","), "]}"))
      .IgnoreError();
  world.DeliverAll();
  for (size_t count = 0; count < 5; ++count) {
    for (size_t writer = 0; writer < JsonWorld::kReplicas; ++writer) {
      const absl::Status status =
          world.Patch(writer, absl::StrCat(R"([{"op":"insert","value":)",
                                           writer, R"(,"path":"/l/)",
                                           gap + below(count + 1), "\"}]"));
      if (!status.ok()) return status.ToString();
    }
  }
  world.DeliverAll();
  const std::string text = world.at(0).Read();
  for (const char* const run : {"0,0,0,0,0", "1,1,1,1,1", "2,2,2,2,2"}) {
    if (text.find(run) == std::string::npos) return "interleaved: " + text;
  }
  return "";
}
DOVETAIL_JSON_LAW("concurrent runs of inserts do not interleave", 500,
                  ConcurrentRuns)

}  // namespace
}  // namespace dovetail::crdt::model
