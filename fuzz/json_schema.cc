// A schema, a line break and a document. The schema is rejected, or says the
// same of the document's entries as of its text.
#include <cstddef>
#include <cstdint>
#include <string>

#include "crdt/check.h"
#include "crdt/json/schema.h"
#include "crdt/json/schema_check.h"
#include "replica/schema/schema_patterns.h"
#include "tests/crdt/json_world.h"

namespace dovetail::crdt {
namespace {

void CheckDocument(const JsonSchema& schema, const std::string& text) {
  model::JsonWorld world([](size_t) { return 0; });
  if (!world.Write(0, text).ok()) return;
  const absl::Status entries =
      CheckStored(schema, model::JsonWorld::kObject, world.at(0).leaf);
  const auto violation = SchemaViolationOf(entries);
  DOVETAIL_CHECK(entries.ok() || violation->ToStatus() == entries);
  if (violation && violation->keyword == "x-atomic") return;
  const auto json = ParsedJson::Parse(text);
  DOVETAIL_CHECK(entries.ok() ==
                 !schema.root().Check(json->root(), std::nullopt));
}

}  // namespace
}  // namespace dovetail::crdt

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  const size_t end = input.find('\n');
  const auto schema = dovetail::crdt::JsonSchema::Parse(
      input.substr(0, end), dovetail::replica::CompileWithRe2);
  if (schema.ok() && end != std::string::npos)
    dovetail::crdt::CheckDocument(*schema, input.substr(end + 1));
  dovetail::crdt::SchemaViolationOf(
      absl::InvalidArgumentError("schema violation" + input));
  return 0;
}
