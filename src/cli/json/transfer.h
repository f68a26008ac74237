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
#include "src/cli/commands.h"
#include "src/cli/json/key_template.h"
#include "src/cli/json/records.h"
#include "src/cli/omissions.h"

namespace dovetail::cli {

struct TransferOptions {
  std::string bucket;
  std::string prefix;  // of the keys, before the value of the field
  // For an export: the name of a member, or a JSON Pointer.
  std::string key_field;
  CallOptions call;
  std::ostream* progress = nullptr;
  // If given, it takes the documents that an export cannot read.
  Omissions* omissions = nullptr;
};

struct ImportOptions {
  std::string input_name;
  std::optional<uint64_t> input_bytes;
  std::string format;  // "json" or "csv"; empty: by the first character
  std::string encoding;
  KeyTemplate key;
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
