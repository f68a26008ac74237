#include "src/cli/json/commands.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "src/cli/bulk/output_file.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/input.h"
#include "src/cli/json/records.h"
#include "src/cli/json/text_input.h"
#include "src/client/json.h"
#include "src/client/operations/handle_calls.h"

namespace dovetail::cli {
namespace {

constexpr char kJsonFooter[] = R"(
POINTER is a JSON Pointer, such as /stops/0/town; /stops/- is the end of an array.
  dovetail json write trips 7 '{"title":"Alps","stops":[]}'
  dovetail json insert trips 7 /stops/- '{"town":"Linz"}'
  dovetail json set trips 7 /title '"The Alps"'
  dovetail delete trips 7 json
Edit a document without overwriting what others change meanwhile:
  dovetail json read trips 7 --draft 7.draft | jq '.public = true' > edited.json
  dovetail json save trips 7 --draft 7.draft --file edited.json)";

struct JsonWords {
  std::string bucket;
  std::string key;
  std::string pointer;
  std::string second;  // a pointer or an amount
  std::optional<std::string> value;
  std::optional<std::string> file;
  std::string draft;
  std::vector<std::string> atomic;
  std::string ttl;
  bool create = false;
  bool exit_status = false;

  ObjectId object() const { return {bucket, key, Type::kJson}; }
  void UnguardAll() {
    for (std::string* word : {&bucket, &key, &pointer, &second, &draft})
      Unguard(*word);
    for (std::string& word : atomic) Unguard(word);
    if (value) Unguard(*value);
    if (file) Unguard(*file);
  }
};

// From the command line or the file, without its white space.
absl::StatusOr<JsonText> JsonArgument(const JsonWords& words,
                                      const Streams& streams) {
  if (words.value.has_value() == words.file.has_value())
    return absl::InvalidArgumentError(
        "give the JSON text, or --file, not both");
  std::string text = words.value.value_or("");
  if (words.file) {
    std::unique_ptr<std::istream> file;
    if (*words.file != "-") {
      DOVETAIL_ASSIGN_OR_RETURN(file, OpenInput(*words.file));
    }
    TextInput input(file == nullptr ? streams.in : *file, *words.file, "");
    for (size_t size = SIZE_MAX; text.size() != size;) {
      size = text.size();
      DOVETAIL_ASSIGN_OR_RETURN(const std::string piece, input.Next());
      if ((text += piece).size() > kRecordBytesMax)
        return absl::ResourceExhaustedError(absl::StrCat(
            *words.file, " has more than ", kRecordBytesMax, " bytes"));
    }
  }
  // A patch encloses its values in two levels.
  const auto json = crdt::ParsedJson::Parse(text, crdt::kJsonDepthMax + 2);
  if (json.ok()) return JsonText(crdt::ToJson(json->root()), words.atomic);
  const bool is_word = words.value && text.find_first_of("{[\"") == text.npos;
  return absl::Status(
      json.status().code(),
      absl::StrCat(
          json.status().message(),
          is_word ? "; a string needs its quotes, as in '\"text\"'" : ""));
}

absl::StatusOr<std::string> PatchOf(const std::string& verb,
                                    const JsonWords& words,
                                    const Streams& streams) {
  if (verb == "remove") return JsonPatch().Remove(words.pointer).text();
  if (verb == "move")
    return JsonPatch().Move(words.pointer, words.second).text();
  if (verb == "purge") return JsonPatch().Purge().text();
  if (verb == "increment") {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t amount, ParseAmount(words.second));
    return JsonPatch().Increment(words.pointer, amount).text();
  }
  DOVETAIL_ASSIGN_OR_RETURN(const JsonText value, JsonArgument(words, streams));
  if (verb == "set") return JsonPatch().Set(words.pointer, value).text();
  if (verb == "insert") return JsonPatch().Insert(words.pointer, value).text();
  if (verb == "update") return JsonPatch().Update(value, words.create).text();
  return value.text;
}

absl::StatusOr<Job> JsonWriteJob(const std::string& verb,
                                 const JsonWords& words,
                                 const CallOptions& call,
                                 const Streams& streams) {
  Arguments arguments;
  DOVETAIL_ASSIGN_OR_RETURN(arguments.value, PatchOf(verb, words, streams));
  if (verb == "write") arguments.atomic = words.atomic;
  DOVETAIL_ASSIGN_OR_RETURN(
      Operation operation,
      MakeOperation({words.object(), {}}, verb == "write" ? verb : "patch",
                    arguments));
  if (!words.ttl.empty())
    DOVETAIL_RETURN_IF_ERROR(AddTtl(words.ttl, operation));
  return [call, operation](Caller& caller, const Output& output) {
    return RunOperation(caller, operation, call, output);
  };
}

absl::Status WriteDraftFile(const std::string& path, const JsonDraft& draft) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto file, OutputFile::Open(path));
  file->stream() << draft.Encode();
  return file->Commit();
}

absl::StatusOr<JsonDraft> ReadDraftFile(const JsonWords& words) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto file, OpenInput(words.draft));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string bytes,
      ReadToEnd(*file, words.draft, {"kRecordBytesMax", kRecordBytesMax}));
  absl::StatusOr<JsonDraft> draft = JsonDraft::Decode(bytes);
  if (draft.ok() && draft->object() == words.object()) return draft;
  return absl::InvalidArgumentError(absl::StrCat(
      words.draft, " is not a draft of ", crdt::ToString(words.object()),
      "; make one with `dovetail json read --draft`"));
}

absl::StatusOr<Job> JsonSaveJob(const JsonWords& words, const CallOptions& call,
                                const Streams& streams) {
  DOVETAIL_ASSIGN_OR_RETURN(const JsonText edited,
                            JsonArgument(words, streams));
  DOVETAIL_ASSIGN_OR_RETURN(const JsonDraft read, ReadDraftFile(words));
  WriteOptions options;
  if (!words.ttl.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto ttl_ms, ParseTtl(words.ttl));
    options.ttl = absl::Milliseconds(ttl_ms);
  }
  return [=](Caller& caller, const Output& output) {
    JsonDraft draft = read;
    absl::StatusOr<Mutation> edit = draft.BeginSave(edited);
    // If this process is killed, the file says that the outcome is unknown.
    absl::Status kept =
        edit.ok() ? WriteDraftFile(words.draft, draft) : edit.status();
    if (!kept.ok()) return Fail(output, OperationKind::kRead, kept);
    const Result result =
        caller.Run(internal::NewWrite(*std::move(edit), options), call);
    draft.EndSave(&result);
    if (kept = WriteDraftFile(words.draft, draft); !kept.ok())
      output.error << "dovetail: warning: " << kept.message() << "\n";
    if (output.json || !result.ok() ||
        std::get<replica::WriteReply>(*result).deltas > 0)
      return PrintWritten(caller, result, output);
    output.out << "ok, nothing has changed\n";
    return Exit::kOk;
  };
}

dovetail::Json HandleOf(Caller& caller, const JsonWords& words) {
  return Bucket(internal::PlaceOfBucket(caller, words.bucket)).json(words.key);
}

Exit PrintDocument(Caller& caller, const JsonWords& words, ReadOptions options,
                   const Output& output) {
  options.want_token = !words.draft.empty();
  const auto read = HandleOf(caller, words).Read(options);
  absl::Status status = read.status();
  if (status.ok() && options.want_token)
    status = WriteDraftFile(words.draft, JsonDraft(read->token.value()));
  if (!status.ok()) return Fail(output, OperationKind::kRead, status);
  const std::string text = read->value.value_or("null");
  const auto json = crdt::ParsedJson::Parse(text);
  output.out << (output.json || !json.ok() ? text
                                           : crdt::ToIndentedJson(json->root()))
             << "\n";
  return read->present || !words.exit_status ? Exit::kOk : Exit::kAbsent;
}

Exit PrintConflicts(Caller& caller, const JsonWords& words,
                    const ReadOptions& options, const Output& output) {
  const auto read = HandleOf(caller, words).Conflicts(options);
  if (!read.ok()) return Fail(output, OperationKind::kRead, read.status());
  const auto format = [](std::string* out, const JsonConflict& conflict) {
    absl::StrAppend(out, crdt::QuoteJson(conflict.pointer), ":[",
                    absl::StrJoin(conflict.losers, ","), "]");
  };
  if (output.json) {
    output.out << "{" << absl::StrJoin(read->value, ",", format) << "}\n";
  } else {
    output.out << (read->value.empty()
                       ? "no conflicts"
                       : absl::StrJoin(read->value, "\n", format))
               << "\n";
  }
  return Exit::kOk;
}

absl::StatusOr<Job> JsonJob(const std::string& verb, JsonWords words,
                            const SharedOptions& shared,
                            const Streams& streams) {
  DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
  words.UnguardAll();
  DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(words.object(), {}));
  if (verb == "save") return JsonSaveJob(words, call, streams);
  if (verb != "read" && verb != "conflicts")
    return JsonWriteJob(verb, words, call, streams);
  const ReadOptions options{call.read, call.timeout, false, call.quorums,
                            call.here};
  return [=](Caller& caller, const Output& output) {
    return verb == "read" ? PrintDocument(caller, words, options, output)
                          : PrintConflicts(caller, words, options, output);
  };
}

struct JsonVerbRow {
  const char* name;
  const char* help;
  const char* pointer = nullptr;
  const char* second = nullptr;
  const char* value = nullptr;
};
constexpr JsonVerbRow kJsonVerbs[] = {
    {"read", "print the document, or null; with --json, on one line"},
    {"write", "replace the document", nullptr, nullptr, "DOCUMENT"},
    {"save", "write what differs from a draft", nullptr, nullptr, "DOCUMENT"},
    {"update", "apply a JSON Merge Patch", nullptr, nullptr, "CHANGES"},
    {"set", "replace or add a value", "POINTER", nullptr, "VALUE"},
    {"insert", "insert into an array", "POINTER", nullptr, "VALUE"},
    {"remove", "remove a member or an element", "POINTER"},
    {"move", "move an element within its array", "FROM", "TO"},
    {"increment", "add to an integer", "POINTER", "AMOUNT"},
    {"patch", "apply an array of steps atomically", nullptr, nullptr, "STEPS"},
    {"conflicts", "list the values that lost against concurrent ones"},
    {"purge", "remove those values"},
};

void AddJsonOptions(const JsonVerbRow& row, CLI::App& command,
                    JsonWords& words) {
  const absl::string_view verb = row.name;
  command.add_option("BUCKET", words.bucket)->required();
  command.add_option("KEY", words.key)->required();
  if (row.pointer != nullptr)
    command.add_option(row.pointer, words.pointer)->required();
  if (row.second != nullptr)
    command.add_option(row.second, words.second)->required();
  if (row.value != nullptr) {
    command.add_option(row.value, words.value, "JSON text");
    command.add_option("--file", words.file,
                       "read the JSON text from a file; - is standard input");
  }
  if (row.value != nullptr && verb != "patch") {
    command
        .add_option("--atomic", words.atomic,
                    "pointer into that text to a value that is only\n"
                    "replaced whole; repeatable")
        ->allow_extra_args(false);
  }
  if (verb == "read") {
    command.add_option("--draft", words.draft, "write a draft for `save` here");
    command.add_flag("--exit-status", words.exit_status,
                     "exit with 5 if the document is absent");
  } else if (verb != "conflicts") {
    command.add_option("--ttl", words.ttl,
                       "expire the document after this duration, e.g. 24h");
  }
  if (verb == "save") {
    command
        .add_option("--draft", words.draft,
                    "the file from `read --draft`; it is updated")
        ->required();
  }
  if (verb == "update")
    command.add_flag("--create", words.create, "create the document if absent");
}

}  // namespace

void AddJsonCommands(CLI::App& app, const SharedOptions& shared,
                     const Streams& streams, const ChooseJsonJob& choose) {
  CLI::App* const group = app.add_subcommand(
      "json", "JSON document: whole or absent, and concurrent edits merge");
  group->fallthrough()->require_subcommand(1, 1);
  const auto words = std::make_shared<JsonWords>();
  for (const JsonVerbRow& row : kJsonVerbs) {
    CLI::App* const command = group->add_subcommand(row.name, row.help);
    AddJsonOptions(row, *command, *words);
    const auto make_job = [&shared, &streams, words, verb = row.name] {
      return JsonJob(verb, *words, shared, streams);
    };
    command->callback([choose, make_job] { choose(make_job, false); });
  }
  AddJsonTransferCommands(*group, shared, streams, choose);
  group->footer(kJsonFooter);  // last: commands would inherit it
}

}  // namespace dovetail::cli
