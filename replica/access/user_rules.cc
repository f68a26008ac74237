#include "replica/access/user_rules.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "crdt/text.h"

namespace dovetail::replica {
namespace {

constexpr absl::string_view kUpperHexDigits = "0123456789ABCDEF";

bool IsUnreserved(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
         absl::StrContains("-._~", c);
}

bool OccursInValues(char c) { return IsUnreserved(c) || c == '%'; }

bool OccursInNames(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_';
}

bool OccursInTags(char c) { return c != '}'; }

absl::string_view ConsumeWhile(absl::string_view& text, bool (*holds)(char)) {
  size_t size = 0;
  while (size < text.size() && holds(text[size])) ++size;
  const absl::string_view consumed = text.substr(0, size);
  text.remove_prefix(size);
  return consumed;
}

struct Token {
  enum class Kind : uint8_t { kByte, kClaim, kWildcard, kCondition };
  Kind kind;
  absl::string_view text;  // empty for a malformed claim
};
using Kind = Token::Kind;

Token ConsumeToken(absl::string_view& prefix) {
  const absl::string_view first = prefix.substr(0, 1);
  prefix.remove_prefix(1);
  if (first != "$" || absl::ConsumePrefix(&prefix, "$"))
    return {Kind::kByte, first};
  if (absl::ConsumePrefix(&prefix, "*")) return {Kind::kWildcard, {}};
  if (absl::ConsumePrefix(&prefix, "?"))
    return {Kind::kCondition, std::exchange(prefix, {})};
  if (!absl::ConsumePrefix(&prefix, "{"))
    return {Kind::kClaim, ConsumeWhile(prefix, OccursInNames)};
  const auto name = ConsumeWhile(prefix, OccursInTags);
  return {Kind::kClaim, absl::ConsumePrefix(&prefix, "}") ? name : ""};
}

// What follows the first token of that kind, if there is one.
std::optional<absl::string_view> After(Kind kind, absl::string_view prefix) {
  while (!prefix.empty()) {
    if (ConsumeToken(prefix).kind == kind) return prefix;
  }
  return std::nullopt;
}

using HasClaim =
    absl::FunctionRef<bool(absl::string_view name, absl::string_view value)>;

bool AnyClaim(absl::string_view /*name*/, absl::string_view /*value*/) {
  return true;
}

bool ConsumeMatch(const Token& token, HasClaim has, absl::string_view& key) {
  switch (token.kind) {
    case Kind::kByte:
      return absl::ConsumePrefix(&key, token.text);
    case Kind::kClaim: {
      const absl::string_view value = ConsumeWhile(key, OccursInValues);
      return !value.empty() && has(token.text, value);
    }
    case Kind::kWildcard:
      return !ConsumeWhile(key, OccursInTags).empty();
    case Kind::kCondition:
      break;
  }
  return false;
}

bool Matches(absl::string_view prefix, HasClaim has, absl::string_view key) {
  while (!prefix.empty()) {
    if (!ConsumeMatch(ConsumeToken(prefix), has, key)) return false;
  }
  return true;
}

// These return what is wrong, or nothing.

absl::string_view FaultOfClaim(const Token& claim, absl::string_view rest) {
  if (claim.text.empty())
    return "write a claim as $NAME or ${NAME}, and a dollar sign as $$";
  if (rest.empty() || rest.front() == '$' || OccursInValues(rest.front())) {
    return "a claim must be followed by a delimiter such as } or :, or the "
           "user \"an\" could reach the keys of \"ann\"";
  }
  return {};
}

absl::string_view FaultOfWildcard(bool is_in_tag, absl::string_view rest,
                                  bool has_condition) {
  if (!is_in_tag || !absl::StartsWith(rest, "}"))
    return "$* must end the tag that begins the key, as in {l:$*}";
  if (!has_condition && !After(Kind::kClaim, rest)) {
    return "without --if-member, a claim must follow $*, as in {$*}$sub/; "
           "otherwise every user could reach every tag";
  }
  return {};
}

absl::string_view FaultOf(const TemplateParts& parts) {
  bool is_in_tag = absl::StartsWith(parts.keys, "{");
  for (absl::string_view rest = parts.keys; !rest.empty();) {
    const Token token = ConsumeToken(rest);
    absl::string_view fault;
    if (token.kind == Kind::kClaim) fault = FaultOfClaim(token, rest);
    if (token.kind == Kind::kWildcard)
      fault = FaultOfWildcard(is_in_tag, rest, parts.set.has_value());
    if (!fault.empty()) return fault;
    is_in_tag = is_in_tag && token.text != "}";
  }
  if (parts.set && !HasTagWildcard(parts.keys))
    return "--if-member needs $* in the tag, as in {l:$*}";
  if (parts.set && parts.set->empty()) return "--if-member needs a name";
  return {};
}

}  // namespace

std::string EncodeClaim(absl::string_view value) {
  std::string encoded;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (IsUnreserved(c)) {
      encoded += c;
    } else {
      encoded += {'%', kUpperHexDigits[byte >> 4], kUpperHexDigits[byte & 15]};
    }
  }
  return encoded;
}

bool IsEncodedClaim(absl::string_view text) {
  std::string value;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%' || i + 2 >= text.size()) {
      value += text[i];
      continue;
    }
    value += static_cast<char>(kUpperHexDigits.find(text[i + 1]) << 4 |
                               kUpperHexDigits.find(text[i + 2]));
    i += 2;
  }
  return !text.empty() && EncodeClaim(value) == text;
}

TemplateParts SplitCondition(absl::string_view prefix) {
  for (absl::string_view rest = prefix; !rest.empty();) {
    const absl::string_view keys =
        prefix.substr(0, prefix.size() - rest.size());
    const Token token = ConsumeToken(rest);
    if (token.kind == Kind::kCondition) return {keys, token.text};
  }
  return {prefix, std::nullopt};
}

std::string WithCondition(absl::string_view keys, absl::string_view set) {
  return absl::StrCat(keys, "$?", set);
}

absl::Status CheckPrefixTemplate(absl::string_view prefix) {
  const TemplateParts parts = SplitCondition(prefix);
  const absl::string_view fault = FaultOf(parts);
  if (fault.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "invalid prefix ", crdt::QuoteJson(parts.keys), ": ", fault));
}

bool RefersToClaim(absl::string_view prefix) {
  return After(Kind::kClaim, prefix).has_value();
}

bool HasTagWildcard(absl::string_view prefix) {
  return After(Kind::kWildcard, prefix).has_value();
}

bool MatchesTemplate(absl::string_view prefix, const Claims& claims,
                     absl::string_view key) {
  const auto has = [&](absl::string_view name, absl::string_view value) {
    const auto claim = claims.find(name);
    return claim != claims.end() &&
           std::ranges::count(claim->second, value) > 0;
  };
  return Matches(prefix, has, key);
}

bool CoversSetOf(absl::string_view prefix, absl::string_view other) {
  const absl::string_view keys = SplitCondition(prefix).keys;
  const std::optional<absl::string_view> set = SplitCondition(other).set;
  const std::optional<absl::string_view> rest = After(Kind::kWildcard, keys);
  if (!set || !rest) return false;
  const size_t fixed = std::min(keys.find('$'), other.find('$'));
  const std::string key = absl::StrCat("}", *set);
  return keys.substr(0, fixed) == other.substr(0, fixed) &&
         Matches(*rest, AnyClaim, key) &&
         *rest != absl::StrReplaceAll(key, {{"$", "$$"}});
}

bool IncludesTemplate(absl::string_view wide, absl::string_view narrow) {
  while (!wide.empty()) {
    if (narrow.empty()) return false;
    const Token wanted = ConsumeToken(wide);
    const Token given = ConsumeToken(narrow);
    if (wanted.kind != Kind::kWildcard) {
      if (wanted.kind != given.kind || wanted.text != given.text) return false;
      continue;
    }
    if (given.text == "}") return false;
    while (!narrow.empty() && narrow.front() != '}') ConsumeToken(narrow);
  }
  return true;
}

bool MayShareKeys(absl::string_view prefix, absl::string_view fixed) {
  const std::string expansion = absl::StrReplaceAll(fixed, {{"$$", "$"}});
  absl::string_view key = expansion;
  while (!prefix.empty() && !key.empty()) {
    if (!ConsumeMatch(ConsumeToken(prefix), AnyClaim, key)) return false;
  }
  return true;
}

std::string WithSubject(absl::string_view prefix, absl::string_view subject) {
  std::string result;
  while (!prefix.empty()) {
    const absl::string_view before = prefix;
    const Token token = ConsumeToken(prefix);
    absl::StrAppend(&result,
                    token.kind == Kind::kClaim && token.text == "sub"
                        ? subject
                        : before.substr(0, before.size() - prefix.size()));
  }
  return result;
}

bool ReachesTagsOf(absl::string_view prefix, absl::string_view other) {
  if (!absl::ConsumePrefix(&prefix, "{") || prefix.empty() ||
      !absl::ConsumePrefix(&other, "{") || absl::StartsWith(other, "$"))
    return false;
  const Token first = ConsumeToken(prefix);
  if (first.kind == Kind::kWildcard) return true;
  return first.kind == Kind::kClaim && ConsumeMatch(first, AnyClaim, other) &&
         absl::StartsWith(other, prefix.substr(0, 1));
}

}  // namespace dovetail::replica
