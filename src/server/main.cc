// dovetaild: one node of a Dovetail cluster, as a process.
//
// Exit status: 0 a clean stop (SIGTERM, SIGINT) · 1 it could not start or go on
// (disk, addresses) · 2 the configuration is wrong. Logs go to standard error,
// and nothing but --help and --version to standard output.
#include <openssl/crypto.h>
#include <spdlog/spdlog.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "net/admin/leave_homes.h"
#include "net/io/event_loop.h"
#include "net/io/steady_now.h"
#include "net/node.h"
#include "replica/shard/shard.h"
#include "replica/store/rocks_storage.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/state/passwords.h"
#include "src/server/data/address_pin.h"
#include "src/server/data/copied_volume.h"
#include "src/server/data/database.h"
#include "src/server/data/database_origin.h"
#include "src/server/data/node_file.h"
#include "src/server/data/removal_watch.h"
#include "src/server/data/stop_marker.h"
#include "src/server/data/volume_record.h"
#include "src/server/joining/adoption.h"
#include "src/server/joining/advertise.h"
#include "src/server/joining/seed_finder.h"
#include "src/server/joining/start.h"
#include "src/server/services/backups.h"
#include "src/server/services/node_console.h"
#include "src/server/services/redis_service.h"
#include "src/server/services/storage_service.h"
#include "src/server/services/web_service.h"
#include "src/server/settings/command_line.h"
#include "src/server/settings/config.h"
#include "src/server/settings/settings.h"
#include "src/server/system/cores.h"
#include "src/server/system/identity_reloader.h"
#include "src/server/system/log_output.h"
#include "src/server/system/memory.h"
#include "src/server/system/notify.h"
#include "src/server/system/ports.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

constexpr char kVersion[] = DOVETAIL_VERSION;
constexpr int kExitOk = 0;
constexpr int kExitFailed = 1;
constexpr int kExitConfig = 2;
// Of a clean stop, for answering the calls in flight: longer than requests take
// by default, and shorter than the patience of whoever sends SIGTERM.
constexpr absl::Duration kDrainMax = absl::Seconds(5);
// What it takes to reach peers that are up, or to find that they are not.
constexpr absl::Duration kNewbornPatience = absl::Seconds(5);
constexpr absl::Duration kWatchFilesEvery = absl::Milliseconds(100);

void Log(absl::string_view line) { LogLine(spdlog::level::info, line); }

int Fail(int code, absl::string_view line) {
  LogExitReason(line);
  return code;
}

// Logs `line`, and tells whatever started this process as a service.
void Announce(ServiceState state, const std::string& line) {
  const char* socket = std::getenv("NOTIFY_SOCKET");
  spdlog::info("{}", line);
  const absl::Status told =
      ServiceManager(socket == nullptr ? "" : socket).Tell(state, line);
  if (!told.ok()) spdlog::warn("{}", std::string(told.message()));
}

absl::StatusOr<Config> LoadConfig(Config config, Known& known,
                                  std::shared_ptr<net::Trust>& trust) {
  if (!config.identity.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(trust, net::Trust::Open(config.identity));
    trust->SetPlain(config.plain);
    DOVETAIL_RETURN_IF_ERROR(BecomeIdentity(config, trust->context()->name()));
  }
  if (!config.data_dir.empty()) {
    DOVETAIL_RETURN_IF_ERROR(PrepareCopiedVolume(config));
    DOVETAIL_ASSIGN_OR_RETURN(known, ReadKnown(config.data_dir));
    DOVETAIL_RETURN_IF_ERROR(FillInRestore(config, known));
    DOVETAIL_RETURN_IF_ERROR(FillIn(config, known));
  }
  if (config.node.empty()) config.node = HostName();
  DOVETAIL_RETURN_IF_ERROR(Check(config));
  return config;
}

absl::StatusOr<crdt::ActorId> NewActor(replica::RocksStorage& storage) {
  uint64_t bits = 0;
  if (::getrandom(&bits, sizeof(bits), 0) != sizeof(bits)) {
    return absl::UnavailableError("cannot get random numbers from the system");
  }
  const crdt::ActorId actor = crdt::MakeActorId(crdt::ActorKind::kNode, bits);
  DOVETAIL_RETURN_IF_ERROR(RecordActor(storage, actor, StateOf(storage)));
  return actor;
}

Advertised Advertise(const Config& config, const ClusterState& state) {
  const std::vector<std::string> own = AddressesOfMachine();
  Advertised chosen = ChooseAdvertised(config, state.self, own);
  if (!chosen.guessed_host.empty()) {
    spdlog::log(own.size() == 1 ? spdlog::level::info : spdlog::level::warn,
                "advertising {} instead of the wildcard address; if others "
                "cannot reach that, set `advertise`",
                chosen.guessed_host);
  }
  return chosen;
}

absl::StatusOr<net::Node::Config> NodeConfig(const Config& config,
                                             const ClusterState& state,
                                             const Advertised& advertised,
                                             crdt::ActorId actor,
                                             const DescriptorShares& shares) {
  net::Node::Config out;
  ApplySettings(config, out);
  out.rpc.connections_max = shares.client_connections;
  out.rpc.users.connections_max = shares.user_connections;
  out.rpc.local_group = out.links.local_group = config.local_group;
  out.shard.commands = &redis::Commands();
  out.config = state.config;
  out.peers = state.peers;
  out.incarnation = state.incarnation;
  out.client_address = ToString(advertised.client);
  out.peer_address = ToString(advertised.peer);
  if (advertised.redis_cluster)
    out.redis_address = ToString(*advertised.redis_cluster);
  out.has_redis_port = config.redis_endpoint.has_value();
  out.metrics.request_bytes_max = console::kRequestBytesMax;
  out.version = kVersion;
  out.actor = actor;
  DOVETAIL_ASSIGN_OR_RETURN(out.voting.stored, LoadVoteState(config.data_dir));
  out.voting.save_vote = std::bind_front(SaveVoteState, config.data_dir);
  // Of more, the hand-over is a small part.
  out.host.quick_inputs_max = 8;
  out.shard.accept_loss = config.accept_loss;
  out.shard.newborn_patience = kNewbornPatience;
  if (!config.restore.empty()) {
    out.hand_over = true;
    out.voting.weight = 0;
    // All of it is for others, and none of it is given up early.
    out.shard.hint_bytes_max = std::numeric_limits<size_t>::max();
    out.shard.hint_age_max = absl::InfiniteDuration();
  }
  return out;
}

// After its loop. Returns the status to exit with.
int Stop(const Config& config, net::Node& node) {
  const absl::Status stopped = node.Stop();
  if (!stopped.ok()) return Fail(kExitFailed, stopped.message());
  if (const absl::Status marked = WriteStopMarker(config); !marked.ok()) {
    spdlog::warn("{}; the node will start as after a crash",
                 std::string(marked.message()));
  }
  const std::string backup = node.unfinished_backup();
  if (!backup.empty()) {
    // All else is done, and nobody can say how long it would take.
    spdlog::warn("stopped; the backup {} is incomplete: remove its directory",
                 backup);
    ::_exit(kExitOk);
  }
  spdlog::info("stopped");
  return kExitOk;
}

std::string ReadyLine(const Config& config, const ClusterState& state,
                      const net::Node& node, crdt::ActorId actor) {
  return absl::StrFormat(
      "ready: node %s of cluster %s, ring of epoch %d with %d members, "
      "clients %s, peers %s, %d partitions in %d shards, actor %016x",
      config.node, config.cluster, state.config.epoch(),
      state.config.ring->ring().members.size(),
      ToString(node.client_endpoint()), ToString(node.peer_endpoint()),
      config.partitions, config.shards, crdt::ActorBits(actor));
}

// Who this node is, if it has an identity, and where that is read again.
struct Credentials {
  std::shared_ptr<net::Trust> trust;
  IdentityWatch::ReadPlain read_plain;
};

// The references must outlive the node.
net::Node::Hooks HooksOf(const Config& config, ClusterState& state,
                         replica::RocksStorage& storage) {
  net::Node::Hooks hooks;
  hooks.log = Log;
  hooks.fatal = [](const absl::Status& why) {
    spdlog::critical("exiting, because the log cannot be written to disk: {}",
                     std::string(why.message()));
    ::_exit(kExitFailed);
  };
  hooks.duplicate = [&config](absl::string_view why) {
    ::_exit(Fail(kExitConfig, MarkAsDuplicate(config, why)));
  };
  const auto service = std::make_shared<StorageService>(config, storage);
  hooks.last_backup_ms = [service] { return service->last_backup_ms(); };
  hooks.backup = std::bind_front(&StorageService::Backup, service);
  hooks.maintain = std::bind_front(&StorageService::Maintain, service);
  hooks.housekeeping = [service] { service->Housekeeping(); };
  hooks.memory_used = MemoryInUse;
  hooks.disk_space = [&config, &storage] {
    std::error_code error;
    auto space = std::filesystem::space(
        absl::StrCat(config.data_dir, "/", kDatabaseDirectory), error);
    space.capacity -= space.free - space.available;  // as df counts it
    space.available -= std::min<uintmax_t>(space.available,
                                           storage.compaction_headroom_bytes());
    return error ? std::filesystem::space_info{} : space;
  };
  hooks.storage = [&storage] { return StorageNumbers(storage); };
  hooks.save = [&](const replica::ClusterConfig& cluster,
                   const std::vector<replica::MemberRecord>& peers) {
    const bool had_origin = state.config.origin.has_value();
    state.config = cluster;
    // Whom gossip has not heard of yet is not forgotten.
    for (const replica::MemberRecord& peer : peers) {
      std::erase_if(state.peers,
                    [&](const auto& known) { return known.id == peer.id; });
      state.peers.push_back(peer);
    }
    DOVETAIL_RETURN_IF_ERROR(SaveClusterState(config.data_dir, state));
    return had_origin || !config.restore.empty()
               ? absl::OkStatus()
               : BindOrigin(storage, state.config);
  };
  hooks.save_announcements = [&](const replica::Announcements& announced) {
    return SaveAnnouncements(config.data_dir, state.incarnation, announced);
  };
  return hooks;
}

std::vector<net::ProcessCounter> CountersOf(const RedisService& service,
                                            LogOutput& log) {
  std::vector<net::ProcessCounter> counters = {
      {"dovetail_log_lines_dropped_total",
       "Log lines dropped because standard error was not writable.",
       log.dropped_lines()}};
  if (service.door == nullptr) return counters;
  service.door->warnings().ForEachCount([&](const char* kind, uint64_t count) {
    counters.push_back(
        {"dovetail_redis_warnings_total",
         "Redis commands that were rejected or not atomic, unlike in Redis.",
         count, kind});
  });
  return counters;
}

// The references must outlive the loop's run.
void WatchFiles(net::EventLoop& loop, const Config& config,
                RemovalWatch& database) {
  spdlog::default_logger()->flush();
  if (database.WasRemoved()) {
    spdlog::critical(
        "exiting, because the database in {} was deleted, moved or replaced "
        "while the node was running; put it back, or recover as from a lost "
        "disk (docs/operating.md)",
        config.data_dir);
    ::_exit(kExitFailed);
  }
  loop.After(kWatchFilesEvery, [&] { WatchFiles(loop, config, database); });
}

// Ends the loop once the clients at all ports have their answers, and those of
// other nodes are served elsewhere.
void Drain(net::EventLoop& loop, net::Node& node, const RedisService& service,
           const HttpPorts& ports) {
  redis::Door* const door = service.door.get();
  const auto ended = [&loop, left = std::make_shared<int>(door ? 4 : 3)] {
    if (--*left == 0) loop.Stop();
  };
  ports.Drain(kDrainMax, ended);
  if (door != nullptr) door->Drain(kDrainMax, ended);
  node.Drain(kDrainMax, ended);
  net::LeaveHomes(loop, node.host(), kDrainMax, ended);
}

void OnStopSignal(net::EventLoop& loop, boost::asio::signal_set& signals,
                  std::function<void()> stop) {
  signals.async_wait(
      [&, stop](const boost::system::error_code& error, int signal) {
        if (error) return;
        Announce(ServiceState::kStopping,
                 signal == SIGTERM ? "stopping: SIGTERM" : "stopping: SIGINT");
        signals.async_wait([&](const boost::system::error_code& again, int) {
          if (!again) loop.Stop();  // a second signal: without waiting
        });
        stop();
      });
}

// What outlasts a node that starts again in this process.
struct Belonging {
  ClusterState state;
  replica::Announcements announced;
  bool check_join = false;
  bool is_new = false;  // the directory had no CLUSTER file
  std::optional<Adoption> adoption = std::nullopt;  // why it has stopped
  // It only listens for former peers (adoption.h).
  bool awaits_peers = false;
  bool is_stopped = false;  // by a signal
};

redis::DoorOptions DoorOptionsOf(const Advertised& told,
                                 const Credentials& credentials,
                                 const DescriptorShares& shares) {
  redis::DoorOptions door;
  door.cluster_advertise = told.redis_cluster;
  door.trust = credentials.trust;
  door.connections_max = shares.client_connections;
  door.version = kVersion;
  door.log = Log;
  return door;
}

void AnnounceStart(net::EventLoop& loop, const Belonging& belonging,
                   const std::string& ready_line, std::function<void()> drain) {
  if (!belonging.awaits_peers)
    return loop.Post(
        [ready_line] { Announce(ServiceState::kReady, ready_line); });
  Announce(
      ServiceState::kStarting,
      absl::StrCat("this node has no data, so it listens for former peers for ",
                   absl::FormatDuration(kFormerPeersWait),
                   " before it serves as a new cluster"));
  loop.After(kFormerPeersWait, std::move(drain));
}

int Serve(const Config& config, Belonging& belonging,
          replica::RocksStorage& storage, const DescriptorShares& shares,
          const Credentials& credentials, LogOutput& log) {
  ClusterState& state = belonging.state;
  bool stopping = false, restored = false;
  net::EventLoop loop(
      config.io_threads.value_or(IoThreadsDefault(CoresOfMachine())));
  RemovalWatch database(absl::StrCat(config.data_dir, "/", kDatabaseDirectory));
  WatchFiles(loop, config, database);
  std::optional<IdentityReloader> reloading;
  if (credentials.trust != nullptr)
    reloading.emplace(loop, credentials.trust, credentials.read_plain);
  std::unique_ptr<net::Node> node;
  RedisService service;
  HttpPorts ports;
  const auto drain = [&] {
    if (!std::exchange(stopping, true)) Drain(loop, *node, service, ports);
  };
  boost::asio::signal_set signals(loop.context(), SIGTERM, SIGINT);
  OnStopSignal(loop, signals, [&] {
    belonging.adoption.reset();
    belonging.is_stopped = true;
    drain();
  });
  const auto actor = NewActor(storage);
  if (!actor.ok()) return Fail(kExitFailed, actor.status().message());
  net::Node::Hooks hooks = HooksOf(config, state, storage);
  hooks.counters = [&] { return CountersOf(service, log); };
  hooks.token_keys = [&] { return ports.TokenKeys(); };
  hooks.handed_over = [&] {
    spdlog::info("restored: the owners have all the data of {}",
                 config.restore);
    restored = true;
    drain();
  };
  hooks.adopt = [&](const replica::ClusterEvent::Adopt& adopt) {
    if (!stopping) belonging.adoption = {*adopt.config, adopt.founder};
    drain();
  };
  std::unique_ptr<console::Console> page;
  hooks.console = [&](auto& asked, auto done) { page->Handle(asked, done); };
  const Advertised told = Advertise(config, state);
  auto setup = NodeConfig(config, state, told, *actor, shares);
  if (!setup.ok()) return Fail(kExitFailed, setup.status().message());
  setup->announcements = belonging.announced;
  setup->trust = credentials.trust;
  auto opened =
      net::Node::Open(loop, *std::move(setup), storage, std::move(hooks));
  if (!opened.ok()) return Fail(kExitFailed, opened.status().message());
  node = *std::move(opened);  // before the loop runs, and with it the signals
  page = OpenConsole(loop, *node, config, told);
  auto seeds =
      std::make_shared<SeedFinder>(loop, *node, config, credentials.trust);
  seeds->Start();
  auto begun = OpenRedisService(loop, *node, storage, config,
                                DoorOptionsOf(told, credentials, shares));
  if (!begun.ok()) return Fail(kExitFailed, begun.status().message());
  service = *std::move(begun);
  auto http = OpenHttpPorts(loop, *node, config, shares, credentials.trust);
  if (!http.ok()) return Fail(kExitFailed, http.status().message());
  ports = *std::move(http);
  AnnounceStart(loop, belonging, ReadyLine(config, state, *node, *actor),
                drain);
  loop.Run();

  service = {};
  ports = {};
  const int exit = Stop(config, *node);
  if (!restored) return exit;
  const absl::Status done = FinishRestore(config);
  return done.ok() ? exit : Fail(kExitFailed, done.message());
}

// Checks the database and the settings against the node's cluster.
absl::Status CheckBelonging(const Config& config, replica::Storage& storage,
                            Belonging& belonging) {
  ClusterState& state = belonging.state;
  if (config.restore.empty()) {
    DOVETAIL_RETURN_IF_ERROR(BindOrigin(storage, state.config));
    DOVETAIL_RETURN_IF_ERROR(MarkOriginOfCopy(config, state.config));
  }
  // A database that has been used belongs to a cluster that exists.
  if (std::exchange(belonging.is_new, false) &&
      (state.config.origin || !HoldsNothing(storage).value_or(false)))
    belonging.announced = FirstAnnouncements(config, /*founder=*/false);
  const auto own = belonging.announced.Of(state.self.id);
  const bool founder = own && own->founder;
  const uint32_t goal =
      std::max(state.config.ring->ring().replicas,
               state.config.origin ? state.config.origin->replicas_goal
               : founder           ? own->replicas_goal
                                   : 0u);
  if (config.autopilot && config.join.empty() &&
      state.config.autopilot.unused() && (state.config.origin || !founder)) {
    spdlog::warn(
        "autopilot: ignored in an existing cluster; run `dovetail cluster "
        "autopilot on`");
  }
  if (const replica::CommittedRing& ring = *state.config.ring; ring.voted()) {
    if (config.replicas_goal != 0 &&
        config.replicas_goal != ring.ring().replicas)
      spdlog::warn("replicas: ignored; see `dovetail cluster replicas`");
  } else if (config.replicas_goal != 0 && config.replicas_goal != goal) {
    spdlog::warn("replicas: ignored; the cluster was created with {}", goal);
  }
  if (!std::exchange(belonging.check_join, false)) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(
      belonging.adoption,
      CheckJoinSetting(config, state, founder,
                       !HoldsNothing(storage).value_or(false)));
  return absl::OkStatus();
}

int Run(const Config& config, Belonging belonging,
        const Credentials& credentials, LogOutput& log) {
  const DescriptorShares shares = ShareOutDescriptors(config);
  ClusterState& state = belonging.state;
  for (bool has_waited = false;;) {
    auto storage = OpenStorage(config, shares.table_files);
    if (!storage.ok()) return Fail(kExitFailed, storage.status().message());
    absl::Status status = CheckBelonging(config, **storage, belonging);
    if (absl::IsFailedPrecondition(status))
      return Fail(kExitConfig, status.message());
    if (status.ok()) status = ConsumeStopMarker(config, **storage);
    if (status.ok()) status = UpdateAddressPin(config, state);
    if (status.ok()) status = RecordVolume(config, state);
    if (status.ok())
      status = SaveAnnouncements(config.data_dir, state.incarnation,
                                 belonging.announced);
    if (status.ok()) status = SaveClusterState(config.data_dir, state);
    if (!status.ok()) return Fail(kExitFailed, status.message());
    if (!belonging.adoption) {
      belonging.awaits_peers = !std::exchange(has_waited, true) &&
                               MayHaveFormerPeers(config, state) &&
                               HoldsNothing(**storage).value_or(false);
      const int exit =
          Serve(belonging.awaits_peers ? WithoutClientPorts(config) : config,
                belonging, **storage, shares, credentials, log);
      if (exit != kExitOk || belonging.is_stopped) return exit;
      if (!belonging.adoption && !belonging.awaits_peers) return exit;
      if (!belonging.adoption) continue;
    }
    Adoption adoption = *std::exchange(belonging.adoption, std::nullopt);
    // A client may have written while the node was stopping.
    if (!HoldsNothing(**storage).value_or(false)) continue;
    storage->reset();
    status = Adopt(config, std::move(adoption), state, belonging.announced);
    if (!status.ok()) return Fail(kExitFailed, status.message());
  }
}

int Main(int argc, char** argv) {
  const auto parsed = ParseCommandLine(argc, argv);
  if (!parsed.ok()) return Fail(kExitConfig, parsed.status().message());
  const std::optional<CommandLine>& line = *parsed;
  if (!line) return kExitOk;
  auto settings = ReadSettings(*line);
  if (!settings.ok()) return Fail(kExitConfig, settings.status().message());
  const std::shared_ptr<LogOutput> log =
      StartLog(settings->log_level,
               settings->log_json ? LogFormat::kJson : LogFormat::kText);
  Known known;
  std::shared_ptr<net::Trust> trust;
  auto config = LoadConfig(*std::move(settings), known, trust);
  if (!config.ok()) {
    // A clock that is behind at boot is corrected soon, so a restart helps.
    return Fail(net::IsNotYetValid(config.status()) ? kExitFailed : kExitConfig,
                config.status().message());
  }

  // Before anything is claimed or written.
  const absl::Status free = CheckPorts(*config);
  if (!free.ok()) return Fail(kExitFailed, free.message());
  const absl::Status web_files = CheckWebFiles(*config);
  if (!web_files.ok()) return Fail(kExitConfig, web_files.message());
  if (!config->redis_password_file.empty()) {
    const auto read = redis::Passwords::Read(config->redis_password_file);
    if (!read.ok()) return Fail(kExitConfig, read.status().message());
  }

  const auto starting = [](absl::string_view text) {
    Announce(ServiceState::kStarting, std::string(text));
  };
  const absl::Status prepared = PrepareRestore(*config, starting);
  if (!prepared.ok()) return Fail(kExitConfig, prepared.message());
  auto state = StartState(*config, known, net::WallMs(), starting, trust);
  if (absl::IsCancelled(state.status())) {
    spdlog::info("stopped");
    return kExitOk;
  }
  if (!state.ok())
    return Fail(absl::IsUnavailable(state.status()) ? kExitFailed : kExitConfig,
                state.status().message());
  absl::Status pinned = CheckAddressPin(*config, known, *state);
  pinned.Update(CheckVolume(*config, *state));
  if (!pinned.ok()) return Fail(kExitConfig, pinned.message());
  const auto announced = StartAnnouncements(*config, known);
  if (!announced.ok()) return Fail(kExitConfig, announced.status().message());
  if (!config->shards_given) config->shards = ShardsDefault(CoresOfMachine());
  if (config->shards > config->partitions) config->shards = config->partitions;
  const absl::Status claimed = ClaimDataDirectory(
      config->data_dir, {config->cluster, config->node, config->partitions});
  if (!claimed.ok()) return Fail(kExitConfig, claimed.message());
  const absl::Status closed = CloseToOthers(config->data_dir);
  if (!closed.ok()) spdlog::warn("{}", std::string(closed.message()));
  const absl::Status copied = CopyBackup(*config);
  if (!copied.ok()) return Fail(kExitFailed, copied.message());
  const absl::Status suspended = SuspendExpiry(*config);
  if (!suspended.ok()) return Fail(kExitFailed, suspended.message());
  const auto read_plain = [&line]() -> absl::StatusOr<net::PlainFrom> {
    DOVETAIL_ASSIGN_OR_RETURN(const Config now, ReadSettings(*line));
    return now.plain;
  };
  const bool check_join = known.state && !config->join.empty();
  return Run(*config, {*std::move(state), *announced, check_join, !known.state},
             {trust, read_plain}, *log);
}

}  // namespace
}  // namespace dovetail::server

int main(int argc, char** argv) {
  // A thread that fetches token keys may still use OpenSSL during the exit.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  dovetail::server::OpenStandardStreams();
  dovetail::server::IgnoreSignals();
  dovetail::server::KeepFilesPrivate();
  return dovetail::server::Main(argc, argv);
}
