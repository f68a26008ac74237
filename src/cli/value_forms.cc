#include "src/cli/value_forms.h"

#include <CLI/CLI.hpp>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "src/cli/input.h"

namespace dovetail::cli {

bool HoldsBytes(Type type) {
  return type == Type::kRegister || type == Type::kMultiValue ||
         type == Type::kString;
}

bool IsWrite(absl::string_view verb) {
  return verb == "write" || verb == "write-blind";
}

void ValueForms::AddFileTo(CLI::App* command) {
  command->add_option(
      "--file", file,
      "write the content of this file, byte for byte; - is standard input");
}

void ValueForms::AddRawTo(CLI::App* command) {
  command->add_flag("--raw", raw,
                    "print only the bytes of the value; exit with status 5 if\n"
                    "there is no value");
}

void ValueForms::AddExitStatusTo(CLI::App* command) {
  command->add_flag(
      "--exit-status", exit_status,
      "exit with status 5 if the object or element does not exist");
}

absl::Status ValueForms::Check(Type type, absl::string_view verb) const {
  if (file.has_value() && !(IsWrite(verb) && HoldsBytes(type))) {
    return absl::InvalidArgumentError(
        "--file works only with `write` to a register, mv or string");
  }
  if (raw && !(verb == "read" && HoldsBytes(type))) {
    return absl::InvalidArgumentError(
        "--raw works only with `read` of a register, mv or string");
  }
  if (exit_status && verb != "read" && verb != "contains") {
    return absl::InvalidArgumentError(absl::StrCat(
        "--exit-status works only with reads, not with `", verb, "`"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ValueForms::Read(
    std::istream& standard_input) const {
  DOVETAIL_CHECK(file.has_value());
  const BytesLimit limit{"kValueBytesMax", crdt::kValueBytesMax};
  if (*file == "-") {
    return ReadToEnd(standard_input, "standard input", limit);
  }
  DOVETAIL_ASSIGN_OR_RETURN(const auto in, OpenInput(*file));
  return ReadToEnd(*in, *file, limit);
}

}  // namespace dovetail::cli
