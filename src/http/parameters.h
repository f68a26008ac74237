// The parameters in the query string of a URL.
#ifndef DOVETAIL_SRC_HTTP_PARAMETERS_H_
#define DOVETAIL_SRC_HTTP_PARAMETERS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace dovetail::http {

// Errors of all: InvalidArgument.
absl::StatusOr<std::string> PercentDecoded(absl::string_view text);

class Parameters {
 public:
  static absl::StatusOr<Parameters> Parse(absl::string_view query);

  std::optional<std::string> Take(const std::string& name);
  // Leaves `out` alone without that parameter.
  template <class Parser, class T>
  absl::Status Take(const std::string& name, Parser parse, T& out) {
    const std::optional<std::string> text = Take(name);
    if (!text) return absl::OkStatus();
    auto value = parse(*text);
    if (!value.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("parameter ", name, ": ", value.status().message()));
    }
    out = *std::move(value);
    return absl::OkStatus();
  }
  // A misspelt `ttl` or `durability` must not go unnoticed.
  absl::Status CheckAllTaken() const;

 private:
  std::map<std::string, std::string> left_;
};

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_PARAMETERS_H_
