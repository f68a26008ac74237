// string.find, match, gmatch and gsub, on LuaPattern.
#include <algorithm>
#include <cstring>
#include <lua.hpp>
#include <string>

#include "absl/strings/strip.h"
#include "src/redis/commands/lua_libraries.h"
#include "src/redis/commands/lua_pattern.h"
#include "src/redis/commands/lua_sandbox.h"

namespace dovetail::redis {
namespace {

int PushRange(lua_State* lua, size_t start, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(start) + 1);
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

// The third argument counts from 1, or from the end if it is negative.
size_t SearchStart(lua_State* lua, absl::string_view text) {
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  const lua_Integer size = std::ssize(text);
  return static_cast<size_t>(
      std::clamp<lua_Integer>(given < 0 ? given + size : given - 1, 0, size));
}

template <bool kWithRange>
int SearchPattern(lua_State* lua) {
  const absl::string_view text = LuaSandbox::TextAt(lua, 1);
  absl::string_view source = LuaSandbox::TextAt(lua, 2);
  const size_t first = SearchStart(lua, text);
  const size_t last = absl::ConsumePrefix(&source, "^") ? first : text.size();
  LuaPattern pattern(lua, source, text);
  for (size_t start = first; start <= last; ++start) {
    const std::optional<size_t> end = pattern.MatchAt(start);
    if (!end) continue;
    if (!kWithRange) return pattern.PushCaptures();
    const int pushed = PushRange(lua, start, *end);
    return pushed + (pattern.has_captures() ? pattern.PushCaptures() : 0);
  }
  return PushNoMatch(lua);
}

int FindInString(lua_State* lua) {
  const absl::string_view text = LuaSandbox::TextAt(lua, 1);
  const absl::string_view wanted = LuaSandbox::TextAt(lua, 2);
  if (lua_toboolean(lua, 4) == 0 &&
      std::strpbrk(wanted.data(), "^$*+?.([%-") != nullptr) {
    return SearchPattern<true>(lua);
  }
  // Unlike string_view::find, memmem takes linear time.
  const absl::string_view rest = text.substr(SearchStart(lua, text));
  const auto* const found = static_cast<const char*>(
      ::memmem(rest.data(), rest.size(), wanted.data(), wanted.size()));
  if (found == nullptr) return PushNoMatch(lua);
  const auto start = static_cast<size_t>(found - text.data());
  return PushRange(lua, start, start + wanted.size());
}

// Upvalues: the text, the pattern, where to continue.
int NextMatch(lua_State* lua) {
  const absl::string_view text = LuaSandbox::TextAt(lua, lua_upvalueindex(1));
  LuaPattern pattern(lua, LuaSandbox::TextAt(lua, lua_upvalueindex(2)), text);
  auto start = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  for (; start <= text.size(); ++start) {
    const std::optional<size_t> end = pattern.MatchAt(start);
    if (!end) continue;
    lua_pushinteger(lua, static_cast<lua_Integer>(std::max(*end, start + 1)));
    lua_replace(lua, lua_upvalueindex(3));
    return pattern.PushCaptures();
  }
  return 0;
}

int IterateMatches(lua_State* lua) {
  for (const int argument : {1, 2}) LuaSandbox::TextAt(lua, argument);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

// gsub can nest through its callback, so its result is built in a luaL_Buffer,
// which counts towards the script's memory.
void AddText(luaL_Buffer& out, absl::string_view text) {
  LuaSandbox::CheckLimits(out.L);
  luaL_addlstring(&out, text.data(), text.size());
}

void ExpandTemplate(const LuaPattern& pattern, absl::string_view match,
                    luaL_Buffer& out) {
  absl::string_view rest = LuaSandbox::TextAt(out.L, 3);
  for (size_t at = 0; (at = rest.find('%')) != absl::string_view::npos;) {
    AddText(out, rest.substr(0, at));
    const char escaped = at + 1 < rest.size() ? rest[at + 1] : '\0';
    rest.remove_prefix(std::min(at + 2, rest.size()));
    if (escaped >= '1' && escaped <= '9') {
      pattern.PushCapture(static_cast<size_t>(escaped - '1'));
      luaL_addvalue(&out);
    } else {
      AddText(out, escaped == '0' ? match : absl::string_view(&escaped, 1));
    }
  }
  AddText(out, rest);
}

void AddReplacement(const LuaPattern& pattern, absl::string_view match,
                    luaL_Buffer& out) {
  lua_State* const lua = out.L;
  if (lua_isstring(lua, 3) != 0) return ExpandTemplate(pattern, match, out);
  if (lua_istable(lua, 3)) {
    pattern.PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, pattern.PushCaptures(), 1);
  }
  if (lua_isstring(lua, -1) != 0) return luaL_addvalue(&out);
  if (lua_toboolean(lua, -1) != 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  lua_pop(lua, 1);
  AddText(out, match);
}

int ReplaceMatches(lua_State* lua) {
  const absl::string_view text = LuaSandbox::TextAt(lua, 1);
  absl::string_view source = LuaSandbox::TextAt(lua, 2);
  const lua_Integer most = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  luaL_argcheck(
      lua,
      lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
      "string/function/table expected");
  const size_t last = absl::ConsumePrefix(&source, "^") ? 0 : text.size();
  LuaPattern pattern(lua, source, text);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t start = 0; start <= last && count < most;
       start = std::max(copied, start + 1)) {
    const std::optional<size_t> end = pattern.MatchAt(start);
    if (!end) continue;
    AddText(out, text.substr(copied, start - copied));
    AddReplacement(pattern, text.substr(start, *end - start), out);
    copied = *end;
    ++count;
  }
  AddText(out, text.substr(copied));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void AddPatternFunctions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"find", FindInString},          {"gfind", IterateMatches},
      {"gmatch", IterateMatches},      {"gsub", ReplaceMatches},
      {"match", SearchPattern<false>}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
}

}  // namespace dovetail::redis
