#include "src/cli/admin/local_cluster.h"

#include <fcntl.h>
#include <spawn.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "crdt/check.h"
#include "net/io/event_loop.h"
#include "net/io/socket.h"
#include "src/ca/authority.h"
#include "src/ca/token_issuer.h"
#include "src/cli/admin/daemon.h"
#include "src/cli/forms.h"
#include "src/client/client.h"
#include "src/console/members.h"
#include "src/files/files.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;

// From the ports for clients to those between nodes.
constexpr uint16_t kPeerPortOffset = 500;
constexpr uint16_t kConsolePortOffset = 250;
constexpr uint16_t kHttpPortOffset = 350;
constexpr char kLocalName[] = "local";
constexpr char kAdminName[] = "admin";
constexpr std::chrono::milliseconds kLook{50};
// A node that takes longer to start, or to stop, is not waited for.
constexpr std::chrono::seconds kStartMax{30};
constexpr std::chrono::seconds kStopMax{30};

std::string NameOf(uint32_t i) { return absl::StrCat("n", i + 1); }
std::string ClientAddress(const LocalCluster& cluster, uint32_t i) {
  return absl::StrCat("127.0.0.1:", cluster.base_port + i);
}
std::string PeerAddress(const LocalCluster& cluster, uint32_t i) {
  return absl::StrCat("127.0.0.1:", cluster.base_port + kPeerPortOffset + i);
}

bool HasData(const LocalCluster& cluster, uint32_t i) {
  std::error_code error;
  return fs::exists(fs::path(cluster.directory) / NameOf(i), error);
}

std::string QuoteForShell(const std::string& word) {
  const bool is_plain = std::ranges::all_of(word, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '.' || c == '-' ||
           c == '_';
  });
  return is_plain ? word
                  : absl::StrCat(
                        "'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

// Of one node: the ports that no option chooses.
struct SidePorts {
  std::string console;
  std::string http;
};

// A port that is taken or out of range is replaced by any free one.
absl::StatusOr<std::vector<SidePorts>> FindSidePorts(
    const LocalCluster& cluster) {
  net::EventLoop loop;
  const auto listen = [&loop](uint32_t port) {
    return net::Listener::Open(loop, {"127.0.0.1", static_cast<uint16_t>(port)},
                               [](net::Socket) {});
  };
  std::vector<std::unique_ptr<net::Listener>> reserved;
  const auto find = [&](uint32_t port) -> absl::StatusOr<std::string> {
    const auto is_from = [&](uint32_t first) {
      return port >= first && port < first + cluster.nodes;
    };
    const bool is_chosen =
        is_from(cluster.redis_port) || is_from(cluster.web_port);
    auto listener = listen(port > 65'535 || is_chosen ? 0 : port);
    if (!listener.ok()) listener = listen(0);
    if (!listener.ok()) return listener.status();
    return ToString(reserved.emplace_back(*std::move(listener))->endpoint());
  };
  std::vector<SidePorts> all(cluster.nodes);
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    const uint32_t port = cluster.base_port + i;
    DOVETAIL_ASSIGN_OR_RETURN(all[i].console, find(port + kConsolePortOffset));
    DOVETAIL_ASSIGN_OR_RETURN(all[i].http, find(port + kHttpPortOffset));
  }
  return all;
}

// How the command line of a node begins.
std::vector<std::string> IdentityOf(const std::string& name) {
  return {"--cluster", kLocalName, "--node", name};
}

// One that has ended keeps its number, in state Z, until its parent asks how:
// in a container there may be nobody who does, and of the nodes that this
// process has started it is the parent itself.
bool Runs(pid_t pid) {
  if (::kill(pid, 0) != 0) return false;
  // "17 (dovetaild) S 1 …"
  std::ifstream file(absl::StrCat("/proc/", pid, "/stat"));
  std::string line;
  if (!std::getline(file, line)) return false;
  const size_t name_end = line.rfind(") ");
  if (name_end == std::string::npos) return false;
  const char state = line[name_end + 2];
  return state != 'Z' && state != 'X';
}

// Whether process `pid` is the node `name` of a cluster like these. After a
// restart of the machine, or of a container, its number may be that of another
// program, which may be a node, too.
bool IsLocalNode(pid_t pid, const std::string& name) {
  std::ifstream file(absl::StrCat("/proc/", pid, "/cmdline"));
  std::vector<std::string> words;
  for (std::string word; std::getline(file, word, '\0');) {
    words.push_back(std::move(word));
  }
  const std::vector<std::string> identity = IdentityOf(name);
  return std::search(words.begin(), words.end(), identity.begin(),
                     identity.end()) != words.end();
}

using Pids = std::map<std::string, pid_t>;  // by node name

Pids Running(const std::string& directory) {
  Pids running;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(directory, error)) {
    if (entry.path().extension() != ".pid") continue;
    const std::string name = entry.path().stem().string();
    std::ifstream file(entry.path());
    pid_t pid = 0;
    if (file >> pid && pid > 0 && Runs(pid) && IsLocalNode(pid, name)) {
      running[name] = pid;
    } else {
      fs::remove(entry.path(), error);  // it ended by itself
    }
  }
  return running;
}

std::string AuthorityOf(const LocalCluster& cluster) {
  return absl::StrCat(cluster.directory, "/ca");
}
std::string IdentityFile(const LocalCluster& cluster, const std::string& who) {
  return absl::StrCat(AuthorityOf(cluster), "/", who, ".pem");
}

auto ConnectAsAdmin(const LocalCluster& cluster, uint32_t i) {
  return Client::Connect({ClientAddress(cluster, i)},
                         {.identity = IdentityFile(cluster, kAdminName)});
}

// An identity for each node, and one for whoever administers them.
absl::Status IssueIdentities(const LocalCluster& cluster) {
  const std::string folder = AuthorityOf(cluster);
  std::error_code error;
  DOVETAIL_ASSIGN_OR_RETURN(const ca::Authority authority,
                            fs::exists(folder, error)
                                ? ca::Authority::Open(folder)
                                : ca::Authority::Create(folder, kLocalName));
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    DOVETAIL_RETURN_IF_ERROR(
        authority.Issue(net::Role::kNode, NameOf(i)).status());
  }
  if (cluster.web_port > 0)
    DOVETAIL_RETURN_IF_ERROR(ca::PublishTokenKey(folder).status());
  return authority.Issue(net::Role::kAdmin, kAdminName).status();
}

std::vector<std::string> ArgumentsOf(const LocalCluster& cluster, uint32_t i,
                                     const std::string& daemon) {
  std::vector<std::string> arguments = IdentityOf(NameOf(i));
  arguments.insert(arguments.begin(), daemon);
  arguments.insert(arguments.end(),
                   {"--listen", ClientAddress(cluster, i), "--data-dir",
                    absl::StrCat(cluster.directory, "/", NameOf(i)),
                    "--identity", IdentityFile(cluster, NameOf(i)),
                    // Programs that have none go on working here.
                    "--plain", "loopback",
                    // All nodes move together, as when the host is renamed.
                    "--take-over"});
  for (uint32_t j = 0; j < cluster.nodes; ++j) {
    std::string member = absl::StrCat(NameOf(j), "=", PeerAddress(cluster, j));
    if (cluster.zones > 0) {
      absl::StrAppend(&member, ",zone=z", j % cluster.zones + 1);
    }
    arguments.push_back("--member");
    arguments.push_back(std::move(member));
  }
  if (cluster.redis_port > 0) {
    arguments.push_back("--redis-listen");
    arguments.push_back(absl::StrCat("127.0.0.1:", cluster.redis_port + i));
  }
  if (cluster.web_port > 0) {
    arguments.insert(
        arguments.end(),
        {"--web-listen", absl::StrCat("127.0.0.1:", cluster.web_port + i),
         "--jwt-issuer", ca::kTokenIssuer, "--jwt-audience", ca::kTokenAudience,
         "--jwks", AuthorityOf(cluster) + "/jwks.json"});
  }
  if (cluster.replicas > 0) {
    arguments.push_back("--replicas");
    arguments.push_back(absl::StrCat(cluster.replicas));
  }
  if (cluster.autopilot) {
    arguments.push_back("--autopilot");
    arguments.push_back("true");
  }
  return arguments;
}

// In a session of its own, so that it outlives this terminal; its log appended
// to `log`.
absl::StatusOr<pid_t> Spawn(const std::vector<std::string>& arguments,
                            const std::string& log) {
  std::vector<char*> argv;
  for (const std::string& word : arguments) {
    argv.push_back(const_cast<char*>(word.c_str()));
  }
  argv.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, 1, log.c_str(),
                                   O_WRONLY | O_CREAT | O_APPEND, 0644);
  posix_spawn_file_actions_adddup2(&files, 1, 2);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  pid_t pid = 0;
  const int error =
      ::posix_spawn(&pid, arguments[0].c_str(), &files, &attributes,
                    argv.data(), DaemonEnvironment().data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot start ", arguments[0], ": ", std::strerror(error)));
  }
  return pid;
}

std::string LastLine(const std::string& log) {
  std::ifstream file(log);
  std::string line, last;
  while (std::getline(file, line)) last = line;
  return last;
}

absl::Status WaitUntilAnswers(const LocalCluster& cluster, uint32_t i,
                              pid_t pid, int64_t members_up) {
  const std::string log =
      absl::StrCat(cluster.directory, "/", NameOf(i), ".log");
  const auto end = std::chrono::steady_clock::now() + kStartMax;
  while (true) {
    const auto client = ConnectAsAdmin(cluster, i);
    if (client.ok()) {
      const auto status = (*client)->Status();
      // A new cluster takes documents once its initial members have met.
      if (status.ok() && status->name == NameOf(i) &&
          std::ranges::count(status->members, true, &net::MemberStatus::up) >=
              members_up) {
        return absl::OkStatus();
      }
    }
    if (!Runs(pid) || std::chrono::steady_clock::now() > end) {
      return absl::UnavailableError(absl::StrCat(
          NameOf(i), Runs(pid) ? " is not responding" : " has exited",
          "; its log ", log, " ends with: ", LastLine(log)));
    }
    std::this_thread::sleep_for(kLook);
  }
}

// A new cluster first votes on its ring and enables Redis support, and health
// reports lag by a second or two. If something is really wrong, `cluster
// health` says so.
void AwaitSettled(const LocalCluster& cluster) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  const auto client = ConnectAsAdmin(cluster, 0);
  while (client.ok() && std::chrono::steady_clock::now() < end) {
    const auto survey = console::FetchSurvey(**client);
    if (!survey.ok()) return;
    const auto is_ready = [&](const net::ClusterMember& it) {
      return survey->config.ring->voted() && it.health && it.load &&
             it.load->epoch == survey->ring->epoch() &&
             survey->copies.IsComplete(it.id, *survey->ring);
    };
    if ((cluster.redis_port == 0 || survey->view.redis) &&
        (cluster.nodes == 1 ||
         std::ranges::all_of(survey->view.members, is_ready)))
      return;
    std::this_thread::sleep_for(kLook);
  }
}

// A node of another cluster, such as the service of this machine, would answer
// in the place of one that cannot listen.
absl::Status CheckAddresses(const LocalCluster& cluster) {
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    const auto client =
        Client::Connect({ClientAddress(cluster, i)}, {.identity = ""});
    if (!client.ok()) continue;
    const auto status = (*client)->Status();
    return absl::FailedPreconditionError(absl::StrCat(
        ClientAddress(cluster, i), " is in use by ",
        status.ok() ? absl::StrCat("node ", status->name) : "another node",
        ": choose other ports, e.g. --base-port ", cluster.base_port + 10));
  }
  return absl::OkStatus();
}

// Whether some nodes have exited, and the others run at the expected ports.
bool IsPartlyRunning(const LocalCluster& cluster, const Pids& running) {
  uint32_t exited = 0;
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    const bool runs = running.contains(NameOf(i));
    if (runs ? !ConnectAsAdmin(cluster, i).ok() : !HasData(cluster, i))
      return false;
    exited += runs ? 0 : 1;
  }
  return exited > 0 && exited + running.size() == cluster.nodes;
}

absl::Status CheckLocal(const LocalCluster& cluster, const Pids& running) {
  if (cluster.base_port < 1 ||
      cluster.base_port + kPeerPortOffset + cluster.nodes > 65'535) {
    return absl::InvalidArgumentError(
        absl::StrCat("--base-port ", cluster.base_port,
                     ": out of range; peer ports start ", kPeerPortOffset,
                     " above it, and all ports must be between 1 and 65535"));
  }
  if (running.empty()) return CheckAddresses(cluster);
  if (IsPartlyRunning(cluster, running)) return absl::OkStatus();
  std::vector<std::string> names;
  for (const auto& [name, pid] : running) names.push_back(name);
  return absl::FailedPreconditionError(
      absl::StrCat("a cluster is already running in ", cluster.directory, " (",
                   absl::StrJoin(names, ", "),
                   "): stop it with `dovetail "
                   "cluster stop-local --dir ",
                   QuoteForShell(cluster.directory), "`"));
}

// Adds to `pids`, and waits for each alone, so that the error names the node
// that failed.
absl::Status LaunchNodes(const LocalCluster& cluster, const std::string& daemon,
                         const std::vector<uint32_t>& nodes,
                         const std::vector<SidePorts>& ports, Pids& pids) {
  for (const uint32_t i : nodes) {
    const std::string base = absl::StrCat(cluster.directory, "/", NameOf(i));
    std::vector<std::string> arguments = ArgumentsOf(cluster, i, daemon);
    arguments.insert(arguments.end(),
                     {"--http-listen", ports[i].http, "--metrics-listen",
                      ports[i].console, "--console-data", "true"});
    DOVETAIL_ASSIGN_OR_RETURN(const pid_t pid, Spawn(arguments, base + ".log"));
    pids[NameOf(i)] = pid;
    std::ofstream(base + ".pid") << pid << "\n";
  }
  for (const uint32_t i : nodes)
    DOVETAIL_RETURN_IF_ERROR(
        WaitUntilAnswers(cluster, i, pids.at(NameOf(i)), 0));
  return absl::OkStatus();
}

absl::Status Launch(const LocalCluster& cluster,
                    const std::vector<SidePorts>& ports, Pids pids) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string daemon, FindDaemon());
  std::error_code error;
  fs::create_directories(cluster.directory, error);
  if (error) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot create ", cluster.directory, ": ", error.message()));
  }
  if (pids.empty()) DOVETAIL_RETURN_IF_ERROR(IssueIdentities(cluster));
  std::vector<uint32_t> existing, added;
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    if (!pids.contains(NameOf(i)))
      (HasData(cluster, i) ? existing : added).push_back(i);
  }
  // If these reject the options, new nodes must not create a second cluster.
  if (const absl::Status restarted =
          LaunchNodes(cluster, daemon, existing, ports, pids);
      !restarted.ok()) {
    return {
        restarted.code(),
        absl::StrCat(
            restarted.message(),
            ". To create a cluster with other options, choose a new --dir")};
  }
  DOVETAIL_RETURN_IF_ERROR(LaunchNodes(cluster, daemon, added, ports, pids));
  for (uint32_t i = 0; i < cluster.nodes; ++i)
    DOVETAIL_RETURN_IF_ERROR(
        WaitUntilAnswers(cluster, i, pids.at(NameOf(i)), cluster.nodes));
  AwaitSettled(cluster);
  return absl::OkStatus();
}

// An existing cluster may differ from what the options describe.
void WarnOfDifferences(const LocalCluster& cluster, std::ostream& error) {
  const auto client = ConnectAsAdmin(cluster, 0);
  const auto view = client.ok() ? (*client)->Cluster() : client.status();
  if (!view.ok()) {
    error << "dovetail: warning: " << view.status().message() << "\n";
    return;
  }
  const auto members =
      std::ranges::count(view->members, true, &net::ClusterMember::in_ring);
  if (members > cluster.nodes)
    error << "dovetail: warning: the cluster has " << members
          << " members, but this command starts only " << cluster.nodes << "\n";
  if (cluster.autopilot && view->autopilot.state == "off")
    error << "dovetail: warning: --autopilot applies to new clusters; run "
             "`dovetail cluster autopilot on`\n";
}

}  // namespace

Exit StartLocal(const LocalCluster& cluster, const Output& output) {
  const Pids running = Running(cluster.directory);
  const bool existed = HasData(cluster, 0);
  absl::Status started = files::CheckNotUrl(cluster.directory);
  started.Update(CheckLocal(cluster, running));
  const auto ports = FindSidePorts(cluster);
  started.Update(ports.status());
  if (started.ok()) {
    started = Launch(cluster, *ports, running);
    if (!started.ok() && running.empty() &&
        !Running(cluster.directory).empty()) {
      const Output quiet{output.error, output.error, false};
      StopLocal(cluster.directory, quiet);
    }
  }
  if (!started.ok()) return Fail(output, OperationKind::kRead, started);
  output.NoteEffect();
  if (existed) WarnOfDifferences(cluster, output.error);
  std::vector<std::string> addresses;
  for (uint32_t i = 0; i < cluster.nodes; ++i) {
    addresses.push_back(ClientAddress(cluster, i));
  }
  const std::string nodes = absl::StrJoin(addresses, ",");
  const std::string identity =
      fs::absolute(IdentityFile(cluster, kAdminName)).string();
  uint32_t first_started = 0;
  while (running.contains(NameOf(first_started))) ++first_started;
  const std::string console =
      absl::StrCat("http://", ports->at(first_started).console, "/");
  const std::string http = "http://" + ports->at(first_started).http;
  if (output.json) {
    output.out << Json{{"directory", cluster.directory},
                       {"nodes", addresses},
                       {"identity", identity},
                       {"console", console},
                       {"http", http}}
                      .dump()
               << "\n";
    return Exit::kOk;
  }
  output.out << cluster.nodes
             << (cluster.nodes == 1 ? " node is" : " nodes are")
             << " running; data and logs are in " << cluster.directory << "\n"
             << "  export DOVETAIL_NODES=" << nodes << "\n"
             << "  export DOVETAIL_IDENTITY=" << QuoteForShell(identity) << "\n"
             << "  dovetail cluster status\n"
             << "  dovetail set add shop cart:1 milk\n"
             << "  dovetail cluster stop-local --dir "
             << QuoteForShell(cluster.directory) << "\nthe console is at "
             << console << "\nthe HTTP API is at " << http << ", as in\n  curl "
             << http << "/v1/buckets/shop/keys\n";
  if (cluster.web_port > 0) {
    output.out << "end users connect to ws://127.0.0.1:" << cluster.web_port
               << ", with a token from\n  dovetail ca token NAME --dir "
               << QuoteForShell(AuthorityOf(cluster)) << "\n";
  }
  return Exit::kOk;
}

Exit StopLocal(const std::string& directory, const Output& output) {
  const auto running = Running(directory);
  for (const auto& [name, pid] : running) ::kill(pid, SIGTERM);
  const auto end = std::chrono::steady_clock::now() + kStopMax;
  std::vector<std::string> stopped, left;
  for (const auto& [name, pid] : running) {
    while (Runs(pid) && std::chrono::steady_clock::now() < end) {
      std::this_thread::sleep_for(kLook);
    }
    (Runs(pid) ? left : stopped).push_back(name);
  }
  if (!left.empty()) {
    return Fail(output, OperationKind::kRead,
                absl::UnavailableError(
                    absl::StrCat("timed out waiting for nodes to stop: ",
                                 absl::StrJoin(left, ", "))));
  }
  Running(directory);  // takes their pid files away
  if (!stopped.empty()) output.NoteEffect();
  if (output.json) {
    output.out << Json{{"stopped", stopped}}.dump() << "\n";
  } else if (stopped.empty()) {
    output.out << "no node is running in " << directory << "\n";
  } else {
    output.out << "stopped " << absl::StrJoin(stopped, ", ") << "\n";
  }
  return Exit::kOk;
}

}  // namespace dovetail::cli
