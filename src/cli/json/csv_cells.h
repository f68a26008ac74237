// The cells of a spreadsheet as JSON values. Errors: InvalidArgument.
#ifndef DOVETAIL_SRC_CLI_JSON_CSV_CELLS_H_
#define DOVETAIL_SRC_CLI_JSON_CSV_CELLS_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::cli {

absl::StatusOr<std::string> StringOfCell(absl::string_view cell);
// These two make an empty cell null.
absl::StatusOr<std::string> BooleanOfCell(absl::string_view cell);
// `decimal` is as in CsvOptions. The `delimiter` of the file tells whether a
// point may be a thousands separator.
absl::StatusOr<std::string> NumberOfCell(absl::string_view cell,
                                         absl::string_view decimal,
                                         char delimiter);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_CSV_CELLS_H_
