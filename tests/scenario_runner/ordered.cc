#include "tests/scenario_runner/ordered.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/types/position.h"
#include "crdt/types/score.h"

namespace dovetail::scenario {
namespace {

using crdt::Operation;
using crdt::Type;
using crdt::Verb;
using crdt::View;

absl::StatusOr<double> ParseScoreWord(const Word& word) {
  if (const auto score = crdt::ParseScore(word.text)) return *score;
  return CannotParse(absl::StrCat("\"", word.text, "\" is no score"));
}

// Makes it an operation on that member or item.
void AimAt(std::string name, Operation& operation) {
  crdt::Field field{std::move(name), crdt::FieldTypeIn(operation.object.type)};
  if (operation.verb == Verb::kRemoveField) {
    operation.child = std::move(field);
  } else {
    operation.fields = {std::move(field)};
  }
}

absl::Status ParseMemberVerb(const Word& verb, const std::vector<Word>& args,
                             Operation& operation) {
  if (verb.Is("remove") && args.size() == 1) {
    operation.verb = Verb::kRemoveField;
  } else if (verb.Is("add") && args.size() == 2) {
    operation.verb = Verb::kWrite;
    operation.value = args[1].text;
  } else if (verb.Is("incr") && args.size() == 2) {
    DOVETAIL_ASSIGN_OR_RETURN(const double by, ParseScoreWord(args[1]));
    const std::optional<int64_t> millionths = crdt::MillionthsOf(by);
    if (!millionths) return CannotParse("an increment is whole millionths");
    operation.verb = Verb::kAdd;
    operation.amount = *millionths;
  } else {
    return CannotParse(
        "zset add KEY MEMBER SCORE, incr KEY MEMBER BY, or remove KEY MEMBER");
  }
  AimAt(args[0].text, operation);
  return absl::OkStatus();
}

absl::Status ParseItemVerb(const Word& verb, const std::vector<Word>& args,
                           OperationStep& step) {
  const bool writes = verb.Is("insert") || verb.Is("set") || verb.Is("put");
  const bool removes = verb.Is("delete") || verb.Is("take");
  uint32_t number = 0;
  if ((!writes && !removes) || args.size() != (writes ? 2u : 1u) ||
      !absl::SimpleAtoi(args[0].text, &number)) {
    return CannotParse(
        "list insert|set|put KEY NUMBER VALUE, or delete|take KEY NUMBER");
  }
  step.operation.verb = writes ? Verb::kWrite : Verb::kRemoveField;
  if (writes) step.operation.value = args[1].text;
  if (!verb.Is("put") && !verb.Is("take")) {
    step.item = ListItem{number, verb.Is("insert")};
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(std::string position,
                            crdt::PositionAt(crdt::End::kBack, "", number, 0));
  AimAt(std::move(position), step.operation);
  return absl::OkStatus();
}

// Of a list, its values beside a score that is the same for all.
std::vector<std::pair<double, std::string>> EntriesOf(const View& view) {
  std::vector<std::pair<double, std::string>> entries;
  for (const auto& [field, child] : view.fields) {
    const std::string& value = child.values.front();
    if (view.type == Type::kList) {
      entries.emplace_back(0, value);
    } else {
      entries.emplace_back(crdt::ParseScore(value).value(), field.name);
    }
  }
  return entries;
}

}  // namespace

absl::Status ParseOrderedVerb(const Word& verb, const std::vector<Word>& args,
                              OperationStep& step) {
  if (args.empty() && (verb.Is("clear") || verb.Is("delete"))) {
    step.operation.verb = verb.Is("clear") ? Verb::kClear : Verb::kDelete;
    return absl::OkStatus();
  }
  return step.operation.object.type == Type::kList
             ? ParseItemVerb(verb, args, step)
             : ParseMemberVerb(verb, args, step.operation);
}

absl::Status PlaceItem(const View& list, ListItem item, uint64_t tag,
                       Operation& operation) {
  const size_t size = list.fields.size();
  if (item.index >= size + (item.is_new ? 1 : 0)) {
    return absl::OutOfRangeError(
        absl::StrCat("no index ", item.index, " in a list of ", size));
  }
  const std::string at =
      item.index < size ? list.fields[item.index].first.name : "";
  const std::string before =
      item.index > 0 ? list.fields[item.index - 1].first.name : "";
  absl::StatusOr<std::string> position = at;
  if (item.is_new && at.empty()) {
    position = crdt::PositionAt(crdt::End::kBack, before, tag, tag);
  } else if (item.is_new && before.empty()) {
    position = crdt::PositionAt(crdt::End::kFront, at, tag, tag);
  } else if (item.is_new) {
    position = crdt::PositionBetween(before, at, tag);
  }
  if (position.ok()) AimAt(*position, operation);
  return position.status();
}

absl::StatusOr<View> ParseOrderedView(Cursor& cursor, Type type) {
  View view;
  view.type = type;
  view.present = true;
  while (!cursor.Consume("]")) {
    if (!view.fields.empty() && !cursor.Consume(",")) {
      return CannotParse("a comma or a closing bracket is missing");
    }
    auto& [field, child] = view.fields.emplace_back(crdt::Field(), View());
    DOVETAIL_ASSIGN_OR_RETURN(Word word, cursor.NextWord(",]"));
    if (type == Type::kSortedSet) {
      field.name = word.text;
      DOVETAIL_ASSIGN_OR_RETURN(word, cursor.NextWord(",]"));
      DOVETAIL_RETURN_IF_ERROR(ParseScoreWord(word).status());
    }
    child.values = {word.text};
  }
  return view;
}

bool MatchesOrdered(const View& literal, const View& actual) {
  auto entries = EntriesOf(actual);
  if (actual.type == Type::kSortedSet) std::ranges::sort(entries);
  return EntriesOf(literal) == entries;
}

}  // namespace dovetail::scenario
