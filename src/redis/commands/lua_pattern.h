// Patterns of Lua 5.1 (reference manual, 5.4.1). Unlike the standard library's
// matcher, this one can be interrupted when a script runs out of time.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_LUA_PATTERN_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_LUA_PATTERN_H_

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"

struct lua_State;

namespace dovetail::redis {

// Only within LuaSandbox::Run; all methods may raise Lua errors.
class LuaPattern {
 public:
  // `pattern` has no leading anchor. Both strings must outlive it.
  LuaPattern(lua_State* lua, absl::string_view pattern, absl::string_view text);

  // The end of the match that starts at `start`.
  std::optional<size_t> MatchAt(size_t start);

  // Of the last match. If the pattern has no captures, the whole match is one.
  void PushCapture(size_t index) const;
  int PushCaptures() const;
  bool has_captures() const { return !captures_.empty(); }

 private:
  using ByteSet = std::bitset<256>;
  enum class Kind : uint8_t {
    kGreedy,  // a byte of `set`, `least` to `most` times
    kLazy,
    kOpen,
    kClose,
    kBackReference,
    kBalanced,
    kFrontier,
    kEnd,
    kMalformed,  // Lua reports it only if a match gets this far
  };
  struct Item {
    Kind kind = Kind::kGreedy;
    ByteSet set = {};
    size_t least = 1;
    size_t most = 1;
    size_t capture = 0;
    const char* text = nullptr;  // the two delimiters, or the error
  };
  struct Capture {
    bool is_position = false;
    bool closed = false;
    size_t start = 0;
    size_t end = 0;
  };

  // Each consumes one item from the front.
  Item ParseItem(absl::string_view& pattern);
  Item ParseParenthesis(absl::string_view& pattern);
  static Item ParseSet(absl::string_view& pattern);
  static Item Malformed(const char* why) {
    return {.kind = Kind::kMalformed, .text = why};
  }

  std::optional<size_t> Match(size_t index, size_t at);
  std::optional<size_t> MatchRepeated(size_t index, size_t at);
  std::optional<size_t> MatchOnce(const Item& item, size_t at);
  std::optional<size_t> MatchBalanced(const Item& item, size_t at);
  // Zero outside the text.
  uint8_t ByteAt(size_t at) const {
    return at < text_.size() ? static_cast<uint8_t>(text_[at]) : 0;
  }
  bool Accepts(const Item& item, size_t at) const {
    return at < text_.size() && item.set[ByteAt(at)];
  }
  void CountSteps(size_t steps);

  lua_State* const lua_;
  const absl::string_view text_;
  std::vector<Item> items_;
  std::vector<Capture> captures_;
  Capture whole_;
  size_t steps_ = 0;  // since the clock was read
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_LUA_PATTERN_H_
