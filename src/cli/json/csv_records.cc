// Turns the rows of a CSV file into records, with libcsv.
#include <csv.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/json/csv_cells.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {
namespace {

using CsvRow = std::vector<std::string>;

constexpr uint64_t kLinesAboveHeaderMax = 50;

// With its line break: LF, CR or both.
absl::string_view TakeLine(absl::string_view& text) {
  size_t end = std::min(text.find_first_of("\r\n"), text.size() - 1);
  if (text.substr(end, 2) == "\r\n") ++end;
  const absl::string_view line = text.substr(0, end + 1);
  text.remove_prefix(line.size());
  return line;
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

class CsvSplitter final : public RecordSplitter {
 public:
  CsvSplitter(CsvOptions options, RecordSink sink, std::ostream& notes)
      : options_(std::move(options)), sink_(std::move(sink)), notes_(notes) {}

  absl::Status Add(absl::string_view piece) override {
    if (!parser_) DOVETAIL_RETURN_IF_ERROR(FindHeader(piece));
    while (!piece.empty()) {
      const absl::string_view line = TakeLine(piece);
      if (ended_ == '\n' || (ended_ == '\r' && line != "\n")) ++line_;
      ended_ = line.back();
      if (row_bytes_ == 0) start_ = line_;
      if (row_bytes_ > 0 || !absl::StripAsciiWhitespace(line).empty())
        row_bytes_ += line.size();
      if (!parser_->Add(line) || row_bytes_ > kRecordBytesMax)
        return BadQuote();
      DOVETAIL_RETURN_IF_ERROR(TakeRow());
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override {
    if (!parser_) return absl::OkStatus();
    at_end_ = true;
    return parser_->Finish() ? TakeRow() : BadQuote();
  }

 private:
  absl::Status BadQuote() const {
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", start_,
        ": a quote is misplaced or not closed; put the cell in quotes, and "
        "double the quotes in it"));
  }

  // Skips the lines above it, and chooses the delimiter.
  absl::Status FindHeader(absl::string_view& text) {
    const absl::string_view first = text.substr(0, text.find_first_of("\r\n"));
    const std::string delimiters =
        options_.delimiter.empty() ? ",;\t|" : options_.delimiter;
    bool skips_text = false;
    for (; !text.empty() && line_ <= kLinesAboveHeaderMax; ++line_) {
      size_t columns = 0;
      for (const char delimiter : delimiters) {
        const CsvRow row = FirstRowOf(text, delimiter);
        if (row.size() <= columns || std::ranges::count(row, options_.key) == 0)
          continue;
        columns = row.size();
        delimiter_ = delimiter;
      }
      if (columns > 0) {
        if (skips_text)
          notes_ << "dovetail: note: the header is on line " << line_
                 << "; the lines above it are skipped\n";
        parser_.emplace(delimiter_);
        return absl::OkStatus();
      }
      const absl::string_view line = absl::StripAsciiWhitespace(TakeLine(text));
      skips_text |= !line.empty() && !absl::StartsWith(line, "sep=");
    }
    return absl::InvalidArgumentError(
        absl::StrCat("no row has the column ", crdt::QuoteJson(options_.key),
                     "; name the key's column with --key, or pass --format "
                     "json. The first line is ",
                     crdt::QuoteJson(first.substr(0, 200))));
  }

  static CsvRow FirstRowOf(absl::string_view text, char delimiter) {
    CsvParser parser(delimiter);
    std::optional<CsvRow> row;
    for (bool first = true; !row && !text.empty(); first = false) {
      const absl::string_view line = TakeLine(text);
      if ((first && absl::StripAsciiWhitespace(line).empty()) ||
          !parser.Add(line))
        return {};
      row = parser.TakeRow();
    }
    if (!row && parser.Finish()) row = parser.TakeRow();
    return Trimmed(row.value_or(CsvRow()));
  }

  static CsvRow Trimmed(CsvRow row) {
    for (std::string& cell : row) absl::StripAsciiWhitespace(&cell);
    return row;
  }

  absl::Status TakeRow() {
    std::optional<CsvRow> row = parser_->TakeRow();
    if (!row) return absl::OkStatus();
    row_bytes_ = 0;
    if (header_.empty()) return TakeHeader(Trimmed(*std::move(row)));
    const CsvRow trimmed = Trimmed(*row);
    // Files that were joined repeat their header.
    if (trimmed != header_ &&
        !std::ranges::all_of(trimmed, &std::string::empty))
      sink_(start_, RecordOf(*std::move(row)));
    return absl::OkStatus();
  }

  absl::Status TakeHeader(CsvRow header) {
    header_ = std::move(header);
    const auto refuse = [this](absl::string_view name, absl::string_view why) {
      return absl::InvalidArgumentError(absl::StrCat(
          "line ", start_, ": column ", crdt::QuoteJson(name), ": ", why));
    };
    std::set<std::string> names;
    for (const std::string& name : header_) {
      if (!name.empty() && !names.insert(name).second)
        return refuse(name, "the header has it twice");
      if (const auto text = StringOfCell(name); !text.ok())
        return refuse(name, text.status().message());
    }
    for (const auto* typed : {&options_.numbers, &options_.booleans}) {
      for (const std::string& name : *typed) {
        if (!names.contains(name))
          return refuse(name, "it is not in the header");
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> RecordOf(CsvRow row) const {
    if (at_end_ && row.size() < header_.size()) {
      return absl::InvalidArgumentError(
          "the last row lacks cells and a line break; the file may be "
          "truncated");
    }
    // Spreadsheets omit empty cells at the end.
    row.resize(std::max(row.size(), header_.size()));
    std::string record;
    for (size_t i = 0; i < row.size(); ++i) {
      if (i >= header_.size() || header_[i].empty()) {
        if (row[i].empty()) continue;
        return absl::InvalidArgumentError(
            absl::StrCat("cell ", i + 1,
                         " has no column in the header; put quotes around "
                         "cells that contain the delimiter"));
      }
      const absl::StatusOr<std::string> value =
          std::ranges::count(options_.numbers, header_[i]) > 0
              ? NumberOfCell(row[i], options_.decimal, delimiter_)
          : std::ranges::count(options_.booleans, header_[i]) > 0
              ? BooleanOfCell(row[i])
              : StringOfCell(row[i]);
      const std::string name = crdt::QuoteJson(header_[i]);
      if (!value.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat("column ", name, ": ", value.status().message()));
      }
      absl::StrAppend(&record, record.empty() ? "{" : ",", name, ":", *value);
    }
    return record + "}";
  }

  const CsvOptions options_;
  const RecordSink sink_;
  std::ostream& notes_;
  char delimiter_ = ',';
  std::optional<CsvParser> parser_;
  CsvRow header_;
  uint64_t line_ = 1;
  char ended_ = '\0';  // the last byte so far
  bool at_end_ = false;
  // Of the current row.
  uint64_t start_ = 0;
  size_t row_bytes_ = 0;
};

}  // namespace

std::unique_ptr<RecordSplitter> NewCsvSplitter(CsvOptions options,
                                               RecordSink sink,
                                               std::ostream& notes) {
  return std::make_unique<CsvSplitter>(std::move(options), std::move(sink),
                                       notes);
}

}  // namespace dovetail::cli
