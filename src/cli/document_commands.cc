#include "src/cli/document_commands.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/input.h"
#include "src/client/document.h"

namespace dovetail::cli {
namespace {

constexpr char kDocumentFooter[] = R"(
Edit a document without overwriting what others change meanwhile:
  dovetail document read users ann > original.json
  jq '.address.city = "Graz"' original.json > edited.json
  dovetail document save users ann edited.json --original original.json)";

struct DocumentArguments {
  std::string bucket;
  std::string key;
  std::string file;
  std::optional<std::string> original;
  std::optional<std::string> ttl;

  Document In(Caller& caller) const {
    return Document(Bucket(internal::PlaceOfBucket(caller, bucket)).map(key));
  }
};

absl::StatusOr<std::string> ReadDocumentFile(std::string file,
                                             const Streams& streams) {
  constexpr BytesLimit kLimit{"kDocumentBytesMax", kDocumentBytesMax};
  Unguard(file);
  if (file == "-") return ReadToEnd(streams.in, "standard input", kLimit);
  DOVETAIL_ASSIGN_OR_RETURN(const auto in, OpenInput(file));
  return ReadToEnd(*in, file, kLimit);
}

Job ReadDocumentJob(const DocumentArguments& given, const CallOptions& call) {
  return [given, call](Caller& caller, const Output& output) {
    const auto read = given.In(caller).Read({.r = call.read,
                                             .timeout = call.timeout,
                                             .quorums = call.quorums,
                                             .here = call.here});
    if (!read.ok()) return Fail(output, OperationKind::kRead, read.status());
    output.out << (output.json ? read->value : Json::parse(read->value).dump(2))
               << "\n";
    return Exit::kOk;
  };
}

absl::StatusOr<Job> SaveDocumentJob(const DocumentArguments& given,
                                    const CallOptions& call,
                                    const Streams& streams) {
  WriteOptions options{.w = call.write,
                       .durability = call.durability,
                       .timeout = call.timeout,
                       .quorums = call.quorums,
                       .r = call.read};
  if (given.ttl) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto ttl_ms, ParseTtl(*given.ttl));
    options.ttl = absl::Milliseconds(ttl_ms);
  }
  if (given.original == given.file)
    return absl::InvalidArgumentError(
        "FILE and --original are the same, so nothing would be saved; edit a "
        "copy");
  std::optional<std::string> original;
  if (given.original) {
    DOVETAIL_ASSIGN_OR_RETURN(original,
                              ReadDocumentFile(*given.original, streams));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::string edited,
                            ReadDocumentFile(given.file, streams));
  return [=](Caller& caller, const Output& output) {
    const auto saved = given.In(caller).Save({original, edited}, options);
    if (!saved.ok())
      return Fail(output, OperationKind::kMutation, saved.status());
    const bool changed = saved->deltas > 0;
    if (changed) output.NoteEffect();
    output.out << (output.json ? Dump({{"ok", true}, {"changed", changed}})
                   : changed   ? WrittenText({saved->receipt, {}})
                               : "ok, nothing changed")
               << "\n";
    return Exit::kOk;
  };
}

}  // namespace

void AddDocumentCommands(
    CLI::App& app, const SharedOptions& shared, const Streams& streams,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose) {
  CLI::App* const group = app.add_subcommand(
      "document", "a JSON object stored as a map; for new data, use `json`");
  group->fallthrough()->require_subcommand(1, 1)->footer(kDocumentFooter);
  const auto given = std::make_shared<DocumentArguments>();
  const auto add = [&](const std::string& verb, const char* help) {
    CLI::App* const command = group->add_subcommand(verb, help);
    command->add_option("BUCKET", given->bucket)->required();
    command->add_option("KEY", given->key)->required();
    if (verb != "read") {
      command->add_option("FILE", given->file, "JSON file; - is standard input")
          ->required();
      command->add_option("--ttl", given->ttl,
                          "expire the document after this duration, e.g. 24h");
    }
    const auto make_job = [&shared, &streams, given,
                           verb]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
      Unguard(given->bucket);
      Unguard(given->key);
      if (verb == "read") return ReadDocumentJob(*given, call);
      return SaveDocumentJob(*given, call, streams);
    };
    return command->callback([choose, make_job] { choose(make_job); });
  };
  add("read", "print the document; with --json, on one line");
  add("write", "replace the document");
  add("save", "write only the fields that differ from --original")
      ->add_option("--original", given->original,
                   "the JSON file that the edit started from")
      ->required();
}

}  // namespace dovetail::cli
