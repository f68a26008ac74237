#include "src/redis/commands/lua_sandbox.h"

#include <cmath>
#include <cstdlib>
#include <ctime>
#include <lua.hpp>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

// A single instruction may compare megabytes, so counting them bounds nothing.
// The clock is read after so many, and at each call.
constexpr int kInstructionsPerLook = 20;
// The compiler calls no hook, and takes quadratic time for `a or a or ...`. So
// it is given a script in pieces.
constexpr size_t kCompiledBytesPerLook = 256;

// Nothing interrupts a function of the library, so these are asked beforehand
// how long they may take (lstrlib.c, ltablib.c and lbaselib.c of Lua 5.1.5).
constexpr double kStepsMax = 1e8;
constexpr size_t kLuaPatternBytesMax =
    1 << 10;  // each may be a frame of the stack
constexpr double kIndexMax = 1 << 22;

std::chrono::nanoseconds TimeOnProcessor() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) +
         std::chrono::nanoseconds(time.tv_nsec);
}

absl::string_view TextAt(lua_State* lua, int index) {
  size_t bytes = 0;
  const char* const text = luaL_checklstring(lua, index, &bytes);
  return {text, bytes};
}

// A match tries each way to share the text among what repeats, and the place
// where it begins; a reference to a capture compares once more.
double StepsOfMatch(absl::string_view pattern, size_t text_bytes,
                    bool anchored) {
  const auto bytes = static_cast<double>(text_bytes);
  double steps =
      static_cast<double>(pattern.size() + 1) * (anchored ? 1 : bytes + 1);
  double shares = anchored ? 0 : 1;
  for (size_t i = 0; i < pattern.size(); ++i) {
    const bool escapes = pattern[i] == '%' && i + 1 < pattern.size();
    const char c = escapes ? pattern[++i] : pattern[i];
    if (escapes) {
      if (c == 'b' || (c >= '0' && c <= '9')) steps *= bytes + 1;
    } else if (c == '?') {
      steps *= 2;
    } else if (c == '*' || c == '+' || c == '-') {
      ++shares;
      steps *= (bytes + shares) / shares;
    }
  }
  return steps;
}

enum class Matcher : uint8_t { kFind, kMatch, kEach, kReplace };

template <Matcher kKind>
bool MatchEnds(lua_State* lua) {
  const size_t bytes = TextAt(lua, 1).size();
  const absl::string_view pattern = TextAt(lua, 2);
  const auto times = [bytes](size_t each) {
    return static_cast<double>(bytes) * static_cast<double>(each);
  };
  if (kKind == Matcher::kFind && lua_toboolean(lua, 4) != 0) {
    return times(pattern.size()) <= 10 * kStepsMax;  // plain, by memcmp
  }
  const bool anchored = kKind != Matcher::kEach && pattern.substr(0, 1) == "^";
  const bool replaces =
      kKind == Matcher::kReplace && lua_type(lua, 3) == LUA_TSTRING;
  return pattern.size() <= kLuaPatternBytesMax &&
         StepsOfMatch(pattern, bytes, anchored) +
                 times(replaces ? lua_objlen(lua, 3) : 0) <=
             kStepsMax;
}

bool IsSmall(lua_State* lua, int index) {
  return std::abs(lua_tonumber(lua, index)) <= kIndexMax;
}

// A table of thirty entries can have a length of a billion.
bool HasSmallTable(lua_State* lua) {
  return !lua_istable(lua, 1) ||
         static_cast<double>(lua_objlen(lua, 1)) <= kIndexMax;
}

bool RepeatEnds(lua_State* lua) { return IsSmall(lua, 2); }
bool InsertEnds(lua_State* lua) {
  return HasSmallTable(lua) && (lua_gettop(lua) < 3 || IsSmall(lua, 2));
}
// Its count of results overflows.
bool UnpackEnds(lua_State* lua) {
  return HasSmallTable(lua) && IsSmall(lua, 2) && IsSmall(lua, 3);
}

int IsLess(lua_State* lua) {
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

// Each comparison is made a call, at which the clock is read.
bool SortEnds(lua_State* lua) {
  if (lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcfunction(lua, IsLess);
  }
  return HasSmallTable(lua);
}

template <bool (*kEnds)(lua_State*)>
int Guarded(lua_State* lua) {
  if (kEnds(lua)) return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  return luaL_error(lua, "%s could take too long with these arguments",
                    lua_tostring(lua, lua_upvalueindex(2)));
}

struct Change {
  const char* table;
  const char* name;
  lua_CFunction guard = nullptr;  // null: it is taken away
};

// What goes loads code or bytecode, does I/O, has state beyond the run, or runs
// code where no hook is called: finalizers, coroutines and handlers of errors.
constexpr Change kChanges[] = {
    {"_G", "collectgarbage"},
    {"_G", "coroutine"},
    {"_G", "dofile"},
    {"_G", "getfenv"},
    {"_G", "load"},
    {"_G", "loadfile"},
    {"_G", "loadstring"},
    {"_G", "newproxy"},
    {"_G", "print"},
    {"_G", "setfenv"},
    {"_G", "xpcall"},
    {"math", "random"},
    {"math", "randomseed"},
    {"string", "dump"},
    {"string", "gfind"},
    {"_G", "unpack", Guarded<UnpackEnds>},
    {"string", "find", Guarded<MatchEnds<Matcher::kFind>>},
    {"string", "gmatch", Guarded<MatchEnds<Matcher::kEach>>},
    {"string", "gsub", Guarded<MatchEnds<Matcher::kReplace>>},
    {"string", "match", Guarded<MatchEnds<Matcher::kMatch>>},
    {"string", "rep", Guarded<RepeatEnds>},
    {"table", "insert", Guarded<InsertEnds>},
    {"table", "remove", Guarded<HasSmallTable>},
    {"table", "sort", Guarded<SortEnds>},
};

}  // namespace

LuaSandbox::LuaSandbox()
    : began_(std::chrono::steady_clock::now()),
      began_on_processor_(TimeOnProcessor()),
      lua_(lua_newstate(Allocate, this)) {}

LuaSandbox::~LuaSandbox() {
  if (lua_ != nullptr) lua_close(lua_);
}

void* LuaSandbox::Allocate(void* self, void* block, size_t had, size_t wants) {
  auto& sandbox = *static_cast<LuaSandbox*>(self);
  if (wants == 0) {
    std::free(block);
    sandbox.memory_ -= had;
    return nullptr;
  }
  const bool fits =
      wants <= had || wants - had <= kScriptMemoryMax - sandbox.memory_;
  void* const moved = fits ? std::realloc(block, wants) : nullptr;
  if (moved != nullptr) {
    sandbox.memory_ += wants - had;
  } else {
    sandbox.aborted_.Update(Refusal(absl::StrCat(
        "ERR the script used too much memory; the limit is ", kScriptMemoryMax,
        " bytes (kScriptMemoryMax); nothing was done")));
  }
  return moved;
}

std::chrono::nanoseconds LuaSandbox::time_used() const {
  return TimeOnProcessor() - began_on_processor_;
}

void LuaSandbox::Abort(absl::Status why) {
  aborted_.Update(std::move(why));
  lua_pushnil(lua_);
  lua_error(lua_);
}

LuaSandbox& LuaSandbox::Of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<LuaSandbox*>(self);
}

bool LuaSandbox::IsOverTime() const {
  // The first clock is the cheaper one.
  return std::chrono::steady_clock::now() - began_ >= kScriptTimeMax &&
         time_used() >= kScriptTimeMax;
}

void LuaSandbox::CheckLimits() {
  if (!aborted_.ok()) return Abort(aborted_);
  if (!IsOverTime()) return;
  Abort(Refusal(absl::StrCat("ERR the script timed out; the limit is ",
                             kScriptTimeMax.count(),
                             " ms (kScriptTimeMax); nothing was done")));
}

absl::Status LuaSandbox::Run(absl::FunctionRef<void(lua_State*)> use) {
  if (lua_ == nullptr) return aborted_;
  const lua_Hook look = [](lua_State* lua, lua_Debug* /*where*/) {
    Of(lua).CheckLimits();
  };
  lua_sethook(lua_, look, LUA_MASKCALL | LUA_MASKCOUNT, kInstructionsPerLook);
  const lua_CFunction enter = [](lua_State* lua) {
    const auto& its_use = *static_cast<decltype(use)*>(lua_touserdata(lua, 1));
    lua_pop(lua, 1);
    its_use(lua);
    return 0;
  };
  if (lua_cpcall(lua_, enter, &use) == 0 || !aborted_.ok()) return aborted_;
  const bool said = lua_type(lua_, -1) == LUA_TSTRING;
  return Refusal(absl::StrCat(
      "ERR ", said ? lua_tostring(lua_, -1) : "the script failed"));
}

void LuaSandbox::OpenLibraries(lua_State* lua) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_math, luaopen_string, luaopen_table}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  for (const Change& change : kChanges) {
    lua_getglobal(lua, change.table);
    if (change.guard == nullptr) {
      lua_pushnil(lua);
    } else {
      lua_getfield(lua, -1, change.name);
      lua_pushstring(lua, change.name);
      lua_pushcclosure(lua, change.guard, 2);
    }
    lua_setfield(lua, -2, change.name);
    lua_pop(lua, 1);
  }
}

void LuaSandbox::Load(lua_State* lua, absl::string_view script) {
  if (script.size() > kScriptBytesMax) {
    luaL_error(
        lua, "the script is too long; the limit is %d bytes (kScriptBytesMax)",
        static_cast<int>(kScriptBytesMax));
  }
  // Bytecode is not verified, and can do anything.
  if (script.substr(0, 1) == "\x1b")
    luaL_error(lua, "a script must be source text, not bytecode");
  const lua_Reader next = [](lua_State* its, void* unread, size_t* bytes) {
    auto& rest = *static_cast<absl::string_view*>(unread);
    const absl::string_view piece =
        rest.substr(0, Of(its).IsOverTime() ? 0 : kCompiledBytesPerLook);
    rest.remove_prefix(*bytes = piece.size());
    return piece.data();
  };
  // The parser does not keep the name of its chunk from the collector
  // (CVE-2025-49844).
  lua_gc(lua, LUA_GCSTOP, 0);
  const int failed = lua_load(lua, next, &script, "@user_script");
  lua_gc(lua, LUA_GCRESTART, 0);
  Of(lua).CheckLimits();  // a script that was cut short may have compiled
  if (failed == 0) return;
  luaL_error(lua, "Error compiling script (new function): %s",
             lua_tostring(lua, -1));
}

}  // namespace dovetail::redis
