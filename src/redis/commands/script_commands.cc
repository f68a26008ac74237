#include "src/redis/commands/script_commands.h"

#include <openssl/sha.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <lua.hpp>
#include <random>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/lua_libraries.h"
#include "src/redis/commands/lua_sandbox.h"
#include "src/redis/commands/lua_values.h"

namespace dovetail::redis {
namespace {

// What else a shard does takes about so long for each byte that it counts.
constexpr std::chrono::nanoseconds kTimeOfByte{4};

struct Script {
  Call& call;
  std::set<absl::string_view> keys;
  bool read_only = false;
  Protocol protocol = Protocol::kResp2;  // of the commands that it calls
  // POSIX's lrand48, so that a seed gives the same numbers as in Redis.
  std::linear_congruential_engine<uint64_t, 0x5deece66d, 0xb, uint64_t{1} << 48>
      random{call.random().Next()};
  LuaSandbox sandbox = {};
};

struct ScriptSource {
  absl::string_view body;
  bool has_shebang = false;
  bool no_writes = false;
};

// "#!lua flags=no-writes,allow-oom". Errors: a Refusal.
absl::StatusOr<ScriptSource> ParseShebang(absl::string_view script) {
  constexpr absl::string_view kFlags[] = {"allow-cross-slot-keys", "allow-oom",
                                          "allow-stale", "no-cluster",
                                          "no-writes"};
  if (!absl::StartsWith(script, "#!")) return ScriptSource{script};
  const size_t end = script.substr(0, kScriptBytesMax).find('\n');
  if (end == absl::string_view::npos)
    return Refusal("ERR Invalid script shebang");
  const std::vector<absl::string_view> words = absl::StrSplit(
      script.substr(0, end), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
  if (words[0] != "#!lua")
    return Refusal(
        absl::StrCat("ERR Unexpected engine in script shebang: ", words[0]));
  ScriptSource source{script.substr(end), true};
  for (absl::string_view option : absl::MakeConstSpan(words).subspan(1)) {
    if (!absl::ConsumePrefix(&option, "flags="))
      return Refusal(absl::StrCat("ERR Unknown lua shebang option: ", option));
    for (const absl::string_view flag :
         absl::StrSplit(option, ',', absl::SkipEmpty())) {
      if (std::ranges::count(kFlags, flag) == 0)
        return Refusal(
            absl::StrCat("ERR Unexpected flag in script shebang: ", flag));
      source.no_writes = source.no_writes || flag == "no-writes";
    }
  }
  return source;
}

Script& ScriptOf(lua_State* lua) {
  return *static_cast<Script*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

absl::StatusOr<Words> WordsOnStack(lua_State* lua) {
  if (lua_gettop(lua) == 0) {
    return Refusal(
        "ERR Please specify at least one argument for this redis lib call");
  }
  Words words;
  size_t total = 0;
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      words.push_back(DoubleText(lua_tonumber(lua, i)));
      continue;
    }
    if (lua_type(lua, i) != LUA_TSTRING) {
      return Refusal(
          "ERR Lua redis lib command arguments must be strings or integers");
    }
    total += lua_objlen(lua, i);
    if (total > kMemberBytesAtOnceMax) return TooMuchAtOnce();
    words.emplace_back(lua_tostring(lua, i), lua_objlen(lua, i));
  }
  absl::AsciiStrToLower(&words.front());
  return words;
}

absl::StatusOr<const CommandRow*> RowFor(const Script& script,
                                         const Words& words) {
  const CommandRow* const row = FindCommand(words.front());
  if (row == nullptr || absl::StartsWith(row->name, kOwnPrefix) ||
      absl::StartsWith(row->name, "eval")) {
    return absl::InvalidArgumentError(
        "Unknown Redis command called from script; scripts can only call "
        "commands that operate on keys in one partition; nothing was done");
  }
  if (!FitsArity(row->arity, words.size())) {
    return Refusal(
        "ERR Wrong number of args calling Redis command from script");
  }
  if (row->effect != Effect::kReads && script.read_only) {
    return Refusal(
        "ERR Write commands are not allowed from read-only scripts.");
  }
  if (!FitsArity(*row, words.size())) return WrongArity(words.front());
  for (const absl::string_view key : Commands().KeysOf(words)) {
    if (script.keys.contains(key)) continue;
    return absl::InvalidArgumentError(
        "a script can only access keys passed in KEYS; nothing was done");
  }
  return row;
}

Answer PlanInScript(Script& script, const Words& words) {
  Call& call = script.call;
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::CommandPlan plan,
      Commands().Plan(
          {call.bucket(), words, static_cast<uint8_t>(script.protocol),
           call.now_ms(), call.random().Next(), /*in_transaction=*/true},
          call.objects()));
  for (crdt::Operation& operation : plan.operations) {
    DOVETAIL_RETURN_IF_ERROR(call.DoAtOnce(std::move(operation)));
  }
  return std::move(plan.answer);
}

// Errors: a Refusal; all others end the script.
Answer RunForScript(Script& script, lua_State* lua) {
  Call& call = script.call;
  DOVETAIL_ASSIGN_OR_RETURN(const Words words, WordsOnStack(lua));
  if (words == Words{"time"}) {
    return ArrayHeader(2) + Bulk(absl::StrCat(call.now_ms() / 1000)) +
           Bulk(absl::StrCat(call.now_ms() % 1000 * 1000));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const CommandRow* const row, RowFor(script, words));
  if (Commands().KeysOf(words).empty()) return AnswerWithoutKeys(*row, words);
  if (row->across != Across::kEach) return PlanInScript(script, words);
  std::string answer = ArrayHeader(words.size() - 1);
  for (size_t i = 1; i < words.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string one,
                              PlanInScript(script, {words[0], words[i]}));
    answer += one;
    LuaSandbox::CheckRoom(lua, answer.size());
  }
  return answer;
}

// redis.call raises an error, and redis.pcall returns it.
template <bool kRaises>
int CallRedis(lua_State* lua) {
  Script& script = ScriptOf(lua);
  Answer answer = RunForScript(script, lua);
  if (IsRefusal(answer.status())) answer = Error(answer.status().message());
  if (!answer.ok()) script.sandbox.Abort(answer.status());
  absl::string_view resp = *answer;
  PushAnswer(lua, resp);
  return kRaises && IsError(*answer) ? lua_error(lua) : 1;
}

int ErrorReply(lua_State* lua) {
  absl::string_view text = luaL_checkstring(lua, 1);
  if (absl::StartsWith(text, "-")) text.remove_prefix(1);
  PushTagged(lua, "err",
             absl::StrCat(absl::StrContains(text, ' ') ? "" : "ERR ", text));
  return 1;
}

int StatusReply(lua_State* lua) {
  PushTagged(lua, "ok", luaL_checkstring(lua, 1));
  return 1;
}

int Sha1Hex(lua_State* lua) {
  size_t bytes = 0;
  const char* const text = luaL_checklstring(lua, 1, &bytes);
  lua_pushstring(lua, NameOfScript({text, bytes}).c_str());
  return 1;
}

// For redis.log, which would let anybody write into the node's log, and for
// what is so anyway.
int DoNothing(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int SetResp(lua_State* lua) {
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) {
    PushTagged(lua, "err", "ERR RESP version must be 2 or 3.");
    return lua_error(lua);
  }
  ScriptOf(lua).protocol = static_cast<Protocol>(version);
  return 0;
}

// Every write is replicated, whatever the script asks for.
int SetReplication(lua_State* lua) {
  luaL_checkinteger(lua, 1);
  return 0;
}

constexpr std::pair<const char*, int> kRedisConstants[] = {
    {"LOG_DEBUG", 0},    {"LOG_VERBOSE", 1},
    {"LOG_NOTICE", 2},   {"LOG_WARNING", 3},
    {"REPL_NONE", 0},    {"REPL_AOF", 1},
    {"REPL_REPLICA", 2}, {"REPL_SLAVE", 2},
    {"REPL_ALL", 3},     {"REDIS_VERSION_NUM", kRedisVersionNumber}};

// As srand48.
int SeedRandom(lua_State* lua) {
  const auto seed = static_cast<uint32_t>(luaL_checkinteger(lua, 1));
  ScriptOf(lua).random.seed(uint64_t{seed} << 16 | 0x330e);
  return 0;
}

// Lua's own has one state for the process.
int DrawNumber(lua_State* lua) {
  const double share =
      static_cast<double>((ScriptOf(lua).random() >> 17) % INT32_MAX) /
      INT32_MAX;
  const int bounds = lua_gettop(lua);
  const double least = bounds > 1 ? std::floor(luaL_checknumber(lua, 1)) : 1;
  const double most =
      bounds > 0 ? std::floor(luaL_checknumber(lua, bounds)) : 1;
  luaL_argcheck(lua, least <= most, bounds, "interval is empty");
  lua_pushnumber(lua, bounds == 0
                          ? share
                          : least + std::floor(share * (most - least + 1)));
  return 1;
}

void SetWords(lua_State* lua, const char* name,
              absl::Span<const std::string> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int place = 0;
  for (const std::string& word : words) {
    LuaSandbox::PushText(lua, word);
    lua_rawseti(lua, -2, ++place);
  }
  lua_setglobal(lua, name);
}

void OpenRedis(lua_State* lua, Script& script) {
  using Functions =
      std::initializer_list<std::pair<const char*, lua_CFunction>>;
  const auto add = [&](Functions functions) {
    for (const auto& [name, function] : functions) {
      lua_pushlightuserdata(lua, &script);
      lua_pushcclosure(lua, function, 1);
      lua_setfield(lua, -2, name);
    }
  };
  lua_newtable(lua);
  add({{"call", CallRedis<true>},
       {"pcall", CallRedis<false>},
       {"error_reply", ErrorReply},
       {"status_reply", StatusReply},
       {"sha1hex", Sha1Hex},
       {"log", DoNothing},
       {"replicate_commands", DoNothing},
       {"setresp", SetResp},
       {"set_repl", SetReplication}});
  for (const char* name : {"acl_check_cmd", "breakpoint", "debug"})
    AddUnsupported(lua, name);
  for (const auto& [name, value] : kRedisConstants) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushstring(lua, kRedisVersion);
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_setglobal(lua, "redis");
  lua_getglobal(lua, "math");
  add({{"random", DrawNumber}, {"randomseed", SeedRandom}});
  lua_pop(lua, 1);
}

// EVAL and EVAL_RO. As in Redis, what it has written before an error stays,
// unless Redis would not have had that error.
Answer Eval(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count, ParseInteger(call[2]));
  const auto rest = absl::MakeConstSpan(call.words()).subspan(3);
  if (count > std::ssize(rest)) {
    return Refusal("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) return Refusal("ERR Number of keys can't be negative");
  const auto keys = rest.first(static_cast<size_t>(count));
  DOVETAIL_ASSIGN_OR_RETURN(const ScriptSource source, ParseShebang(call[1]));
  const bool read_only = call[0] == "eval_ro";
  if (read_only && source.has_shebang && !source.no_writes) {
    return Refusal(
        "ERR Can not execute a script with write flag using *_ro command.");
  }
  Script script{
      call, {keys.begin(), keys.end()}, read_only || source.no_writes};
  std::string answer;
  absl::Status ran = script.sandbox.Run([&](lua_State* lua) {
    OpenLibraries(lua);
    OpenRedis(lua, script);
    SetWords(lua, "KEYS", keys);
    SetWords(lua, "ARGV", rest.subspan(keys.size()));
    ProtectGlobals(lua);
    LuaSandbox::Load(lua, source.body);
    const bool failed = lua_pcall(lua, 0, 1, 0) != 0;
    answer = AnswerOfValue(lua, {call.protocol(), script.protocol});
    if (!failed || IsError(answer)) return;
    const char* const why = lua_tostring(lua, -1);
    answer =
        Error(absl::StrCat("ERR ", why == nullptr ? "the script failed" : why));
  });
  const absl::Status within = call.objects().AddWork(
      static_cast<size_t>(script.sandbox.time_used() / kTimeOfByte));
  // Before a Refusal, after which a transaction would go on.
  if (ran.ok() || IsRefusal(ran)) DOVETAIL_RETURN_IF_ERROR(within);
  // A transaction has seen what it wrote, so all of that has to fail.
  if (IsRefusal(ran) && call.has_written()) {
    return absl::ResourceExhaustedError(
        absl::StripPrefix(ran.message(), "ERR "));
  }
  DOVETAIL_RETURN_IF_ERROR(ran);
  return answer;
}

constexpr KeyPlaces kKeysOfScript = {0, 0, 1, 2, true};

constexpr CommandRow kScriptRows[] = {
    {"eval", -3, Effect::kAnything, Eval, kKeysOfScript},
    {"eval_ro", -3, Effect::kReads, Eval, kKeysOfScript},
};

}  // namespace

std::string NameOfScript(absl::string_view script) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(script.data()), script.size(),
       digest);
  return absl::BytesToHexString(
      {reinterpret_cast<const char*>(digest), sizeof(digest)});
}

absl::Status CheckScript(absl::string_view script) {
  DOVETAIL_ASSIGN_OR_RETURN(const ScriptSource source, ParseShebang(script));
  return LuaSandbox().Run(
      [&](lua_State* lua) { LuaSandbox::Load(lua, source.body); });
}

absl::Span<const CommandRow> ScriptCommands() { return kScriptRows; }

}  // namespace dovetail::redis
