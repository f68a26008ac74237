// The libraries that scripts see, besides `redis`. Only within LuaSandbox::Run.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_LUA_LIBRARIES_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_LUA_LIBRARIES_H_

struct lua_State;

namespace dovetail::redis {

// Those of Lua that only compute.
void OpenLibraries(lua_State* lua);
// From now on, reading an unknown global or creating one is an error, as in
// Redis. cjson, cmsgpack and bit are opened when they are first used.
void ProtectGlobals(lua_State* lua);

// Each adds its functions to the table on top of the stack.
void AddPatternFunctions(lua_State* lua);
void AddJsonFunctions(lua_State* lua);
void AddMessagePackFunctions(lua_State* lua);
// One that Redis has, and that rolls the script back here.
void AddUnsupported(lua_State* lua, const char* name);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_LUA_LIBRARIES_H_
