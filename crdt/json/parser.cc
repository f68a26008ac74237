// ParsedJson::Parse: recursive descent, which copies only strings with escapes.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/json/value.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

void AppendUtf8(std::string& out, uint32_t code) {
  const int tail = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr uint32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  out += static_cast<char>(kLeads[tail] | code >> (6 * tail));
  for (int i = tail - 1; i >= 0; --i)
    out += static_cast<char>(0x80 | ((code >> (6 * i)) & 0x3f));
}

// Each method returns false after an error.
class JsonParser {
 public:
  JsonParser(absl::string_view text, size_t depth_max, size_t values_max,
             std::forward_list<std::string>& unescaped)
      : text_(text),
        depth_max_(depth_max),
        values_max_(values_max),
        unescaped_(unescaped) {}

  absl::Status Parse(JsonValue& root) {
    if (Value(root, 0) && (Peek(), at_ < text_.size()))
      Fail("unexpected text after the value");
    return status_;
  }

  // At the opening quote.
  bool String(absl::string_view& decoded, bool& is_plain) {
    const size_t start = ++at_;
    bool is_ascii = true;
    size_t end = start;
    for (; end < text_.size(); ++end) {
      const auto byte = static_cast<uint8_t>(text_[end]);
      if (byte == '"' || byte == '\\' || byte < 0x20 || byte == 0x7f) break;
      is_ascii &= byte < 0x80;
    }
    at_ = end;
    decoded = text_.substr(start, end - start);
    is_plain = Take('"');
    if (!is_plain) {
      std::string& rest = unescaped_.emplace_front(decoded);
      if (!RestOfString(rest)) return false;
      decoded = rest;
    }
    if ((is_ascii && is_plain) || IsUtf8(text_.substr(start, at_ - start)))
      return true;
    at_ = start - 1;
    return Fail("the string is not valid UTF-8");
  }

 private:
  // Skips white space. Returns 0 at the end.
  char Peek() {
    for (; at_ < text_.size(); ++at_) {
      const char c = text_[at_];
      if (c > ' ' || (c != ' ' && c != '\n' && c != '\r' && c != '\t'))
        return c;
    }
    return 0;
  }
  bool Take(char c) {
    const bool found = at_ < text_.size() && text_[at_] == c;
    at_ += found ? 1 : 0;
    return found;
  }
  bool Next(char c) { return Peek() == c && Take(c); }

  bool Value(JsonValue& value, size_t depth) {
    if (++values_ > values_max_) {
      status_ = absl::ResourceExhaustedError(
          absl::StrCat("the JSON has more than ", values_max_, " values"));
      return false;
    }
    const char first = Peek();
    const size_t start = at_;
    if (first == '{' || first == '[') {
      if (depth == depth_max_) {
        status_ = absl::ResourceExhaustedError(
            absl::StrCat("JSON is nested deeper than ", kJsonDepthMax,
                         " levels (kJsonDepthMax)"));
        return false;
      }
      ++at_;
      return first == '{' ? Members(value, depth + 1)
                          : Elements(value, depth + 1);
    }
    bool is_plain = true;
    absl::string_view decoded;
    if (!(first == '"' ? String(decoded, is_plain) : LiteralOrNumber()))
      return false;
    value.text = is_plain ? text_.substr(start, at_ - start)
                          : unescaped_.front() = QuoteJson(decoded);
    return true;
  }

  bool Members(JsonValue& object, size_t depth) {
    constexpr size_t kUsualMembers = 24;
    object.shape = JsonValue::Shape::kObject;
    if (Next('}')) return true;
    std::vector<JsonValue>& members = object.children;
    if (depth == 1) members.reserve(kUsualMembers);
    do {
      if (Peek() != '"') return Fail("expected a name in double quotes");
      JsonValue& member = members.emplace_back();
      bool is_plain = false;
      if (!String(member.name, is_plain)) return false;
      if (!Next(':')) return Fail("expected ':'");
      if (!Value(member, depth)) return false;
    } while (Next(','));
    if (Peek() != '}') return Fail("expected ',' or '}'");
    // Text that was read from a document is in order already.
    if (std::ranges::adjacent_find(members, std::greater_equal(),
                                   &JsonValue::name) == members.end())
      return Take('}');
    std::ranges::sort(members, {}, &JsonValue::name);
    const auto twice =
        std::ranges::adjacent_find(members, {}, &JsonValue::name);
    if (twice == members.end()) return Take('}');
    return Fail(absl::StrCat("the object has the name ",
                             QuoteJson(twice->name.substr(0, 100)), " twice"));
  }

  bool Elements(JsonValue& array, size_t depth) {
    array.shape = JsonValue::Shape::kArray;
    if (Next(']')) return true;
    do {
      if (!Value(array.children.emplace_back(), depth)) return false;
    } while (Next(','));
    return Next(']') || Fail("expected ',' or ']'");
  }

  bool RestOfString(std::string& out) {
    while (!Take('"')) {
      if (at_ == text_.size()) return Fail("the string has no closing quote");
      if (static_cast<uint8_t>(text_[at_]) < 0x20)
        return Fail("a control character in a string must be escaped");
      if (!Take('\\')) {
        out += text_[at_++];
      } else if (!Escape(out)) {
        return false;
      }
    }
    return true;
  }

  bool Escape(std::string& out) {
    constexpr absl::string_view kWritten = "\"\\/bfnrt";
    constexpr absl::string_view kMeant = "\"\\/\b\f\n\r\t";
    for (size_t i = 0; i < kWritten.size(); ++i) {
      if (!Take(kWritten[i])) continue;
      out += kMeant[i];
      return true;
    }
    uint32_t code = 0;
    if (!CodeUnit(code)) return Fail("invalid escape sequence");
    if (code >> 11 == 0xd800 >> 11) {
      uint32_t low = 0;
      if (code >= 0xdc00 || !Take('\\') || !CodeUnit(low) ||
          low >> 10 != 0xdc00 >> 10)
        return Fail("unpaired surrogate in an escape sequence");
      code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    AppendUtf8(out, code);
    return true;
  }

  bool CodeUnit(uint32_t& code) {
    if (!Take('u') || text_.size() - at_ < 4) return false;
    const char* const end = text_.data() + at_ + 4;
    if (std::from_chars(end - 4, end, code, 16).ptr != end) return false;
    at_ += 4;
    return true;
  }

  bool Digits() {
    const size_t start = at_;
    while (at_ < text_.size() &&
           absl::ascii_isdigit(static_cast<unsigned char>(text_[at_])))
      ++at_;
    return at_ > start;
  }

  bool LiteralOrNumber() {
    const size_t start = at_;
    const bool negative = Take('-');
    if (!Take('0') && !Digits()) {
      for (const absl::string_view word : {"true", "false", "null"}) {
        if (negative || !absl::StartsWith(text_.substr(at_), word)) continue;
        at_ += word.size();
        return true;
      }
      return Fail("expected a value");
    }
    if (Take('.') && !Digits()) return Fail("expected a digit");
    const bool has_exponent = Take('e') || Take('E');
    if (has_exponent && !Take('+')) Take('-');
    if (has_exponent && !Digits()) return Fail("expected a digit");
    constexpr size_t kSafeDigits = 300;
    double number = 0;
    if ((!has_exponent && at_ - start < kSafeDigits) ||
        (absl::SimpleAtod(text_.substr(start, at_ - start), &number) &&
         std::isfinite(number)))
      return true;
    at_ = start;
    return Fail("the number is too large; store it as a string");
  }

  [[gnu::cold]] bool Fail(absl::string_view why) {
    const absl::string_view before = text_.substr(0, at_);
    const auto line = 1 + std::ranges::count(before, '\n');
    const auto column =
        1 + std::ranges::count_if(before.substr(before.rfind('\n') + 1),
                                  [](char c) { return (c & 0xc0) != 0x80; });
    status_ = absl::InvalidArgumentError(absl::StrCat(
        "invalid JSON at ", line > 1 ? absl::StrCat("line ", line, ", ") : "",
        "column ", column, ": ", why,
        at_ == text_.size() ? ", but the text ends" : ""));
    return false;
  }

  const absl::string_view text_;
  const size_t depth_max_;
  const size_t values_max_;
  std::forward_list<std::string>& unescaped_;
  size_t at_ = 0;
  size_t values_ = 0;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<ParsedJson> ParsedJson::Parse(absl::string_view text,
                                             size_t depth_max,
                                             size_t values_max) {
  ParsedJson parsed;
  absl::Status status =
      JsonParser(text, depth_max, values_max, parsed.unescaped_)
          .Parse(parsed.root_);
  if (!status.ok()) return status;
  return parsed;
}

std::optional<std::string> JsonValue::AsString() const {
  std::forward_list<std::string> unescaped;
  absl::string_view decoded;
  bool is_plain = false;
  if (!absl::StartsWith(text, "\"") ||
      !JsonParser(text, 0, 1, unescaped).String(decoded, is_plain))
    return std::nullopt;
  return std::string(decoded);
}

}  // namespace dovetail::crdt
