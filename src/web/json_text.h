// Reading the JSON that issuers produce.
#ifndef DOVETAIL_SRC_WEB_JSON_TEXT_H_
#define DOVETAIL_SRC_WEB_JSON_TEXT_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "crdt/json/value.h"
#include "net/byte_order_mark.h"

namespace dovetail::web {

// `text` must outlive the result.
inline absl::StatusOr<crdt::ParsedJson> ParseJsonFile(absl::string_view text) {
  return crdt::ParsedJson::Parse(absl::StripPrefix(text, net::kByteOrderMark));
}

// Nullopt unless `object` has that member, and it is a string.
inline std::optional<std::string> TextOf(const crdt::JsonValue& object,
                                         absl::string_view member) {
  const crdt::JsonValue* const value = object.Find(member);
  return value == nullptr ? std::nullopt : value->AsString();
}

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_JSON_TEXT_H_
