#include "src/redis/commands/lua_libraries.h"

#include <cmath>
#include <lua.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/redis/commands/lua_sandbox.h"

extern "C" {
#include <lua-bitop.h>
}

namespace dovetail::redis {
namespace {

// Nothing interrupts a function of the library, so these are asked beforehand
// how long they may take (lstrlib.c, ltablib.c and lbaselib.c of Lua 5.1.5).
constexpr double kIndexMax = 1 << 22;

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
  if (!kEnds(lua)) {
    LuaSandbox::Abort(
        lua, absl::StrCat(lua_tostring(lua, lua_upvalueindex(2)),
                          " could take too long with these arguments"));
  }
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

int AbortUnsupported(lua_State* lua, absl::string_view name) {
  LuaSandbox::Abort(lua, absl::StrCat(name, " is not supported in scripts"));
  return 0;
}

int Unsupported(lua_State* lua) {
  return AbortUnsupported(lua, lua_tostring(lua, lua_upvalueindex(2)));
}

// As in Redis, it returns the error of a command as a string.
int ProtectedCall(lua_State* lua) {
  const int results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  if (lua_toboolean(lua, 1) != 0 || !lua_istable(lua, 2)) return results;
  lua_getfield(lua, 2, "err");
  lua_remove(lua, lua_isstring(lua, 3) != 0 ? 2 : 3);
  return results;
}

// xpcall. Lua's own calls the handler before it unwinds, when hooks may be off.
int CallWithHandler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  const bool succeeded = lua_pcall(lua, 0, LUA_MULTRET, 0) == 0;
  if (succeeded) {
    lua_remove(lua, 1);
  } else {
    lua_pcall(lua, 1, 1, 0);  // if it fails, its error is the result
  }
  lua_pushboolean(lua, succeeded ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// In the table on top. Its upvalues are what it replaces, and the name.
void ReplaceFunction(lua_State* lua, const char* name, lua_CFunction by) {
  if (by == nullptr) {
    lua_pushnil(lua);
  } else {
    lua_getfield(lua, -1, name);
    lua_pushstring(lua, name);
    lua_pushcclosure(lua, by, 2);
  }
  lua_setfield(lua, -2, name);
}

struct Change {
  const char* table;
  const char* name;
  lua_CFunction replacement = nullptr;  // null: it is removed
};

// What goes loads code or bytecode, does I/O, has state beyond the run, or runs
// code where no hook is called: finalizers and coroutines.
constexpr Change kChanges[] = {
    {"_G", "coroutine"},
    {"_G", "dofile"},
    {"_G", "loadfile"},
    {"_G", "print"},
    {"math", "random"},
    {"math", "randomseed"},
    {"_G", "collectgarbage", Unsupported},
    {"_G", "getfenv", Unsupported},
    {"_G", "load", Unsupported},
    {"_G", "loadstring", Unsupported},
    {"_G", "newproxy", Unsupported},
    {"_G", "setfenv", Unsupported},
    {"string", "dump", Unsupported},
    {"_G", "pcall", ProtectedCall},
    {"_G", "xpcall", CallWithHandler},
    {"_G", "unpack", Guarded<UnpackEnds>},
    {"string", "rep", Guarded<RepeatEnds>},
    {"table", "insert", Guarded<InsertEnds>},
    {"table", "remove", Guarded<HasSmallTable>},
    {"table", "sort", Guarded<SortEnds>},
};

// A width of -2^31 overflows its buffer (CVE-2024-31449).
bool HasSmallWidth(lua_State* lua) { return IsSmall(lua, 2); }

// LuaBitOp finds the table by its global name, unless an earlier one is in
// _LOADED: that one would get an unguarded tohex.
void AddBitFunctions(lua_State* lua) {
  lua_pushnil(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
  lua_pushcfunction(lua, luaopen_bit);
  lua_call(lua, 0, 0);
  ReplaceFunction(lua, "tohex", Guarded<HasSmallWidth>);
}

// Null: only Redis has it.
constexpr std::pair<absl::string_view, void (*)(lua_State*)> kOnFirstUse[] = {
    {"bit", AddBitFunctions},
    {"cjson", AddJsonFunctions},
    {"cmsgpack", AddMessagePackFunctions},
    {"coroutine", nullptr},
    {"struct", nullptr},
};

int ReadUnknownGlobal(lua_State* lua) {
  const absl::string_view wanted = LuaSandbox::TextAt(lua, 2);
  for (const auto& [name, add_functions] : kOnFirstUse) {
    if (name != wanted) continue;
    if (add_functions == nullptr) return AbortUnsupported(lua, name);
    lua_newtable(lua);
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, LUA_GLOBALSINDEX);
    add_functions(lua);
    return 1;
  }
  return luaL_error(
      lua, "Script attempted to access nonexistent global variable '%s'",
      wanted.data());
}

int WriteUnknownGlobal(lua_State* lua) {
  return luaL_error(lua, "Attempt to modify a readonly table");
}

}  // namespace

void OpenLibraries(lua_State* lua) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_math, luaopen_string, luaopen_table}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  for (const Change& change : kChanges) {
    lua_getglobal(lua, change.table);
    ReplaceFunction(lua, change.name, change.replacement);
    lua_pop(lua, 1);
  }
  lua_getglobal(lua, "string");
  AddPatternFunctions(lua);
  lua_pop(lua, 1);
}

void ProtectGlobals(lua_State* lua) {
  constexpr luaL_Reg kEvents[] = {{"__index", ReadUnknownGlobal},
                                  {"__newindex", WriteUnknownGlobal},
                                  {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, kEvents);
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
}

void AddUnsupported(lua_State* lua, const char* name) {
  ReplaceFunction(lua, name, Unsupported);
}

}  // namespace dovetail::redis
