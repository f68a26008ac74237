// Answers in RESP as values of Lua, and back, by the rules of Redis. All of
// them may raise errors of Lua.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_LUA_VALUES_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_LUA_VALUES_H_

#include <string>

#include "absl/strings/string_view.h"
#include "src/redis/resp/resp.h"

struct lua_State;

namespace dovetail::redis {

// {kind = text}, which is how "err" and "ok" are told from strings.
void PushTagged(lua_State* lua, const char* kind, absl::string_view text);
// Takes one answer from the front of `resp`, which a command has made.
void PushAnswer(lua_State* lua, absl::string_view& resp);

struct ScriptProtocols {
  Protocol client = Protocol::kResp2;
  Protocol script = Protocol::kResp2;  // by redis.setresp
};
// Of the value on top of the stack, which it leaves there. Only within
// LuaSandbox::Run.
std::string AnswerOfValue(lua_State* lua, ScriptProtocols protocols);

struct TableKeys {
  int count = 0;
  bool all_indexes = true;  // positive integers
  double greatest = 0;
};
// Of the table on top of the stack. Leaves room on the stack to traverse it.
TableKeys KeysOfTable(lua_State* lua);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_LUA_VALUES_H_
