#include "src/cli/bulk/range_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "src/backup/backup_reader.h"
#include "src/backup/backup_set.h"
#include "src/cli/bulk/export.h"
#include "src/cli/bulk/undelete.h"
#include "src/cli/bulk/undelete_record.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/patiently.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

struct RangeWords {
  std::string bucket;
  std::optional<std::string> prefix;
  bool yes = false;
  std::string directory;
  std::string name;
  bool partial = false;
  bool writers_stopped = false;

  void AddRangeTo(CLI::App* command) {
    command->add_option("BUCKET", bucket)->required();
    command->add_option("--prefix", prefix, "only keys with this prefix");
  }
  void AddBackupTo(CLI::App* command) {
    command
        ->add_option(
            "DIR", directory,
            "a repository, or a directory with the backups of all nodes")
        ->required();
    AddRangeTo(command);
    command->add_option("--name", name,
                        "backup in the repository (default: the newest)");
    command->add_flag("--partial", partial,
                      "continue although the backup lacks some partitions");
  }
  ExportOptions Range() const {
    ExportOptions range;
    Unguard(range.bucket = bucket);
    Unguard(range.prefix = prefix.value_or(""));
    return range;
  }
};

// For a command that can be repeated after an error.
Exit FailPartway(const absl::Status& why, bool has_effect,
                 const Output& output) {
  if (!has_effect) return Fail(output, OperationKind::kRead, why);
  return Fail(
      output, OperationKind::kMutation,
      net::MarkMaybe(
          {why.code(),
           absl::StrCat(why.message(), "; run the command again to resume")}));
}

absl::Status DeleteAll(Client& client, const std::vector<Operation>& deletes,
                       const CallOptions& call) {
  std::vector<Result> results = client.Execute(deletes, call);
  for (size_t i = 0; i < results.size(); ++i) {
    // A large object is removed in parts, for as long as the request may take.
    CallOptions patient = call;
    if (absl::IsDeadlineExceeded(results[i].status()))
      patient.timeout = std::max(call.timeout, absl::Minutes(1));
    DOVETAIL_RETURN_IF_ERROR(
        Patiently(std::move(results[i]), [&] {
          return client.Execute({deletes[i]}, patient).front();
        }).status());
  }
  return absl::OkStatus();
}

absl::Status ClearRange(Client& client, const ExportOptions& range,
                        const CallOptions& call, const Output& output,
                        uint64_t& deleted) {
  constexpr uint32_t kDeletesAtOnce = 256;
  std::optional<ObjectId> after;
  const auto list = [&] {
    return client.List(range.bucket, range.prefix, after, kDeletesAtOnce, call);
  };
  ProgressLog log;
  for (bool more = true; more;) {
    DOVETAIL_ASSIGN_OR_RETURN(const Listing page, Patiently(list(), list));
    more = page.more;
    if (more && page.objects.empty())
      return absl::UnavailableError("the listing makes no progress");
    std::vector<Operation> deletes;
    for (const ObjectId& object : page.objects) {
      crdt::Operation gone;
      after = gone.object = object;
      gone.verb = crdt::Verb::kDelete;
      if (!IsLabelOfParcel(object))
        deletes.emplace_back(replica::WriteRequest{{std::move(gone)}});
    }
    deleted += deletes.size();
    DOVETAIL_RETURN_IF_ERROR(DeleteAll(client, deletes, call));
    if (log.IsDue())
      output.error << "deleted " << deleted << " objects so far" << std::endl;
  }
  return absl::OkStatus();
}

Exit RunBucketClear(const RangeWords& words, const CallOptions& call,
                    std::istream& in, Client& client, const Output& output) {
  const ExportOptions range = words.Range();
  if (!words.yes) {
    output.error << "This deletes every object in bucket "
                 << crdt::Word(range.bucket)
                 << (words.prefix ? " whose key starts with " +
                                        crdt::QuoteJson(range.prefix)
                                  : "")
                 << ", through " << client.node()
                 << ".\nType the bucket's name to continue: " << std::flush;
    std::string answer;
    std::getline(in, answer);
    if (answer != range.bucket &&
        absl::StripAsciiWhitespace(answer) != range.bucket)
      return Fail(
          output, OperationKind::kRead,
          absl::FailedPreconditionError(
              "not confirmed, so nothing was deleted; scripts can pass --yes"));
  }
  uint64_t deleted = 0;
  const absl::Status cleared =
      ClearRange(client, range, WithStrictQuorum(call), output, deleted);
  if (deleted > 0) output.NoteEffect();
  if (!cleared.ok()) return FailPartway(cleared, deleted > 0, output);
  output.out << (output.json ? Dump({{"deleted", deleted}})
                             : "deleted " + console::Counted(deleted, "object"))
             << "\n";
  return Exit::kOk;
}

// With `undeleter`, which writes through `client`, the lines go there.
absl::Status ExportFromBackup(const RangeWords& words, ExportOptions options,
                              const Output& output,
                              Undeleter* undeleter = nullptr,
                              Client* client = nullptr) {
  backup::BackupSet set;
  DOVETAIL_RETURN_IF_ERROR(set.Add(words.directory, words.name));
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Coverage coverage,
                            CoverageOf(set.sources()));
  if (!coverage.missing.empty() && !words.partial)
    return absl::FailedPreconditionError(absl::StrCat(
        words.directory, " has no complete copy of ",
        PartitionsText(coverage.missing),
        "; add the backups of the other nodes, or pass --partial"));
  if (!coverage.divergent.empty() && !words.partial)
    return absl::FailedPreconditionError(
        absl::StrCat("no single backup in ", words.directory,
                     " has all writes to ", PartitionsText(coverage.divergent),
                     "; pass --partial to use the best copy of each, or merge "
                     "them with `backup restore` into a new cluster"));
  if (undeleter != nullptr) {
    const auto record = [&] {
      return RecordUndelete(*client, set.sources(), coverage, output.error);
    };
    DOVETAIL_RETURN_IF_ERROR(
        undeleter->Start(set.sources().front().origin.time_ms, options.bucket,
                         words.writers_stopped, record));
    options.sink = std::bind_front(&Undeleter::Add, undeleter);
  }
  const auto buckets = set.sources().front().settings.config.buckets.All();
  if (const auto saved = buckets.find(options.bucket); saved != buckets.end())
    options.has_default_ttl |= PropertiesOf(saved->second.settings).ttl_ms > 0;
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto reader,
      backup::BackupReader::Open(set.sources(), coverage, net::WallMs()));
  Caller caller(*reader);
  ExportSummary summary;
  DOVETAIL_RETURN_IF_ERROR(
      set.Explain(Export(caller, options, output.out, summary)));
  if (summary.objects == 0)
    output.error << "dovetail: note: " << set.sources().front().label
                 << " has no such objects in bucket "
                 << crdt::Word(options.bucket) << "\n";
  // Its last writes may still need the backup.
  return undeleter == nullptr ? absl::OkStatus() : undeleter->Finish();
}

Exit RunUndelete(const RangeWords& words, const CallOptions& call,
                 Client& client, const Output& output) {
  ExportOptions options = words.Range();
  Undeleter undeleter(client, call, options.prefix, output.error);
  options.skip = std::bind_front(&Undeleter::Skip, &undeleter);
  const absl::Status done = [&]() -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(options.has_default_ttl,
                              HasDefaultTtl(client, options.bucket));
    return ExportFromBackup(words, options, output, &undeleter, &client);
  }();
  if (undeleter.restored() > 0) output.NoteEffect();
  if (!done.ok()) return FailPartway(done, undeleter.restored() > 0, output);
  if (output.json) {
    output.out << Dump({{"restored", undeleter.restored()},
                        {"present", undeleter.present()},
                        {"skipped", undeleter.skipped()}})
               << "\n";
  } else {
    output.out << "objects: " << undeleter.restored() << " restored, "
               << undeleter.present() << " present and left unchanged\n";
  }
  return undeleter.skipped() == 0 ? Exit::kOk : Exit::kFailed;
}

Exit RunBackupExport(const RangeWords& words, const Streams& streams,
                     const Output& output) {
  ExportOptions options = words.Range();
  if (streams.show_progress) options.progress = &streams.error;
  // So that a closed pipe leaves no temporary directory behind.
  std::signal(SIGPIPE, SIG_IGN);
  absl::Status skipped;
  options.skip = [&](const ObjectId&, const absl::Status& why) {
    output.error << "dovetail: warning: skipped " << why.message() << "\n";
    skipped =
        absl::FailedPreconditionError("the export lacks the skipped documents");
  };
  absl::Status done = ExportFromBackup(words, options, output);
  // `exec` refuses this line, so an import cannot pass for complete.
  if (done.ok() && !skipped.ok())
    output.out << R"({"incomplete":")" << skipped.message() << "\"}\n";
  done.Update(skipped);
  // Never on standard output, where it would stand among the lines.
  return done.ok()
             ? Exit::kOk
             : Fail({output.error, output.error}, OperationKind::kRead, done);
}

}  // namespace

void AddRangeCommands(
    CLI::App& app, const SharedOptions& shared, const Streams& streams,
    const std::function<void(std::function<absl::StatusOr<ClientJob>()>)>&
        choose,
    const std::function<void(LocalJob)>& choose_local) {
  const auto words = std::make_shared<RangeWords>();
  const auto add = [&](const char* group, const char* name, const char* help) {
    return app.get_subcommand(group)->add_subcommand(name, help)->fallthrough();
  };
  CLI::App* clear = add("bucket", "clear",
                        "delete all objects of a bucket or prefix; asks first");
  words->AddRangeTo(clear);
  clear->add_flag("--yes", words->yes, "do not ask");
  clear->callback([choose, words, clear, &shared, &streams] {
    choose([words, clear, &shared, &streams]() -> absl::StatusOr<ClientJob> {
      // Usually a variable of a script that is not set.
      if (clear->count("--prefix") > 0 && words->Range().prefix.empty())
        return absl::InvalidArgumentError(
            "--prefix is empty; leave it out to clear the whole bucket");
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
      return std::bind_front(RunBucketClear, *words, call,
                             std::ref(streams.in));
    });
  });
  CLI::App* undelete =
      add("backup", "undelete",
          "bring back the objects of a bucket that the cluster lacks");
  words->AddBackupTo(undelete);
  undelete->add_flag(
      "--writers-stopped", words->writers_stopped,
      "confirm that no client writes these keys; required for a\n"
      "Redis database");
  undelete->callback([choose, words, &shared] {
    choose([words, &shared]() -> absl::StatusOr<ClientJob> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
      return std::bind_front(RunUndelete, *words, call);
    });
  });
  CLI::App* exported = add("backup", "export",
                           "write a bucket in a backup as JSON lines for exec");
  words->AddBackupTo(exported);
  exported->callback([choose_local, words, &streams] {
    choose_local(std::bind_front(RunBackupExport, *words, std::cref(streams)));
  });
}

}  // namespace dovetail::cli
