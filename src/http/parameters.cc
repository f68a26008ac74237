#include "src/http/parameters.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/text.h"

namespace dovetail::http {

absl::StatusOr<std::string> PercentDecoded(absl::string_view text) {
  std::string bytes;
  for (size_t at; (at = text.find('%')) != text.npos;) {
    const absl::string_view digits = text.substr(at + 1, 2);
    const std::optional<std::string> byte = crdt::FromHex(digits);
    if (!byte || byte->empty())
      return absl::InvalidArgumentError("in a URL, write a % as %25");
    absl::StrAppend(&bytes, text.substr(0, at), *byte);
    text.remove_prefix(at + 3);
  }
  return absl::StrCat(bytes, text);
}

absl::StatusOr<Parameters> Parameters::Parse(absl::string_view query) {
  Parameters all;
  for (const absl::string_view one :
       absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> encoded = absl::StrSplit(
        absl::StrReplaceAll(one, {{"+", " "}}), absl::MaxSplits('=', 1));
    DOVETAIL_ASSIGN_OR_RETURN(const std::string name,
                              PercentDecoded(encoded.first));
    DOVETAIL_ASSIGN_OR_RETURN(std::string value,
                              PercentDecoded(encoded.second));
    if (!all.left_.emplace(name, std::move(value)).second) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the parameter ", crdt::QuoteJson(name), " is given twice"));
    }
  }
  return all;
}

std::optional<std::string> Parameters::Take(const std::string& name) {
  auto found = left_.extract(name);
  if (found.empty()) return std::nullopt;
  return std::move(found.mapped());
}

absl::Status Parameters::CheckAllTaken() const {
  if (left_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("this request takes no parameter ",
                   crdt::QuoteJson(left_.begin()->first)));
}

}  // namespace dovetail::http
