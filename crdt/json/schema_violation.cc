#include "crdt/json/schema_violation.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/json/value.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

constexpr absl::string_view kViolation = "schema violation";

// Nullopt if it does not end, as in a message that was truncated.
std::optional<std::string> ConsumeQuoted(absl::string_view& text) {
  size_t end = 1;
  while (end < text.size() && text[end] != '"')
    end += text[end] == '\\' ? 2 : 1;
  const absl::StatusOr<ParsedJson> quoted =
      ParsedJson::Parse(text.substr(0, end + 1));
  text.remove_prefix(std::min(end + 1, text.size()));
  return quoted.ok() ? quoted->root().AsString() : std::nullopt;
}

}  // namespace

absl::Status SchemaViolation::ToStatus() const {
  std::string message(kViolation);
  if (pointer) absl::StrAppend(&message, " at ", QuoteJson(*pointer));
  if (!keyword.empty()) absl::StrAppend(&message, " (", keyword, ")");
  return absl::InvalidArgumentError(absl::StrCat(message, ": ", reason));
}

std::optional<SchemaViolation> SchemaViolationOf(const absl::Status& status) {
  absl::string_view text = status.message();
  if (!absl::IsInvalidArgument(status) ||
      !absl::ConsumePrefix(&text, kViolation))
    return std::nullopt;
  SchemaViolation violation;
  if (absl::ConsumePrefix(&text, " at "))
    violation.pointer = ConsumeQuoted(text);
  if (const size_t end = text.find(')');
      absl::StartsWith(text, " (") && end != absl::string_view::npos) {
    violation.keyword = std::string(text.substr(2, end - 2));
    text.remove_prefix(end + 1);
  }
  violation.reason = std::string(absl::StripPrefix(text, ": "));
  return violation;
}

}  // namespace dovetail::crdt
