#include "src/cli/schema_commands.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "replica/cluster/schema_table.h"
#include "replica/schema/schema_patterns.h"
#include "src/cli/bulk/schema_scan.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/input.h"
#include "src/cli/json/schema_rewrite.h"
#include "src/cli/json/text_input.h"

namespace dovetail::cli {
namespace {

using replica::SchemaChange;
using replica::SchemaDefinition;

// With its white space, which is not stored.
constexpr size_t kSchemaFileBytesMax = 1 << 20;

struct SchemaWords {
  std::string bucket;
  std::string file;
  std::optional<std::string> prefix;

  SchemaDefinition Place() const {
    SchemaDefinition place{bucket, prefix.value_or("")};
    Unguard(place.bucket);
    Unguard(place.prefix);
    return place;
  }
};

absl::StatusOr<std::string> ReadSchemaText(std::istream& in,
                                           const std::string& name) {
  TextInput input(in, name, "");
  std::string text;
  while (text.size() <= kSchemaFileBytesMax) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string piece, input.Next());
    if (piece.empty()) return text;
    text += piece;
  }
  return absl::ResourceExhaustedError(
      absl::StrCat(name, " is too large for a schema; the limit is ",
                   crdt::kSchemaBytesMax, " bytes without white space"));
}

absl::Status TakeSchemaText(const std::string& text, SchemaDefinition& schema,
                            std::vector<std::string>& warnings) {
  DOVETAIL_ASSIGN_OR_RETURN(auto json, crdt::ParsedJson::Parse(text));
  DOVETAIL_ASSIGN_OR_RETURN(RewrittenSchema rewritten,
                            RewriteSchema(json.root()));
  schema.text = std::move(rewritten.text);
  warnings = std::move(rewritten.warnings);
  return replica::CheckNewSchema(schema.text, /*has_older_nodes=*/false);
}

ClientJob AfterWarnings(std::vector<std::string> warnings, ClientJob job) {
  return [warnings = std::move(warnings), job = std::move(job)](
             Client& client, const Output& output) {
    for (const std::string& warning : warnings)
      output.error << "dovetail: warning: " << warning << "\n";
    return job(client, output);
  };
}

absl::StatusOr<SchemaDefinition> ReadSchema(
    SchemaWords words, std::istream& standard_input,
    std::vector<std::string>& warnings) {
  SchemaDefinition schema = words.Place();
  DOVETAIL_RETURN_IF_ERROR(replica::CheckSchemaPlace(schema));
  Unguard(words.file);
  std::unique_ptr<std::istream> file;
  if (words.file != "-") {
    DOVETAIL_ASSIGN_OR_RETURN(file, OpenInput(words.file));
  }
  const std::string name = file ? words.file : "standard input";
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string text,
      ReadSchemaText(file ? *file : standard_input, name));
  const absl::Status valid = TakeSchemaText(text, schema, warnings);
  if (valid.ok()) return schema;
  return absl::Status(valid.code(), absl::StrCat(name, ": ", valid.message()));
}

std::string Heading(const SchemaDefinition& schema) {
  return absl::StrCat("bucket ", crdt::Word(schema.bucket), ", ",
                      schema.prefix.empty()
                          ? "all keys"
                          : "prefix " + crdt::QuoteJson(schema.prefix));
}

// With `is_bare`, the output can be edited and set again.
void PrintSchema(const SchemaDefinition& schema, bool is_bare,
                 const Output& output) {
  if (output.json) {
    output.out << "{\"bucket\":" << Dump(BytesOut(schema.bucket))
               << ",\"prefix\":" << Dump(BytesOut(schema.prefix))
               << ",\"schema\":" << schema.text << "}\n";
    return;
  }
  if (!is_bare) output.out << Heading(schema) << ":\n";
  const auto json = crdt::ParsedJson::Parse(schema.text);
  output.out << (json.ok() ? crdt::ToIndentedJson(json->root()) : schema.text)
             << "\n";
}

Exit ShowSchemas(Client& client, const SchemaWords& words,
                 const Output& output) {
  const SchemaDefinition place = words.Place();
  auto schemas = FetchSchemas(client, place.bucket);
  if (!schemas.ok())
    return Fail(output, OperationKind::kRead, schemas.status());
  std::erase_if(*schemas, [&](const SchemaDefinition& schema) {
    return words.prefix && schema.prefix != place.prefix;
  });
  for (const SchemaDefinition& schema : *schemas)
    PrintSchema(schema, words.prefix && !place.bucket.empty(), output);
  if (schemas->empty()) output.error << "dovetail: there is no such schema\n";
  return output.ExitOfRead(!schemas->empty());
}

Exit ChangeSchema(Client& client, const replica::SchemaRequest& request,
                  const Output& output) {
  const absl::StatusOr<BucketPage> page = client.Buckets(request);
  if (!page.ok()) return Fail(output, OperationKind::kMutation, page.status());
  output.NoteEffect();
  if (output.json) {
    output.out << Dump({{"ok", true}}) << "\n";
  } else if (request.change == SchemaChange::kDrop) {
    output.out << "dropped the schema of " << Heading(request.schema) << "\n";
  } else {
    output.out << "set the schema of " << Heading(request.schema)
               << "; `dovetail schema check` finds older documents that do not "
                  "fit\n";
  }
  return Exit::kOk;
}

ClientJob JobToChange(SchemaChange change, SchemaDefinition schema) {
  return [request = replica::SchemaRequest{change, std::move(schema)}](
             Client& client, const Output& output) {
    return ChangeSchema(client, request, output);
  };
}

absl::StatusOr<ClientJob> JobToCheck(const SchemaWords& words,
                                     std::istream& in) {
  SchemaScan scan{words.Place().bucket};
  if (words.prefix || !words.file.empty()) scan.prefix = words.Place().prefix;
  std::vector<std::string> warnings;
  if (!words.file.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(scan.candidate, ReadSchema(words, in, warnings));
  }
  return AfterWarnings(warnings, [scan](Client& client, const Output& output) {
    return ListInvalidObjects(client, scan, output);
  });
}

}  // namespace

void AddSchemaCommands(
    CLI::App& app, std::istream& in,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose) {
  const auto words = std::make_shared<SchemaWords>();
  CLI::App* const schema = app.add_subcommand(
      "schema", "make nodes and edges check the documents that are written");
  schema->fallthrough()->require_subcommand(1);
  const auto add = [&](const char* name, const char* help,
                       std::function<absl::StatusOr<ClientJob>()> make) {
    CLI::App* const command = schema->add_subcommand(name, help);
    command->fallthrough();
    command->callback([choose, make] { choose(make); });
    command->add_option("BUCKET", words->bucket)
        ->required(absl::string_view(name) != "show");
    command->add_option(
        "--prefix", words->prefix,
        "of the keys that the schema covers, after their {tag}");
    return command;
  };
  add("set", "set or replace a JSON Schema; stored documents are not checked",
      [words, &in]() -> absl::StatusOr<ClientJob> {
        std::vector<std::string> warnings;
        DOVETAIL_ASSIGN_OR_RETURN(SchemaDefinition read,
                                  ReadSchema(*words, in, warnings));
        return AfterWarnings(warnings,
                             JobToChange(SchemaChange::kSet, std::move(read)));
      })
      ->add_option("FILE", words->file, "- is standard input")
      ->required();
  add("show", "print schemas", [words] {
    return ClientJob([words](Client& client, const Output& output) {
      return ShowSchemas(client, *words, output);
    });
  });
  add("check", "list the stored objects that do not fit their schema",
      [words, &in] { return JobToCheck(*words, in); })
      ->add_option("FILE", words->file, "try this schema, without setting it");
  add("drop", "remove a schema",
      [words] { return JobToChange(SchemaChange::kDrop, words->Place()); });
}

}  // namespace dovetail::cli
