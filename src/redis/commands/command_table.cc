#include "src/redis/commands/command_table.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "src/redis/commands/call.h"
#include "src/redis/resp.h"

namespace dovetail::redis {
namespace {

class RedisCommands final : public crdt::CommandSet {
 public:
  std::vector<absl::string_view> KeysOf(const Words& words) const override {
    const CommandRow* const row =
        words.empty() ? nullptr : FindCommand(words.front());
    std::vector<absl::string_view> keys;
    if (row == nullptr || !FitsArity(*row, words.size())) return keys;
    const size_t last = row->keys.last < 0
                            ? words.size() - 1
                            : static_cast<size_t>(row->keys.last);
    for (auto i = static_cast<size_t>(row->keys.first); i <= last;
         i += static_cast<size_t>(row->keys.step)) {
      keys.emplace_back(words[i]);
    }
    return keys;
  }

  bool Writes(const Words& words) const override {
    return FindCommand(words.front())->effect != Effect::kReads;
  }

  absl::StatusOr<crdt::CommandPlan> Plan(
      const crdt::Command& command, crdt::Objects& objects) const override {
    Call call(command, objects);
    Answer answer = FindCommand(command.words.front())->run(call);
    if (answer.ok()) return std::move(call).PlanWith(*std::move(answer));
    if (!IsRefusal(answer.status())) return answer.status();
    return crdt::CommandPlan{Error(answer.status().message())};
  }
};

std::vector<const CommandRow*> ListCommands() {
  std::vector<const CommandRow*> rows;
  for (const auto family : {BitCommands(), HashCommands(), KeyCommands(),
                            PageCommands(), SetCommands(), StringCommands()}) {
    for (const CommandRow& row : family) rows.push_back(&row);
  }
  std::ranges::sort(rows, {}, &CommandRow::name);
  return rows;
}

}  // namespace

const std::vector<const CommandRow*>& AllCommands() {
  static const auto& rows = *new std::vector(ListCommands());
  return rows;
}

const CommandRow* FindCommand(absl::string_view name) {
  using ByName = absl::flat_hash_map<absl::string_view, const CommandRow*>;
  static const ByName& by_name = *[] {
    auto* const all = new ByName();
    for (const CommandRow* row : AllCommands()) all->emplace(row->name, row);
    return all;
  }();
  const auto found = by_name.find(name);
  return found == by_name.end() ? nullptr : found->second;
}

bool FitsArity(int arity, size_t words) {
  return arity >= 0 ? words == static_cast<size_t>(arity)
                    : words >= static_cast<size_t>(-arity);
}

bool FitsArity(const CommandRow& row, size_t words) {
  return FitsArity(row.arity, words) &&
         (words - 1) % static_cast<size_t>(row.keys.step) == 0;
}

replica::RightsMask RightsFor(Effect effect) {
  const auto bit = [](replica::Right right, bool needed) {
    return needed ? static_cast<unsigned>(right) : 0U;
  };
  return static_cast<replica::RightsMask>(
      bit(replica::Right::kRead, true) |
      bit(replica::Right::kWrite,
          effect != Effect::kReads && effect != Effect::kDeletes) |
      bit(replica::Right::kDelete,
          effect == Effect::kDeletes || effect == Effect::kMoves));
}

const crdt::CommandSet& Commands() {
  static const auto& commands = *new RedisCommands();
  return commands;
}

}  // namespace dovetail::redis
