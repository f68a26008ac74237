// `dovetail json import`, `export` and `convert` (docs/json.md).
#ifndef DOVETAIL_SRC_CLI_JSON_TRANSFER_H_
#define DOVETAIL_SRC_CLI_JSON_TRANSFER_H_

#include <cstdint>
#include <istream>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/json/value.h"
#include "src/cli/commands.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {

struct TransferOptions {
  std::string bucket;
  std::string prefix;  // of the keys, before the value of the field
  // The name of a member, or a JSON Pointer.
  std::string key_field;
  CallOptions call;
  std::ostream* progress = nullptr;
};

// The value of its key field. Errors: InvalidArgument; NotFound.
absl::StatusOr<std::string> KeyOfRecord(crdt::JsonValue& record,
                                        const std::string& field);

struct ImportOptions {
  std::string input_name;
  std::optional<uint64_t> input_bytes;
  std::string format;  // "json" or "csv"; empty: by the first character
  std::string encoding;
  CsvOptions csv;
  std::vector<std::string> atomic;  // pointers, which a record may lack
  absl::Duration ttl;
};

// Each record replaces the document under its key. A bad one is reported, and
// the others are imported.
Exit ImportRecords(Caller& caller, const TransferOptions& options,
                   const ImportOptions& input, std::istream& in,
                   const Output& output);

// Returns how many documents it wrote. With a key field, adds that to the
// records that lack it. Errors: those of reads; FailedPrecondition.
absl::StatusOr<uint64_t> ExportRecords(Caller& caller,
                                       const TransferOptions& options,
                                       bool as_array, std::ostream& out,
                                       std::ostream& notes);

// Copies each map to a document under the same key, unless there is one.
Exit ConvertMaps(Caller& caller, const TransferOptions& options,
                 const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_TRANSFER_H_
