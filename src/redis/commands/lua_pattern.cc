#include "src/redis/commands/lua_pattern.h"

#include <array>
#include <lua.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/redis/commands/lua_sandbox.h"

namespace dovetail::redis {
namespace {

// Each repetition takes a stack frame, and each item memory outside Lua.
constexpr size_t kLuaPatternBytesMax = 1 << 10;
constexpr size_t kStepsPerClockRead = 16 << 10;

uint8_t TakeByte(absl::string_view& text) {
  const auto byte = static_cast<uint8_t>(text.front());
  text.remove_prefix(1);
  return byte;
}

// What '%' followed by `letter` matches.
const std::bitset<256>& CharacterClass(uint8_t letter) {
  static const auto classes = [] {
    const std::pair<uint8_t, bool (*)(unsigned char)> named[] = {
        {'a', absl::ascii_isalpha},
        {'c', absl::ascii_iscntrl},
        {'d', absl::ascii_isdigit},
        {'l', absl::ascii_islower},
        {'p', absl::ascii_ispunct},
        {'s', absl::ascii_isspace},
        {'u', absl::ascii_isupper},
        {'w', absl::ascii_isalnum},
        {'x', absl::ascii_isxdigit},
        {'z', [](unsigned char c) { return c == 0; }}};
    std::array<std::bitset<256>, 256> all;
    for (size_t c = 0; c < all.size(); ++c) all[c].set(c);
    for (const auto& [name, contains] : named) {
      for (size_t c = 0; c < all.size(); ++c) {
        all[name][c] = contains(static_cast<unsigned char>(c));
      }
      all[static_cast<uint8_t>(absl::ascii_toupper(name))] = ~all[name];
    }
    return all;
  }();
  return classes[letter];
}

// `inside` is what stands between "[" or "[^" and "]".
std::bitset<256> BracketedSet(absl::string_view inside) {
  std::bitset<256> set;
  while (!inside.empty()) {
    const uint8_t first = TakeByte(inside);
    if (first == '%') {
      set |= CharacterClass(inside.empty() ? ']' : TakeByte(inside));
      continue;
    }
    const bool range = inside.size() > 1 && absl::ConsumePrefix(&inside, "-");
    const uint8_t last = range ? TakeByte(inside) : first;
    for (size_t c = first; c <= last; ++c) set.set(c);
  }
  return set;
}

}  // namespace

LuaPattern::LuaPattern(lua_State* lua, absl::string_view pattern,
                       absl::string_view text)
    : lua_(lua), text_(text) {
  pattern = pattern.substr(0, pattern.find('\0'));
  if (pattern.size() > kLuaPatternBytesMax) {
    LuaSandbox::Abort(lua,
                      absl::StrCat("the pattern is too long; the limit is ",
                                   kLuaPatternBytesMax, " bytes"));
  }
  while (!pattern.empty()) {
    if (items_.emplace_back(ParseItem(pattern)).kind == Kind::kMalformed) break;
  }
}

LuaPattern::Item LuaPattern::ParseItem(absl::string_view& pattern) {
  if (pattern.front() == '(' || pattern.front() == ')')
    return ParseParenthesis(pattern);
  if (pattern == "$") {
    pattern = {};
    return {.kind = Kind::kEnd};
  }
  if (absl::ConsumePrefix(&pattern, "%b")) {
    if (pattern.size() < 2) return Malformed("unbalanced pattern");
    return {.kind = Kind::kBalanced,
            .text = std::exchange(pattern, pattern.substr(2)).data()};
  }
  if (absl::ConsumePrefix(&pattern, "%f")) {
    if (!absl::StartsWith(pattern, "["))
      return Malformed("missing '[' after '%f' in pattern");
    Item item = ParseSet(pattern);
    if (item.kind != Kind::kMalformed) item.kind = Kind::kFrontier;
    return item;
  }
  if (pattern.size() > 1 && pattern[0] == '%' && pattern[1] >= '0' &&
      pattern[1] <= '9') {
    const auto capture = static_cast<size_t>(pattern[1] - '1');
    pattern.remove_prefix(2);
    if (capture >= captures_.size() || !captures_[capture].closed)
      return Malformed("invalid capture index");
    return {.kind = Kind::kBackReference, .capture = capture};
  }
  Item item = ParseSet(pattern);
  if (item.kind == Kind::kMalformed || pattern.empty() ||
      !absl::StrContains("?*+-", pattern.front()))
    return item;
  const uint8_t repetition = TakeByte(pattern);
  if (repetition == '-') item.kind = Kind::kLazy;
  if (repetition != '+') item.least = 0;
  if (repetition != '?') item.most = SIZE_MAX;
  return item;
}

LuaPattern::Item LuaPattern::ParseParenthesis(absl::string_view& pattern) {
  if (TakeByte(pattern) == '(') {
    if (captures_.size() == LUA_MAXCAPTURES)
      return Malformed("too many captures");
    captures_.push_back({.is_position = absl::StartsWith(pattern, ")")});
    return {.kind = Kind::kOpen, .capture = captures_.size() - 1};
  }
  for (size_t i = captures_.size(); i-- > 0;) {
    if (!std::exchange(captures_[i].closed, true))
      return {.kind = Kind::kClose, .capture = i};
  }
  return Malformed("invalid pattern capture");
}

LuaPattern::Item LuaPattern::ParseSet(absl::string_view& pattern) {
  const uint8_t first = TakeByte(pattern);
  if (first == '.') return {.set = ByteSet().set()};
  if (first == '%') {
    if (pattern.empty()) return Malformed("malformed pattern (ends with '%')");
    return {.set = CharacterClass(TakeByte(pattern))};
  }
  if (first != '[') return {.set = ByteSet().set(first)};
  const bool negated = absl::ConsumePrefix(&pattern, "^");
  size_t end = 0;
  while (end < pattern.size() && (end == 0 || pattern[end] != ']')) {
    end += pattern[end] == '%' ? size_t{2} : size_t{1};
  }
  if (end >= pattern.size())
    return Malformed("malformed pattern (missing ']')");
  const ByteSet set = BracketedSet(pattern.substr(0, end));
  pattern.remove_prefix(end + 1);
  return {.set = negated ? ~set : set};
}

void LuaPattern::CountSteps(size_t steps) {
  steps_ += steps;
  if (steps_ < kStepsPerClockRead) return;
  steps_ = 0;
  LuaSandbox::CheckLimits(lua_);
}

std::optional<size_t> LuaPattern::MatchAt(size_t start) {
  const std::optional<size_t> end = Match(0, start);
  if (end) whole_ = {.closed = true, .start = start, .end = *end};
  return end;
}

// Groups neither repeat nor alternate, so a match sets every capture and
// backtracking has nothing to undo.
std::optional<size_t> LuaPattern::Match(size_t index, size_t at) {
  for (; index < items_.size(); ++index) {
    CountSteps(1);
    const Item& item = items_[index];
    if (item.least != item.most) return MatchRepeated(index, at);
    const std::optional<size_t> next = MatchOnce(item, at);
    if (!next) return std::nullopt;
    at = *next;
  }
  return at;
}

std::optional<size_t> LuaPattern::MatchRepeated(size_t index, size_t at) {
  const Item& item = items_[index];
  if (item.kind == Kind::kLazy) {
    do {
      if (const auto end = Match(index + 1, at)) return end;
    } while (Accepts(item, at++));
    return std::nullopt;
  }
  size_t count = 0;
  while (count < item.most && Accepts(item, at + count)) ++count;
  CountSteps(count);
  for (++count; count-- > item.least;) {
    if (const auto end = Match(index + 1, at + count)) return end;
  }
  return std::nullopt;
}

std::optional<size_t> LuaPattern::MatchOnce(const Item& item, size_t at) {
  const auto advance_if = [at](bool matches, size_t bytes) {
    return matches ? std::optional(at + bytes) : std::nullopt;
  };
  switch (item.kind) {
    case Kind::kGreedy:
    case Kind::kLazy:
      return advance_if(Accepts(item, at), 1);
    case Kind::kOpen:
      return captures_[item.capture].start = at;
    case Kind::kClose:
      return captures_[item.capture].end = at;
    case Kind::kBackReference: {
      const Capture& capture = captures_[item.capture];
      const size_t bytes = capture.end - capture.start;
      CountSteps(bytes);
      return advance_if(
          !capture.is_position &&
              text_.substr(at, bytes) == text_.substr(capture.start, bytes),
          bytes);
    }
    case Kind::kBalanced:
      return MatchBalanced(item, at);
    case Kind::kFrontier:
      return advance_if(!item.set[ByteAt(at - 1)] && item.set[ByteAt(at)], 0);
    case Kind::kEnd:
      return advance_if(at == text_.size(), 0);
    case Kind::kMalformed:
      luaL_error(lua_, "%s", item.text);
  }
  return std::nullopt;
}

std::optional<size_t> LuaPattern::MatchBalanced(const Item& item, size_t at) {
  if (at == text_.size() || text_[at] != item.text[0]) return std::nullopt;
  for (size_t depth = 1; ++at < text_.size();) {
    CountSteps(1);
    if (text_[at] == item.text[1]) {
      if (--depth == 0) return at + 1;
    } else if (text_[at] == item.text[0]) {
      ++depth;
    }
  }
  return std::nullopt;
}

void LuaPattern::PushCapture(size_t index) const {
  if (index > 0 && index >= captures_.size())
    luaL_error(lua_, "invalid capture index");
  const Capture& capture = has_captures() ? captures_[index] : whole_;
  if (!capture.closed) luaL_error(lua_, "unfinished capture");
  if (capture.is_position) {
    lua_pushinteger(lua_, static_cast<lua_Integer>(capture.start) + 1);
  } else {
    LuaSandbox::PushText(
        lua_, text_.substr(capture.start, capture.end - capture.start));
  }
}

int LuaPattern::PushCaptures() const {
  const size_t count = has_captures() ? captures_.size() : 1;
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i) PushCapture(i);
  return static_cast<int>(count);
}

}  // namespace dovetail::redis
