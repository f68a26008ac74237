// What two concurrent saves make of one document.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/json/read.h"
#include "tests/crdt/json_world.h"
#include "tests/crdt/property.h"

namespace dovetail::crdt::model {
namespace {

using nlohmann::json;

json SaveOf(const json& edited) {
  return json::array({{{"op", "save"}, {"value", edited}}});
}

// `history` is written, and its later versions are saved one after the other.
// Replicas 0 and 1 then each save a draft, without identities of elements.
JsonWorld AfterSaves(const std::vector<json>& history, const json& first,
                     const json& second, const DrawBelow& below) {
  JsonWorld world(below);
  absl::Status status = world.Write(0, history.front().dump());
  for (size_t i = 1; i < history.size(); ++i) {
    world.DeliverAll();
    status.Update(world.Patch(below(3), SaveOf(history[i]).dump()));
  }
  world.DeliverAll();
  status.Update(world.Patch(0, SaveOf(first).dump()));
  status.Update(world.Patch(1, SaveOf(second).dump()));
  REQUIRE_MESSAGE(status.ok(), status.ToString());
  world.DeliverAll();
  return world;
}

// A document, two drafts that change different places, and their merge.
struct DraftPair {
  json base = json::object();
  json drafts[2] = {json::object(), json::object()};
  json merged = json::object();
};

class PairGenerator {
 public:
  explicit PairGenerator(const DrawBelow& below) : below_(below) {}

  // Repeated values, and assignments of new values or of the repeated ones.
  DraftPair Assignments(int depth) {
    DraftPair pair{
        json::array(), {json::array(), json::array()}, json::array()};
    const bool reuses = depth == 0 && below_(2) == 0;
    for (size_t left = 1 + below_(8); left > 0; --left) {
      const uint32_t kind = depth > 0 || reuses ? 0 : below_(6);
      if (kind > 3) {
        const DraftPair inner = kind == 4 ? Assignments(depth + 1) : Record();
        Append(pair, inner);
        continue;
      }
      const json old = below_(3);
      const json value = reuses ? json(below_(3)) : Fresh();
      const uint32_t who = below_(3);
      Append(pair, {old,
                    {who == 0 ? value : old, who == 1 ? value : old},
                    who == 2 ? old : value});
    }
    return pair;
  }

  // Distinct values. Runs of inserts, removals and assignments belong to one
  // draft each, and an unchanged element separates them.
  DraftPair Splices() {
    DraftPair pair{
        json::array(), {json::array(), json::array()}, json::array()};
    for (size_t runs = 1 + below_(4); runs > 0; --runs) {
      const uint32_t who = below_(2);
      for (size_t left = below_(3); left > 0; --left) {
        pair.base.push_back(Fresh());
        pair.drafts[1 - who].push_back(pair.base.back());
      }
      for (size_t left = below_(3); left > 0; --left) {
        pair.merged.push_back(Fresh());
        pair.drafts[who].push_back(pair.merged.back());
      }
      if (runs == 1 && below_(2) == 0) break;
      const json kept = Fresh();
      Append(pair, {kept, {kept, kept}, kept});
    }
    return pair;
  }

  // Of any type.
  json Fresh() {
    const int n = ++serial_;
    return json::array(
        {n, absl::StrCat(n), json::array({n}), json{{"n", n}}})[below_(4)];
  }

 private:
  static void Append(DraftPair& pair, const DraftPair& element) {
    pair.base.push_back(element.base);
    pair.merged.push_back(element.merged);
    for (const int i : {0, 1}) pair.drafts[i].push_back(element.drafts[i]);
  }

  DraftPair Record() {
    const int id = ++serial_;
    const DraftPair list = below_(2) == 0 ? Assignments(1) : Splices();
    const auto record = [id](const json& its) {
      return json{{"id", id}, {"list", its}};
    };
    return {record(list.base),
            {record(list.drafts[0]), record(list.drafts[1])},
            record(list.merged)};
  }

  const DrawBelow& below_;
  int serial_ = 100;
};

json InDocument(const json& list) { return {{"l", list}}; }

// The positions of its elements then come from inserts, moves and assignments.
std::vector<json> HistoryOf(const json& list, const DrawBelow& below) {
  std::vector<json> history(1 + below(3), InDocument(list));
  for (size_t i = 0; i + 1 < history.size(); ++i) {
    json& earlier = history[i]["l"];
    for (json& element : earlier) {
      if (below(3) == 0) element = below(3);
    }
    if (!earlier.empty() && below(2) == 0) earlier.erase(below(earlier.size()));
  }
  return history;
}

void CheckPairs(const std::string& name, int runs,
                std::string (*check)(const DrawBelow&)) {
  const PropertyPlan plan = PlanProperty(name, runs);
  std::mt19937_64 random(plan.seed);
  const DrawBelow below = [&random](size_t count) { return random() % count; };
  for (int run = 0; run < plan.runs; ++run) {
    const std::string wrong = check(below);
    if (!wrong.empty()) PrintReplayAtExit(name, plan);
    REQUIRE_MESSAGE(wrong.empty(), wrong);
  }
}

std::string Describe(const json& base, const json (&drafts)[2],
                     const json& found) {
  return absl::StrCat(base.dump(), " saved as ", drafts[0].dump(), " and ",
                      drafts[1].dump(), " gives ", found.dump());
}

std::string ChangesOfDifferentPlaces(const DrawBelow& below) {
  PairGenerator generator(below);
  const DraftPair pair =
      below(3) == 0 ? generator.Splices() : generator.Assignments(0);
  const JsonWorld world =
      AfterSaves(HistoryOf(pair.base, below), InDocument(pair.drafts[0]),
                 InDocument(pair.drafts[1]), below);
  const json found = json::parse(world.at(2).Read())["l"];
  if (found == pair.merged && ReadConflicts(world.at(2).leaf)->empty())
    return "";
  return Describe(pair.base, pair.drafts, found);
}

TEST_CASE("json: two saves of different places keep both and nothing else" *
          doctest::test_suite("full")) {
  CheckPairs("json: two saves of different places keep both and nothing else",
             20'000, ChangesOfDifferentPlaces);
}

// Equal elements cannot be told apart, so both drafts may remove the same one.
std::string SplicesAmongEqualValues(const DrawBelow& below) {
  json base = json::array();
  for (size_t left = 1 + below(8); left > 0; --left) base.push_back(below(2));
  json drafts[2] = {base, base};
  std::map<json, ptrdiff_t> removed[2];
  std::vector<json> inserted;
  for (const int who : {0, 1}) {
    json& draft = drafts[who];
    const bool inserts = below(2) == 0;
    for (size_t left = 1 + below(3); left > 0 && !draft.empty(); --left) {
      const auto at = draft.begin() + below(draft.size() + (inserts ? 1 : 0));
      if (inserts) {
        draft.insert(at, inserted.emplace_back(10 + inserted.size()));
      } else {
        ++removed[who][*at];
        draft.erase(at);
      }
    }
  }
  const json found =
      json::parse(AfterSaves(HistoryOf(base, below), InDocument(drafts[0]),
                             InDocument(drafts[1]), below)
                      .at(2)
                      .Read())["l"];
  bool is_right = std::ranges::all_of(inserted, [&](const json& value) {
    return std::count(found.begin(), found.end(), value) == 1;
  });
  for (const json& value : json::array({0, 1})) {
    const ptrdiff_t gone = std::count(base.begin(), base.end(), value) -
                           std::count(found.begin(), found.end(), value);
    is_right &= gone >= std::max(removed[0][value], removed[1][value]) &&
                gone <= removed[0][value] + removed[1][value];
  }
  return is_right ? "" : Describe(base, drafts, found);
}

TEST_CASE("json: saves that insert and remove among equal values all count") {
  CheckPairs("json: saves that insert and remove among equal values all count",
             5'000, SplicesAmongEqualValues);
}

TEST_CASE("json: two saves of one element merge as the manual says") {
  struct Case {
    const char *base, *earlier, *later, *result;
    size_t conflicts;
  };
  for (const Case& one : std::vector<Case>{
           {"[0,0,0]", "[5,0,5]", "[0,7,0]", "[5,7,5]", 0},
           {"[0,0,0]", "[5,0,5,1]", "[0,7,0]", "[5,7,5,1]", 0},
           {"[1,2]", "[8,2]", "[9,2]", "[9,2]", 1},
           {"[1,2]", "[8,2]", "[8,2]", "[8,2]", 0},
           {"[1,2]", R"(["a",2])", "[null,2]", "[null,2]", 1},
           {"[[1,2],3]", "[[4,5],3]", "[[6,7],3]", "[[6,7],3]", 1},
           {"[null]", R"([{"a":1}])", R"([{"b":2}])", R"([{"b":2}])", 1},
           {"[[0,0]]", "[[1,0]]", "[[0,2]]", "[[1,2]]", 0},
           // The new value may as well be an insert, so it stays.
           {"[1,2]", "[8,2]", "[2]", "[8,2]", 0},
           {R"([{"a":1}])", R"([{"b":2}])", R"([{"c":3}])",
            R"([{"b":2},{"c":3}])", 0},
           {"[1,2,3]", "[2,3,4]", "[2,3,5]", "[2,3,4,5]", 0},
           // A number that equals its neighbour's old value has not moved.
           {"[3,5,0]", "[5,7,0]", "[5,7,0]", "[5,7,0]", 0},
           {"[3,5,0]", "[5,7,0]", "[3,9,0]", "[5,9,0]", 1},
           {"[3,5,0]", "[5,7,0]", "[4,5,0]", "[4,7,0]", 1},
           {"[3,5,0]", "[7,3,0]", "[7,3,0]", "[7,3,0]", 0},
           {"[1,null]", "[null,2]", "[null,2]", "[null,2]", 0},
           {R"(["a","b"])", R"(["b","c"])", R"(["a"])", R"(["c"])", 0},
           {"[1,2,3]", "[3,2,1]", "[2,3]", "[3,2]", 0},
           {"[1,2,3]", "[2,1,3]", "[1,2]", "[2,1]", 0}}) {
    CAPTURE(std::string(one.later));
    const JsonWorld world = AfterSaves({InDocument(json::parse(one.base))},
                                       InDocument(json::parse(one.earlier)),
                                       InDocument(json::parse(one.later)),
                                       [](size_t) { return 0; });
    CHECK(json::parse(world.at(2).Read())["l"].dump() == one.result);
    CHECK(ReadConflicts(world.at(2).leaf)->size() == one.conflicts);
  }
}

TEST_CASE("json: positions stay short under saves that keep the length") {
  std::mt19937_64 random(1);
  const DrawBelow below = [&random](size_t count) { return random() % count; };
  for (const int way : {0, 1, 2}) {
    JsonWorld world(below);
    json list = json::array({0, 1, 2, 3, 4, 5, 6, 7});
    REQUIRE(world.Write(0, InDocument(list).dump()).ok());
    for (int n = 8; n < 300; ++n) {
      const size_t from = way == 0 ? 3 : way == 1 ? 1 : below(8);
      const size_t to = way == 0 ? 3 : way == 1 ? 6 : below(8);
      const json value = way == 0   ? json{{"n", n}}
                         : way == 1 ? json(n)
                                    : list[from];
      list.erase(from);
      list.insert(list.begin() + static_cast<ptrdiff_t>(to), value);
      REQUIRE(world.Patch(below(3), SaveOf(InDocument(list)).dump()).ok());
      world.DeliverAll();
    }
    CHECK(json::parse(world.at(0).Read()) == InDocument(list));
    for (const Leaf::Entry& entry : world.at(0).leaf.entries())
      CHECK(JsonOf(entry).name().size() + JsonOf(entry).value().size() <= 128);
  }
}

}  // namespace
}  // namespace dovetail::crdt::model
