#include "src/cli/watch_command.h"

#include <CLI/CLI.hpp>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "crdt/check.h"
#include "src/cli/guard.h"
#include "src/client/changes/change_reader.h"
#include "src/client/operations/transient.h"
#include "src/files/files.h"
#include "src/forms/events.h"

namespace dovetail::cli {
namespace {

struct WatchWords {
  std::string bucket;
  std::string prefix;
  std::string cursor_file;
  bool values = false;
  bool no_follow = false;
};

absl::StatusOr<std::string> ReadCursor(const std::string& file) {
  if (file.empty()) return "";
  DOVETAIL_ASSIGN_OR_RETURN(const auto text, files::ReadFileIfAny(file));
  return forms::ParseOpaque(absl::StripAsciiWhitespace(text.value_or("")),
                            "cursor in " + file);
}

absl::StatusOr<std::vector<Result>> ReadAll(
    CausalSession& session, const std::vector<ObjectId>& objects) {
  std::vector<std::future<Result>> reads;
  for (const ObjectId& object : objects) {
    std::promise<Result> result;
    reads.push_back(result.get_future());
    replica::ReadRequest read;
    read.spec.object = object;
    session.Submit(std::move(read), {},
                   [result = std::move(result)](Result it) mutable {
                     result.set_value(std::move(it));
                   });
  }
  std::vector<Result> values;
  for (std::future<Result>& read : reads) {
    const absl::Status& status = values.emplace_back(read.get()).status();
    if (!status.ok() && !internal::IsUnreadableForGood(status)) return status;
  }
  return values;
}

// The watch itself outlasts an outage, so its reads do too.
absl::StatusOr<std::vector<Result>> ReadPatiently(
    CausalSession& session, const std::vector<ObjectId>& objects,
    std::ostream& warnings) {
  for (bool has_warned = false;; has_warned = true) {
    auto values = ReadAll(session, objects);
    if (!internal::IsTransient(values.status())) return values;
    if (!has_warned) {
      warnings << "dovetail: warning: values are delayed: "
               << values.status().message() << std::endl;
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

// A few at a time, because each may have 2 MiB.
absl::Status PrintWithValues(Client& client, const Changes& changes,
                             const Output& output) {
  constexpr size_t kReadsAtOnce = 32;
  std::ostream& out = output.out;
  CausalSession session = client.NewSession();
  DOVETAIL_RETURN_IF_ERROR(session.Restore(changes.session));
  std::vector<Result> values;
  Changes some;
  some.missed = changes.missed;
  for (absl::Span<const ObjectId> left = changes.objects; !left.empty();) {
    const absl::Span<const ObjectId> next = left.subspan(0, kReadsAtOnce);
    left.remove_prefix(next.size());
    some.objects.assign(next.begin(), next.end());
    DOVETAIL_ASSIGN_OR_RETURN(
        values, ReadPatiently(session, some.objects, output.error));
    out << forms::EventLines(some, &values);
    some = {};
  }
  some.cursor = changes.cursor;
  some.caught_up = changes.caught_up;
  out << forms::EventLines(some, &values);
  return absl::OkStatus();
}

// The cursor is saved last, so a crash repeats events and loses none.
absl::Status PrintChanges(Client& client, const WatchWords& words,
                          const Changes& changes, const Output& output) {
  std::ostream& out = output.out;
  DOVETAIL_RETURN_IF_ERROR(changes.status);
  if (words.values) {
    DOVETAIL_RETURN_IF_ERROR(PrintWithValues(client, changes, output));
  } else {
    out << forms::EventLines(changes, nullptr);
  }
  out.flush();
  if (!out) return absl::UnavailableError("cannot write to standard output");
  if (words.cursor_file.empty()) return absl::OkStatus();
  return files::WriteFile(words.cursor_file, forms::OpaqueText(changes.cursor));
}

absl::Status WatchUntilEnd(Client& client, const WatchWords& words,
                           const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string cursor,
                            ReadCursor(words.cursor_file));
  std::promise<absl::Status> end;
  std::future<absl::Status> ended = end.get_future();
  bool has_ended = false;
  const auto print = [&](const Changes& changes) {
    if (has_ended) return;
    absl::Status printed = PrintChanges(client, words, changes, output);
    has_ended = !printed.ok() || (words.no_follow && changes.caught_up);
    if (has_ended) end.set_value(std::move(printed));
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto watch,
      client.Watch(words.bucket, words.prefix, cursor, print));
  bool was_troubled = false;
  while (ended.wait_for(std::chrono::seconds(2)) != std::future_status::ready) {
    const absl::Status trouble = watch->trouble();
    if (std::exchange(was_troubled, !trouble.ok()) == !trouble.ok()) continue;
    output.error << "dovetail: "
                 << (trouble.ok() ? "changes arrive again"
                                  : "warning: changes are delayed: ")
                 << trouble.message() << std::endl;
  }
  return ended.get();
}

}  // namespace

void AddWatchCommand(
    CLI::App& app,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose) {
  const auto words = std::make_shared<WatchWords>();
  CLI::App& command = *app.add_subcommand(
      "watch",
      "print the objects of a bucket, and then their changes, as JSON");
  command.fallthrough()->footer("");
  command.add_option("BUCKET", words->bucket)->required();
  command.add_option("--prefix", words->prefix, "only keys with this prefix");
  command.add_flag("--values", words->values, "also print each value");
  command.add_option("--cursor-file", words->cursor_file,
                     "continue from the cursor in this file, and update it");
  command.add_flag("--no-follow", words->no_follow,
                   "end once all earlier changes are printed");
  const auto make_job = [words]() -> absl::StatusOr<Job> {
    for (auto* word : {&words->bucket, &words->prefix, &words->cursor_file})
      Unguard(*word);
    return OfClient([words](Client& client, const Output& output) {
      const absl::Status end = WatchUntilEnd(client, *words, output);
      return end.ok() ? Exit::kOk : Fail(output, OperationKind::kRead, end);
    });
  };
  command.callback([choose, make_job] { choose(make_job); });
}

}  // namespace dovetail::cli
