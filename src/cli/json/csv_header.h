// Finds the header row and the delimiter of a CSV file.
#ifndef DOVETAIL_SRC_CLI_JSON_CSV_HEADER_H_
#define DOVETAIL_SRC_CLI_JSON_CSV_HEADER_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {

struct CsvHeader {
  absl::string_view rest;  // of the text, from the header on
  uint64_t line = 1;
  char delimiter = ',';
  bool follows_text = false;  // such as a title
};

// Errors: InvalidArgument if there is none, or if it may as well be data.
absl::StatusOr<CsvHeader> FindCsvHeader(absl::string_view text,
                                        const CsvOptions& options);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_CSV_HEADER_H_
