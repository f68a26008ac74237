#include "src/cli/bulk/export_command.h"

#include <CLI/CLI.hpp>
#include <csignal>
#include <memory>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/bulk/export.h"
#include "src/cli/bulk/output_file.h"
#include "src/cli/forms.h"
#include "src/cli/help.h"

namespace dovetail::cli {
namespace {

using console::Counted;

void PrintSummary(const ExportSummary& summary, const std::string& file,
                  const Omissions& omissions, const Output& output) {
  if (output.json) {
    output.out << Dump({{"ok", omissions.empty()},
                        {"objects", summary.objects},
                        {"lines", summary.lines},
                        {"bytes", summary.bytes}})
               << "\n";
    return;
  }
  output.out << "exported " << Counted(summary.objects, "object") << " to "
             << file << ": " << Counted(summary.lines, "line") << ", "
             << BytesText(summary.bytes) << "\n";
}

// Never on standard output, where it would stand among the lines.
Exit Incomplete(const absl::Status& status, const ExportSummary& summary,
                const Output& output) {
  output.error << "dovetail: " << CodeName(status) << ": " << status.message()
               << "; the export is incomplete: stopped after "
               << Counted(summary.objects, "object") << "\n";
  return Exit::kFailed;
}

}  // namespace

void ExportWords::AddTo(CLI::App* command) {
  command->add_option("BUCKET", bucket)->required();
  command->add_option("--prefix", prefix, "export only keys with this prefix");
  command->add_option("--type", type, "export only objects of this type");
  command
      ->add_option("--output", file,
                   "output file, created atomically on completion; - is\n"
                   "standard output")
      ->capture_default_str();
  command->add_flag("--partial", partial, kPartialHelp);
  command->footer(kExportFooter);
}

absl::StatusOr<Job> ExportJob(const ExportWords& words, const CallOptions& call,
                              const Streams& streams) {
  ExportOptions options;
  options.bucket = words.bucket;
  options.prefix = words.prefix;
  options.call = call;
  if (!words.type.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(options.type, ParseType(words.type));
  }
  // Before a node is asked: a name that is wrong should not cost an hour.
  std::shared_ptr<OutputFile> file;
  if (words.file != "-") {
    DOVETAIL_ASSIGN_OR_RETURN(file, OutputFile::Open(words.file));
  }
  if (streams.show_progress || (file != nullptr && streams.error_is_terminal)) {
    options.progress = &streams.error;
  }
  return [options, file, words](Caller& caller, const Output& output) {
    // A pipe that nobody reads any more is an error like a full disk.
    std::signal(SIGPIPE, SIG_IGN);
    ExportSummary summary;
    Omissions omissions(output.error);
    ExportOptions its = options;
    if (words.partial) its.omissions = &omissions;
    absl::Status status = Export(
        caller, its, file == nullptr ? output.out : file->lines(), summary);
    if (status.ok() && file != nullptr) status = file->Commit();
    if (!status.ok()) return Incomplete(status, summary, output);
    if (summary.objects == 0 && omissions.empty()) {
      output.error << "dovetail: note: no objects were found in "
                   << crdt::Word(options.bucket) << "\n";
    }
    if (file != nullptr) PrintSummary(summary, words.file, omissions, output);
    return omissions.Finish();
  };
}

}  // namespace dovetail::cli
