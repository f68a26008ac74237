#include "src/redis/commands/lua_values.h"

#include <cmath>
#include <limits>
#include <lua.hpp>
#include <optional>

#include "src/redis/commands/collection.h"
#include "src/redis/commands/lua_sandbox.h"

namespace dovetail::redis {
namespace {

// A table may contain itself, or another one many times.
constexpr int kTableDepthMax = 32;

std::optional<std::string> TagOf(lua_State* lua, const char* kind) {
  lua_pushstring(lua, kind);
  lua_rawget(lua, -2);
  std::optional<std::string> text;
  if (lua_type(lua, -1) == LUA_TSTRING) text = lua_tostring(lua, -1);
  lua_pop(lua, 1);
  return text;
}

int64_t Truncated(double number) {
  return std::abs(number) < 0x1p63 ? static_cast<int64_t>(number)
                                   : std::numeric_limits<int64_t>::min();
}

void AppendValue(lua_State* lua, Protocol protocol, int depth,
                 std::string& out);

// Up to its first nil.
void AppendTable(lua_State* lua, Protocol protocol, int depth,
                 std::string& out) {
  luaL_checkstack(lua, 2, "in a reply");
  // The size of the answer does not bound its time: keys can be made to
  // collide.
  LuaSandbox::CheckLimits(lua);
  if (const std::optional<std::string> text = TagOf(lua, "err")) {
    out += Error(*text);
    return;
  }
  if (const std::optional<std::string> text = TagOf(lua, "ok")) {
    out += Error(*text).replace(0, 1, "+");
    return;
  }
  int count = 0;
  for (bool more = true; more; lua_pop(lua, 1)) {
    lua_rawgeti(lua, -1, count + 1);
    more = !lua_isnil(lua, -1);
    count += more ? 1 : 0;
  }
  out += ArrayHeader(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(lua, -1, i);
    AppendValue(lua, protocol, depth + 1, out);
    lua_pop(lua, 1);
  }
}

void AppendValue(lua_State* lua, Protocol protocol, int depth,
                 std::string& out) {
  const int type = lua_type(lua, -1);
  const size_t bytes = type == LUA_TSTRING ? lua_objlen(lua, -1) : 0;
  if (depth > kTableDepthMax || out.size() + bytes > kMemberBytesAtOnceMax) {
    luaL_error(lua,
               "the reply is too large; the limit is %d bytes, %d tables deep; "
               "nothing was done",
               static_cast<int>(kMemberBytesAtOnceMax), kTableDepthMax);
  }
  if (type == LUA_TSTRING) {
    AppendBulk(out, {lua_tostring(lua, -1), bytes});
  } else if (type == LUA_TNUMBER) {
    out += Integer(Truncated(lua_tonumber(lua, -1)));
  } else if (type == LUA_TTABLE) {
    AppendTable(lua, protocol, depth, out);
  } else {
    out += type == LUA_TBOOLEAN && lua_toboolean(lua, -1) != 0 ? Count(1)
                                                               : Nil(protocol);
  }
}

}  // namespace

void PushTagged(lua_State* lua, const char* kind, absl::string_view text) {
  lua_newtable(lua);
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, kind);
}

void PushAnswer(lua_State* lua, absl::string_view& resp) {
  luaL_checkstack(lua, 3, "in a reply");
  const char kind = resp.front();
  const size_t end = resp.find("\r\n");
  const absl::string_view line = resp.substr(1, end - 1);
  const int64_t number = NumberIn(resp);
  resp.remove_prefix(end + 2);
  if (kind == '+' || kind == '-') {
    PushTagged(lua, kind == '+' ? "ok" : "err", line);
  } else if (kind == ':') {
    lua_pushnumber(lua, static_cast<double>(number));
  } else if (number < 0) {
    lua_pushboolean(lua, 0);
  } else if (kind == '$') {
    lua_pushlstring(lua, resp.data(), static_cast<size_t>(number));
    resp.remove_prefix(static_cast<size_t>(number) + 2);
  } else {
    lua_createtable(lua, static_cast<int>(number), 0);
    for (int i = 1; i <= number; ++i) {
      PushAnswer(lua, resp);
      lua_rawseti(lua, -2, i);
    }
  }
}

std::string AnswerOfValue(lua_State* lua, Protocol protocol) {
  std::string answer;
  AppendValue(lua, protocol, 0, answer);
  return answer;
}

}  // namespace dovetail::redis
