#include "tests/sim/workloads/redis_histories.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "src/redis/commands/watch_commands.h"
#include "src/redis/resp/resp.h"
#include "tests/sim/workloads/redis_history.h"

namespace dovetail::sim {
namespace {

// A key is busy for its first calls. The rest come later, when a write that
// failed may have arrived.
constexpr size_t kCallsWhileBusy = 14;
constexpr size_t kCallsPerKey = 24;
// Each may double the search.
constexpr size_t kOpenOrUnknownMax = 7;

class RedisHistoryWorkload final : public Workload {
 public:
  explicit RedisHistoryWorkload(Driver& world) : world_(world) {}
  void SendOne(size_t node) override;
  void Finish() override;

 private:
  struct Item {
    std::string key;
    bool is_list = false;
    size_t calls = 0;
    size_t open_or_unknown = 0;
    RedisHistory history = {};
  };
  using Answers = std::optional<replica::CommandAnswers>;

  size_t Below(size_t n) { return world_.random().Below(n); }
  crdt::Words DrawCommand(const Item& item);
  static crdt::Words ReadOf(const Item& item) {
    if (item.is_list) return {"lrange", item.key, "0", "-1"};
    return {"get", item.key};
  }
  void Send(size_t node, Item& item, std::vector<crdt::Words> commands);
  void WatchAndSet(size_t node, Item& item);
  // `answer` is null if the node has died.
  void Record(Item& item, RedisHistory::Call call,
              const absl::StatusOr<std::string>* answer);
  bool AwaitAnswers() {
    return world_.RunUntil([this] { return open_ == 0; }, absl::Seconds(30));
  }

  Driver& world_;
  std::deque<Item> items_;
  size_t open_ = 0;
  int64_t next_value_ = 1;
  absl::Status failure_;
};

crdt::Words RedisHistoryWorkload::DrawCommand(const Item& item) {
  constexpr int64_t kFarAheadMs = int64_t{1} << 45;
  const std::string& key = item.key;
  const std::string value = absl::StrCat(100 * next_value_++);
  const bool ttls_pass = world_.sim().options().redis_histories == 2;
  std::vector<crdt::Words> choices = {
      ReadOf(item),
      ReadOf(item),
      ReadOf(item),
      {"del", key},
      {"pexpiretime", key},
      {"persist", key},
      ttls_pass && Below(2) == 0
          ? crdt::Words{"pexpire", key, absl::StrCat(1 + Below(40))}
          : crdt::Words{"pexpireat", key,
                        absl::StrCat(kFarAheadMs + next_value_)}};
  const crdt::Words push = {"rpush", key, value};
  const crdt::Words pop = {"lpop", key};
  const crdt::Words sell = {"eval", kSellScript, "1", key};
  if (item.is_list) {
    choices.insert(choices.end(), {push, push, push, pop, pop});
  } else {
    choices.insert(choices.end(), {{"set", key, value},
                                   {"set", key, value, "nx"},
                                   {"set", key, "1", "nx"},
                                   {"incr", key},
                                   {"incr", key},
                                   sell,
                                   sell});
    // It multiplies by ten, and the number must not overflow.
    if (item.calls < 2) choices.push_back({"append", key, "1"});
  }
  return choices[Below(choices.size())];
}

void RedisHistoryWorkload::SendOne(size_t node) {
  if (items_.empty() || items_.back().calls >= kCallsWhileBusy ||
      items_.back().open_or_unknown >= kOpenOrUnknownMax)
    items_.push_back({absl::StrCat("history", items_.size()), Below(3) == 0});
  const size_t back =
      Below(3) == 0 ? Below(std::min<size_t>(items_.size(), 40)) : 0;
  Item& item = items_[items_.size() - 1 - back];
  if (item.calls >= kCallsPerKey) return;
  if (item.open_or_unknown >= kOpenOrUnknownMax)
    return Send(node, item, {ReadOf(item)});
  if (!item.is_list && Below(8) == 0) return WatchAndSet(node, item);
  std::vector<crdt::Words> commands = {DrawCommand(item)};
  if (Below(4) == 0) commands.push_back(DrawCommand(item));
  Send(node, item, std::move(commands));
}

void RedisHistoryWorkload::Send(size_t node, Item& item,
                                std::vector<crdt::Words> commands) {
  item.calls += commands.size();
  item.open_or_unknown += commands.size();
  ++open_;
  world_.Send(
      node, {.bucket = "", .commands = commands},
      [this, &item, commands, began = world_.now()](const Answers& answers) {
        --open_;
        for (size_t i = 0; i < commands.size(); ++i) {
          if (answers && i >= answers->size()) {
            --item.open_or_unknown;  // it was not run
            continue;
          }
          Record(item, {commands[i], {}, began},
                 answers ? &(*answers)[i] : nullptr);
        }
      });
}

void RedisHistoryWorkload::WatchAndSet(size_t node, Item& item) {
  item.calls += 2;
  ++open_;
  const auto on_watched = [this, node, &item](const Answers& seen) {
    if (!seen || seen->size() < 2 || !seen->back().ok()) return void(--open_);
    const std::string state(redis::BulksIn(*seen->front()).front());
    const std::string value = absl::StrCat(100 * next_value_++);
    const RedisHistory::Call call{
        {"cas", item.key, *seen->back(), value}, {}, world_.now()};
    ++item.open_or_unknown;
    world_.Send(
        node,
        {.bucket = "",
         .commands = {{std::string(redis::kCheckUnchanged), item.key, state},
                      {"set", item.key, value}},
         .transaction = true},
        [this, &item, call](const Answers& answers) {
          --open_;
          if (!answers) return Record(item, call, nullptr);
          // A transaction may be given up without a reason.
          if (answers->empty() ||
              answers->front().value_or("") == redis::Count(0))
            return void(--item.open_or_unknown);
          Record(item, call, &answers->back());
        });
  };
  world_.Send(
      node,
      {.bucket = "",
       .commands = {{std::string(redis::kWatchKey), item.key}, ReadOf(item)},
       .transaction = true},
      on_watched);
}

void RedisHistoryWorkload::Record(Item& item, RedisHistory::Call call,
                                  const absl::StatusOr<std::string>* answer) {
  if (answer != nullptr) {
    world_.Trace(absl::StrCat(
        absl::CEscape(absl::StrJoin(call.words, " ")), " -> ",
        answer->ok() ? absl::CEscape(**answer) : answer->status().ToString()));
    failure_.Update(answer->status());
    if (!replica::MayHaveTakenEffect(answer->status())) {
      --item.open_or_unknown;
      if (!answer->ok()) return;
      call.reply = **answer;
      call.ended = world_.now();
    }
  }
  item.history.Add(std::move(call));
}

void RedisHistoryWorkload::Finish() {
  if (!AwaitAnswers()) return world_.Violate("a command is never answered");
  failure_ = absl::OkStatus();
  for (Item& item : items_) {
    Send(Below(world_.size()), item, {ReadOf(item), {"pexpiretime", item.key}});
  }
  if (!AwaitAnswers() || !failure_.ok()) {
    return world_.Violate("reads fail after the last fault: " +
                          failure_.ToString());
  }
  for (const Item& item : items_) {
    if (world_.Requires(
            Guarantee::kRedisHistories,
            ExcuseForConditions(world_, replica::RedisBucket(0), item.key)) &&
        !item.history.IsLinearizable()) {
      return world_.Violate(
          absl::StrCat("the commands on ", item.key,
                       " are not linearizable:", item.history.ToString()));
    }
  }
}

}  // namespace

std::unique_ptr<Workload> NewRedisHistoryWorkload(Driver& world) {
  return std::make_unique<RedisHistoryWorkload>(world);
}

}  // namespace dovetail::sim
