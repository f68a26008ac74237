// Splits a text into records, each of which is the JSON text of one document.
#ifndef DOVETAIL_SRC_CLI_JSON_RECORDS_H_
#define DOVETAIL_SRC_CLI_JSON_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::cli {

// With its white space, which the document does not keep.
inline constexpr size_t kRecordBytesMax = 8 << 20;

// Takes a record or its error, and the line on which it starts.
using RecordSink = std::function<void(uint64_t, absl::StatusOr<std::string>)>;

// Errors of both methods: InvalidArgument if the rest cannot be read.
class RecordSplitter {
 public:
  virtual ~RecordSplitter() = default;
  virtual absl::Status Add(absl::string_view piece) = 0;
  virtual absl::Status Finish() = 0;
};

// For JSON lines, a sequence of indented objects, or an array of objects.
std::unique_ptr<RecordSplitter> NewJsonSplitter(RecordSink sink);

struct CsvOptions {
  // Without `header_line`, the header is the first row with these columns.
  std::vector<std::string> keys;
  uint64_t header_line = 0;
  std::string delimiter;  // empty: a comma, semicolon, tab or bar
  // All other columns are strings.
  std::vector<std::string> numbers;
  std::vector<std::string> booleans;
  // "." or ",". Only with it may numbers have thousands separators.
  std::string decimal;

  // Whether the user has given any of them, except the keys.
  bool IsSet() const {
    return header_line != 0 || !delimiter.empty() || !numbers.empty() ||
           !booleans.empty() || !decimal.empty();
  }
};

// The first piece must contain the header. `notes` must outlive the result.
std::unique_ptr<RecordSplitter> NewCsvSplitter(CsvOptions options,
                                               RecordSink sink,
                                               std::ostream& notes);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_RECORDS_H_
