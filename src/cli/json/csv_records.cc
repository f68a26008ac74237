// Turns the rows of a CSV file into records.
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/byte_order_mark.h"
#include "src/cli/json/csv_cells.h"
#include "src/cli/json/csv_header.h"
#include "src/cli/json/csv_parser.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {
namespace {

// As spreadsheets label it in some languages.
bool IsLabelOfTotal(absl::string_view cell) {
  constexpr absl::string_view kLabels[] = {"total", "totals", "grand total",
                                           "sum",   "summe",  "gesamt",
                                           "somme", "totale", "totaal"};
  const std::string label = absl::AsciiStrToLower(absl::StripSuffix(cell, ":"));
  return std::ranges::count(kLabels, label) > 0;
}

class CsvSplitter final : public RecordSplitter {
 public:
  CsvSplitter(CsvOptions options, RecordSink sink, std::ostream& notes)
      : options_(std::move(options)), sink_(std::move(sink)), notes_(notes) {}

  absl::Status Add(absl::string_view piece) override {
    if (!parser_) DOVETAIL_RETURN_IF_ERROR(FindHeader(piece));
    while (!piece.empty()) {
      absl::string_view line = TakeLine(piece);
      if (ended_ == '\n' || (ended_ == '\r' && line != "\n")) ++line_;
      ended_ = line.back();
      if (row_bytes_ == 0) {
        start_ = line_;
        // Each of several files that were joined may have a byte-order mark.
        absl::ConsumePrefix(&line, net::kByteOrderMark);
      }
      if (row_bytes_ > 0 || !absl::StripAsciiWhitespace(line).empty())
        row_bytes_ += line.size();
      if (row_bytes_ > kRecordBytesMax) return TooLong();
      if (!parser_->Add(line)) return BadQuote();
      DOVETAIL_RETURN_IF_ERROR(TakeRow());
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override {
    if (!parser_) return absl::OkStatus();
    at_end_ = true;
    DOVETAIL_RETURN_IF_ERROR(parser_->Finish() ? TakeRow() : BadQuote());
    NoteDoubtfulRows();
    return absl::OkStatus();
  }

 private:
  absl::Status BadQuote() const {
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", start_,
        ": a quote is misplaced or not closed; put the cell in quotes, and "
        "double the quotes in it"));
  }

  absl::Status TooLong() const {
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", start_, ": the row is longer than ", kRecordBytesMax,
        " bytes (kRecordBytesMax), or has a quote that is not closed"));
  }

  // Skips the lines above it.
  absl::Status FindHeader(absl::string_view& text) {
    DOVETAIL_ASSIGN_OR_RETURN(const CsvHeader header,
                              FindCsvHeader(text, options_));
    text = header.rest;
    line_ = header.line;
    delimiter_ = header.delimiter;
    parser_.emplace(delimiter_);
    if (header.follows_text && options_.header_line == 0)
      notes_ << "dovetail: note: the header is on line " << line_
             << "; the lines above it are skipped\n";
    return absl::OkStatus();
  }

  void NoteDoubtfulRows() const {
    if (short_rows_ > 0) {
      notes_ << "dovetail: note: " << short_rows_
             << (short_rows_ == 1 ? " row has" : " rows have")
             << " fewer cells than the header, and the missing ones are empty: "
             << (short_rows_ == 1 ? "line " : "lines ")
             << absl::StrJoin(first_short_rows_, ", ")
             << (short_rows_ > first_short_rows_.size() ? ", ..." : "")
             << ". If a cell contains a line break, put it in quotes\n";
    }
    if (total_line_ != 0) {
      notes_ << "dovetail: note: line " << total_line_
             << " looks like a row of totals, and was taken as a record\n";
    }
  }

  absl::Status TakeRow() {
    std::optional<CsvRow> row = parser_->TakeRow();
    if (!row) return absl::OkStatus();
    row_bytes_ = 0;
    if (header_.empty()) return TakeHeader(Trimmed(*std::move(row)));
    const CsvRow trimmed = Trimmed(*row);
    const auto label = std::ranges::find_if_not(trimmed, &std::string::empty);
    // Files that were joined repeat their header.
    if (trimmed == header_ || label == trimmed.end() ||
        (trimmed.size() == 1 && IsCodeFence(*label)))
      return absl::OkStatus();
    // Footnotes may follow the totals.
    const bool is_short = row->size() < header_.size();
    if (IsLabelOfTotal(*label) || !is_short)
      total_line_ = IsLabelOfTotal(*label) ? start_ : 0;
    constexpr size_t kNamedRowsMax = 10;
    if (is_short && !at_end_ && ++short_rows_ <= kNamedRowsMax)
      first_short_rows_.push_back(start_);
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
  uint64_t short_rows_ = 0;
  std::vector<uint64_t> first_short_rows_;  // their lines
  uint64_t total_line_ = 0;  // 0: the last full row has no such label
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
