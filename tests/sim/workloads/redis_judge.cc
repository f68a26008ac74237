#include "tests/sim/workloads/redis_judge.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "crdt/types/string_value.h"
#include "replica/maybe.h"
#include "src/redis/resp/resp.h"

namespace dovetail::sim {
namespace {

// Empty for nil.
std::string TextIn(const std::string& bulk) {
  if (bulk == redis::Nil(redis::Protocol::kResp2)) return "";
  return std::string(redis::BulksIn(redis::ArrayHeader(1) + bulk).front());
}

int64_t NumberShown(const std::string& bulk) {
  return crdt::IntegerOf(TextIn(bulk)).value_or(0);
}

}  // namespace

void Judge::OfOneRedis(bool holds, const std::string& what) {
  if (world_.Requires(Guarantee::kRedisOrder, ExcuseForDisorder(world_)) &&
      !holds)
    world_.Violate(what);
}

std::function<void(const Judge::Heard&)> Judge::Begin(
    const crdt::Words& words) {
  const std::string& key = words[1];
  Before before{counters_[key].greatest(), std::nullopt};
  if (winners_.contains(key)) before.winner = winners_[key];
  if (words[0] == "sadd") added_.insert(words[2]);
  return [this, words, before](const Heard& heard) {
    if (heard && heard->ok()) return OnAnswer(words, before, **heard);
    if (words[0] == "incr" &&
        (!heard || replica::MayHaveTakenEffect(heard->status()))) {
      ++counters_[words[1]].maybe;
    }
  };
}

void Judge::OnAnswer(const crdt::Words& words, const Before& before,
                     const std::string& answer) {
  const std::string& key = words[1];
  const std::string said =
      absl::StrCat(words[0], " ", key, " gave ", absl::CEscape(answer));
  if (redis::IsError(answer)) return world_.Violate(said);
  if (words[0] == "incr" || words[0] == "scard") {
    const int64_t number = redis::NumberIn(answer);
    ++counters_[key].answered;
    OfOneRedis(counters_[key].given.insert(number).second, said + " twice");
    OfOneRedis(number > before.number,
               absl::StrCat(said, " after ", before.number));
  } else if (words[0] == "get" && before.winner) {
    OfOneRedis(TextIn(answer) == before.winner,
               absl::StrCat(said, ", though ", *before.winner, " has won it"));
  } else if (words[0] == "get") {
    OfOneRedis(NumberShown(answer) >= before.number,
               absl::StrCat(said, " after ", before.number));
  } else if (words[0] == "set" && answer == redis::kOk) {
    OfOneRedis(winners_.emplace(key, words[2]).second, said + " twice");
  } else if (words[0] == "spop" && !TextIn(answer).empty()) {
    if (!added_.contains(TextIn(answer)))
      world_.Violate(said + ", which nobody added");
    OfOneRedis(popped_.insert(TextIn(answer)).second, said + " twice");
  }
}

void Judge::LookAtCounter(const std::string& key, const std::string& answer) {
  const Counter& counter = counters_[key];
  const int64_t number = NumberShown(answer);
  if ((!world_.Requires(Guarantee::kRedisWrites, ExcuseForLoss(world_)) ||
       number >= counter.answered) &&
      number <= counter.answered + counter.maybe) {
    return;
  }
  world_.Violate(absl::StrCat(key, " ends as ", number, "; ", counter.answered,
                              " INCR were answered, and ", counter.maybe,
                              " may have taken effect"));
}

}  // namespace dovetail::sim
