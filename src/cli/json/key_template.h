// How `dovetail json import` makes the key of a record.
#ifndef DOVETAIL_SRC_CLI_JSON_KEY_TEMPLATE_H_
#define DOVETAIL_SRC_CLI_JSON_KEY_TEMPLATE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/value.h"

namespace dovetail::cli {

// The value of its key field, which is a name or a JSON Pointer. Errors:
// InvalidArgument; NotFound.
absl::StatusOr<std::string> KeyOfRecord(crdt::JsonValue& record,
                                        const std::string& field);

class KeyTemplate {
 public:
  static KeyTemplate OfField(std::string field);
  // ${FIELD} is the value of a field, ${#} the number of the record, and $$ a
  // dollar sign. Braces alone are text, because they mark the tag of a key.
  // Errors: InvalidArgument.
  static absl::StatusOr<KeyTemplate> Parse(absl::string_view text);

  // Errors: as of KeyOfRecord.
  absl::StatusOr<std::string> KeyOf(crdt::JsonValue& record,
                                    uint64_t number) const;
  std::vector<std::string> fields() const;

 private:
  struct Part {
    enum class Kind : uint8_t { kText, kField, kNumber };
    Kind kind = Kind::kText;
    std::string text;
  };

  std::vector<Part> parts_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_KEY_TEMPLATE_H_
