// The command lines of `dovetail json import`, `export` and `convert`.
#include <CLI/CLI.hpp>
#include <csignal>
#include <filesystem>
#include <memory>

#include "absl/strings/match.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/bulk/output_file.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/input.h"
#include "src/cli/json/commands.h"
#include "src/cli/json/transfer.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

constexpr char kJsonImportFooter[] = R"(
The input is JSON lines, a JSON array of objects, or CSV with a header row. Each
record replaces the document under its key, so an import can be repeated. Bad
records are reported by line and skipped; the exit code is then 1.
  dovetail json import shop orders.jsonl --key number --prefix order:
  dovetail json import shop stock.csv --key sku --number count,price --decimal ,
  dovetail json import shop prices.csv --key-template '{${symbol}}:${#}')";

struct TransferWords {
  TransferOptions options;
  ImportOptions input;
  std::string import_key = "id";
  std::string key_template;
  std::string file = "-";
  std::string ttl;
  bool as_array = false;
  bool partial = false;
};

absl::StatusOr<Job> JsonImportJob(TransferWords words, const Streams& streams) {
  ImportOptions& input = words.input;
  input.key = KeyTemplate::OfField(words.import_key);
  if (!words.key_template.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(input.key,
                              KeyTemplate::Parse(words.key_template));
  }
  input.csv.keys = input.key.fields();
  if (!words.ttl.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto ttl_ms, ParseTtl(words.ttl));
    input.ttl = absl::Milliseconds(ttl_ms);
  }
  for (const std::string& pointer : input.atomic)
    DOVETAIL_RETURN_IF_ERROR(crdt::ParsePointer(pointer).status());
  if (input.csv.delimiter == "tab") input.csv.delimiter = "\t";
  if (input.csv.delimiter.size() > 1)
    return absl::InvalidArgumentError(
        "--delimiter takes one character, or tab");
  std::shared_ptr<std::istream> file;
  input.input_name = words.file == "-" ? "standard input" : words.file;
  if (words.file != "-") {
    DOVETAIL_ASSIGN_OR_RETURN(file, OpenInput(words.file));
    std::error_code no_size;
    const uintmax_t bytes = std::filesystem::file_size(words.file, no_size);
    if (!no_size) input.input_bytes = bytes;
  }
  const bool names_csv = absl::EndsWithIgnoreCase(words.file, ".csv") ||
                         !input.csv.numbers.empty() ||
                         !input.csv.booleans.empty();
  if (input.format.empty() && names_csv) input.format = "csv";
  if (input.format.empty() &&
      absl::StrContains(std::filesystem::path(words.file).extension().string(),
                        "json"))
    input.format = "json";
  return [words, file, &streams](Caller& caller, const Output& output) {
    return ImportRecords(caller, words.options, words.input,
                         file == nullptr ? streams.in : *file, output);
  };
}

absl::StatusOr<Job> JsonExportJob(TransferWords words, const Streams& streams) {
  std::shared_ptr<OutputFile> file;
  if (words.file != "-") {
    DOVETAIL_ASSIGN_OR_RETURN(file, OutputFile::Open(words.file));
  } else if (!streams.show_progress) {
    words.options.progress = nullptr;
  }
  return [words, file](Caller& caller, const Output& output) {
    std::signal(SIGPIPE, SIG_IGN);
    Omissions omissions(output.error);
    TransferOptions options = words.options;
    if (words.partial) options.omissions = &omissions;
    const absl::StatusOr<uint64_t> count = ExportRecords(
        caller, options, words.as_array,
        file == nullptr ? output.out : file->lines(), output.error);
    const absl::Status status =
        count.ok() && file != nullptr ? file->Commit() : count.status();
    if (!status.ok()) {
      output.error << "dovetail: " << status.message()
                   << "; the export is incomplete\n";
      return Exit::kFailed;
    }
    if (*count == 0 && omissions.empty()) {
      output.error << "dovetail: note: no json documents were found in "
                   << crdt::Word(words.options.bucket) << "\n";
    }
    if (file == nullptr) return omissions.Finish();
    output.out << (output.json
                       ? Dump({{"ok", omissions.empty()}, {"exported", *count}})
                       : "exported " + console::Counted(*count, "document"))
               << "\n";
    return omissions.Finish();
  };
}

absl::StatusOr<Job> JsonConvertJob(TransferWords words, const Streams&) {
  return [options = std::move(words.options)](Caller& caller,
                                              const Output& output) {
    return ConvertMaps(caller, options, output);
  };
}

void AddImportOptions(CLI::App& command, TransferWords& words) {
  ImportOptions& input = words.input;
  command.add_option("FILE", words.file, "file to read; - is standard input")
      ->capture_default_str();
  CLI::Option* const key =
      command
          .add_option("--key", words.import_key,
                      "the field or column with the key, or a JSON Pointer")
          ->capture_default_str();
  command
      .add_option(
          "--key-template", words.key_template,
          "the key as text, in which ${FIELD} is a field, and ${#} the\n"
          "number of the record")
      ->excludes(key);
  command.add_option("--ttl", words.ttl,
                     "expire the documents after this duration");
  command
      .add_option("--atomic", input.atomic,
                  "pointer to a value that is only replaced whole; repeatable")
      ->allow_extra_args(false);
  command.add_option("--format", input.format, "default: detected")
      ->check(CLI::IsMember({"json", "csv"}));
  command.add_option("--encoding", input.encoding,
                     "e.g. windows-1252; default: UTF-8, or UTF-16 with a\n"
                     "byte-order mark");
  command.add_option("--delimiter", input.csv.delimiter,
                     "CSV: a character, or tab; default: detected");
  command
      .add_option("--header-line", input.csv.header_line,
                  "CSV: the line with the column names; default: detected")
      ->check(CLI::PositiveNumber);
  command
      .add_option("--number", input.csv.numbers,
                  "CSV: columns with numbers; the default is strings")
      ->delimiter(',')
      ->allow_extra_args(false);
  command
      .add_option("--boolean", input.csv.booleans,
                  "CSV: columns with true or false")
      ->delimiter(',')
      ->allow_extra_args(false);
  command
      .add_option("--decimal", input.csv.decimal,
                  "CSV: the decimal separator; allows thousands separators")
      ->check(CLI::IsMember({".", ","}));
  command.footer(kJsonImportFooter);
}

}  // namespace

void AddJsonTransferCommands(CLI::App& group, const SharedOptions& shared,
                             const Streams& streams,
                             const ChooseJsonJob& choose) {
  const auto words = std::make_shared<TransferWords>();
  const auto add = [&](const char* name, const char* help, const char* prefix,
                       auto job_of) {
    CLI::App* const command = group.add_subcommand(name, help);
    command->add_option("BUCKET", words->options.bucket)->required();
    command->add_option("--prefix", words->options.prefix, prefix);
    const auto make_job = [&shared, &streams, words,
                           job_of]() -> absl::StatusOr<Job> {
      TransferWords given = *words;
      for (std::string* word : {&given.options.bucket, &given.options.prefix,
                                &given.options.key_field, &given.import_key,
                                &given.key_template, &given.file})
        Unguard(*word);
      DOVETAIL_RETURN_IF_ERROR(
          crdt::ValidateTarget({given.options.bucket, "k"}, {}));
      DOVETAIL_ASSIGN_OR_RETURN(given.options.call, shared.Call());
      if (streams.error_is_terminal) given.options.progress = &streams.error;
      return job_of(std::move(given), streams);
    };
    return command->callback([choose, make_job] { choose(make_job, true); });
  };
  AddImportOptions(*add("import", "write records from JSON or CSV as documents",
                        "put this before each key", JsonImportJob),
                   *words);
  CLI::App* const exporter =
      add("export", "print the documents as plain records, one per line",
          "export only keys with this prefix", JsonExportJob);
  exporter->add_option("--key", words->options.key_field,
                       "add the key, without the prefix, as this field");
  exporter->add_flag("--array", words->as_array, "print one JSON array");
  exporter->add_flag("--partial", words->partial, kPartialHelp);
  exporter->add_option("--output", words->file,
                       "output file, created atomically on completion");
  add("convert", "copy maps to documents with their TTLs; the maps stay",
      "convert only keys with this prefix", JsonConvertJob);
}

}  // namespace dovetail::cli
