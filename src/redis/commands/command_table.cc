#include "src/redis/commands/command_table.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <utility>

#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/receipts.h"
#include "src/redis/commands/rows_by_name.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {
namespace {

class RedisCommands final : public crdt::CommandSet {
 public:
  std::vector<absl::string_view> KeysOf(const Words& all) const override {
    const auto words =
        absl::MakeConstSpan(all).subspan(HasReceipt(all) ? kReceiptWords : 0);
    const CommandRow* const row =
        words.empty() ? nullptr : FindCommand(words.front());
    if (row == nullptr || !FitsArity(*row, words.size())) return {};
    return KeysInPlaces(row->keys, words);
  }

  bool Writes(const Words& words) const override {
    return HasReceipt(words) ||
           FindCommand(words.front())->effect != Effect::kReads;
  }

  absl::StatusOr<crdt::CommandPlan> Plan(
      const crdt::Command& command, crdt::Objects& objects) const override {
    if (HasReceipt(command.words)) return PlanOnce(command, objects);
    Call call(command, objects);
    Answer answer = FindCommand(command.words.front())->run(call);
    if (answer.ok()) return std::move(call).PlanWith(*std::move(answer));
    if (!IsRefusal(answer.status())) return answer.status();
    return crdt::CommandPlan{Error(answer.status().message())};
  }

  absl::Status Prefetch(const crdt::Command& command,
                        crdt::Objects& objects) const override {
    const Words& words = command.words;
    const std::string& name = words[HasReceipt(words) ? kReceiptWords : 0];
    if (std::ranges::count(ScriptCommands(), absl::string_view(name),
                           &CommandRow::name) > 0) {
      // A script is too expensive to run twice.
      Call call(command, objects);
      for (const absl::string_view key : KeysOf(words)) {
        DOVETAIL_RETURN_IF_ERROR(call.FindAll(std::string(key)).status());
      }
      return absl::OkStatus();
    }
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::CommandPlan plan,
                              Plan(command, objects));
    if (plan.supposed) return absl::OkStatus();
    for (const crdt::Operation& one : plan.operations) {
      DOVETAIL_RETURN_IF_ERROR(one.object.type == crdt::Type::kString
                                   ? objects.OutlineOf(one.object).status()
                                   : objects.Suppose(one));
    }
    return absl::OkStatus();
  }
};

// An empty database.
class NoObjects final : public crdt::Objects {
  using Id = crdt::ObjectId;
  absl::StatusOr<crdt::Leaf> Get(const Id&, const crdt::Path&) override {
    return crdt::Leaf();
  }
  absl::Status Scan(
      const Id&, const crdt::Path&, const crdt::Path&,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)>) override {
    return absl::OkStatus();
  }
  absl::StatusOr<Outline> OutlineOf(const Id&) override { return Outline(); }
  absl::StatusOr<crdt::TypeBits> TypesUnder(const std::string&,
                                            const std::string&,
                                            crdt::TypeBits) override {
    return crdt::TypeBits{0};
  }
  absl::StatusOr<uint64_t> RankOf(const Id&, absl::string_view) override {
    return 0;
  }
  absl::Status WalkOrder(const Id&, uint64_t, bool,
                         absl::FunctionRef<bool(absl::string_view)>) override {
    return absl::OkStatus();
  }
  std::string Watch(const std::string&, const std::string&) override {
    return "";
  }
  uint32_t CountCopies() override { return 0; }
  absl::Status Suppose(const crdt::Operation&) override {
    return absl::OkStatus();
  }
  absl::Status AddWork(size_t) override { return absl::OkStatus(); }
};

const RowsByName<CommandRow>& CommandTable() {
  static const auto& table = *new RowsByName<CommandRow>{
      BitCommands(),        HashCommands(),      KeyCommands(),
      PageCommands(),       SetCommands(),       StringCommands(),
      BitOpCommands(),      CombiningCommands(), ListCommands(),
      OrderPageCommands(),  PopCommands(),       RangeCommands(),
      ScriptCommands(),     SortedSetCommands(), WatchCommands(),
      CopiesCommands(),     HllCommands(),       ParcelCommands(),
      SetAlgebraCommands(),
  };
  return table;
}

}  // namespace

const std::vector<const CommandRow*>& AllCommands() {
  static const auto& rows = *new std::vector(CommandTable().All());
  return rows;
}

const CommandRow* FindCommand(absl::string_view name) {
  return CommandTable().Find(name);
}

std::string AnswerWithoutKeys(const CommandRow& row, const Words& words) {
  NoObjects nothing;
  const std::string bucket;
  const crdt::Command command{bucket, words};
  Call call(command, nothing);
  return Error(row.run(call).status().message());
}

absl::StatusOr<crdt::CommandPlan> PlanOnEmptyDatabase(const std::string& bucket,
                                                      const Words& words) {
  NoObjects nothing;
  return Commands().Plan({bucket, words}, nothing);
}

std::vector<absl::string_view> KeysInPlaces(
    const KeyPlaces& places, absl::Span<const std::string> words) {
  std::vector<absl::string_view> keys;
  const int64_t last = places.last + (places.last < 0 ? std::ssize(words) : 0);
  for (int64_t i = places.first; i > 0 && i <= last; i += places.step) {
    keys.emplace_back(words[static_cast<size_t>(i)]);
  }
  if (places.count_at == 0) return keys;
  const auto counted = words.begin() + places.count_at + 1;
  const int64_t count = crdt::IntegerOf(counted[-1]).value_or(-1);
  if (count == 0 && places.may_count_none) return {""};
  if (count < 1 || count > words.end() - counted) return {};
  keys.insert(keys.end(), counted, counted + count);
  return keys;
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
      bit(replica::Right::kDelete, effect == Effect::kDeletes ||
                                       effect == Effect::kMoves ||
                                       effect == Effect::kAnything));
}

const crdt::CommandSet& Commands() {
  static const auto& commands = *new RedisCommands();
  return commands;
}

}  // namespace dovetail::redis
