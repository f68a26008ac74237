#include "src/cli/edge_commands.h"

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdlib>
#include <future>
#include <memory>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/json/mutators.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "src/cli/edge_lost_edits.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/progress.h"
#include "src/cli/session_file.h"
#include "src/edge/edge.h"

namespace dovetail::cli {
namespace {

// Without --timeout a sync goes on for as long as it gets on in this time.
constexpr absl::Duration kSyncPatience = absl::Seconds(30);

constexpr char kEdgeFooter[] = R"(
Example:
  dovetail edge open till --node a:7101,b:7101 --identity edge-till.pem
  dovetail edge subscribe till stock
  dovetail --edge till counter add stock apples -2
  dovetail edge sync till
Only `sync` uses the network. It runs as long as it makes progress, or until
--timeout. With --session it fetches everything the session has observed and
records the uploaded writes in the session.)";

struct EdgeWords {
  std::string directory;
  EdgeOptions options{.create = false};
  size_t limit = 100;
  std::string bucket;
  std::string prefix;
  std::string key;
  bool all = false;
  bool force = false;
};

// On the command line, and not just in the environment.
bool IsTyped(const CLI::App& app, const char* name) {
  const CLI::Option& option = *app.get_option(name);
  const char* const inherited = std::getenv(option.get_envname().c_str());
  return !option.empty() &&
         (inherited == nullptr || option.results().back() != inherited);
}

Exit WithEdge(std::string directory, EdgeOptions options, const Output& output,
              absl::FunctionRef<Exit(Edge&)> run) {
  Unguard(directory);
  options.sync_by_itself = false;
  const auto edge = Edge::Open(directory, options);
  if (!edge.ok()) {
    Fail(output, OperationKind::kRead, edge.status());
    return absl::IsInvalidArgument(edge.status()) ? Exit::kUsage
                                                  : Exit::kFailed;
  }
  const EdgeStatus status = (*edge)->Status();
  if (!status.trouble.ok()) {
    output.error << "dovetail: warning: " << status.trouble.message() << "\n";
  }
  if (status.disk_lost_writes) {
    output.error << "dovetail: warning: the disk holding " << directory
                 << " has lost acknowledged writes\n";
  }
  const Exit exit = run(**edge);
  const absl::Status flushed = (*edge)->Flush();
  if (flushed.ok()) return exit;
  return Fail(output, OperationKind::kMutation, net::MarkMaybe(flushed));
}

const char* HeldText(const EdgeSubscription& subscription) {
  if (!subscription.refusal.ok()) return "refused";
  return subscription.held == Held::kWhole ? "held" : "not read yet";
}

Json SubscriptionsJson(const EdgeStatus& status) {
  Json all = Json::array();
  for (const EdgeSubscription& one : status.subscriptions) {
    Json& json = all.emplace_back(Json::object());
    json["bucket"] = BytesOut(one.bucket);
    json["prefix"] = BytesOut(one.prefix);
    json["state"] = HeldText(one);
    if (!one.refusal.ok()) json["message"] = std::string(one.refusal.message());
  }
  return all;
}

std::string OffText(absl::Duration ahead) {
  const absl::Duration off = absl::AbsDuration(ahead);
  const int64_t days = (off + absl::Hours(12)) / absl::Hours(24);
  return absl::StrCat(
      days > 2 ? absl::StrCat(days, " days")
               : absl::FormatDuration(absl::Trunc(off, absl::Seconds(1))),
      ahead > absl::ZeroDuration() ? " ahead" : " behind");
}

std::string UtcText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

Exit ShowEdge(Edge& edge, const Output& output) {
  const EdgeStatus status = edge.Status();
  const bool has_synced = status.last_sync != absl::InfinitePast();
  if (output.json) {
    output.out << Dump({{"name", status.name},
                        {"nodes", status.nodes},
                        {"pending", status.pending()},
                        {"waiting", status.waiting},
                        {"taken", status.taken},
                        {"refused", status.refused},
                        {"lost_edits", status.lost_edits},
                        {"pending_bytes", status.pending_bytes},
                        {"regional", status.regional},
                        {"clock_ahead_ms",
                         absl::ToInt64Milliseconds(status.clock_ahead)},
                        {"last_sync_ms",
                         has_synced ? Json(absl::ToUnixMillis(status.last_sync))
                                    : Json()},
                        {"subscriptions", SubscriptionsJson(status)}})
               << "\n";
    return Exit::kOk;
  }
  output.out << status.name << ", nodes: "
             << (status.nodes.empty() ? "none"
                                      : absl::StrJoin(status.nodes, ","))
             << "\npending writes: " << status.pending();
  if (status.pending() > 0) {
    output.out << " (" << BytesText(status.pending_bytes)
               << "): " << status.waiting << " waiting, " << status.taken
               << " taken by a node, " << status.refused << " refused";
    if (status.regional > 0)
      output.out << "; " << status.regional << " on a regional majority";
  }
  output.out << "\n";
  if (status.lost_edits > 0)
    output.out << "lost edits: " << status.lost_edits << "; see `edge lost`\n";
  if (status.clock_ahead != absl::ZeroDuration()) {
    output.out << "clock: " << OffText(status.clock_ahead)
               << "; the edge goes by the time of the cluster\n";
  }
  for (const EdgeSubscription& one : status.subscriptions) {
    output.out << "subscribed: " << crdt::Word(one.bucket)
               << (one.prefix.empty() ? "" : " " + crdt::Word(one.prefix))
               << " (" << HeldText(one) << (one.refusal.ok() ? "" : ": ")
               << one.refusal.message() << ")\n";
  }
  if (has_synced)
    output.out << "last sync: " << UtcText(status.last_sync) << "\n";
  return Exit::kOk;
}

Exit ShowChanged(const absl::Status& changed, Edge& edge,
                 const Output& output) {
  if (!changed.ok()) return Fail(output, OperationKind::kRead, changed);
  output.NoteEffect();
  return ShowEdge(edge, output);
}

// `session`: what the file of --session holds.
absl::Status SyncAndCatchUp(Edge& edge, absl::Duration timeout,
                            const std::string& session) {
  if (timeout <= absl::ZeroDuration()) {
    DOVETAIL_RETURN_IF_ERROR(edge.SyncUntilStalled(kSyncPatience));
    timeout = kSyncPatience;
  } else {
    const absl::Duration began = net::SteadyNow();
    DOVETAIL_RETURN_IF_ERROR(edge.SyncNow(timeout));
    timeout -= net::SteadyNow() - began;
  }
  return session.empty() ? absl::OkStatus() : edge.CatchUp(session, timeout);
}

// What `file` holds, if the edge can take it. No file: no session.
absl::StatusOr<std::string> OpenSession(Edge& edge, const std::string& file) {
  if (file.empty()) return std::string();
  DOVETAIL_ASSIGN_OR_RETURN(std::string session, ReadSessionFile(file));
  const absl::Status fits = edge.AddToSession(session).status();
  if (!fits.ok()) return NoSessionFile(file, fits);
  return session;
}

void ShowSyncing(const EdgeStatus& now, uint64_t all, Progress& progress) {
  const char* const link = now.connected_to.empty() ? ", connecting" : "";
  if (now.pending() > now.refused || now.subscriptions.empty()) {
    const uint64_t sent = all + now.resent - now.pending();
    return progress.Show(
        sent, all + now.resent,
        absl::StrCat(sent, " of ", all + now.resent, " writes", link));
  }
  // Nobody knows beforehand how much there is to come.
  progress.Show(now.received_objects, std::nullopt,
                absl::StrCat(now.received_objects, " changes received, ",
                             BytesText(now.received_bytes), link));
}

Exit SyncEdge(Edge& edge, const CallOptions& call,
              const std::string& session_file, std::ostream* terminal,
              const Output& output) {
  const absl::StatusOr<std::string> session = OpenSession(edge, session_file);
  if (!session.ok()) {
    Fail(output, OperationKind::kRead, session.status());
    return Exit::kUsage;
  }
  const uint64_t all = edge.Status().pending();
  auto syncing = std::async(std::launch::async, [&] {
    return SyncAndCatchUp(edge, call.timeout, *session);
  });
  Progress progress(terminal);
  for (bool over = false; !over;) {
    over = syncing.wait_for(std::chrono::milliseconds(200)) ==
           std::future_status::ready;
    ShowSyncing(edge.Status(), all, progress);
  }
  progress.Finish();
  const absl::Status synced = syncing.get();
  // Also after a failure: what has arrived is not sent again.
  if (!session_file.empty()) {
    const absl::Status saved = UpdateSessionFile(
        session_file,
        [&](const auto& held) { return edge.AddToSession(held); });
    if (!saved.ok()) {
      output.error << "dovetail: " << saved.message()
                   << "; writes that were sent stay in effect\n";
      if (synced.ok()) return Exit::kMaybe;
    }
  }
  if (!synced.ok()) {
    Fail(output, OperationKind::kRead, synced);
    return absl::IsUnavailable(synced) ? Exit::kUnreachable : Exit::kFailed;
  }
  const EdgeStatus status = edge.Status();
  if (status.node_isolated) {
    if (call.read != Level() && call.read != Level::One()) {
      Fail(output, OperationKind::kRead, status.trouble);
      return Exit::kUnreachable;
    }
    output.error << "dovetail: warning: " << status.trouble.message() << "\n";
  }
  if (status.partitions_set_back + status.resent > 0) {
    output.error << "dovetail: warning: the cluster had lost writes (e.g. "
                    "after a restore); this edge resent "
                 << status.resent << " of its own writes\n";
  }
  if (output.json) {
    output.out << Dump({{"ok", true},
                        {"sent", all},
                        {"received", status.received_objects},
                        {"received_bytes", status.received_bytes}});
  } else {
    output.out << "ok, " << all << " sent, 0 pending";
    if (!status.subscriptions.empty()) {
      output.out << ", " << status.received_objects << " received";
    }
  }
  output.out << "\n";
  return Exit::kOk;
}

Exit ShowPending(Edge& edge, size_t limit, const Output& output) {
  const absl::StatusOr<Listing> pending = edge.Pending(limit);
  if (!pending.ok())
    return Fail(output, OperationKind::kRead, pending.status());
  for (const ObjectId& object : pending->objects) {
    output.out << (output.json ? ObjectJson(object)
                               : absl::StrCat(crdt::TypeName(object.type), " ",
                                              crdt::Word(object.bucket), " ",
                                              crdt::Word(object.key)))
               << "\n";
  }
  if (pending->more)
    output.error << "there are more; raise --limit to see them\n";
  return Exit::kOk;
}

Json ArgumentsJson(const Mutation& one) {
  const auto name = [](const Field& field) {
    return BytesOut(absl::StrCat(field.name, ":", crdt::TypeName(field.type)));
  };
  Json json = Json::object();
  for (const Field& field : one.fields) json["path"].push_back(name(field));
  if (one.verb == crdt::Verb::kRemoveField) json["field"] = name(one.child);
  for (const std::string& element : one.elements)
    json["elements"].push_back(BytesOut(element));
  if (!one.value.empty()) json["value"] = BytesOut(one.value);
  if (one.amount != 0) json["amount"] = one.amount;
  return json;
}

Exit ShowRefused(Edge& edge, size_t limit, const Output& output) {
  auto refused = edge.Refused(std::max(limit, limit + 1));
  if (!refused.ok()) {
    return Fail(output, OperationKind::kRead, refused.status());
  }
  const bool more = refused->size() > limit;
  if (more) refused->pop_back();
  for (RefusedWrite& write : *refused) {
    for (Mutation& one : write.mutations)
      one = crdt::AsReadable(std::move(one));
    Json changes = Json::array();
    std::vector<std::string> words;
    for (const Mutation& one : write.mutations) {
      const std::string verb(crdt::VerbName(one.verb));
      Json& change = changes.emplace_back(Json::parse(ObjectJson(one.object)));
      change["verb"] = verb;
      change.update(ArgumentsJson(one));
      words.push_back(absl::StrCat(crdt::TypeName(one.object.type), " ", verb,
                                   " ", crdt::Word(one.object.bucket), " ",
                                   crdt::Word(one.object.key)));
    }
    if (output.json) {
      output.out << Dump({{"written_ms", absl::ToUnixMillis(write.written)},
                          {"changes", changes},
                          {"code", CodeName(write.reason)},
                          {"message", std::string(write.reason.message())}});
    } else {
      output.out << UtcText(write.written) << " " << absl::StrJoin(words, "; ")
                 << ": " << write.reason.message();
      for (const Mutation& one : write.mutations) {
        const Json arguments = ArgumentsJson(one);
        if (!arguments.empty()) output.out << " " << Dump(arguments);
      }
    }
    output.out << "\n";
  }
  if (more) {
    output.error << "there are " << edge.Status().refused
                 << " refused writes in total; raise --limit to see more\n";
  }
  return Exit::kOk;
}

Exit DiscardRefused(Edge& edge, EdgeWords& words, const Output& output) {
  Unguard(words.bucket);
  Unguard(words.key);
  if (!words.all && words.key.empty()) {
    output.error << "dovetail: specify BUCKET and KEY, or --all; `dovetail "
                    "edge refused` lists the refused writes\n";
    return Exit::kUsage;
  }
  const absl::StatusOr<uint64_t> writes =
      words.all ? edge.DiscardAll() : edge.Discard(words.bucket, words.key);
  if (!writes.ok()) {
    return Fail(output, OperationKind::kMutation,
                net::MarkMaybe(writes.status()));
  }
  output.NoteEffect();
  const uint64_t left = edge.Status().refused;
  if (output.json) {
    output.out << Dump(
        {{"ok", true}, {"discarded", *writes}, {"refused", left}});
  } else {
    output.out << "ok, " << *writes << " discarded, " << left
               << " still refused";
  }
  output.out << "\n";
  return Exit::kOk;
}

template <class Add>
void AddRefusalCommands(const Add& add,
                        const std::shared_ptr<EdgeWords>& words) {
  add("pending", "list the keys that have pending writes",
      [words](Edge& edge, const Output& output) {
        return ShowPending(edge, words->limit, output);
      })
      ->add_option("--limit", words->limit, "list at most this many keys")
      ->capture_default_str()
      ->check(CLI::PositiveNumber);
  add("refused", "list writes refused by the cluster, with reasons",
      [words](Edge& edge, const Output& output) {
        return ShowRefused(edge, words->limit, output);
      })
      ->add_option("--limit", words->limit, "list at most this many writes")
      ->capture_default_str()
      ->check(CLI::PositiveNumber);
  CLI::App* const discard =
      add("discard", "discard refused writes and the writes that build on them",
          [words](Edge& edge, const Output& output) {
            return DiscardRefused(edge, *words, output);
          });
  CLI::Option* const bucket =
      discard->add_option("BUCKET", words->bucket, "bucket name");
  discard->add_option("KEY", words->key, "key whose writes to discard");
  discard->add_flag("--all", words->all, "discard for all keys")
      ->excludes(bucket);
}

template <class Add>
void AddLostEditCommands(const Add& add,
                         const std::shared_ptr<EdgeWords>& words) {
  add("lost", "list edits of documents that arrived after a removal",
      [words](Edge& edge, const Output& output) {
        return ShowLostEdits(edge, words->limit, output);
      })
      ->add_option("--limit", words->limit, "list at most this many edits")
      ->capture_default_str()
      ->check(CLI::PositiveNumber);
  CLI::App* const dismiss =
      add("dismiss", "forget lost edits",
          [words](Edge& edge, const Output& output) {
            return DismissLostEdits(edge, words->bucket, words->key, words->all,
                                    output);
          });
  CLI::Option* const bucket =
      dismiss->add_option("BUCKET", words->bucket, "bucket name");
  dismiss->add_option("KEY", words->key, "key whose lost edits to forget");
  dismiss->add_flag("--all", words->all, "forget all")->excludes(bucket);
}

template <class Add>
void AddSubscribeCommands(const Add& add,
                          const std::shared_ptr<EdgeWords>& words) {
  const auto add_for_keys = [&](const char* name, const char* help,
                                auto change) {
    CLI::App* const command =
        add(name, help, [words, change](Edge& edge, const Output& output) {
          Unguard(words->bucket);
          Unguard(words->prefix);
          return ShowChanged((edge.*change)(words->bucket, words->prefix), edge,
                             output);
        });
    command->add_option("BUCKET", words->bucket, "bucket name")->required();
    command->add_option("PREFIX", words->prefix,
                        "key prefix (default: all keys)");
  };
  add_for_keys("subscribe",
               "mirror the keys of a bucket that start with a prefix",
               &Edge::Subscribe);
  add_for_keys("unsubscribe", "remove a subscription and its local copies",
               &Edge::Unsubscribe);
  add_for_keys("evict", "free local copies of writes that the cluster has",
               &Edge::Evict);
}

void AddWipeCommand(CLI::App& group, const std::shared_ptr<EdgeWords>& words,
                    const std::function<void(LocalJob)>& choose) {
  const auto job = [words](const Output& output) {
    Unguard(words->directory);
    const absl::Status wiped = Edge::Wipe(words->directory, words->force);
    if (!wiped.ok()) return Fail(output, OperationKind::kRead, wiped);
    output.NoteEffect();
    output.out << (output.json ? Dump({{"ok", true}}) : "ok") << "\n";
    return Exit::kOk;
  };
  CLI::App* const wipe =
      group.add_subcommand("wipe", "delete the edge's data and settings");
  wipe->add_option("DIR", words->directory, "edge directory")->required();
  wipe->add_flag("--force", words->force,
                 "even if it has pending writes or lost edits, or is damaged");
  wipe->callback([choose, job] { choose(job); });
}

}  // namespace

void AddEdgeCommands(CLI::App& app, const SharedOptions& shared,
                     const Streams& streams,
                     const std::function<void(LocalJob)>& choose) {
  const auto words = std::make_shared<EdgeWords>();
  CLI::App* const group = app.add_subcommand(
      "edge",
      "manage an edge: a local store that works offline and syncs later");
  group->fallthrough()->require_subcommand(1, 1)->footer(kEdgeFooter);
  const auto add = [&](const std::string& name, const char* help,
                       const std::function<Exit(Edge&, const Output&)>& run) {
    const auto job = [=, &app, &shared](bool names_link, const Output& output) {
      EdgeOptions& options = words->options;
      if (name != "open" && names_link) {
        output.error
            << "dovetail: an edge uses its saved --node and --identity "
               "settings; change them with `dovetail edge open`\n";
        return Exit::kUsage;
      }
      if (name == "open") {
        options.create = true;
        if (app.count("--node") > 0) options.nodes = shared.Nodes();
        if (app.count("--identity") > 0) options.identity = shared.identity;
      }
      return WithEdge(words->directory, options, output,
                      [&](Edge& edge) { return run(edge, output); });
    };
    CLI::App* const command = group->add_subcommand(name, help);
    command->add_option("DIR", words->directory, "edge directory")->required();
    return command->callback([choose, job, &app] {
      choose(std::bind_front(
          job, IsTyped(app, "--node") || IsTyped(app, "--identity")));
    });
  };
  CLI::App* const open =
      add("open", "create or reconfigure an edge; saves --node and --identity",
          ShowEdge);
  open->add_option("--name", words->options.name,
                   "without --identity: edge name in its future certificate");
  open->add_option(
      "--cluster", words->options.cluster,
      "without --identity: cluster name in its future certificate");
  open->add_flag("--new-cluster", words->options.accept_new_cluster,
                 "move the edge to the cluster that its next sync reaches");
  add("sync", "send pending writes, retry refused ones, and fetch changes",
      [&shared, &streams](Edge& edge, const Output& output) {
        const auto call = shared.Call();
        if (!call.ok()) {
          Fail(output, OperationKind::kRead, call.status());
          return Exit::kUsage;
        }
        return SyncEdge(edge, *call, shared.session,
                        streams.error_is_terminal ? &streams.error : nullptr,
                        output);
      });
  AddSubscribeCommands(add, words);
  add("status", "show pending writes and subscriptions", ShowEdge);
  AddRefusalCommands(add, words);
  AddLostEditCommands(add, words);
  AddWipeCommand(*group, words, choose);
}

absl::Status CheckEdgeOption(const CLI::App& app, const SharedOptions& shared) {
  if (!shared.edge) return absl::OkStatus();
  const std::set<std::string> of_data = {"get",      "delete", "keys", "expire",
                                         "persist",  "ttl",    "exec", "export",
                                         "document", "index"};
  const std::string command = app.get_subcommands().front()->get_name();
  if (!of_data.contains(command) && !crdt::TypeFromName(command)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--edge applies only to commands that read or write data, not to `",
        command, "`; see dovetail edge --help"));
  }
  if (shared.session.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--session cannot be combined with --edge (an edge always reads its own "
      "writes); use it with `edge sync`");
}

Exit RunOnEdge(const SharedOptions& shared, const Job& job,
               const Output& output) {
  return WithEdge(*shared.edge, {.create = false}, output, [&](Edge& edge) {
    Caller caller(edge);
    const Exit exit = job(caller, output);
    if (caller.least_held() != Held::kWhole) {
      output.error
          << "dovetail: note: "
          << (caller.least_held() == Held::kNotHeld
                  ? "the edge does not subscribe to all requested keys; for "
                    "unsubscribed keys it shows only its own writes, and can "
                    "remove only those"
                  : "the edge has not fetched all requested data yet; run "
                    "`dovetail edge sync`")
          << "\n";
    }
    return exit;
  });
}

}  // namespace dovetail::cli
