#include "src/redis/glob.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/strip.h"

namespace dovetail::redis {
namespace {

// Requires: `pattern` is not empty.
char TakeLiteral(absl::string_view& pattern) {
  if (pattern.size() > 1) absl::ConsumePrefix(&pattern, "\\");
  const char c = pattern.front();
  pattern.remove_prefix(1);
  return c;
}

// After its '['. One that is not closed goes to the end of the pattern.
bool TakeClass(absl::string_view& pattern, char c) {
  const bool negated = absl::ConsumePrefix(&pattern, "^");
  bool found = false;
  while (!pattern.empty() && !absl::ConsumePrefix(&pattern, "]")) {
    if (pattern.size() >= 3 && pattern[0] != '\\' && pattern[1] == '-') {
      found = found || (std::min(pattern[0], pattern[2]) <= c &&
                        c <= std::max(pattern[0], pattern[2]));
      pattern.remove_prefix(3);
    } else {
      found = TakeLiteral(pattern) == c || found;
    }
  }
  return found != negated;
}

// Takes what stands for one character; whether `c` is such a one.
bool TakeOne(absl::string_view& pattern, char c) {
  if (pattern.empty()) return false;
  if (absl::ConsumePrefix(&pattern, "?")) return true;
  if (absl::ConsumePrefix(&pattern, "[")) return TakeClass(pattern, c);
  return TakeLiteral(pattern) == c;
}

}  // namespace

bool Matches(absl::string_view pattern, absl::string_view text) {
  size_t steps = 0;
  return Matches(pattern, text, steps);
}

bool Matches(absl::string_view pattern, absl::string_view text, size_t& steps) {
  // Behind the last star, and what it has not taken. Earlier ones need never
  // take more: this one can.
  std::optional<std::pair<absl::string_view, absl::string_view>> star;
  const size_t whole = pattern.size();
  const absl::Cleanup count = [&] { steps += 1 + whole - pattern.size(); };
  while (!text.empty()) {
    if (absl::ConsumePrefix(&pattern, "*")) {
      if (pattern.empty()) return true;
      star = {pattern, text};
    } else if (TakeOne(pattern, text.front())) {
      text.remove_prefix(1);
    } else if (star) {
      steps += star->first.size() - pattern.size();
      star->second.remove_prefix(1);
      pattern = star->first;
      text = star->second;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == absl::string_view::npos;
}

std::string FrontOf(absl::string_view pattern) {
  std::string front;
  while (!pattern.empty() && pattern.substr(0, 1).find_first_of("*?[") != 0) {
    front += TakeLiteral(pattern);
  }
  return front;
}

}  // namespace dovetail::redis
