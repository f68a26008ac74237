// What the commands share that print JSON piece by piece.
#ifndef DOVETAIL_SRC_FORMS_JSON_TREE_H_
#define DOVETAIL_SRC_FORMS_JSON_TREE_H_

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/ids.h"

namespace dovetail::forms {

using Json = nlohmann::ordered_json;

// In one line. Bytes that are not UTF-8 are replaced, never an exception.
inline std::string Dump(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

inline Json BytesOut(const std::string& bytes) {
  if (crdt::IsUtf8(bytes)) return bytes;
  return {{"base64", absl::Base64Escape(bytes)}};
}

// As text: 64 bits are more than a number of JavaScript holds.
inline std::string IdText(replica::NodeId id) {
  return absl::StrFormat("%016x", replica::Index(id));
}

inline std::string Hex(const replica::Hash128& hash) {
  return absl::StrFormat("%016x%016x", hash.high, hash.low);
}

}  // namespace dovetail::forms

#endif  // DOVETAIL_SRC_FORMS_JSON_TREE_H_
