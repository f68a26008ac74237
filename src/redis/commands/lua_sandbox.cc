#include "src/redis/commands/lua_sandbox.h"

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

std::chrono::nanoseconds TimeOnProcessor() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) +
         std::chrono::nanoseconds(time.tv_nsec);
}

absl::Status RolledBack(absl::string_view why) {
  return absl::ResourceExhaustedError(absl::StrCat(why, "; nothing was done"));
}

absl::Status OutOfScriptMemory() {
  return RolledBack(
      absl::StrCat("the script used too much memory; the limit is ",
                   kScriptMemoryMax, " bytes (kScriptMemoryMax)"));
}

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
    sandbox.aborted_.Update(OutOfScriptMemory());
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

void LuaSandbox::Abort(lua_State* lua, absl::string_view why) {
  Of(lua).Abort(RolledBack(why));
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
  Abort(
      RolledBack(absl::StrCat("the script timed out; the limit is ",
                              kScriptTimeMax.count(), " ms (kScriptTimeMax)")));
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

absl::string_view LuaSandbox::TextAt(lua_State* lua, int index) {
  size_t bytes = 0;
  const char* const text = luaL_checklstring(lua, index, &bytes);
  return {text, bytes};
}

// Lua hashes only 32 bytes of a string, so similar strings collide, and
// interning each takes linear time.
void LuaSandbox::PushText(lua_State* lua, absl::string_view text) {
  CheckLimits(lua);
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}

void LuaSandbox::CheckRoom(lua_State* lua, size_t bytes) {
  if (bytes > kScriptMemoryMax) Of(lua).Abort(OutOfScriptMemory());
  CheckLimits(lua);
}

void LuaSandbox::Load(lua_State* lua, absl::string_view script) {
  if (script.size() > kScriptBytesMax) {
    Abort(lua, absl::StrCat("the script is too long; the limit is ",
                            kScriptBytesMax, " bytes (kScriptBytesMax)"));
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
