#include "src/redis/own_commands.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/string_value.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/script_commands.h"
#include "src/redis/errands.h"
#include "src/redis/glob.h"

namespace dovetail::redis {
namespace {

// Whose answers are ours. Libraries choose their commands by it.
constexpr char kRedisVersion[] = "7.0.15";
// Of what an error quotes.
constexpr size_t kQuotedBytesMax = 128;
constexpr size_t kNameBytesMax = 1 << 10;

bool Is(const std::string& word, absl::string_view option) {
  return absl::EqualsIgnoreCase(word, option);
}

// As Redis quotes it.
absl::string_view UpToZero(absl::string_view word) {
  return word.substr(0, word.find('\0'));
}

absl::Status NotHere(absl::string_view what, absl::string_view instead) {
  return Refusal(absl::StrCat("ERR ", absl::AsciiStrToUpper(what),
                              " is not available here: ", instead));
}

Answer Ping(const OwnCall& call) {
  if (call.words.size() > 2) return WrongArity("ping");
  return call.words.size() == 2 ? Bulk(call.words[1]) : "+PONG\r\n";
}

Answer Echo(const OwnCall& call) { return Bulk(call.words[1]); }

Answer Select(const OwnCall& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t number, ParseInteger(call.words[1]));
  if (number < 0 || number >= replica::kRedisDatabases) {
    return Refusal("ERR DB index is out of range");
  }
  call.choices.database = static_cast<int>(number);
  return kOk;
}

Answer Time(const OwnCall& call) {
  const int64_t micros = absl::ToUnixMicros(call.backend.facts().now);
  return ArrayHeader(2) + Bulk(absl::StrCat(micros / 1'000'000)) +
         Bulk(absl::StrCat(micros % 1'000'000));
}

absl::Status NoPasswords() {
  return NotHere("auth", "a client is known by its certificate (dovetail ca)");
}

Answer Auth(const OwnCall& /*call*/) { return NoPasswords(); }

absl::Status CheckName(const std::string& name) {
  if (name.size() <= kNameBytesMax &&
      std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; })) {
    return absl::OkStatus();
  }
  return Refusal(
      "ERR Client names cannot contain spaces, newlines or special "
      "characters.");
}

Answer Hello(const OwnCall& call) {
  const Words& words = call.words;
  Choices chosen = call.choices;
  if (words.size() > 1) {
    const std::optional<int64_t> version = crdt::IntegerOf(words[1]);
    if (!version) {
      return Refusal("ERR Protocol version is not an integer or out of range");
    }
    if (*version != 2 && *version != 3) {
      return Refusal("NOPROTO unsupported protocol version");
    }
    chosen.protocol = static_cast<Protocol>(*version);
  }
  for (size_t i = 2; i < words.size(); i += 2) {
    if (Is(words[i], "auth")) return NoPasswords();
    if (!Is(words[i], "setname") || i + 1 == words.size()) {
      return Refusal(absl::StrCat("ERR Syntax error in HELLO option '",
                                  words[i].substr(0, kQuotedBytesMax), "'"));
    }
    DOVETAIL_RETURN_IF_ERROR(CheckName(chosen.name = words[i + 1]));
  }
  call.choices = chosen;
  return absl::StrCat(
      Header(Shape::kMap, 7, chosen.protocol), Bulk("server"), Bulk("redis"),
      Bulk("version"), Bulk(kRedisVersion), Bulk("proto"),
      Count(static_cast<uint64_t>(chosen.protocol)), Bulk("id"),
      Count(call.backend.facts().connection), Bulk("mode"), Bulk("standalone"),
      Bulk("role"), Bulk("master"), Bulk("modules"), ArrayHeader(0));
}

Answer Client(const OwnCall& call) {
  const Words& words = call.words;
  std::string& name = call.choices.name;
  if (Is(words[1], "id") && words.size() == 2) {
    return Count(call.backend.facts().connection);
  }
  if (Is(words[1], "getname") && words.size() == 2) {
    return name.empty() ? Nil(call.choices.protocol) : Bulk(name);
  }
  if (Is(words[1], "setname") && words.size() == 3) {
    DOVETAIL_RETURN_IF_ERROR(CheckName(words[2]));
    name = words[2];
    return kOk;
  }
  return NoSuchPart(words);
}

std::string Describe(absl::string_view name, int arity, const CommandRow* row) {
  const KeyPlaces keys = row != nullptr ? row->keys : KeyPlaces{0, 0, 0};
  const std::string flags = row == nullptr ? ArrayHeader(0)
                            : row->effect == Effect::kReads
                                ? ArrayHeader(1) + "+readonly\r\n"
                                : ArrayHeader(1) + "+write\r\n";
  return absl::StrCat(ArrayHeader(7), Bulk(name), Integer(arity), flags,
                      Integer(keys.first), Integer(keys.last),
                      Integer(keys.step), ArrayHeader(0));
}

std::vector<std::pair<absl::string_view, std::string>> DescribeAll();

Answer Command(const OwnCall& call) {
  const Words& words = call.words;
  const auto all = DescribeAll();
  std::string answer;
  if (words.size() == 1) {
    answer = ArrayHeader(all.size());
    for (const auto& [name, text] : all) answer += text;
  } else if (Is(words[1], "count")) {
    answer = Count(all.size());
  } else if (Is(words[1], "docs")) {
    answer = Header(Shape::kMap, 0, call.choices.protocol);
  } else if (Is(words[1], "info")) {
    answer = ArrayHeader(words.size() - 2);
    for (size_t i = 2; i < words.size(); ++i) {
      const auto found = std::ranges::find_if(
          all, [&](const auto& one) { return Is(words[i], one.first); });
      answer += found == all.end() ? Nil(call.choices.protocol) : found->second;
    }
  } else {
    return NoSuchPart(words);
  }
  return answer;
}

Answer Info(const OwnCall& call) {
  const Facts facts = call.backend.facts();
  const std::pair<const char*, std::string> sections[] = {
      {"Server",
       absl::StrCat("redis_version:", kRedisVersion, "\r\ndovetail_version:",
                    facts.version, "\r\nredis_mode:standalone\r\narch_bits:64",
                    "\r\ntcp_port:", facts.port, "\r\nuptime_in_seconds:",
                    absl::ToInt64Seconds(facts.uptime))},
      {"Clients", absl::StrCat("connected_clients:", facts.connections,
                               "\r\nblocked_clients:", facts.blocked)},
      {"Memory", "maxmemory:0\r\nmaxmemory_policy:noeviction"},
      {"Persistence", "loading:0"},
      {"Replication", "role:master\r\nconnected_slaves:0"},
      {"Cluster", "cluster_enabled:0"}};
  std::string text;
  for (const auto& [title, lines] : sections) {
    const auto asks_for_it = [name = title](const std::string& word) {
      return Is(word, name) || Is(word, "all") || Is(word, "default") ||
             Is(word, "everything");
    };
    if (call.words.size() == 1 ||
        std::ranges::any_of(call.words, asks_for_it)) {
      absl::StrAppend(&text, text.empty() ? "" : "\r\n", "# ", title, "\r\n",
                      lines, "\r\n");
    }
  }
  return Bulk(text);
}

constexpr std::pair<const char*, const char*> kSettings[] = {
    {"appendonly", "yes"}, {"databases", "16"},
    {"maxmemory", "0"},    {"maxmemory-policy", "noeviction"},
    {"save", ""},          {"timeout", "0"}};
static_assert(replica::kRedisDatabases == 16);

bool IsSetTo(const std::string& name, const std::string& value) {
  return std::ranges::any_of(kSettings, [&](const auto& setting) {
    return Is(name, setting.first) && Is(value, setting.second);
  });
}

// Such settings are about how Redis lays out its memory.
bool IsOfLayout(const std::string& setting) {
  const std::string name = absl::AsciiStrToLower(setting);
  return absl::StrContains(name, "listpack") ||
         absl::StrContains(name, "ziplist") ||
         absl::StrContains(name, "intset") || name == "list-compress-depth";
}

Answer Config(const OwnCall& call) {
  const Words& words = call.words;
  if (words.size() == 4 && Is(words[1], "set") &&
      (IsOfLayout(words[2]) || IsSetTo(words[2], words[3]))) {
    return kOk;
  }
  if (!Is(words[1], "get")) {
    return NotHere("config " + words[1].substr(0, kQuotedBytesMax),
                   "set it in the node's configuration");
  }
  if (words.size() < 3) return WrongArity("config|get");
  size_t count = 0;
  std::string pairs;
  for (const auto& [name, value] : kSettings) {
    if (std::none_of(words.begin() + 2, words.end(),
                     [setting = name](const std::string& pattern) {
                       return Matches(absl::AsciiStrToLower(pattern), setting);
                     })) {
      continue;
    }
    ++count;
    absl::StrAppend(&pairs, Bulk(name), Bulk(value));
  }
  return Header(Shape::kMap, count, call.choices.protocol) + pairs;
}

Answer Function(const OwnCall& call) {
  if (Is(call.words[1], "flush")) return kOk;
  return NotHere("function", "use EVAL");
}

Answer Script(const OwnCall& call) {
  const Words& words = call.words;
  Scripts& scripts = call.backend.commons().scripts;
  if (Is(words[1], "load") && words.size() == 3) {
    DOVETAIL_RETURN_IF_ERROR(CheckScript(words[2]));
    return Bulk(scripts.Add(words[2]));
  }
  if (Is(words[1], "flush") && words.size() <= 3) {
    scripts = {};
    return kOk;
  }
  if (Is(words[1], "kill"))
    return Refusal("NOTBUSY No scripts in execution right now.");
  if (!Is(words[1], "exists") || words.size() < 3) return NoSuchPart(words);
  std::string answer = ArrayHeader(words.size() - 2);
  for (size_t i = 2; i < words.size(); ++i)
    answer += Count(scripts.Find(words[i]) != nullptr ? 1 : 0);
  return answer;
}

Answer Cluster(const OwnCall& /*call*/) {
  return Refusal("ERR This instance has cluster support disabled");
}

constexpr OwnRow kOwnRows[] = {
    {"auth", -2, Auth, false},  {"client", -2, Client, false},
    {"cluster", -2, Cluster},   {"command", -1, Command},
    {"config", -2, Config},     {"echo", 2, Echo},
    {"function", -2, Function}, {"hello", -1, Hello, false},
    {"info", -1, Info},         {"ping", -1, Ping},
    {"script", -2, Script},     {"select", 2, Select},
    {"time", 1, Time},
};

std::vector<std::pair<absl::string_view, std::string>> DescribeAll() {
  std::vector<std::pair<absl::string_view, std::string>> all;
  for (const CommandRow* row : AllCommands()) {
    if (absl::StartsWith(row->name, kOwnPrefix)) continue;
    all.emplace_back(row->name, Describe(row->name, row->arity, row));
  }
  for (const ErrandRow* row : AllErrands()) {
    if (FindCommand(row->name) != nullptr) continue;
    all.emplace_back(row->name, Describe(row->name, row->arity, nullptr));
  }
  for (const OwnRow& row : kOwnRows) {
    all.emplace_back(row.name, Describe(row.name, row.arity, nullptr));
  }
  for (const char* name :
       {"discard", "exec", "multi", "quit", "reset", "unwatch"}) {
    all.emplace_back(name, Describe(name, 1, nullptr));
  }
  for (const char* name : {"evalsha", "evalsha_ro", "publish"}) {
    all.emplace_back(name, Describe(name, name[0] == 'p' ? 3 : -3, nullptr));
  }
  return all;
}

// Names, and what to do instead.
constexpr std::pair<const char*, const char*> kNeverHere[] = {
    {"save bgsave bgrewriteaof lastsave",
     "data is always on disk; for a copy: dovetail backup create"},
    {"replicaof slaveof sync psync failover",
     "every node takes writes; members change with: dovetail cluster"},
    {"move swapdb migrate", "copy the keys by reading and writing them"},
    {"acl", "rights are given with: dovetail grant"},
    {"shutdown", "stop the node's process or service"},
    {"debug monitor latency module", "see dovetail status and /metrics"},
};

}  // namespace

const OwnRow* FindOwnCommand(absl::string_view name) {
  const auto* const row = std::ranges::find(kOwnRows, name, &OwnRow::name);
  return row == std::end(kOwnRows) ? nullptr : row;
}

absl::Status NoSuchPart(const Words& words) {
  return Refusal(absl::StrCat("ERR unknown subcommand '",
                              words[1].substr(0, kQuotedBytesMax), "'. Try ",
                              absl::AsciiStrToUpper(words[0]), " HELP."));
}

absl::Status NoSuchCommand(const Words& words) {
  for (const auto& [names, instead] : kNeverHere) {
    for (const absl::string_view name : absl::StrSplit(names, ' ')) {
      if (Is(words[0], name)) return NotHere(name, instead);
    }
  }
  std::string quoted;
  for (size_t i = 1; i < words.size() && quoted.size() < kQuotedBytesMax; ++i) {
    absl::StrAppend(
        &quoted, "'",
        UpToZero(words[i]).substr(0, kQuotedBytesMax - quoted.size()), "' ");
  }
  return Refusal(absl::StrCat("ERR unknown command '",
                              words[0].substr(0, kQuotedBytesMax),
                              "', with args beginning with: ", quoted));
}

}  // namespace dovetail::redis
