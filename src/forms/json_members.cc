#include "src/forms/json_members.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace dovetail::forms {

absl::Status Wrong(absl::string_view member, absl::string_view must_be) {
  return absl::InvalidArgumentError(
      absl::StrCat("\"", member, "\" must be ", must_be));
}

absl::StatusOr<std::string> BytesIn(const Json& json,
                                    absl::string_view member) {
  if (json.is_string()) return json.get<std::string>();
  if (json.is_object() && json.size() == 1 && json.contains("base64") &&
      json["base64"].is_string()) {
    std::string bytes;
    if (absl::Base64Unescape(json["base64"].get<std::string>(), &bytes)) {
      return bytes;
    }
  }
  return Wrong(member, "a string or {\"base64\":\"…\"}");
}

absl::StatusOr<int64_t> IntegerIn(const Json& json, absl::string_view member) {
  if (json.is_number_unsigned()) {
    const uint64_t number = json.get<uint64_t>();
    if (number <= uint64_t{INT64_MAX}) return static_cast<int64_t>(number);
  } else if (json.is_number_integer()) {
    return json.get<int64_t>();
  }
  return Wrong(member, "a 64-bit integer");
}

absl::StatusOr<bool> FlagIn(const Json& json, absl::string_view member) {
  if (json.is_boolean()) return json.get<bool>();
  return Wrong(member, "true or false");
}

}  // namespace dovetail::forms
