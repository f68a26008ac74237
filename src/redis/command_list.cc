// COMMAND. Clients of Redis Cluster learn from it which words are keys.
#include <map>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/redis/commands/call.h"
#include "src/redis/multistep/multi_step_command.h"
#include "src/redis/own_commands.h"

namespace dovetail::redis {
namespace {

struct Described {
  int arity = 0;
  KeyPlaces keys = {0, 0, 0};
  const char* flag = nullptr;
};
using Descriptions = std::map<std::string, Described>;

Descriptions DescribeAll() {
  Descriptions all;
  for (const CommandRow* row : AllCommands()) {
    if (absl::StartsWith(row->name, kOwnPrefix)) continue;
    all[std::string(row->name)] = {
        row->arity, row->keys,
        row->effect == Effect::kReads ? "readonly" : "write"};
  }
  for (const MultiStepRow* row : AllMultiStepRows()) {
    all.emplace(row->name, Described{row->arity, row->keys});
  }
  for (const OwnRow& row : OwnCommands()) {
    all.emplace(row.name, Described{row.arity});
  }
  for (const char* name :
       {"discard", "exec", "multi", "quit", "reset", "unwatch"}) {
    all[name] = {1};
  }
  all["evalsha"] = all.at("eval");
  all["evalsha_ro"] = all.at("eval_ro");
  all["publish"] = {3};
  return all;
}

const Descriptions& AllDescribed() {
  static const auto& all = *new Descriptions(DescribeAll());
  return all;
}

std::string TextOf(const Descriptions::value_type& command) {
  const auto& [name, its] = command;
  std::vector<const char*> flags;
  if (its.flag != nullptr) flags.push_back(its.flag);
  if (its.keys.count_at > 0) flags.push_back("movablekeys");
  if (name == "publish" || name == "pubsub" || name.ends_with("subscribe")) {
    flags.push_back("pubsub");
  }
  std::string text =
      absl::StrCat(ArrayHeader(7), Bulk(name), Integer(its.arity),
                   ArrayHeader(flags.size()));
  for (const char* flag : flags) absl::StrAppend(&text, "+", flag, "\r\n");
  return absl::StrCat(text, Integer(its.keys.first), Integer(its.keys.last),
                      Integer(its.keys.first > 0 ? its.keys.step : 0),
                      ArrayHeader(0));
}

Answer GetKeys(absl::Span<const std::string> words) {
  const auto found = AllDescribed().find(absl::AsciiStrToLower(words.front()));
  if (found == AllDescribed().end()) {
    return Refusal("ERR Invalid command specified");
  }
  if (!FitsArity(found->second.arity, words.size())) {
    return Refusal("ERR Invalid number of arguments specified for command");
  }
  KeyPlaces places = found->second.keys;
  places.may_count_none = false;
  const std::vector<absl::string_view> keys = KeysInPlaces(places, words);
  if (keys.empty()) return Refusal("ERR The command has no key arguments");
  return ArrayOf(keys);
}

}  // namespace

Answer RunCommand(const OwnCall& call) {
  const Words& words = call.words;
  const Descriptions& all = AllDescribed();
  if (words.size() == 1) {
    std::string answer = ArrayHeader(all.size());
    for (const auto& command : all) answer += TextOf(command);
    return answer;
  }
  const std::string part = absl::AsciiStrToLower(words[1]);
  if (part == "count") return Count(all.size());
  if (part == "docs") return Header(Shape::kMap, 0, call.choices.protocol);
  if (part == "getkeys" && words.size() > 2) {
    return GetKeys(absl::MakeConstSpan(words).subspan(2));
  }
  if (part != "info") return NoSuchPart(words);
  std::string answer = ArrayHeader(words.size() - 2);
  for (size_t i = 2; i < words.size(); ++i) {
    const auto found = all.find(absl::AsciiStrToLower(words[i]));
    answer += found == all.end() ? Nil(call.choices.protocol) : TextOf(*found);
  }
  return answer;
}

}  // namespace dovetail::redis
