#include "src/cli/command_line.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/admin/backup_commands.h"
#include "src/cli/admin/bucket_commands.h"
#include "src/cli/admin/ca_commands.h"
#include "src/cli/admin/cluster_line.h"
#include "src/cli/admin/rights_commands.h"
#include "src/cli/bulk/exec_command.h"
#include "src/cli/bulk/export_command.h"
#include "src/cli/bulk/range_commands.h"
#include "src/cli/caller.h"
#include "src/cli/cluster_job.h"
#include "src/cli/commands.h"
#include "src/cli/document_commands.h"
#include "src/cli/edge_commands.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/help.h"
#include "src/cli/inspection_commands.h"
#include "src/cli/json/commands.h"
#include "src/cli/query_commands.h"
#include "src/cli/schema_commands.h"
#include "src/cli/scoped_variable.h"
#include "src/cli/shared_options.h"
#include "src/cli/usage.h"
#include "src/cli/value_forms.h"
#include "src/cli/watch_command.h"
#include "src/client/client.h"

namespace dovetail::cli {
namespace {

// Everything the words were parsed into.
struct Words {
  SharedOptions shared;
  std::string bucket;
  std::string key;
  std::vector<std::string> rest;
  std::string type;
  bool all = false;
  std::optional<std::string> after;
  std::optional<uint64_t> limit;
  std::string token;
  bool token_out = false;
  std::string ttl;
  ValueForms forms;
  ExecWords exec;
  ExportWords exported;
  bool route = false;  // each request to an owner, not all to one node
  ClusterWords cluster;
  CaWords ca;
};

class CommandLine {
 public:
  explicit CommandLine(const Streams& streams);
  int Run(const std::vector<std::string>& arguments);

 private:
  void AddTypes();
  void AddMap();
  void AddObjects();
  void AddExpiry();
  void AddCluster();
  void AddBuckets();
  void AddExec();
  void AddExport();
  CLI::App* AddCommand(CLI::App* parent, const std::string& name,
                       const std::string& help);
  void AddPlace(CLI::App* command);
  void AddPageOptions(CLI::App* command);
  void AddTokenOption(CLI::App* command);
  void AddTtlOption(CLI::App* command);

  // Makes a job of what was parsed.
  absl::StatusOr<Job> OperationJob(Target target, std::string verb,
                                   absl::Span<const std::string> words) const;
  absl::StatusOr<Arguments> ArgumentsOf(
      Type type, std::string& verb, absl::Span<const std::string> words) const;
  absl::StatusOr<Job> MapJob() const;
  absl::StatusOr<Job> DeleteJob() const;
  absl::StatusOr<Job> ExpiryJob(const std::string& verb) const;
  Exit Usage(const absl::Status& status) const;

  // Its steps.
  Exit Parse(const std::vector<std::string>& arguments);
  Exit RunJob();
  Exit CheckOutput(Exit exit) const;

  const Streams& streams_;
  CLI::App app_{
      "dovetail: client for Dovetail, a leaderless key-value store whose "
      "values are\n"
      "CRDTs (conflict-free replicated data types)",
      "dovetail"};
  Words words_;
  std::function<absl::StatusOr<Job>()> chosen_;
  LocalJob local_;  // instead of it
  bool has_effect_ = false;
  std::optional<ScopedVariable> identity_;
};

CommandLine::CommandLine(const Streams& streams) : streams_(streams) {
  app_.require_subcommand(1, 1);
  app_.set_version_flag("--version", "dovetail " DOVETAIL_VERSION);
  words_.shared.AddTo(app_);
  AddJsonCommands(app_, words_.shared, streams_,
                  [this](auto make, bool routes) {
                    chosen_ = std::move(make);
                    words_.route = routes && !words_.shared.here;
                  });
  AddTypes();
  AddMap();
  AddDocumentCommands(app_, words_.shared, streams_,
                      [this](auto make_job) { chosen_ = std::move(make_job); });
  AddObjects();
  AddQueryCommands(app_, words_.shared,
                   [this](auto make_job) { chosen_ = std::move(make_job); });
  AddWatchCommand(app_,
                  [this](auto make_job) { chosen_ = std::move(make_job); });
  AddExpiry();
  AddInspectionCommands(app_, words_.shared, [this](Job job) {
    chosen_ = [job]() -> absl::StatusOr<Job> { return job; };
  });
  AddCluster();
  AddBuckets();
  AddExec();
  AddExport();
  AddCaCommands(app_, words_.ca,
                [this](LocalJob job) { local_ = std::move(job); });
  AddEdgeCommands(app_, words_.shared, streams_,
                  [this](LocalJob job) { local_ = std::move(job); });
  app_.footer(kFooter);  // last: commands would inherit it
}

CLI::App* CommandLine::AddCommand(CLI::App* parent, const std::string& name,
                                  const std::string& help) {
  CLI::App* command = parent->add_subcommand(name, help);
  command->fallthrough();  // shared options may stand behind it too
  return command;
}

void CommandLine::AddPlace(CLI::App* command) {
  command->add_option("BUCKET", words_.bucket)->required();
  command->add_option("KEY", words_.key)->required();
}

void CommandLine::AddPageOptions(CLI::App* command) {
  command->add_option(
      "--after", words_.after,
      "show only elements after this one (maps: fields after NAME:TYPE)");
  command->add_option("--limit", words_.limit, "maximum number of entries")
      ->check(CLI::PositiveNumber);
}

void CommandLine::AddTokenOption(CLI::App* command) {
  command->add_option(
      "--token", words_.token,
      "causal context from --token-out: affect only what that read\n"
      "observed");
}

void CommandLine::AddTtlOption(CLI::App* command) {
  command->add_option(
      "--ttl", words_.ttl,
      "expire the object after this duration, e.g. 90s, 24h or 30d;\n"
      "applied atomically with the write");
}

void CommandLine::AddTypes() {
  for (const TypeRow& type_row : TypeRows()) {
    CLI::App* group = AddCommand(&app_, type_row.name, type_row.help);
    group->require_subcommand(1, 1);
    const Type type = *crdt::TypeFromName(type_row.name);
    for (const VerbRow& row : type_row.verbs) {
      CLI::App* command = AddCommand(group, row.name, row.help);
      AddPlace(command);
      const std::string verb = row.name;
      if (*row.words != '\0') {
        // A value may come from a file instead.
        command->add_option(row.words, words_.rest)->required(!IsWrite(verb));
      }
      if (IsWrite(verb) && HoldsBytes(type)) words_.forms.AddFileTo(command);
      if (verb == "read") {
        if (crdt::HasElements(type) || crdt::IsOrdered(type))
          AddPageOptions(command);
        command->add_flag(
            "--token-out", words_.token_out,
            "print the causal context of the read, for use with --token");
        if (HoldsBytes(type)) words_.forms.AddRawTo(command);
        words_.forms.AddExitStatusTo(command);
      } else if (verb == "contains") {
        words_.forms.AddExitStatusTo(command);
      } else {
        if (verb != "insert") AddTokenOption(command);
        AddTtlOption(command);
      }
      command->callback([this, type, verb] {
        chosen_ = [this, type, verb] {
          return OperationJob({{words_.bucket, words_.key, type}, {}}, verb,
                              words_.rest);
        };
      });
    }
  }
}

void CommandLine::AddMap() {
  CLI::App* map = AddCommand(
      &app_, "map", "OR-map (observed-remove): nested CRDTs in typed fields");
  map->add_option("WORDS", words_.rest, "one of the forms below")->required();
  map->footer(kMapFooter);
  AddPageOptions(map);
  AddTokenOption(map);
  AddTtlOption(map);
  words_.forms.AddFileTo(map);
  words_.forms.AddRawTo(map);
  words_.forms.AddExitStatusTo(map);
  map->add_flag("--token-out", words_.token_out,
                "print the causal context of the read, for use with --token");
  map->callback([this] { chosen_ = [this] { return MapJob(); }; });
}

void CommandLine::AddObjects() {
  CLI::App* get =
      AddCommand(&app_, "get", "read the objects of all types under a key");
  AddPlace(get);
  words_.forms.AddExitStatusTo(get);
  get->callback([this] {
    chosen_ = [this]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
      return [this, call](Caller& caller, const Output& output) {
        return RunGet(caller, words_.bucket, words_.key, call, output);
      };
    };
  });
  CLI::App* remove =
      AddCommand(&app_, "delete",
                 "delete an object, or the objects of all types under a key");
  AddPlace(remove);
  remove->add_option("TYPE", words_.type, "type of the object to delete");
  remove->add_flag("--all", words_.all, "delete the objects of all types");
  AddTokenOption(remove);
  remove->callback([this] { chosen_ = [this] { return DeleteJob(); }; });
}

void CommandLine::AddExpiry() {
  const std::pair<const char*, const char*> commands[] = {
      {"expire",
       "set an object's TTL; expired objects are hidden, then deleted"},
      {"persist", "remove an object's TTL, so that it never expires"},
      {"ttl", "show an object's remaining TTL and expiration time"}};
  for (const auto& [name, help] : commands) {
    CLI::App* command = AddCommand(&app_, name, help);
    AddPlace(command);
    command->add_option("TYPE", words_.type, "type of the object")->required();
    const std::string verb = name;
    if (verb == "expire") {
      command
          ->add_option("TTL", words_.ttl, "time to live, e.g. 90s, 24h or 30d")
          ->required();
    }
    if (verb != "ttl") AddTokenOption(command);
    if (verb == "ttl") words_.forms.AddExitStatusTo(command);
    command->callback(
        [this, verb] { chosen_ = [this, verb] { return ExpiryJob(verb); }; });
  }
}

void CommandLine::AddCluster() {
  AddClusterCommands(
      app_, words_.cluster, words_.bucket, words_.key, words_.rest,
      [this](Job job) {
        chosen_ = [job = std::move(job)]() -> absl::StatusOr<Job> {
          return job;
        };
      },
      [this](LocalJob job) { local_ = std::move(job); });
}

void CommandLine::AddBuckets() {
  const auto choose = [this](std::function<absl::StatusOr<ClientJob>()> make) {
    chosen_ = [make = std::move(make)]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(ClientJob run, make());
      return OfClient(std::move(run));
    };
  };
  AddBucketCommands(
      app_, words_.bucket, [this] { return words_.shared.Said(app_); }, choose);
  AddSchemaCommands(app_, streams_.in, choose);
  AddRightsCommands(app_, choose);
  const auto choose_local = [this](LocalJob run) { local_ = std::move(run); };
  AddBackupCommands(app_, words_.shared.nodes, choose, choose_local);
  AddRangeCommands(app_, words_.shared, streams_, choose, choose_local);
}

void CommandLine::AddExec() {
  CLI::App* exec =
      AddCommand(&app_, "exec", "run many operations, given as JSON lines");
  exec->add_option("FILE", words_.exec.file,
                   "file to read; - is standard input")
      ->capture_default_str();
  exec->add_option("--in-flight", words_.exec.in_flight,
                   "number of lines to run concurrently")
      ->capture_default_str()
      ->check(CLI::Range(size_t{1}, size_t{65536}));
  exec->add_flag("--route", words_.route,
                 "send each line directly to an owner of its key");
  exec->footer(kExecFooter);
  exec->callback([this] {
    chosen_ = [this]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
      return ExecJob(words_.exec, call, streams_);
    };
  });
}

void CommandLine::AddExport() {
  CLI::App* command = AddCommand(
      &app_, "export", "write the objects of a bucket as JSON lines for exec");
  words_.exported.AddTo(command);
  command->callback([this] {
    chosen_ = [this]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
      words_.route = !call.here;
      return ExportJob(words_.exported, call, streams_);
    };
  });
}

absl::StatusOr<Arguments> CommandLine::ArgumentsOf(
    Type type, std::string& verb, absl::Span<const std::string> words) const {
  const ValueForms& forms = words_.forms;
  DOVETAIL_RETURN_IF_ERROR(forms.Check(type, verb));
  if (forms.raw && (words_.shared.json || words_.token_out)) {
    return absl::InvalidArgumentError(
        "--raw prints only the value and cannot be combined with --json or "
        "--token-out");
  }
  std::vector<std::string> all(words.begin(), words.end());
  if (forms.file.has_value()) {
    if (!all.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "`", verb,
          "` takes its value from --file or from the command line, "
          "not from both"));
    }
    DOVETAIL_ASSIGN_OR_RETURN(all.emplace_back(), forms.Read(streams_.in));
  } else if (verb == "add" &&
             std::find(all.begin(), all.end(), "") != all.end()) {
    // Mostly a variable of a script that is not set. Not refused: an empty
    // element is one like others.
    streams_.error << "dovetail: note: an element is empty\n";
  } else if (IsWrite(verb) && all == std::vector<std::string>{"-"}) {
    streams_.error << "dovetail: note: the value is a dash; to write standard "
                      "input, use --file -\n";
  }
  return ArgumentsFromWords(type, verb, all);
}

absl::StatusOr<Job> CommandLine::OperationJob(
    Target target, std::string verb,
    absl::Span<const std::string> words) const {
  DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
  if (verb == "insert" && target.type() == Type::kList)
    return ListInsertJob(target.object, words, words_.ttl, call);
  DOVETAIL_ASSIGN_OR_RETURN(Arguments arguments,
                            ArgumentsOf(target.type(), verb, words));
  if (!words_.token.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(arguments.token, ParseToken(words_.token));
  }
  arguments.after = words_.after;
  arguments.limit = words_.limit.value_or(0);
  arguments.want_token = words_.token_out;
  DOVETAIL_ASSIGN_OR_RETURN(Operation operation,
                            MakeOperation(target, verb, arguments));
  if (!words_.ttl.empty()) {
    DOVETAIL_RETURN_IF_ERROR(AddTtl(words_.ttl, operation));
  }
  return [call, operation = std::move(operation)](Caller& caller,
                                                  const Output& output) {
    return RunOperation(caller, operation, call, output);
  };
}

absl::StatusOr<Job> CommandLine::MapJob() const {
  absl::Span<const std::string> words = words_.rest;
  const std::string form = words.front();
  if (form == "read" || form == "remove" || form == "clear") {
    if (words.size() < 3) {
      return absl::InvalidArgumentError(
          absl::StrCat("`map ", form, "` needs BUCKET and KEY"));
    }
    return OperationJob({{words[1], words[2], Type::kMap}, {}}, form,
                        words.subspan(3));
  }
  if (form == "at") words.remove_prefix(1);
  if (words.size() < 4) {
    return absl::InvalidArgumentError(
        "`map` needs BUCKET KEY PATH VERB; see dovetail map --help");
  }
  DOVETAIL_ASSIGN_OR_RETURN(auto fields, ParsePath(words[2]));
  return OperationJob({{words[0], words[1], Type::kMap}, std::move(fields)},
                      words[3], words.subspan(4));
}

absl::StatusOr<Job> CommandLine::DeleteJob() const {
  DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
  if (words_.all != words_.type.empty()) {
    return absl::InvalidArgumentError("`delete` takes either a TYPE or --all");
  }
  std::optional<Type> type;
  if (!words_.all) {
    DOVETAIL_ASSIGN_OR_RETURN(type, ParseType(words_.type));
  }
  std::optional<Token> token;
  if (!words_.token.empty()) {
    if (words_.all) {
      return absl::InvalidArgumentError(
          "a token belongs to one object: specify its TYPE instead of --all");
    }
    DOVETAIL_ASSIGN_OR_RETURN(token, ParseToken(words_.token));
  }
  return [this, call, type, token](Caller& caller, const Output& output) {
    return RunDelete(caller, words_.bucket, words_.key, type, token, call,
                     output);
  };
}

absl::StatusOr<Job> CommandLine::ExpiryJob(const std::string& verb) const {
  DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, words_.shared.Call());
  DOVETAIL_ASSIGN_OR_RETURN(const Type type, ParseType(words_.type));
  const ObjectId object{words_.bucket, words_.key, type};
  if (verb == "ttl") {
    return [object, call](Caller& caller, const Output& output) {
      return RunTtl(caller, object, call, output);
    };
  }
  Arguments arguments;
  if (verb == "expire") {
    DOVETAIL_ASSIGN_OR_RETURN(arguments.time_ms, ParseTtl(words_.ttl));
  }
  if (!words_.token.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(arguments.token, ParseToken(words_.token));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Operation operation,
                            MakeOperation({object, {}}, verb, arguments));
  return [operation, call](Caller& caller, const Output& output) {
    return RunOperation(caller, operation, call, output);
  };
}

Exit CommandLine::Usage(const absl::Status& status) const {
  streams_.error << "dovetail: " << status.message() << "\n";
  return Exit::kUsage;
}

void UnguardAll(Words& words) {
  for (std::string* word :
       {&words.bucket, &words.key, &words.exec.file, &words.type,
        &words.cluster.node, &words.cluster.local.directory,
        &words.shared.session, &words.shared.identity, &words.ca.directory,
        &words.exported.bucket, &words.exported.prefix, &words.exported.file}) {
    Unguard(*word);
  }
  for (std::string& word : words.rest) Unguard(word);
  if (words.after.has_value()) Unguard(*words.after);
  if (words.forms.file.has_value()) Unguard(*words.forms.file);
}

// kOk leaves a job to run, or printed what was asked for.
Exit CommandLine::Parse(const std::vector<std::string>& arguments) {
  if (HasBarePlusPlus(arguments)) {
    return Usage(absl::InvalidArgumentError(
        "the argument ++ must follow a double dash: ... -- ++"));
  }
  std::vector<std::string> words = arguments;
  for (std::string& word : words) Guard(word);
  std::reverse(words.begin(), words.end());  // as CLI11 wants them
  try {
    app_.parse(std::move(words));
  } catch (const CLI::ParseError& error) {
    chosen_ = nullptr;
    local_ = nullptr;
    if (IsAskedFor(app_, error, arguments)) {
      app_.exit(error, streams_.out, streams_.error);
      return Exit::kOk;
    }
    streams_.error << "dovetail: " << ExplainUsage(app_, error, arguments)
                   << "\nRun with --help for more information.\n";
    return Exit::kUsage;
  }
  UnguardAll(words_);
  // For every client that a command makes.
  identity_.emplace("DOVETAIL_IDENTITY", words_.shared.identity);
  return Exit::kOk;
}

Exit CommandLine::RunJob() {
  const Output output{
      streams_.out,     streams_.error,           words_.shared.json,
      words_.forms.raw, words_.forms.exit_status, &has_effect_};
  const absl::Status fits = CheckEdgeOption(app_, words_.shared);
  if (!fits.ok()) return Usage(fits);
  if (local_) return local_(output);
  const auto job = chosen_();
  if (!job.ok()) return Usage(job.status());
  return words_.shared.edge
             ? RunOnEdge(words_.shared, *job, output)
             : RunOnCluster(words_.shared, words_.route, *job, output);
}

// What nobody can read was not said: a command whose output is lost has failed,
// whatever it did.
Exit CommandLine::CheckOutput(Exit exit) const {
  const bool was_good = streams_.out.good();
  errno = 0;
  streams_.out.flush();
  if (streams_.out.good()) return exit;
  streams_.error << "dovetail: cannot write the output";
  if (was_good && errno != 0) streams_.error << ": " << std::strerror(errno);
  streams_.error << (has_effect_ ? "; changes that were made stay in effect\n"
                                 : "\n");
  if (exit != Exit::kOk && exit != Exit::kAbsent) return exit;
  return has_effect_ ? Exit::kMaybe : Exit::kFailed;
}

int CommandLine::Run(const std::vector<std::string>& arguments) {
  Exit exit = Parse(arguments);
  if (exit == Exit::kOk && (chosen_ || local_)) exit = RunJob();
  return static_cast<int>(CheckOutput(exit));
}

}  // namespace

int RunCommandLine(std::vector<std::string> arguments, const Streams& streams) {
  CommandLine command_line(streams);
  return command_line.Run(arguments);
}

}  // namespace dovetail::cli
