// A state of Lua 5.1 for one run of a script that nobody vouches for. It ends a
// script that takes too much memory or time. Nothing is left of it afterwards,
// so scripts cannot reach each other.
//
// Lua is built as C++, so its errors are exceptions and run destructors.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_LUA_SANDBOX_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_LUA_SANDBOX_H_

#include <chrono>
#include <cstddef>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"

struct lua_State;

namespace dovetail::redis {

inline constexpr size_t kScriptBytesMax = 256 << 10;
inline constexpr size_t kScriptMemoryMax = 32 << 20;
// Of the processor. Meanwhile its shard serves nobody else, and keeps no lease.
inline constexpr std::chrono::milliseconds kScriptTimeMax{100};

class LuaSandbox {
 public:
  LuaSandbox();
  ~LuaSandbox();
  LuaSandbox(const LuaSandbox&) = delete;
  LuaSandbox& operator=(const LuaSandbox&) = delete;

  // Runs `use`, which may raise errors of Lua. Errors: what Abort was given;
  // ResourceExhausted for a limit; a Refusal for an error that was raised.
  absl::Status Run(absl::FunctionRef<void(lua_State*)> use);
  // Ends the run, whatever the script catches.
  void Abort(absl::Status why);

  // The rest only within Run.
  // For a limit that Redis lacks, or a function that only Redis has.
  static void Abort(lua_State* lua, absl::string_view why);
  // Leaves the script on the stack.
  static void Load(lua_State* lua, absl::string_view script);
  // Ends the run if it is beyond a limit. For loops that run no code of Lua.
  static void CheckLimits(lua_State* lua) { Of(lua).CheckLimits(); }
  // The same, before a buffer outside Lua grows to `bytes`.
  static void CheckRoom(lua_State* lua, size_t bytes);
  // Raises an error unless that argument is a string or a number.
  static absl::string_view TextAt(lua_State* lua, int index);
  static void PushText(lua_State* lua, absl::string_view text);

  std::chrono::nanoseconds time_used() const;

 private:
  static void* Allocate(void* self, void* block, size_t had, size_t wants);
  static LuaSandbox& Of(lua_State* lua);
  bool IsOverTime() const;
  void CheckLimits();

  const std::chrono::steady_clock::time_point began_;
  const std::chrono::nanoseconds began_on_processor_;
  size_t memory_ = 0;
  absl::Status aborted_;
  lua_State* const lua_;  // null if there was no memory for it
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_LUA_SANDBOX_H_
