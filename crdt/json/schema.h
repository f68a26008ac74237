// A JSON Schema, limited to the keywords that still hold after valid edits are
// merged (docs/schemas.md).
#ifndef DOVETAIL_CRDT_JSON_SCHEMA_H_
#define DOVETAIL_CRDT_JSON_SCHEMA_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/schema_rule.h"

namespace dovetail::crdt {

inline constexpr size_t kSchemaBytesMax = 16 << 10;
inline constexpr size_t kSchemaPatternsMax = 64;

// Errors: InvalidArgument. Null: patterns are not checked, as on an edge.
using CompilePattern =
    std::function<absl::StatusOr<Pattern>(const std::string&)>;

// Immutable, and cheap to copy.
class JsonSchema {
 public:
  // Errors: InvalidArgument, which names each keyword and the reason;
  // ResourceExhausted.
  static absl::StatusOr<JsonSchema> Parse(absl::string_view text,
                                          const CompilePattern& compile);
  // In place of one that Parse has refused. No change passes its check.
  static JsonSchema Unenforceable(absl::Status fault);

  // OK unless it is unenforceable.
  const absl::Status& fault() const { return fault_; }
  const SchemaRule& root() const { return rules_->front(); }

 private:
  explicit JsonSchema(std::shared_ptr<const std::deque<SchemaRule>> rules)
      : rules_(std::move(rules)) {}

  std::shared_ptr<const std::deque<SchemaRule>> rules_;
  absl::Status fault_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_SCHEMA_H_
