#include "src/cli/bulk/range_commands.h"

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/bulk/bulk_change.h"
#include "src/cli/bulk/clear.h"
#include "src/cli/bulk/export.h"
#include "src/cli/bulk/opened_backup.h"
#include "src/cli/bulk/rollback.h"
#include "src/cli/bulk/undelete.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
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
  bool dry_run = false;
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
  }
  void AddPartialTo(CLI::App* command) {
    command->add_flag("--partial", partial,
                      "continue although the backup lacks some partitions");
  }
  void AddWritersStoppedTo(CLI::App* command) {
    command->add_flag(
        "--writers-stopped", writers_stopped,
        "confirm that no client writes these keys; required for a\n"
        "Redis database");
  }
  OpenedBackup::Partial Partial() const {
    return partial ? OpenedBackup::Partial::kAccepted
                   : OpenedBackup::Partial::kRefused;
  }
  ExportOptions Range() const {
    ExportOptions range;
    Unguard(range.bucket = bucket);
    Unguard(range.prefix = prefix.value_or(""));
    return range;
  }
};

// For a command that can be repeated after an error.
Exit FailPartway(const absl::Status& why, bool has_effect, const Output& output,
                 absl::string_view consequence = "") {
  if (!has_effect) return Fail(output, OperationKind::kRead, why);
  return Fail(
      output, OperationKind::kMutation,
      net::MarkMaybe(
          {why.code(), absl::StrCat(why.message(), consequence,
                                    "; run the command again to resume")}));
}

std::string RangeText(const ExportOptions& range) {
  return absl::StrCat("bucket ", crdt::Word(range.bucket),
                      range.prefix.empty() ? ""
                                           : " whose key starts with " +
                                                 crdt::QuoteJson(range.prefix));
}

Exit RunBucketClear(const RangeWords& words, const CallOptions& call,
                    std::istream& in, Client& client, const Output& output) {
  ExportOptions range = words.Range();
  range.call = WithStrictQuorum(call);
  if (!words.yes) {
    output.error << "This deletes every object in " << RangeText(range)
                 << ", through " << client.node() << ".\n";
    if (const absl::Status sure = Confirm(range.bucket, in, output.error);
        !sure.ok())
      return Fail(output, OperationKind::kRead, sure);
  }
  uint64_t deleted = 0;
  const absl::Status cleared = ClearRange(client, range, output.error, deleted);
  if (deleted > 0) output.NoteEffect();
  if (!cleared.ok()) return FailPartway(cleared, deleted > 0, output);
  output.out << (output.json ? Dump({{"deleted", deleted}})
                             : "deleted " + console::Counted(deleted, "object"))
             << "\n";
  return Exit::kOk;
}

absl::Status ExportFromBackup(const OpenedBackup& backup, ExportOptions options,
                              const Output& output) {
  options.has_default_ttl |= backup.HasDefaultTtl(options.bucket);
  DOVETAIL_ASSIGN_OR_RETURN(const auto reader, backup.NewReader());
  Caller caller(*reader);
  ExportSummary summary;
  DOVETAIL_RETURN_IF_ERROR(
      backup.Explain(Export(caller, options, output.out, summary)));
  if (summary.objects == 0)
    output.error << "dovetail: note: " << backup.first().label
                 << " has no such objects in bucket "
                 << crdt::Word(options.bucket) << "\n";
  return absl::OkStatus();
}

absl::Status Undelete(const RangeWords& words, Client& client,
                      Undeleter& undeleter, const Output& output) {
  ExportOptions options = words.Range();
  options.skip = std::bind_front(&Undeleter::Skip, &undeleter);
  options.sink = std::bind_front(&Undeleter::Add, &undeleter);
  DOVETAIL_ASSIGN_OR_RETURN(options.has_default_ttl,
                            HasDefaultTtl(client, options.bucket));
  OpenedBackup backup;
  DOVETAIL_RETURN_IF_ERROR(
      backup.Open(words.directory, words.name, words.Partial()));
  DOVETAIL_RETURN_IF_ERROR(undeleter.Start(
      backup.first().origin.time_ms, options.bucket, words.writers_stopped,
      [&] { return backup.RecordUndelete(client, output.error); }));
  const net::NoteBulkChange change{net::NoteBulkChange::Kind::kUndelete,
                                   options.bucket, options.prefix};
  DOVETAIL_RETURN_IF_ERROR(TellAuditLog(client, change));
  DOVETAIL_RETURN_IF_ERROR(ExportFromBackup(backup, options, output));
  DOVETAIL_RETURN_IF_ERROR(undeleter.Finish());
  AuditEnd(client, change, undeleter.restored(), output.error);
  backup.NoteMissingSettings(client, options.bucket, output.error);
  return absl::OkStatus();
}

Exit RunUndelete(const RangeWords& words, const CallOptions& call,
                 Client& client, const Output& output) {
  Undeleter undeleter(client, call, words.Range().prefix, output.error);
  const absl::Status done = Undelete(words, client, undeleter, output);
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

void PrintRollback(const RollbackCounts& counts, bool done,
                   const Output& output) {
  if (output.json) {
    output.out << Dump({{"applied", done},
                        {"replaced", counts.replaced},
                        {"restored", counts.restored},
                        {"deleted", counts.deleted},
                        {"unchanged", counts.unchanged},
                        {"skipped", counts.skipped}})
               << std::endl;
    return;
  }
  output.out << "objects: " << counts.replaced
             << (done ? " replaced, " : " to replace, ") << counts.restored
             << (done ? " restored, " : " to restore, ") << counts.deleted
             << (done ? " deleted, " : " to delete, ") << counts.unchanged
             << " unchanged"
             << (counts.skipped > 0
                     ? absl::StrCat("; ", counts.skipped, " failed")
                     : "")
             << std::endl;
}

// All differences for --dry-run, and otherwise the first of each kind.
absl::StatusOr<RollbackCounts> PreviewRollback(Rollback& rollback, bool all,
                                               const Output& output) {
  constexpr int kShownMax = 10;
  std::map<Difference, int> shown;
  return rollback.Preview([&](const ObjectId& object, Difference difference) {
    if (!all && shown[difference] == kShownMax) return;
    shown[difference] += all ? 0 : 1;
    const char* const action = difference == Difference::kChanged ? "replace"
                               : difference == Difference::kNew   ? "delete"
                                                                  : "restore";
    if (output.json) {
      Json line = Json::parse(ObjectJson(object));
      line["action"] = action;
      output.out << Dump(line) << "\n";
    } else {
      output.out << action << " " << crdt::ToString(object) << "\n";
    }
  });
}

Exit RunRollback(const RangeWords& words, const CallOptions& call,
                 std::istream& in, Client& client, const Output& output) {
  ExportOptions range = words.Range();
  range.call = WithStrictQuorum(call);
  // Or a read could miss the delete of an object that is being replaced.
  if (range.call.write == Level{}) range.call.write = Level::Quorum();
  const auto refuse = [&](const absl::Status& why) {
    return Fail(output, OperationKind::kRead, why);
  };
  OpenedBackup backup;
  // With a partial backup it would delete the objects that the backup lacks.
  if (const absl::Status opened = backup.Open(
          words.directory, words.name, OpenedBackup::Partial::kImpossible);
      !opened.ok())
    return refuse(opened);
  Rollback rollback(client, backup, range, output.error);
  const absl::StatusOr<RollbackCounts> plan =
      PreviewRollback(rollback, words.dry_run, output);
  if (!plan.ok()) return refuse(plan.status());
  PrintRollback(*plan, false, output);
  backup.NoteMissingSettings(client, range.bucket, output.error);
  if (words.dry_run || plan->changes() == 0) return Exit::kOk;
  if (plan->changes() == plan->deleted && plan->unchanged == 0) {
    return refuse(absl::FailedPreconditionError(absl::StrCat(
        backup.first().label, " has no object in ", RangeText(range),
        "; check the names, or use `dovetail bucket clear` to delete them "
        "all")));
  }
  if (!words.yes) {
    output.error << "This rolls every object in " << RangeText(range)
                 << " back to " << backup.first().label << " of cluster "
                 << backup.first().origin.cluster << ", taken "
                 << absl::FormatTime(absl::RFC3339_sec,
                                     absl::FromUnixMillis(static_cast<int64_t>(
                                         backup.first().origin.time_ms)),
                                     absl::UTCTimeZone())
                 << ", through " << client.node()
                 << ".\nAll later writes to them are lost, unless you take "
                    "another backup first.\n";
    if (const absl::Status sure = Confirm(range.bucket, in, output.error);
        !sure.ok())
      return refuse(sure);
  }
  RollbackCounts counts;
  const absl::Status done = rollback.Apply(words.writers_stopped, counts);
  if (counts.changes() > 0) output.NoteEffect();
  if (!done.ok())
    return FailPartway(done, counts.changes() > 0, output,
                       "; objects that were being replaced may now be absent");
  PrintRollback(counts, true, output);
  return counts.skipped == 0 ? Exit::kOk : Exit::kFailed;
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
  OpenedBackup backup;
  absl::Status done = backup.Open(words.directory, words.name, words.Partial());
  if (done.ok()) done = ExportFromBackup(backup, options, output);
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
  // For those that ask first.
  const auto on_run = [&](CLI::App* command, auto run) {
    command->add_flag("--yes", words->yes, "do not ask");
    command->callback([choose, words, command, run, &shared, &streams] {
      choose([words, command, run, &shared,
              &streams]() -> absl::StatusOr<ClientJob> {
        // Usually a variable of a script that is not set.
        if (command->count("--prefix") > 0 && words->Range().prefix.empty())
          return absl::InvalidArgumentError(absl::StrCat(
              "--prefix is empty; leave it out to ",
              command->get_name() == "clear" ? "clear" : "roll back",
              " the whole bucket"));
        DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
        return std::bind_front(run, *words, call, std::ref(streams.in));
      });
    });
  };
  CLI::App* clear = add("bucket", "clear",
                        "delete all objects of a bucket or prefix; asks first");
  words->AddRangeTo(clear);
  on_run(clear, RunBucketClear);
  CLI::App* undelete =
      add("backup", "undelete",
          "bring back the objects of a bucket that the cluster lacks");
  words->AddBackupTo(undelete);
  words->AddPartialTo(undelete);
  words->AddWritersStoppedTo(undelete);
  undelete->callback([choose, words, &shared] {
    choose([words, &shared]() -> absl::StatusOr<ClientJob> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
      return std::bind_front(RunUndelete, *words, call);
    });
  });
  CLI::App* rollback = add("backup", "rollback",
                           "return a bucket or prefix to its state in a "
                           "backup; shows the\nchanges and asks first");
  words->AddBackupTo(rollback);
  words->AddWritersStoppedTo(rollback);
  rollback->add_flag("--dry-run", words->dry_run,
                     "list all changes, and make none");
  on_run(rollback, RunRollback);
  CLI::App* exported = add("backup", "export",
                           "write a bucket in a backup as JSON lines for exec");
  words->AddBackupTo(exported);
  words->AddPartialTo(exported);
  exported->callback([choose_local, words, &streams] {
    choose_local(std::bind_front(RunBackupExport, *words, std::cref(streams)));
  });
}

}  // namespace dovetail::cli
