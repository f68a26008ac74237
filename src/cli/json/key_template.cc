#include "src/cli/json/key_template.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/text.h"

namespace dovetail::cli {
namespace {

// Spreadsheets have `ID` or `Id`. Null unless it is clear which one is meant.
const crdt::JsonValue* MemberCalled(const crdt::JsonValue& record,
                                    const std::string& name) {
  if (const crdt::JsonValue* const exact = record.Find(name)) return exact;
  const auto is_like = [&name](const crdt::JsonValue& member) {
    return absl::EqualsIgnoreCase(member.name, name);
  };
  if (std::ranges::count_if(record.children, is_like) != 1) return nullptr;
  return &*std::ranges::find_if(record.children, is_like);
}

}  // namespace

absl::StatusOr<std::string> KeyOfRecord(crdt::JsonValue& record,
                                        const std::string& field) {
  if (!record.is_object())
    return absl::InvalidArgumentError("a record must be a JSON object");
  const crdt::JsonValue* const value =
      absl::StartsWith(field, "/")
          ? crdt::FindByPointer(record, field).value_or(nullptr)
          : MemberCalled(record, field);
  if (value == nullptr) {
    return absl::NotFoundError(
        absl::StrCat("the record has no field ", crdt::QuoteJson(field),
                     "; name the key's field with --key"));
  }
  const bool is_number =
      !value->text.empty() &&
      (value->text[0] == '-' ||
       absl::ascii_isdigit(static_cast<unsigned char>(value->text[0])));
  std::string key =
      is_number ? std::string(value->text) : value->AsString().value_or("");
  if (!key.empty()) return key;
  return absl::InvalidArgumentError(
      absl::StrCat("the key field ", crdt::QuoteJson(field),
                   " must be a number or a string that is not empty"));
}

KeyTemplate KeyTemplate::OfField(std::string field) {
  KeyTemplate made;
  made.parts_.push_back({Part::Kind::kField, std::move(field)});
  return made;
}

absl::StatusOr<KeyTemplate> KeyTemplate::Parse(absl::string_view text) {
  const absl::Status invalid = absl::InvalidArgumentError(
      "--key-template needs ${FIELD} or ${#}, and $$ for a dollar sign; put it "
      "in single quotes, so that the shell leaves it alone");
  KeyTemplate made;
  bool varies = false;
  while (!text.empty()) {
    if (absl::ConsumePrefix(&text, "$$")) {
      made.parts_.push_back({Part::Kind::kText, "$"});
      continue;
    }
    const bool is_field = absl::ConsumePrefix(&text, "${");
    const size_t end = text.find(is_field ? '}' : '$');
    if (end == 0 || (is_field && end == absl::string_view::npos))
      return invalid;
    const std::string part(text.substr(0, end));
    made.parts_.push_back({!is_field     ? Part::Kind::kText
                           : part == "#" ? Part::Kind::kNumber
                                         : Part::Kind::kField,
                           part});
    text.remove_prefix(part.size() + (is_field ? 1 : 0));
    varies = varies || is_field;
  }
  if (!varies) return invalid;
  return made;
}

absl::StatusOr<std::string> KeyTemplate::KeyOf(crdt::JsonValue& record,
                                               uint64_t number) const {
  std::string key;
  for (const auto& [kind, text] : parts_) {
    if (kind != Part::Kind::kField) {
      key += kind == Part::Kind::kText ? text : absl::StrCat(number);
      continue;
    }
    DOVETAIL_ASSIGN_OR_RETURN(const std::string value,
                              KeyOfRecord(record, text));
    key += value;
  }
  return key;
}

std::vector<std::string> KeyTemplate::fields() const {
  std::vector<std::string> names;
  for (const auto& [kind, text] : parts_) {
    if (kind == Part::Kind::kField) names.push_back(text);
  }
  return names;
}

}  // namespace dovetail::cli
