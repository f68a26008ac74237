#include "src/cli/bulk/exec_command.h"

#include <sys/stat.h>

#include <cstdint>
#include <istream>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/bulk/exec.h"
#include "src/cli/input.h"

namespace dovetail::cli {
namespace {

// Says on `error` what kept it from running every line, or which did not work.
Exit EndOfExec(const ExecSummary& summary, std::ostream& error) {
  if (summary.output_broken) {
    error << "dovetail: stopped at line " << summary.lines
          << ": cannot write results\n";
  } else if (summary.failed > 0) {
    error << "dovetail: " << summary.failed << " of " << summary.lines
          << " lines failed, the first at " << summary.first_failure << "\n";
  }
  if (!summary.input.ok()) {
    error << "dovetail: " << summary.input.message() << "; "
          << (summary.lines == 0
                  ? "nothing was run"
                  : absl::StrCat("stopped after line ", summary.lines))
          << "\n";
  }
  const bool all =
      summary.failed == 0 && !summary.output_broken && summary.input.ok();
  return all ? Exit::kOk : Exit::kFailed;
}

}  // namespace

absl::StatusOr<Job> ExecJob(const ExecWords& words, const CallOptions& call,
                            const Streams& streams) {
  ExecOptions options;
  options.call = call;
  options.in_flight = words.in_flight;
  if (streams.show_progress) options.progress = &streams.error;
  std::shared_ptr<std::istream> file;
  struct stat info{};
  const bool standard_input = words.file == "-";
  if (!standard_input) {
    DOVETAIL_ASSIGN_OR_RETURN(file, OpenInput(words.file));
    options.input_name = words.file;
  }
  if ((standard_input ? fstat(0, &info) : stat(words.file.c_str(), &info)) ==
          0 &&
      S_ISREG(info.st_mode)) {
    options.input_bytes = static_cast<uint64_t>(info.st_size);
  }
  return [&streams, options, file](Caller& caller, const Output& output) {
    ExecOptions shown = options;
    if (output.json) shown.vouchers = Vouchers::Shown::kEverybody;
    std::istream& in = file == nullptr ? streams.in : *file;
    return EndOfExec(Exec(caller, in, output.out, shown), output.error);
  };
}

}  // namespace dovetail::cli
