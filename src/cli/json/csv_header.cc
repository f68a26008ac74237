#include "src/cli/json/csv_header.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/json/csv_parser.h"

namespace dovetail::cli {
namespace {

constexpr uint64_t kLinesAboveHeaderMax = 50;

// Empty if the first line is blank, or has a misplaced quote.
CsvRow FirstRowOf(absl::string_view text, char delimiter) {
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

size_t FilledCellsOf(const CsvRow& row) {
  return row.size() - static_cast<size_t>(std::ranges::count(row, ""));
}

class HeaderSearch {
 public:
  HeaderSearch(absl::string_view text, const CsvOptions& options)
      : options_(options),
        delimiters_(options.delimiter.empty() ? ",;\t|" : options.delimiter) {
    const uint64_t last = std::max(kLinesAboveHeaderMax, options.header_line);
    for (uint64_t line = 1; !text.empty() && line <= last; ++line) {
      const absl::string_view rest = text;
      const absl::string_view its = absl::StripAsciiWhitespace(TakeLine(text));
      if (!its.empty() && !absl::StartsWith(its, "sep=") && !IsCodeFence(its))
        lines_.push_back({rest, line, delimiters_[0], !lines_.empty()});
    }
  }

  absl::StatusOr<CsvHeader> Run() {
    const bool skips_titles = options_.keys.empty() && HasSeveralColumns();
    for (CsvHeader& header : lines_) {
      const bool is_given = header.line == options_.header_line;
      if (options_.header_line != 0 && !is_given) continue;
      const size_t cells = FilledCellsOf(ChooseDelimiter(header));
      if (cells == 0 || (cells == 1 && skips_titles && !is_given)) continue;
      if (!is_given && IsInsideTable(header, cells)) return MayBeData(header);
      // Otherwise the columns of the key confirm the choice.
      if (options_.keys.empty()) {
        DOVETAIL_RETURN_IF_ERROR(CheckDelimiter(header));
        if (!is_given) DOVETAIL_RETURN_IF_ERROR(CheckIsNoTitle(header));
      }
      return header;
    }
    return NoHeader();
  }

 private:
  // The one that gives the most columns, among them those of the key. Returns
  // that row, or an empty one.
  CsvRow ChooseDelimiter(CsvHeader& header) const {
    CsvRow best;
    for (const char delimiter : delimiters_) {
      const CsvRow row = FirstRowOf(header.rest, delimiter);
      const auto has = [&row](const std::string& name) {
        return std::ranges::any_of(row, [&name](const std::string& cell) {
          return absl::EqualsIgnoreCase(cell, name);
        });
      };
      if (row.size() <= best.size() || !std::ranges::all_of(options_.keys, has))
        continue;
      best = row;
      header.delimiter = delimiter;
    }
    return best;
  }

  absl::Status CheckDelimiter(const CsvHeader& header) const {
    const size_t width = FirstRowOf(header.rest, header.delimiter).size();
    for (const char other : delimiters_) {
      if (width < 2 || other == header.delimiter ||
          FirstRowOf(header.rest, other).size() != width)
        continue;
      return absl::InvalidArgumentError(absl::StrCat(
          "the columns of line ", header.line,
          " may be separated by either of ",
          Quoted({{header.delimiter}, {other}}), "; pass --delimiter"));
    }
    return absl::OkStatus();
  }

  // A row without digits, above one with a number, may be the real header.
  absl::Status CheckIsNoTitle(const CsvHeader& header) const {
    const auto at = static_cast<size_t>(&header - lines_.data());
    if (at + 2 >= lines_.size()) return absl::OkStatus();
    const CsvRow next = FirstRowOf(lines_[at + 1].rest, header.delimiter);
    const auto has_digit = [](const std::string& cell) {
      return std::ranges::any_of(cell, absl::ascii_isdigit);
    };
    const auto is_number = [&](const std::string& cell) {
      return has_digit(cell) &&
             cell.find_first_not_of("0123456789+-., ") == std::string::npos;
    };
    if (next.size() < 2 || FilledCellsOf(next) < next.size() ||
        next == FirstRowOf(header.rest, header.delimiter) ||
        std::ranges::any_of(next, has_digit) ||
        std::ranges::none_of(FirstRowOf(lines_[at + 2].rest, header.delimiter),
                             is_number))
      return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("line ", header.line,
                     " may be the header or a title; pass --header-line ",
                     header.line, ", or --header-line ", lines_[at + 1].line));
  }

  bool HasSeveralColumns() const {
    const auto is_wide = [this](CsvHeader line) {
      return FilledCellsOf(ChooseDelimiter(line)) > 1;
    };
    return 2 * std::ranges::count_if(lines_, is_wide) >= std::ssize(lines_);
  }

  // Whether full rows of its width lead up to it, and no blank line. A cell of
  // data can have the name of the key's column, as the language code "id" does.
  bool IsInsideTable(const CsvHeader& header, size_t cells) const {
    const CsvHeader& first = lines_.front();
    const auto above = static_cast<size_t>(&header - &first);
    if (above == 0 || cells < 2 || header.line - first.line != above)
      return false;
    const size_t width = FirstRowOf(header.rest, header.delimiter).size();
    return FilledCellsOf(FirstRowOf(first.rest, header.delimiter)) == width &&
           std::all_of(&first, &header, [&](const CsvHeader& line) {
             return FirstRowOf(line.rest, header.delimiter).size() == width;
           });
  }

  static std::string Quoted(const std::vector<std::string>& names) {
    return absl::StrJoin(names, ", ", [](std::string* out, const auto& name) {
      out->append(crdt::QuoteJson(name.substr(0, 100)));
    });
  }

  absl::Status MayBeData(const CsvHeader& header) const {
    const CsvHeader& first = lines_.front();
    const CsvRow columns = FirstRowOf(first.rest, header.delimiter);
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", header.line, " has the column ", Quoted(options_.keys),
        ", but line ", first.line, " looks like the header; pass --key ",
        crdt::Word(columns.front()), ", or --header-line ", header.line));
  }

  absl::Status NoHeader() const {
    if (options_.header_line != 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", options_.header_line, " is no header",
                       options_.keys.empty() ? "" : " with the column ",
                       Quoted(options_.keys)));
    }
    const absl::string_view rest = lines_.empty() ? "" : lines_.front().rest;
    const absl::string_view first = rest.substr(0, rest.find_first_of("\r\n"));
    return absl::InvalidArgumentError(absl::StrCat(
        options_.keys.empty()
            ? "there is no header row; name it with --header-line"
            : absl::StrCat("no row has the column ", Quoted(options_.keys),
                           "; name the key's column with --key"),
        ", or pass --format json. The first line is ",
        crdt::QuoteJson(first.substr(0, 200))));
  }

  const CsvOptions& options_;
  const std::string delimiters_;
  std::vector<CsvHeader> lines_;  // those with text
};

}  // namespace

absl::StatusOr<CsvHeader> FindCsvHeader(absl::string_view text,
                                        const CsvOptions& options) {
  return HeaderSearch(text, options).Run();
}

}  // namespace dovetail::cli
