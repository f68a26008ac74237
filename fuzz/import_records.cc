// Any bytes as a file for `dovetail json import`: each record of a CSV file is
// a JSON object or an error. The first byte selects the format and the options.
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "fuzz/choices.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {
namespace {

enum Flag : uint8_t {
  kJson = 1,
  kKey = 2,
  kTypes = 4,
  kDecimalComma = 8,
  kHeaderLine = 16
};

CsvOptions OptionsOf(uint8_t flags) {
  CsvOptions options;
  if ((flags & kKey) != 0) options.keys = {"id"};
  if ((flags & kTypes) != 0) {
    options.numbers = {"n"};
    options.booleans = {"b"};
  }
  if ((flags & kDecimalComma) != 0) options.decimal = ",";
  if ((flags & kHeaderLine) != 0) options.header_line = 2;
  return options;
}

void Split(uint8_t flags, absl::string_view file) {
  const bool is_json = (flags & kJson) != 0;
  // The importer reports a record that is not JSON, or not UTF-8.
  const bool is_checked = !is_json && crdt::IsUtf8(file);
  uint64_t last_line = 0;
  const auto take = [&](uint64_t line, absl::StatusOr<std::string> record) {
    DOVETAIL_CHECK(line >= std::exchange(last_line, line));
    if (!record.ok() || !is_checked) return;
    const auto parsed = crdt::ParsedJson::Parse(*record);
    DOVETAIL_CHECK(parsed.ok() && parsed->root().is_object());
  };
  std::ostringstream notes;
  const auto splitter = is_json ? NewJsonSplitter(take)
                                : NewCsvSplitter(OptionsOf(flags), take, notes);
  if (splitter->Add(file).ok()) splitter->Finish().IgnoreError();
}

}  // namespace
}  // namespace dovetail::cli

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dovetail::fuzz::Choices input(data, size);
  const uint8_t flags = input.Byte();
  dovetail::cli::Split(flags, input.rest());
  return 0;
}
