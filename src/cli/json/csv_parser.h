// Splits CSV into rows, with libcsv.
#ifndef DOVETAIL_SRC_CLI_JSON_CSV_PARSER_H_
#define DOVETAIL_SRC_CLI_JSON_CSV_PARSER_H_

#include <csv.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace dovetail::cli {

using CsvRow = std::vector<std::string>;

// With its line break: LF, CR or both.
inline absl::string_view TakeLine(absl::string_view& text) {
  size_t end = std::min(text.find_first_of("\r\n"), text.size() - 1);
  if (text.substr(end, 2) == "\r\n") ++end;
  const absl::string_view line = text.substr(0, end + 1);
  text.remove_prefix(line.size());
  return line;
}

inline CsvRow Trimmed(CsvRow row) {
  for (std::string& cell : row) absl::StripAsciiWhitespace(&cell);
  return row;
}

// Text that was copied from Markdown has these around it.
inline bool IsCodeFence(absl::string_view line) {
  return line == "```" || absl::EqualsIgnoreCase(line, "```csv");
}

class CsvParser {
 public:
  explicit CsvParser(char delimiter) {
    csv_init(&parser_, CSV_STRICT | CSV_STRICT_FINI);
    csv_set_delim(&parser_, static_cast<unsigned char>(delimiter));
    csv_set_blk_size(&parser_, 64 << 10);
  }
  ~CsvParser() { csv_free(&parser_); }
  CsvParser(const CsvParser&) = delete;
  CsvParser& operator=(const CsvParser&) = delete;

  // These two return false after a misplaced quote.
  bool Add(absl::string_view text) {
    return csv_parse(&parser_, text.data(), text.size(), OnCell, OnRow, this) ==
           text.size();
  }
  bool Finish() { return csv_fini(&parser_, OnCell, OnRow, this) == 0; }
  std::optional<CsvRow> TakeRow() { return std::exchange(row_, std::nullopt); }

 private:
  static void OnCell(void* bytes, size_t size, void* self) {
    static_cast<CsvParser*>(self)->cells_.emplace_back(
        absl::string_view(static_cast<const char*>(bytes), size));
  }
  static void OnRow(int /*terminator*/, void* self) {
    auto* const parser = static_cast<CsvParser*>(self);
    parser->row_ = std::exchange(parser->cells_, {});
  }

  csv_parser parser_{};
  CsvRow cells_;
  std::optional<CsvRow> row_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_CSV_PARSER_H_
