#include "src/redis/commands/script_commands.h"

#include <openssl/sha.h>

#include <cmath>
#include <lua.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/lua_sandbox.h"
#include "src/redis/commands/lua_values.h"

namespace dovetail::redis {
namespace {

// What else a shard does takes about so long for each byte that it counts.
constexpr std::chrono::nanoseconds kTimeOfByte{4};

struct Script {
  Call& call;
  std::set<absl::string_view> keys;
  LuaSandbox sandbox = {};
};

Script& ScriptOf(lua_State* lua) {
  return *static_cast<Script*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// Errors of both: a Refusal.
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
    return Refusal(
        "ERR Unknown Redis command called from script; scripts can only call "
        "commands that operate on keys in one partition");
  }
  if (!FitsArity(*row, words.size())) {
    return Refusal(
        "ERR Wrong number of args calling Redis command from script");
  }
  if (row->effect != Effect::kReads && script.call[0] == "eval_ro") {
    return Refusal(
        "ERR Write commands are not allowed from read-only scripts.");
  }
  for (const absl::string_view key : Commands().KeysOf(words)) {
    if (script.keys.contains(key)) continue;
    return Refusal("ERR a script can only access keys passed in KEYS");
  }
  return row;
}

// In RESP2. Errors: a Refusal; all others end the script.
Answer RunForScript(Script& script, lua_State* lua) {
  Call& call = script.call;
  DOVETAIL_ASSIGN_OR_RETURN(const Words words, WordsOnStack(lua));
  if (words == Words{"time"}) {
    return ArrayHeader(2) + Bulk(absl::StrCat(call.now_ms() / 1000)) +
           Bulk(absl::StrCat(call.now_ms() % 1000 * 1000));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const CommandRow* const row, RowFor(script, words));
  if (Commands().KeysOf(words).empty()) return AnswerWithoutKeys(*row, words);
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::CommandPlan plan,
      Commands().Plan(
          {call.bucket(), words, static_cast<uint8_t>(Protocol::kResp2),
           call.now_ms(), call.random().Next(), /*in_transaction=*/true},
          call.objects()));
  for (crdt::Operation& operation : plan.operations) {
    DOVETAIL_RETURN_IF_ERROR(call.DoAtOnce(std::move(operation)));
  }
  return std::move(plan.answer);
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

// Lua's own has one state for the process.
int DrawNumber(lua_State* lua) {
  const double share =
      static_cast<double>(ScriptOf(lua).call.random().Next() >> 11) * 0x1p-53;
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
    lua_pushlstring(lua, word.data(), word.size());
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
       {"replicate_commands", DoNothing}});
  lua_setglobal(lua, "redis");
  lua_getglobal(lua, "math");
  add({{"random", DrawNumber}, {"randomseed", DoNothing}});
  lua_pop(lua, 1);
}

// EVAL and EVAL_RO. As in Redis, what it has written before an error stays.
Answer Eval(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count, ParseInteger(call[2]));
  const auto rest = absl::MakeConstSpan(call.words()).subspan(3);
  if (count > std::ssize(rest)) {
    return Refusal("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) return Refusal("ERR Number of keys can't be negative");
  const auto keys = rest.first(static_cast<size_t>(count));
  Script script{call, {keys.begin(), keys.end()}};
  std::string answer;
  absl::Status ran = script.sandbox.Run([&](lua_State* lua) {
    LuaSandbox::OpenLibraries(lua);
    OpenRedis(lua, script);
    SetWords(lua, "KEYS", keys);
    SetWords(lua, "ARGV", rest.subspan(keys.size()));
    LuaSandbox::Load(lua, call[1]);
    const bool failed = lua_pcall(lua, 0, 1, 0) != 0;
    answer = AnswerOfValue(lua, call.protocol());
    if (!failed || IsError(answer)) return;
    const char* const why = lua_tostring(lua, -1);
    answer =
        Error(absl::StrCat("ERR ", why == nullptr ? "the script failed" : why));
  });
  // Before its own error, after which a transaction would go on.
  DOVETAIL_RETURN_IF_ERROR(call.objects().AddWork(
      static_cast<size_t>(script.sandbox.time_used() / kTimeOfByte)));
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
  return LuaSandbox().Run(
      [&](lua_State* lua) { LuaSandbox::Load(lua, script); });
}

absl::Span<const CommandRow> ScriptCommands() { return kScriptRows; }

}  // namespace dovetail::redis
