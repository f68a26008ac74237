#include "src/forms/events.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "net/io/terminal_text.h"
#include "src/forms/json.h"
#include "src/forms/json_tree.h"

namespace dovetail::forms {
namespace {

std::string ChangeEvent(const ObjectId& object, const Result* value) {
  std::string event =
      absl::StrCat(R"({"event":"change","key":)", Dump(BytesOut(object.key)),
                   R"(,"type":")", crdt::TypeName(object.type), "\"");
  if (value != nullptr) {
    absl::StrAppend(&event, R"(,"result":)",
                    ResultJson(std::nullopt, OperationKind::kRead, *value,
                               {.name_of = IdText}));
  }
  return net::EscapeControls(event) + "}\n";
}

}  // namespace

std::string EventLines(const Changes& changes,
                       const std::vector<Result>* values) {
  std::string lines = changes.missed ? "{\"event\":\"missed\"}\n" : "";
  for (size_t i = 0; i < changes.objects.size(); ++i) {
    lines += ChangeEvent(changes.objects[i],
                         values == nullptr ? nullptr : &values->at(i));
  }
  if (changes.cursor.empty()) return lines;
  Json event = {{"event", "cursor"},
                {"cursor", OpaqueText(changes.cursor)},
                {"caught_up", changes.caught_up}};
  if (values == nullptr) event["session"] = OpaqueText(changes.session);
  return absl::StrCat(lines, Dump(event), "\n");
}

std::string OpaqueText(absl::string_view bytes) {
  return absl::WebSafeBase64Escape(bytes);
}

absl::StatusOr<std::string> ParseOpaque(absl::string_view text,
                                        absl::string_view what) {
  std::string bytes;
  if (absl::WebSafeBase64Unescape(text, &bytes)) return bytes;
  return absl::InvalidArgumentError(
      absl::StrCat("invalid ", what, "; pass it back exactly as it came"));
}

}  // namespace dovetail::forms
