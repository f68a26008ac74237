#include "src/forms/words.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/forms/json_line.h"

namespace dovetail::forms {
namespace {

absl::Status NotA(absl::string_view what, absl::string_view word,
                  absl::string_view may_be) {
  const bool vowel = absl::StrContains("aeiou", what.substr(0, 1));
  return absl::InvalidArgumentError(
      absl::StrCat(vowel ? "not an " : "not a ", what, ": ",
                   crdt::QuoteJson(word), "; ", may_be));
}

absl::StatusOr<std::vector<std::string>> ParseList(absl::string_view word) {
  DOVETAIL_ASSIGN_OR_RETURN(const Json list, ParseJsonLine(word));
  std::vector<std::string> parts;
  for (const Json& part : list) {
    if (!part.is_string()) {
      return NotA("path", word,
                  "each entry of the list must be a string, NAME:TYPE");
    }
    parts.push_back(part.get<std::string>());
  }
  if (parts.empty())
    return NotA("path", word, "the list must name at least one field");
  return parts;
}

}  // namespace

absl::StatusOr<Type> ParseType(absl::string_view word) {
  if (const auto type = crdt::TypeFromName(word); type.has_value()) {
    return *type;
  }
  return NotA("type", word,
              "types are register, mv, set, rwset, gset, ewflag, dwflag, "
              "counter, map, string, zset, list, hll");
}

absl::StatusOr<Field> ParseField(absl::string_view word) {
  const size_t colon = word.rfind(':');
  if (colon == absl::string_view::npos || colon == 0) {
    return NotA("field", word, "expected NAME:TYPE, e.g. tags:set");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Type type, ParseType(word.substr(colon + 1)));
  return Field{std::string(word.substr(0, colon)), type};
}

absl::StatusOr<std::vector<Field>> ParsePath(absl::string_view word) {
  std::vector<std::string> parts = absl::StrSplit(word, '/');
  // A path of names and slashes ends in a type, so this never was one.
  const bool is_list = absl::StartsWith(word, "[") && absl::EndsWith(word, "]");
  if (is_list) {
    DOVETAIL_ASSIGN_OR_RETURN(parts, ParseList(word));
  }
  std::vector<Field> fields;
  for (const std::string& part : parts) {
    absl::StatusOr<Field> field = ParseField(part);
    if (!field.ok() && !is_list && parts.size() > 1) {
      return absl::InvalidArgumentError(
          absl::StrCat(field.status().message(),
                       "; if a name contains a slash, write the path as a JSON "
                       "list: '[\"text/html:register\"]'"));
    }
    if (!field.ok()) return field.status();
    fields.push_back(*std::move(field));
  }
  return fields;
}

absl::StatusOr<Level> ParseLevel(absl::string_view word) {
  if (word == "default") return Level{};
  if (word == "quorum") return Level::Quorum();
  if (word == "all") return Level::All();
  if (word == "one") return Level::One();
  if (word == "local_one") return Level::LocalOne();
  if (word == "local_quorum") return Level::LocalQuorum();
  if (word == "each_quorum") return Level::EachQuorum();
  uint32_t count = 0;
  if (absl::SimpleAtoi(word, &count) && count > 0) return Level::Count(count);
  return NotA("level", word,
              "consistency levels are default, one, quorum, all, local_one, "
              "local_quorum, each_quorum, or a positive integer");
}

absl::StatusOr<Quorums> ParseQuorums(absl::string_view word) {
  if (word == "default") return Quorums::kDefault;
  if (word == "sloppy") return Quorums::kSloppy;
  if (word == "strict") return Quorums::kStrict;
  return NotA("quorum mode", word, "use default, sloppy or strict");
}

absl::StatusOr<Durability> ParseDurability(absl::string_view word) {
  if (word == "wal") return Durability::kWal;
  if (word == "fsync") return Durability::kFsync;
  return NotA("durability", word, "use wal or fsync");
}

absl::StatusOr<absl::Duration> ParseTimeout(absl::string_view word) {
  absl::Duration timeout;
  if (absl::ParseDuration(word, &timeout) && timeout > absl::ZeroDuration() &&
      timeout <= absl::Hours(1)) {
    return timeout;
  }
  return NotA("timeout", word,
              "expected a number with a unit, e.g. 500ms or 2s, up to 1h");
}

absl::StatusOr<int64_t> ParseTtl(absl::string_view word) {
  absl::Duration ttl;
  int64_t days = 0;
  absl::string_view number = word;
  if (absl::ConsumeSuffix(&number, "d") && absl::SimpleAtoi(number, &days) &&
      days < 10'000'000) {
    ttl = days * absl::Hours(24);
  } else if (!absl::ParseDuration(word, &ttl)) {
    ttl = absl::ZeroDuration();
  }
  if (ttl >= absl::Milliseconds(1) && ttl < absl::Hours(24) * 2'900'000) {
    return absl::ToInt64Milliseconds(ttl);
  }
  return NotA("time to live", word,
              "expected a number with a unit, e.g. 90s, 24h or 30d, from "
              "1ms to 2899999d");
}

absl::StatusOr<int64_t> ParseAmount(absl::string_view word) {
  int64_t amount = 0;
  if (absl::SimpleAtoi(word, &amount)) return amount;
  return NotA("amount", word, "expected a 64-bit integer");
}

absl::StatusOr<Token> ParseToken(absl::string_view word) {
  if (const auto hex = crdt::FromHex(word)) {
    auto token = Token::Decode(*hex);
    if (token.ok()) return token;
  }
  std::string bytes;
  if (!absl::Base64Unescape(word, &bytes)) {
    return NotA("token", word, "tokens are base64 or hexadecimal");
  }
  return Token::Decode(bytes);
}

std::string TokenText(const Token& token) {
  return absl::Base64Escape(token.Encode());
}

}  // namespace dovetail::forms
