#include "src/cli/admin/cluster_line.h"

#include <CLI/CLI.hpp>
#include <utility>

#include "replica/cluster/ring.h"
#include "src/cli/admin/autopilot_commands.h"
#include "src/cli/admin/cluster_commands.h"
#include "src/cli/admin/health_command.h"
#include "src/cli/admin/space_commands.h"
#include "src/cli/admin/transfer_commands.h"
#include "src/cli/forms.h"
#include "src/cli/help.h"
#include "src/client/client.h"

namespace dovetail::cli {
namespace {

using replica::ChangeKind;
using replica::NamedChange;

class ClusterLine {
 public:
  ClusterLine(ClusterWords& words, std::vector<std::string>& names,
              std::function<void(Job)> choose,
              std::function<void(LocalJob)> choose_local)
      : words_(words),
        names_(names),
        choose_(std::move(choose)),
        choose_local_(std::move(choose_local)) {}

  void AddTo(CLI::App& app, std::string& bucket, std::string& key);

 private:
  CLI::App* Add(const char* name, const char* help) {
    CLI::App* command = group_->add_subcommand(name, help);
    command->fallthrough();
    return command;
  }
  CLI::App* Add(const char* name, const char* help, Job job) {
    CLI::App* command = Add(name, help);
    command->callback(
        [choose = choose_, job = std::move(job)] { choose(job); });
    return command;
  }
  CLI::App* Admin(const char* name, const char* help,
                  std::function<ClusterAdmin()> make) {
    return Add(name, help,
               [make = std::move(make)](Caller& caller, const Output& output) {
                 return RunClusterAdmin(caller.client(), make(), output);
               });
  }
  void AddViews(std::string& bucket, std::string& key);
  void AddChanges();
  void AddAutopilot();
  void AddRestores();
  void AddFeatures();
  void AddLocal();

  ClusterWords& words_;
  std::vector<std::string>& names_;
  const std::function<void(Job)> choose_;
  const std::function<void(LocalJob)> choose_local_;
  CLI::App* group_ = nullptr;
};

void ClusterLine::AddTo(CLI::App& app, std::string& bucket, std::string& key) {
  group_ = app.add_subcommand("cluster",
                              "manage cluster membership and data placement");
  group_->fallthrough();
  group_->require_subcommand(1, 1);
  group_->footer(kClusterFooter);
  AddViews(bucket, key);
  AddChanges();
  AddAutopilot();
  AddRestores();
  AddFeatures();
  Add("compact", "reclaim the disk space of removed data now",
      [&names = names_](Caller& caller, const Output& output) {
        return RunClusterCompact(caller.client(), names, output);
      })
      ->add_option("NODE", names_, "default: all nodes");
  AddLocal();
}

void ClusterLine::AddViews(std::string& bucket, std::string& key) {
  Add("status", "show all nodes, as the connected node sees them",
      OfClient(RunClusterStatus));
  Add("health", "say what is wrong and what helps; exits with 0 if healthy",
      [&node = words_.can_stop](Caller& caller, const Output& output) {
        return node ? RunCanStop(caller.client(), *node, output)
                    : RunHealth(caller.client(), output);
      })
      ->add_option("--can-stop", words_.can_stop,
                   "instead, say whether this node can be restarted now");
  Add("members", "list the nodes with their zones, regions and addresses",
      OfClient(RunClusterMembers));
  Add("ring", "list the owners of each partition", OfClient(RunClusterRing));
  Add("transfers",
      "show the partitions that are moving to new owners, with progress",
      OfClient(RunClusterTransfers));
  CLI::App* where =
      Add("where", "show the owners and fallback nodes of a key",
          [&bucket, &key](Caller& caller, const Output& output) {
            return RunClusterWhere(caller.client(), bucket, key, output);
          });
  where->add_option("BUCKET", bucket)->required();
  where->add_option("KEY", key)->required();
}

void ClusterLine::AddChanges() {
  // By value: this object is gone when a command runs.
  ClusterWords& words = words_;
  std::vector<std::string>& names = names_;
  Admin("join",
        "stage new members: the nodes named, or all live nodes that\n"
        "are not members",
        [&names] { return net::StageJoins{names}; })
      ->add_option("NAME", names);
  Admin("leave", "stage decommissioning a member; it hands off its data first",
        [&words] { return NamedChange{ChangeKind::kLeave, words.node, "", 0}; })
      ->add_option("NODE", words.node)
      ->required();
  CLI::App* replace =
      Admin("replace",
            "stage replacing member OLD with node NEW, which takes over\n"
            "exactly its partitions",
            [&words] {
              return NamedChange{ChangeKind::kReplace, words.node,
                                 words.replacement, 0};
            });
  replace->add_option("OLD", words.node)->required();
  replace->add_option("NEW", words.replacement)->required();
  CLI::App* weight = Admin(
      "weight", "stage a new weight: the share of the data that a member owns",
      [&words] {
        return NamedChange{ChangeKind::kWeight, words.node, "", words.weight};
      });
  weight->add_option("NODE", words.node)->required();
  weight
      ->add_option("WEIGHT", words.weight,
                   "100 is the default, 200 owns twice as much, 0 owns nothing")
      ->required()
      ->check(CLI::Range(0u, replica::kWeightMax));
  Admin(
      "remove",
      "like leave, for a member whose disk is lost: do not wait for\n"
      "its data",
      [&words] { return NamedChange{ChangeKind::kRemove, words.node, "", 0}; })
      ->add_option("NODE", words.node)
      ->required();
  Admin("plan",
        "show what the staged changes would do, and the data they would move",
        [] { return net::ShowPlan{}; });
  Admin("abort", "discard all staged changes",
        [] { return net::AbortStaged{}; });
  CLI::App* commit = Admin(
      "commit", "apply the staged changes; data then moves to its new owners",
      [&words] {
        return net::CommitPlan{words.epoch, words.force, words.without_vote};
      });
  commit->add_option(
      "--epoch", words.epoch,
      "commit only if the ring is still at this epoch (shown by plan)");
  commit->add_flag(
      "--force", words.force,
      "commit while the last change is still moving data; reads may\n"
      "miss data until it has arrived");
  commit->add_flag(
      "--without-vote", words.without_vote,
      "like --force, after most members were permanently lost; run it\n"
      "on one node only");
  Admin("pause", "pause hash-tree partition transfers cluster-wide",
        [] { return net::PauseTransfers{true}; });
  Admin("resume", "resume partition transfers",
        [] { return net::PauseTransfers{false}; });
}

void AddTime(CLI::App& command, const std::string& name,
             std::optional<absl::Duration>& time, const char* help) {
  const auto parse = [name, &time](const std::string& word) {
    const absl::StatusOr<int64_t> ms = ParseTtl(word);
    if (!ms.ok())
      throw CLI::ValidationError(name,
                                 "expected a time such as 30s, 10m, 2h or 1d");
    time = absl::Milliseconds(*ms);
  };
  command.add_option_function<std::string>(name, parse, help)
      ->required(!name.starts_with("--"));
}

void ClusterLine::AddAutopilot() {
  ClusterWords& words = words_;
  replica::SetAutopilot& change = words.autopilot;
  CLI::App* group =
      Add("autopilot", "show what the autopilot does next, or why it waits");
  group->require_subcommand(0, 1);
  CLI::App* on = group
                     ->add_subcommand(
                         "on",
                         "add new nodes and rebuild the replicas of dead ones\n"
                         "automatically; also enables votes")
                     ->fallthrough();
  AddTime(
      *on, "--steady", change.steady,
      "how long all nodes must be up before a join or a drain\n(initially 1m)");
  AddTime(*on, "--dead-after", change.dead_after,
          "how long a node must be down before its replicas are\n"
          "rebuilt (initially 30m)");
  on->add_option("--disk-max", change.disk_max_percent,
                 "percentage up to which a disk may be filled (initially 80)")
      ->check(CLI::Range(1u, 100u));
  CLI::App* off =
      group->add_subcommand("off", "stop automatic changes; votes stay enabled")
          ->fallthrough();
  CLI::App* hold =
      group
          ->add_subcommand("hold",
                           "start no changes for some time, as for maintenance")
          ->fallthrough();
  AddTime(*hold, "TIME", change.hold, "such as 2h");
  group->callback([choose = choose_, group, off, &change] {
    change.on = !off->parsed();
    const auto given =
        group->get_subcommands().empty() ? std::nullopt : std::optional(change);
    choose([given](Caller& caller, const Output& output) {
      return RunAutopilot(caller.client(), given, output);
    });
  });

  CLI::App* drain = Add(
      "drain", "have the autopilot move all data off a node; `join` cancels it",
      [&words](Caller& caller, const Output& output) {
        return RunDrain(caller.client(), words.node, words.wait, output);
      });
  drain->add_option("NODE", words.node)->required();
  drain->add_flag("--wait", words.wait,
                  "return when the node can be shut down");

  CLI::App* replicas =
      Admin("replicas", "stage another replication factor", [&words] {
        return NamedChange{ChangeKind::kReplicas, words.node, "", words.weight};
      });
  replicas->add_option("N", words.weight, "replicas in each region")
      ->required()
      ->check(CLI::Range(1u, replica::kReplicasMax));
  replicas->add_option("--region", words.node, "change only this region");
  Admin("enable-votes",
        "wait until the members have voted on their first ring, which\n"
        "they do by themselves",
        [] { return net::EnableVotes{}; });
}

void ClusterLine::AddRestores() {
  ClusterWords& words = words_;
  Admin("abandon-restore",
        "give up an interrupted restore, so that expired objects are\n"
        "deleted again, also those that the rest of the backup extends",
        [&words] { return net::MarkRestore{words.node, false}; })
      ->add_option("CLUSTER", words.node, "the name of the backup's cluster")
      ->required();
}

void ClusterLine::AddFeatures() {
  Admin("enable-redis",
        "enable Redis support, as any node with redis_listen does by\n"
        "itself, or say what prevents it; cannot be undone",
        [] { return net::EnableRedis{}; });
  Add("upgrade", "follow a rolling upgrade")
      ->require_subcommand(1)
      ->add_subcommand(
          "finish",
          "wait until the cluster has enabled the features of this release,\n"
          "which it does by itself once all nodes run it")
      ->fallthrough()
      ->callback([choose = choose_] {
        choose([](Caller& caller, const Output& output) {
          return RunClusterAdmin(caller.client(), net::FinishUpgrade{}, output);
        });
      });
}

void ClusterLine::AddLocal() {
  LocalCluster& local = words_.local;
  CLI::App* start =
      Add("start-local", "start a local cluster for development and testing");
  start->add_option("N", local.nodes, "number of nodes")
      ->capture_default_str()
      ->check(CLI::Range(1u, kLocalNodesMax));
  start
      ->add_option("--replicas", local.replicas,
                   "replication factor (default: 3, or N if smaller)")
      ->check(CLI::Range(1u, kLocalNodesMax));
  start
      ->add_option("--zones", local.zones,
                   "number of zones to spread the nodes over")
      ->check(CLI::Range(1u, kLocalNodesMax));
  start
      ->add_option("--base-port", local.base_port,
                   "client port of the first node; the others use consecutive\n"
                   "ports. Peer ports are 500 higher, console ports 250,\n"
                   "HTTP ports 350")
      ->capture_default_str();
  start
      ->add_option("--redis-port", local.redis_port,
                   "port of the first node for clients of Redis, such as 6379")
      ->check(CLI::Range(1u, 65'535 - kLocalNodesMax));
  start
      ->add_option("--web-port", local.web_port,
                   "port of the first node for browsers and other end "
                   "users,\nsuch as 7301")
      ->check(CLI::Range(1u, 65'535 - kLocalNodesMax));
  start->add_flag("--autopilot", local.autopilot,
                  "turn the autopilot on in a new cluster, as the Debian\n"
                  "package does");
  start->callback([choose = choose_local_, &local] {
    choose(
        [&local](const Output& output) { return StartLocal(local, output); });
  });
  CLI::App* stop = Add("stop-local", "stop the nodes started by start-local");
  stop->callback([choose = choose_local_, &local] {
    choose([&local](const Output& output) {
      return StopLocal(local.directory, output);
    });
  });
  for (CLI::App* command : {start, stop}) {
    command
        ->add_option("--dir", local.directory,
                     "directory for the data, logs and pid files of the nodes")
        ->capture_default_str();
  }
}

}  // namespace

void AddClusterCommands(CLI::App& app, ClusterWords& words, std::string& bucket,
                        std::string& key, std::vector<std::string>& names,
                        std::function<void(Job)> choose,
                        std::function<void(LocalJob)> choose_local) {
  ClusterLine(words, names, std::move(choose), std::move(choose_local))
      .AddTo(app, bucket, key);
}

}  // namespace dovetail::cli
