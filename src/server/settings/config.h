// What a node is told: a TOML file, overridden by the environment and then by
// flags. Every mistake is one line that names the setting and says what would
// be right.
#ifndef DOVETAIL_SRC_SERVER_SETTINGS_CONFIG_H_
#define DOVETAIL_SRC_SERVER_SETTINGS_CONFIG_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "net/tls/tls_context.h"
#include "src/server/data/node_file.h"

namespace dovetail::server {

inline constexpr uint32_t kMembersMax = 64;
inline constexpr uint32_t kPartitionsMax = 4096;
inline constexpr uint32_t kPartitionsDefault = 256;
inline constexpr uint32_t kReplicasDefault = 3;
inline constexpr uint32_t kShardsMax = 64;
inline constexpr size_t kNameBytesMax = 64;

struct MemberConfig {
  std::string name;
  net::Endpoint peer;  // where the other members reach it
  std::string client;  // HOST:PORT for clients; may be unknown, empty
  std::string zone;
  std::string region;
};

struct Config {
  // With the defaults of the rows in settings.cc.
  Config();

  std::string cluster;
  std::string node;  // this node's name
  // The first members of a new cluster, this one among them.
  std::vector<MemberConfig> members;
  // Or, of a cluster that is there: HOST:PORT for clients of some nodes.
  std::vector<std::string> join;
  // If not 0, so many nodes create the cluster unless they find one there.
  uint32_t bootstrap_expect = 0;
  std::string zone;  // of this node
  std::string region;
  std::string listen;          // HOST:PORT
  std::string peer_listen;     // HOST:PORT
  std::string metrics_listen;  // HOST:PORT; empty: no metrics
  std::string http_listen;     // HOST:PORT; empty: no HTTP port
  std::vector<std::string> http_hosts;
  std::string redis_listen;          // HOST:PORT; empty: no clients of Redis
  std::string redis_cluster_listen;  // the same of Redis Cluster
  // An empty host, or port 0, is filled in by advertise.h.
  net::Endpoint advertise;
  net::Endpoint peer_advertise;
  net::Endpoint metrics_advertise;
  net::Endpoint redis_cluster_advertise;
  bool console_data = false;
  std::string redis_password_file;
  bool redis_flush = false;
  bool redis_receipts = false;
  std::string web_listen;  // HOST:PORT; empty: no end users
  std::string web_certificate;
  bool web_plaintext = false;
  std::vector<std::string> web_origins;
  uint32_t web_connections_max = 0;
  std::string jwt_issuer;
  std::vector<std::string> jwt_audience;
  std::string jwt_audience_claim = "aud";
  std::vector<std::string> jwt_other_issuers;
  std::string jwks;
  uint32_t user_connections_max = 0;
  uint32_t user_operations_per_second = 0;  // 0 in these three: no limit
  uint32_t user_mb_per_second = 0;
  uint32_t user_mb_per_day = 0;
  std::string data_dir;
  uint32_t partitions = 0;  // 0: kPartitionsDefault, or what the cluster has
  // N of a new cluster; 0: kReplicasDefault. Check() moves it to
  // `replicas_goal` and leaves that of the first ring here, which is as in
  // earlier releases.
  uint32_t replicas = 0;
  uint32_t replicas_goal = 0;
  uint32_t shards = 2;
  static constexpr uint32_t kLocalQuorum = UINT32_MAX;
  uint32_t r = 0;  // a count, kLocalQuorum, or 0 for a majority
  uint32_t w = 0;
  bool fsyncs_writes = true;  // the setting `durability`
  bool reads_compare_rows = false;
  // Check() replaces 0 in these six by what suits the machine (memory.h).
  uint32_t memtables_mb = 0;
  uint32_t block_cache_mb = 0;
  uint32_t row_cache_mb = 0;
  uint32_t journal_mb = 0;
  uint32_t memory_budget_mb = 0;
  uint32_t disk_reserve_mb = 0;
  bool universal_compaction = false;
  bool caches_reduced = false;  // below their settings, to fit the machine
  uint32_t scrub_days = 0;
  absl::Duration fsync_period;
  absl::Duration request_timeout;
  absl::Duration slow_request;
  uint32_t transfers_at_once = 0;
  std::optional<uint32_t> transfer_mb_per_second;  // 0: no limit
  uint32_t transfer_yield_ms = 0;                  // 0: they never yield
  std::string log_level;
  bool log_json = false;
  // Where backups go; empty: "backups" in data_dir.
  std::string backup_dir;
  // A backup of some node: bring what is in it to the owners, then end.
  std::string restore;
  bool more_backups = false;   // are restored after this one
  bool ttls_compared = false;  // see src/backup/restore_ttls.h
  bool failback = false;       // see src/backup/divergence.h
  // For a copied data directory (copied_volume.h, address_pin.h).
  std::optional<bool> pin_address;  // unset: a pin stays as it is
  bool take_over = false;
  std::string new_cluster;

  bool insecure = false;
  bool autopilot = false;
  uint32_t weight = 0;
  std::string identity;  // a file; empty: connections are plain
  // With an identity: from where plain connections are taken all the same.
  net::PlainFrom plain = net::PlainFrom::kNowhere;
  std::string local_group;  // empty: plaintext is for every local account
  bool accept_loss = false;
  uint32_t identity_operations_per_second = 0;  // 0: no limit
  uint32_t identity_mb_per_second = 0;

  // Its data directory knows the cluster: set by FillIn() of start.h.
  bool knows_cluster = false;
  // ClusterView::provisional of the node that it joins: set by JoinedState().
  bool joins_founders = false;

  // Set by Check().
  net::Endpoint client_endpoint;
  net::Endpoint peer_endpoint;
  std::optional<net::Endpoint> metrics_endpoint;
  std::optional<net::Endpoint> redis_endpoint;
  std::optional<net::Endpoint> redis_cluster_endpoint;
  std::optional<net::Endpoint> http_endpoint;
  std::optional<net::Endpoint> web_endpoint;

  // By a file or a flag. Else a node goes by its cores (cores.h).
  bool shards_given = false;
  std::optional<uint32_t> io_threads;  // none: by the cores
};

// The settings that a file and flags share: key in the file, flag (the same
// with '-' for '_'), and help. In the order in which help lists them.
struct SettingHelp {
  const char* key;
  const char* help;
};
const std::vector<SettingHelp>& Settings();

// Sets `key` from its text. Errors: InvalidArgument.
absl::Status Set(Config& config, absl::string_view key,
                 const std::string& text);
// "NAME=HOST:PORT[,zone=ZONE][,region=REGION]", the address for the other
// members.
absl::StatusOr<MemberConfig> ParseMember(const std::string& text);

// Reads the TOML of a file called `name`. Errors: InvalidArgument with name
// and line.
absl::Status ApplyToml(Config& config, absl::string_view toml,
                       const std::string& name);
// Errors: FailedPrecondition if the file cannot be read.
absl::Status ApplyFile(Config& config, const std::string& path);
// Applies the DOVETAILD_* entries of `environment`, an array of NAME=VALUE that
// ends with null. Errors: InvalidArgument with the variable's name.
absl::Status ApplyEnvironment(Config& config, const char* const* environment);

// This node is `who`, of whom its identity file speaks. Errors: InvalidArgument
// if that is no node, or not the one that was named.
absl::Status BecomeIdentity(Config& config, const net::IdentityName& who);

// Fills in what follows from the rest, and checks everything. Call last. Of a
// node that joins, cluster and partitions may stay open.
absl::Status Check(Config& config);
// "key: why"
absl::Status Wrong(absl::string_view key, absl::string_view why);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SETTINGS_CONFIG_H_
