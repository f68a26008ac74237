#include "src/redis/commands/lua_values.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <lua.hpp>
#include <optional>

#include "absl/strings/str_cat.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/lua_sandbox.h"

namespace dovetail::redis {
namespace {

// A table may contain itself, or another one many times.
constexpr int kTableDepthMax = 32;

// Pushes that field of the table on top, if it has that type.
bool PushField(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

std::optional<std::string> TagOf(lua_State* lua, const char* kind) {
  if (!PushField(lua, kind, LUA_TSTRING)) return std::nullopt;
  std::string text(LuaSandbox::TextAt(lua, -1));
  lua_pop(lua, 1);
  return text;
}

// Of {err = …}, {double = …} and the other tables that stand for one value.
std::optional<std::string> TaggedScalar(lua_State* lua, Protocol protocol) {
  const bool resp3 = protocol == Protocol::kResp3;
  for (const auto& [tag, kind] :
       {std::pair("err", "-"), std::pair("ok", "+")}) {
    if (const auto text = TagOf(lua, tag))
      return Error(text->substr(0, text->find('\0'))).replace(0, 1, kind);
  }
  if (PushField(lua, "double", LUA_TNUMBER)) {
    const double number = lua_tonumber(lua, -1);
    lua_pop(lua, 1);
    return Double(number, protocol);
  }
  if (const auto digits = TagOf(lua, "big_number")) {
    std::string line = Error(*digits);
    return resp3 ? line.replace(0, 1, "(")
                 : Bulk(line.substr(1, digits->size()));
  }
  if (!PushField(lua, "verbatim_string", LUA_TTABLE)) return std::nullopt;
  auto format = TagOf(lua, "format");
  const auto text = TagOf(lua, "string");
  lua_pop(lua, 1);
  if (!format || !text) return std::nullopt;
  format->resize(3, ' ');
  return resp3 ? Bulk(absl::StrCat(*format, ":", *text)).replace(0, 1, "=")
               : Bulk(*text);
}

std::string BooleanAnswer(bool value, ScriptProtocols protocols) {
  if (protocols.script == Protocol::kResp2)
    return value ? Count(1) : Nil(protocols.client);
  if (protocols.client == Protocol::kResp2) return Count(value ? 1 : 0);
  return value ? "#t\r\n" : "#f\r\n";
}

int64_t Truncated(double number) {
  return std::abs(number) < 0x1p63 ? static_cast<int64_t>(number)
                                   : std::numeric_limits<int64_t>::min();
}

void AppendValue(lua_State* lua, ScriptProtocols protocols, int depth,
                 std::string& out);

// Pops the table of {map = …} or {set = …}.
void AppendEntries(lua_State* lua, ScriptProtocols protocols, int depth,
                   Shape shape, std::string& out) {
  out += Header(shape, static_cast<size_t>(KeysOfTable(lua).count),
                protocols.client);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    LuaSandbox::CheckLimits(lua);
    lua_pushvalue(lua, -2);
    AppendValue(lua, protocols, depth + 1, out);
    lua_pop(lua, 1);
    if (shape == Shape::kMap) AppendValue(lua, protocols, depth + 1, out);
  }
  lua_pop(lua, 1);
}

// Up to its first nil.
void AppendTable(lua_State* lua, ScriptProtocols protocols, int depth,
                 std::string& out) {
  luaL_checkstack(lua, 3, "in a reply");
  // The size of the answer does not bound its time: keys can be made to
  // collide.
  LuaSandbox::CheckLimits(lua);
  if (const auto scalar = TaggedScalar(lua, protocols.client)) {
    out += *scalar;
    return;
  }
  if (PushField(lua, "map", LUA_TTABLE))
    return AppendEntries(lua, protocols, depth, Shape::kMap, out);
  if (PushField(lua, "set", LUA_TTABLE))
    return AppendEntries(lua, protocols, depth, Shape::kSet, out);
  int count = 0;
  for (bool more = true; more; lua_pop(lua, 1)) {
    lua_rawgeti(lua, -1, count + 1);
    more = !lua_isnil(lua, -1);
    count += more ? 1 : 0;
  }
  out += ArrayHeader(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(lua, -1, i);
    AppendValue(lua, protocols, depth + 1, out);
    lua_pop(lua, 1);
  }
}

void AppendValue(lua_State* lua, ScriptProtocols protocols, int depth,
                 std::string& out) {
  const int type = lua_type(lua, -1);
  const size_t bytes = type == LUA_TSTRING ? lua_objlen(lua, -1) : 0;
  if (depth > kTableDepthMax || out.size() + bytes > kMemberBytesAtOnceMax) {
    LuaSandbox::Abort(lua, absl::StrCat("the reply is too large; the limit is ",
                                        kMemberBytesAtOnceMax, " bytes, ",
                                        kTableDepthMax, " tables deep"));
  }
  if (type == LUA_TSTRING) {
    AppendBulk(out, {lua_tostring(lua, -1), bytes});
  } else if (type == LUA_TNUMBER) {
    out += Integer(Truncated(lua_tonumber(lua, -1)));
  } else if (type == LUA_TTABLE) {
    AppendTable(lua, protocols, depth, out);
  } else if (type == LUA_TBOOLEAN) {
    out += BooleanAnswer(lua_toboolean(lua, -1) != 0, protocols);
  } else {
    out += Nil(protocols.client);
  }
}

}  // namespace

void PushTagged(lua_State* lua, const char* kind, absl::string_view text) {
  lua_newtable(lua);
  LuaSandbox::PushText(lua, text);
  lua_setfield(lua, -2, kind);
}

void PushAnswer(lua_State* lua, absl::string_view& resp) {
  luaL_checkstack(lua, 4, "in a reply");
  const char kind = resp.front();
  const size_t end = resp.find("\r\n");
  const absl::string_view line = resp.substr(1, end - 1);
  const int64_t number = NumberIn(resp);
  resp.remove_prefix(end + 2);
  if (kind == '+' || kind == '-') {
    PushTagged(lua, kind == '+' ? "ok" : "err", line);
  } else if (kind == ':') {
    lua_pushnumber(lua, static_cast<double>(number));
  } else if (kind == '_') {
    lua_pushnil(lua);
  } else if (kind == ',') {
    lua_newtable(lua);
    lua_pushnumber(lua, DoubleOf(std::string(line)).value_or(NAN));
    lua_setfield(lua, -2, "double");
  } else if (kind == '%' || kind == '~') {
    lua_newtable(lua);
    lua_newtable(lua);
    for (int64_t i = 0; i < number; ++i) {
      PushAnswer(lua, resp);
      kind == '%' ? PushAnswer(lua, resp) : lua_pushboolean(lua, 1);
      lua_rawset(lua, -3);
    }
    lua_setfield(lua, -2, kind == '%' ? "map" : "set");
  } else if (number < 0) {
    lua_pushboolean(lua, 0);
  } else if (kind == '$') {
    LuaSandbox::PushText(lua, resp.substr(0, static_cast<size_t>(number)));
    resp.remove_prefix(static_cast<size_t>(number) + 2);
  } else {
    lua_createtable(lua, static_cast<int>(number), 0);
    for (int i = 1; i <= number; ++i) {
      PushAnswer(lua, resp);
      lua_rawseti(lua, -2, i);
    }
  }
}

std::string AnswerOfValue(lua_State* lua, ScriptProtocols protocols) {
  std::string answer;
  AppendValue(lua, protocols, 0, answer);
  return answer;
}

TableKeys KeysOfTable(lua_State* lua) {
  luaL_checkstack(lua, 4, "in a nested table");
  TableKeys keys;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    LuaSandbox::CheckLimits(lua);
    const double key =
        lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    keys.all_indexes = keys.all_indexes && key >= 1 && std::floor(key) == key;
    keys.greatest = std::max(keys.greatest, key);
    ++keys.count;
  }
  return keys;
}

}  // namespace dovetail::redis
