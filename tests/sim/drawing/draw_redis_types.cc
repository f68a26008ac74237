#include "tests/sim/drawing/draw_redis_types.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::sim {
namespace {

constexpr uint64_t kRivalStories = 8;

VerbAndArguments DrawForString(int64_t number, Stream& chance) {
  if (chance.OneIn(8)) return {"clear", ""};
  if (chance.Half()) {
    // A word refuses additions, and hides those that were made apart.
    return {"write", absl::StrCat(chance.OneIn(6) ? "v" : "", 100 * number)};
  }
  const int64_t amount = chance.Between(1, 9);
  return {"add", absl::StrCat(chance.OneIn(3) ? -amount : amount)};
}

VerbAndArguments DrawForMember(const std::string& member, Stream& chance) {
  static const std::vector<std::string> bounds = {"", "", "", ">", "<"};
  static const std::vector<std::string> amounts = {"1", "3", "0.25", "-0.5"};
  if (chance.OneIn(4)) return {"remove", member};
  if (chance.Half()) {
    return {"incr", absl::StrCat(member, " ", chance.Pick(amounts))};
  }
  const std::string bound = chance.Pick(bounds);
  return {"add", absl::StrCat(member, " ", bound, chance.Between(-9, 9))};
}

}  // namespace

VerbAndArguments DrawForRedisType(const std::string& type, uint32_t members,
                                  int64_t number, Stream& chance) {
  if (type == "string") return DrawForString(number, chance);
  if (type == "hll") {
    std::string elements = absl::StrCat("e", chance.Below(members));
    for (uint64_t more = chance.OneIn(4) ? chance.Below(20) : 0; more > 0;
         --more) {
      absl::StrAppend(&elements, " e", chance.Below(members));
    }
    return {"add", elements};
  }
  if (chance.OneIn(12)) return {"clear", ""};
  // Often the same, so that writers meet.
  const uint64_t member = chance.Below(chance.Half() ? 1 : members);
  if (type == "zset") return DrawForMember(absl::StrCat("m", member), chance);
  DOVETAIL_CHECK(type == "list");
  if (chance.OneIn(3)) return {"take", absl::StrCat(member)};
  return {"put", absl::StrCat(member, " v", number)};
}

std::string DrawUntil(int64_t at_us, int64_t lives_ms_max, Stream& chance) {
  if (chance.OneIn(3)) return "";
  const int64_t lives_ms = chance.LogBetween(20, lives_ms_max);
  return absl::StrCat(" until=", kEpochMs + at_us / 1000 + lives_ms);
}

void DrawRivals(Plan& plan, bool expires) {
  const auto nodes = static_cast<uint64_t>(plan.options.nodes);
  for (uint64_t story = 0; story < kRivalStories; ++story) {
    Stream chance(plan.seed, "rivals", story);
    const std::string type = kRedisTypes[chance.Below(4)];
    const uint64_t first = chance.Below(nodes);
    PlanEvent event;
    event.kind = EventKind::kOperation;
    event.for_us = 2'000'000;
    event.at_us = chance.Between(0, plan.options.duration_us * 9 / 10);
    for (uint64_t i = 0; i < 3; ++i) {
      const auto number = static_cast<int64_t>(1'000 + 3 * story + i);
      auto [verb, arguments] = DrawForRedisType(type, 1, number, chance);
      if (expires && type == "string" && verb == "write") {
        absl::StrAppend(&arguments, DrawUntil(event.at_us, 60'000, chance));
      }
      event.at_us += chance.Between(1, 100);
      event.text = absl::StrCat("n", (first + i) % nodes, " ", type, " ", verb,
                                " rivals ", arguments, " w=1");
      plan.events.push_back(event);
    }
  }
}

}  // namespace dovetail::sim
