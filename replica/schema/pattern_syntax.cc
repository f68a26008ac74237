#include "replica/schema/pattern_syntax.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"

namespace dovetail::replica {
namespace {

constexpr absl::string_view kSpaceRanges =
    R"(\t-\r \x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f})"
    R"(\x{3000}\x{feff})";
constexpr absl::string_view kNonSpaceRanges =
    R"(\x00-\x08\x0e-\x1f!-\x{9f}\x{a1}-\x{167f}\x{1681}-\x{1fff})"
    R"(\x{200b}-\x{2027}\x{202a}-\x{202e}\x{2030}-\x{205e}\x{2060}-\x{2fff})"
    R"(\x{3001}-\x{fefe}\x{ff00}-\x{10ffff})";
constexpr absl::string_view kAnyButLineEnd = R"([^\n\r\x{2028}\x{2029}])";

// RE2 has only the short names. Its `C` lacks the unassigned code points.
constexpr std::pair<absl::string_view, absl::string_view> kCategories[] = {
    {"L", "Letter"},
    {"Lu", "Uppercase_Letter"},
    {"Ll", "Lowercase_Letter"},
    {"Lt", "Titlecase_Letter"},
    {"Lm", "Modifier_Letter"},
    {"Lo", "Other_Letter"},
    {"M", "Mark"},
    {"Mn", "Nonspacing_Mark"},
    {"Mc", "Spacing_Mark"},
    {"Me", "Enclosing_Mark"},
    {"N", "Number"},
    {"Nd", "Decimal_Number"},
    {"Nl", "Letter_Number"},
    {"No", "Other_Number"},
    {"P", "Punctuation"},
    {"Pc", "Connector_Punctuation"},
    {"Pd", "Dash_Punctuation"},
    {"Ps", "Open_Punctuation"},
    {"Pe", "Close_Punctuation"},
    {"Pi", "Initial_Punctuation"},
    {"Pf", "Final_Punctuation"},
    {"Po", "Other_Punctuation"},
    {"S", "Symbol"},
    {"Sm", "Math_Symbol"},
    {"Sc", "Currency_Symbol"},
    {"Sk", "Modifier_Symbol"},
    {"So", "Other_Symbol"},
    {"Z", "Separator"},
    {"Zs", "Space_Separator"},
    {"Zl", "Line_Separator"},
    {"Zp", "Paragraph_Separator"},
    {"Cc", "Control"},
    {"Cf", "Format"},
    {"Co", "Private_Use"},
    {"Any", "Any"}};

absl::Status Unsupported(absl::string_view what,
                         absl::string_view advice = "") {
  return absl::InvalidArgumentError(
      absl::StrCat("has ", what, ", which is not supported",
                   advice.empty() ? "" : "; ", advice));
}

std::string CodePoint(uint32_t code) {
  return absl::StrCat("\\x{", absl::Hex(code), "}");
}

class Translator {
 public:
  explicit Translator(absl::string_view pattern) : rest_(pattern) {}

  absl::StatusOr<TranslatedPattern> Run() {
    while (!rest_.empty()) {
      const absl::string_view from = rest_;
      DOVETAIL_ASSIGN_OR_RETURN(const std::string token, Token());
      const bool is_atom =
          !absl::StrContains("^$()|*+?{}", from.front()) && token != "\\b";
      const bool is_counted = is_atom && result_.re2 == "^" && TakeCount();
      absl::StrAppend(&result_.re2, token, is_counted ? "*" : "");
    }
    return std::move(result_);
  }

 private:
  // If only a count and the end remain.
  bool TakeCount() {
    static const RE2& count = *new RE2(R"(\{(\d{1,9})(,?)(\d{0,9})\}\$)");
    size_t least = 0;
    size_t most = result_.length_max;
    std::string comma, upper;
    if (!RE2::FullMatch({rest_.data(), rest_.size()}, count, &least, &comma,
                        &upper) ||
        (!upper.empty() && (!absl::SimpleAtoi(upper, &most) || most < least)))
      return false;
    result_.length_min = least;
    result_.length_max = comma.empty() ? least : most;
    rest_ = "$";
    return true;
  }

  bool Take(absl::string_view text) {
    return absl::ConsumePrefix(&rest_, text);
  }

  // With its continuation bytes.
  std::string Character() {
    size_t bytes = 1;
    while (bytes < rest_.size() && (rest_[bytes] & 0xc0) == 0x80) ++bytes;
    return std::string(
        std::exchange(rest_, rest_.substr(bytes)).substr(0, bytes));
  }

  absl::StatusOr<std::string> Token() {
    if (Take(".")) return std::string(kAnyButLineEnd);
    if (Take("[")) return Class();
    if (Take("(?")) return Group();
    if (Take("\\b")) return "\\b";
    // RE2 would also find it between the bytes of one character.
    if (Take("\\B")) return Unsupported("\\B");
    if (!Take("\\")) return Character();
    DOVETAIL_ASSIGN_OR_RETURN(const std::string ranges, Escape());
    return absl::StrCat("[", ranges, "]");
  }

  absl::StatusOr<std::string> Group() {
    if (Take(":")) return "(?:";
    if (Take("=") || Take("!") || Take("<=") || Take("<!"))
      return Unsupported("a lookahead or lookbehind");
    // Older versions of RE2 lack this form of a name.
    const size_t end = rest_.find('>');
    if (!absl::StartsWith(absl::StripPrefix(rest_, "P"), "<") ||
        end == rest_.npos)
      return Unsupported("flags", "write [aA] to ignore the case");
    rest_.remove_prefix(end + 1);
    return "(?:";
  }

  bool IsAtClassEscape() const {
    return rest_.size() > 1 && rest_[0] == '\\' &&
           absl::StrContains("dDwWsSpP", rest_[1]);
  }

  absl::StatusOr<std::string> Class() {
    std::string out = Take("^") ? "[^" : "[";
    if (Take("]"))
      return Unsupported(
          "an empty class",
          "write \\] for a bracket, and [\\s\\S] for any character");
    for (bool follows_set = false; !rest_.empty() && rest_.front() != ']';) {
      const bool is_set = IsAtClassEscape();
      if (absl::StartsWith(rest_, "[:") && absl::StrContains(rest_, ":]"))
        return Unsupported("a POSIX class", "list the characters");
      if (Take("\\b")) {
        out += CodePoint('\b');
      } else if (Take("\\")) {
        DOVETAIL_ASSIGN_OR_RETURN(const std::string ranges, Escape());
        out += ranges;
      } else if (Take("-")) {
        out += follows_set || IsAtClassEscape() ? "\\-" : "-";
      } else {
        out += Take("[") ? "\\[" : Character();
      }
      follows_set = is_set;
    }
    return Take("]") ? out + "]" : out;
  }

  // After the backslash. The result is for use within a class.
  absl::StatusOr<std::string> Escape() {
    if (rest_.empty())
      return absl::InvalidArgumentError("ends with a backslash");
    const char kind = rest_.front();
    const auto byte = static_cast<unsigned char>(kind);
    const std::string character = Character();
    if (byte >= 0x80) return character;
    if (!absl::ascii_isalnum(byte)) return CodePoint(byte);
    if (absl::StrContains("dDwWtnvfr", kind)) return "\\" + character;
    if (kind == 's' || kind == 'S')
      return std::string(kind == 's' ? kSpaceRanges : kNonSpaceRanges);
    if (kind == 'p' || kind == 'P') return Property(character);
    const auto next = static_cast<unsigned char>(rest_.empty() ? 0 : rest_[0]);
    if (kind == '0' && !absl::ascii_isdigit(next)) return CodePoint(0);
    if (kind == 'c' && absl::ascii_isalpha(next)) {
      rest_.remove_prefix(1);
      return CodePoint(next % 32U);
    }
    uint32_t code = 0;
    if ((kind == 'x' && TakeHex(2, code)) || (kind == 'u' && TakeUnicode(code)))
      return CodePoint(code);
    if (kind == 'k' || absl::ascii_isdigit(byte))
      return Unsupported("a backreference");
    return absl::InvalidArgumentError(absl::StrCat(
        "has \\", character, ", which does not mean the same in JavaScript"));
  }

  bool TakeHex(size_t digits, uint32_t& code) {
    const absl::string_view text = rest_.substr(0, digits);
    if (text.size() != digits ||
        !std::ranges::all_of(text, absl::ascii_isxdigit) ||
        !absl::SimpleHexAtoi(text, &code))
      return false;
    rest_.remove_prefix(digits);
    return true;
  }

  bool TakeUnicode(uint32_t& code) {
    if (Take("{")) return TakeHex(rest_.find('}'), code) && Take("}");
    if (!TakeHex(4, code)) return false;
    const absl::string_view after = rest_;
    uint32_t low = 0;
    if (code >> 10 == 0xd800 >> 10 && Take("\\u") && TakeHex(4, low) &&
        low >> 10 == 0xdc00 >> 10) {
      code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    } else {
      rest_ = after;
    }
    return true;
  }

  absl::StatusOr<std::string> Property(const std::string& letter) {
    const size_t end = rest_.find('}');
    if (!absl::StartsWith(rest_, "{") || end == rest_.npos)
      return Unsupported("a property without braces", "write \\p{L}");
    absl::string_view name = rest_.substr(1, end - 1);
    rest_.remove_prefix(end + 1);
    if (absl::ConsumePrefix(&name, "Script=") ||
        absl::ConsumePrefix(&name, "sc=")) {
      const std::string script = absl::StrCat("\\", letter, "{", name, "}");
      // With a count of 0, it is only parsed.
      if (RE2(script + "{0}", RE2::Quiet).ok()) return script;
      return Unsupported(absl::StrCat("the script ", name),
                         "use its full name, such as Greek");
    }
    name =
        absl::StripPrefix(absl::StripPrefix(name, "General_Category="), "gc=");
    for (const auto& [brief, full] : kCategories) {
      if (name == brief || name == full)
        return absl::StrCat("\\", letter, "{", brief, "}");
    }
    return Unsupported(absl::StrCat("the property ", name),
                       "use another, such as \\p{L} or \\p{Script=Greek}");
  }

  absl::string_view rest_;
  TranslatedPattern result_;
};

}  // namespace

absl::StatusOr<TranslatedPattern> TranslatePattern(absl::string_view pattern) {
  return Translator(pattern).Run();
}

}  // namespace dovetail::replica
