#include "src/redis/own_commands.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/script_commands.h"
#include "src/redis/glob.h"
#include "src/redis/info_command.h"

namespace dovetail::redis {
namespace {

// Of what an error quotes.
constexpr size_t kQuotedBytesMax = 128;
// Each of its patterns is held against each setting.
constexpr size_t kConfigBytesMax = 64 << 10;

bool Is(const std::string& word, absl::string_view option) {
  return absl::EqualsIgnoreCase(word, option);
}

// As Redis quotes it.
absl::string_view UpToZero(absl::string_view word) {
  return word.substr(0, word.find('\0'));
}

Answer Ping(const OwnCall& call) {
  if (call.words.size() > 2) return WrongArity("ping");
  return call.words.size() == 2 ? Bulk(call.words[1]) : "+PONG\r\n";
}

Answer Echo(const OwnCall& call) { return Bulk(call.words[1]); }

Answer Select(const OwnCall& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t number, ParseInteger(call.words[1]));
  if (number != 0 && call.backend.slots() != nullptr) {
    return Refusal("ERR SELECT is not allowed in cluster mode");
  }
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

absl::Status LogIn(const OwnCall& call, const std::string& user,
                   const std::string& password) {
  absl::Status known = call.backend.LogIn(user, password);
  call.choices.wrong_passwords += known.ok() ? 0 : 1;
  return known;
}

Answer Auth(const OwnCall& call) {
  const Words& words = call.words;
  if (words.size() > 3) return SyntaxError();
  DOVETAIL_RETURN_IF_ERROR(
      LogIn(call, words.size() == 3 ? words[1] : "default", words.back()));
  return kOk;
}

const char* ModeOf(const OwnCall& call) {
  return call.backend.slots() == nullptr ? "standalone" : "cluster";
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
    if (Is(words[i], "auth") && i + 2 < words.size()) {
      DOVETAIL_RETURN_IF_ERROR(LogIn(call, words[i + 1], words[i + 2]));
      ++i;
      continue;
    }
    if (!Is(words[i], "setname") || i + 1 == words.size()) {
      return Refusal(absl::StrCat("ERR Syntax error in HELLO option '",
                                  words[i].substr(0, kQuotedBytesMax), "'"));
    }
    DOVETAIL_RETURN_IF_ERROR(CheckClientName(chosen.name = words[i + 1]));
  }
  if (call.backend.NeedsPassword()) {
    return Refusal(
        "NOAUTH authentication required: use HELLO 3 AUTH user password");
  }
  call.choices = chosen;
  return absl::StrCat(
      Header(Shape::kMap, 7, chosen.protocol), Bulk("server"), Bulk("redis"),
      Bulk("version"), Bulk(kRedisVersion), Bulk("proto"),
      Count(static_cast<uint64_t>(chosen.protocol)), Bulk("id"),
      Count(call.backend.facts().connection), Bulk("mode"), Bulk(ModeOf(call)),
      Bulk("role"), Bulk("master"), Bulk("modules"), ArrayHeader(0));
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
    return NotHere("config " + words[1], "set it in the node's configuration");
  }
  if (words.size() < 3) return WrongArity("config|get");
  if (replica::BytesOf(words) > kConfigBytesMax) {
    return Refusal(absl::StrCat("ERR the patterns are too long; the limit is ",
                                kConfigBytesMax, " bytes (kConfigBytesMax)"));
  }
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

constexpr OwnRow kOwnRows[] = {
    {"asking", 1, RunCluster},
    {"auth", -2, Auth, false, true},
    {"client", -2, RunClient, false, true},
    {"cluster", -2, RunCluster, true, true},
    {"command", -1, RunCommand, true, true},
    {"config", -2, Config},
    {"echo", 2, Echo},
    {"function", -2, Function},
    {"hello", -1, Hello, false, true},
    {"info", -1, RunInfo},
    {"ping", -1, Ping},
    {"readonly", 1, RunCluster},
    {"readwrite", 1, RunCluster},
    {"script", -2, Script, true, true},
    {"select", 2, Select},
    {"time", 1, Time},
};

constexpr std::pair<absl::string_view, const char*> kSubcommands[] = {
    {"client", "GETNAME ID INFO KILL LIST SETNAME UNBLOCK"},
    {"cluster", "INFO KEYSLOT MYID NODES SHARDS SLOTS"},
    {"command", "COUNT DOCS GETKEYS INFO"},
    {"config", "GET"},
    {"memory", "USAGE"},
    {"pubsub", "CHANNELS NUMPAT NUMSUB"},
    {"script", "EXISTS FLUSH KILL LOAD"},
};

// Names, and what to do instead.
constexpr std::pair<const char*, const char*> kNeverHere[] = {
    {"save bgsave bgrewriteaof lastsave",
     "data is always persisted; for a backup, use: dovetail backup create"},
    {"replicaof slaveof sync psync failover",
     "every node accepts writes; to change membership, use: dovetail cluster"},
    {"move swapdb migrate", "copy the keys by reading and writing them"},
    {"acl", "manage permissions with: dovetail grant"},
    {"shutdown", "stop the node's process or service"},
    {"debug monitor latency module", "see dovetail status and /metrics"},
};

}  // namespace

absl::Span<const OwnRow> OwnCommands() { return kOwnRows; }

const OwnRow* FindOwnCommand(absl::string_view name) {
  const auto* const row = std::ranges::find(kOwnRows, name, &OwnRow::name);
  return row == std::end(kOwnRows) ? nullptr : row;
}

absl::Status NotHere(absl::string_view what, absl::string_view instead) {
  return absl::InvalidArgumentError(
      absl::StrCat(absl::AsciiStrToUpper(what.substr(0, kQuotedBytesMax)),
                   " is not available here: ", instead));
}

std::optional<std::string> HelpFor(const Words& words) {
  if (words.size() != 2 || !Is(words[1], "help")) return std::nullopt;
  for (const auto& [name, subcommands] : kSubcommands) {
    if (name != words[0]) continue;
    return absl::StrCat(ArrayHeader(2), "+", absl::AsciiStrToUpper(name),
                        " <subcommand> [<arg> ...]. Subcommands are:\r\n+",
                        subcommands, "\r\n");
  }
  return std::nullopt;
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
  return absl::InvalidArgumentError(
      absl::StrCat("unknown command '", words[0].substr(0, kQuotedBytesMax),
                   "', with args beginning with: ", quoted));
}

}  // namespace dovetail::redis
