#include "src/cli/json/csv_cells.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/json/value.h"
#include "crdt/text.h"

namespace dovetail::cli {
namespace {

absl::Status BadCell(absl::string_view cell, absl::string_view why) {
  return absl::InvalidArgumentError(
      absl::StrCat(crdt::QuoteJson(cell.substr(0, 40)), " ", why));
}

// As in 1,234,567 or, with the Indian grouping, 12,34,567.
bool IsGrouped(const std::vector<absl::string_view>& groups) {
  return groups.size() > 1 && !groups.front().empty() &&
         groups.front().size() <= 3 && groups.front()[0] != '0' &&
         groups.back().size() == 3 &&
         std::all_of(groups.begin() + 1, groups.end(),
                     [](auto it) { return it.size() == 2 || it.size() == 3; });
}

}  // namespace

absl::StatusOr<std::string> StringOfCell(absl::string_view cell) {
  if (crdt::IsUtf8(cell))
    return crdt::QuoteJson(absl::StrReplaceAll(cell, {{"\r\n", "\n"}}));
  return absl::InvalidArgumentError(
      "the text is not UTF-8; name its encoding, for example with --encoding "
      "windows-1252");
}

absl::StatusOr<std::string> BooleanOfCell(absl::string_view cell) {
  const std::string word =
      absl::AsciiStrToLower(absl::StripAsciiWhitespace(cell));
  if (word.empty()) return "null";
  if (word == "true" || word == "yes" || word == "1") return "true";
  if (word == "false" || word == "no" || word == "0") return "false";
  return BadCell(cell, "is none of true, false, yes, no, 1 and 0");
}

absl::StatusOr<std::string> NumberOfCell(absl::string_view cell,
                                         absl::string_view decimal,
                                         char delimiter) {
  const std::string spelled = absl::StrReplaceAll(
      cell,
      {{"\u2212", "-"}, {"\u00a0", " "}, {"\u202f", " "}, {"\u2019", "'"}});
  absl::string_view rest = absl::StripAsciiWhitespace(spelled);
  if (rest.empty()) return "null";
  const bool negative = absl::ConsumePrefix(&rest, "-");
  if (!negative) absl::ConsumePrefix(&rest, "+");
  if (decimal.empty() &&
      (absl::StrContains(rest, ',') ||
       (delimiter == ';' && IsGrouped(absl::StrSplit(rest, '.'))))) {
    return BadCell(cell, "is ambiguous; pass --decimal . or --decimal ,");
  }
  const char point = decimal == "," ? ',' : '.';
  const size_t end =
      std::min(rest.find_first_of(point == ',' ? ",eE" : ".eE"), rest.size());
  const std::vector<absl::string_view> groups = absl::StrSplit(
      rest.substr(0, end), absl::ByAnyChar(point == ',' ? ". '" : ", '"));
  std::string whole = absl::StrJoin(groups, "");
  const bool has_digits = rest.find_first_of("0123456789") <= end + 1;
  whole.erase(0, whole.find_first_not_of('0'));
  std::string number = absl::StrCat(
      negative ? "-" : "", whole.empty() ? "0" : whole, rest.substr(end));
  if (end < rest.size() && rest[end] == point)
    number[number.size() - (rest.size() - end)] = '.';
  if (!has_digits || (groups.size() > 1 && !IsGrouped(groups)) ||
      number.find_first_not_of("+-.0123456789eE") != std::string::npos ||
      !crdt::ParsedJson::Parse(number).ok())
    return BadCell(cell, "is not a number");
  return number;
}

}  // namespace dovetail::cli
