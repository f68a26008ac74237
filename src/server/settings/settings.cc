#include "src/server/settings/settings.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"

namespace dovetail::server {
namespace {

using Node = net::Node::Config;
using Apply = decltype(Setting::apply);

absl::Status SetNumber(uint32_t& out, const std::string& text, uint32_t min,
                       uint32_t max) {
  uint32_t value = 0;
  if (!absl::SimpleAtoi(text, &value) || value < min || value > max) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is not a number from ", min, " to ", max));
  }
  out = value;
  return absl::OkStatus();
}

absl::Status SetFlag(bool& out, const std::string& text) {
  if (text != "true" && text != "false") {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is neither true nor false"));
  }
  out = text == "true";
  return absl::OkStatus();
}

absl::Status SetOptionalFlag(std::optional<bool>& out,
                             const std::string& text) {
  return SetFlag(out.emplace(), text);
}

absl::Status SetPlain(net::PlainFrom& out, const std::string& text) {
  if (text == "no") {
    out = net::PlainFrom::kNowhere;
  } else if (text == "loopback") {
    out = net::PlainFrom::kLoopback;
  } else if (text == "anywhere") {
    out = net::PlainFrom::kAnywhere;
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is not one of no, loopback, anywhere"));
  }
  return absl::OkStatus();
}

absl::Status SetCompaction(bool& is_universal, const std::string& text) {
  if (text != "leveled" && text != "universal") {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is neither leveled nor universal"));
  }
  is_universal = text == "universal";
  return absl::OkStatus();
}

absl::Status SetDurability(bool& fsyncs, const std::string& text) {
  if (text != "fsync" && text != "wal") {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is neither fsync nor wal"));
  }
  fsyncs = text == "fsync";
  return absl::OkStatus();
}

absl::Status SetLogLevel(std::string& out, const std::string& text) {
  for (const char* level : {"debug", "info", "warn", "error"}) {
    if (text == level) {
      out = text;
      return absl::OkStatus();
    }
  }
  return absl::InvalidArgumentError(
      absl::StrCat("\"", text, "\" is not one of debug, info, warn, error"));
}

// A number of replicas, or a majority of N.
absl::Status SetLevel(uint32_t& out, const std::string& text) {
  if (text == "quorum" || text == "local_quorum") {
    out = text == "quorum" ? 0 : Config::kLocalQuorum;
    return absl::OkStatus();
  }
  if (!SetNumber(out, text, 1, kMembersMax).ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text,
                     "\" is neither \"quorum\" nor a number of replicas, nor "
                     "\"local_quorum\""));
  }
  return absl::OkStatus();
}

absl::Status SetJoin(std::vector<std::string>& out, const std::string& text) {
  out = absl::StrSplit(text, ',');
  for (const std::string& node : out) {
    const auto endpoint = net::ParseEndpoint(node);
    if (!endpoint.ok()) return endpoint.status();
  }
  return absl::OkStatus();
}

absl::Status SetList(std::vector<std::string>& out, const std::string& text) {
  out = absl::StrSplit(text, absl::ByAnyChar(", "), absl::SkipEmpty());
  return absl::OkStatus();
}

absl::Status SetAudienceClaim(std::string& out, const std::string& text) {
  out = text;
  if (text == "aud" || text == "azp" || text == "client_id")
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", text, "\" is none of aud, azp and client_id"));
}

// As browsers send them: in lower case, without a default port or a path.
absl::Status SetOrigins(std::vector<std::string>& out,
                        const std::string& text) {
  DOVETAIL_RETURN_IF_ERROR(SetList(out, absl::AsciiStrToLower(text)));
  for (std::string& origin : out) {
    if (!absl::StrContains(origin, "://") || absl::StrContains(origin, '*')) {
      return absl::InvalidArgumentError(absl::StrCat(
          "\"", origin, "\" is not an origin such as https://example.com"));
    }
    if (!origin.starts_with("http")) continue;  // of an app or an extension
    DOVETAIL_ASSIGN_OR_RETURN(net::Endpoint url, net::ParseUrl(origin, "http"));
    url.path.clear();
    origin = ToString(url);
  }
  return absl::OkStatus();
}

absl::Status SetLogFormat(bool& json, const std::string& text) {
  json = text == "json";
  if (json || text == "text") return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", text, "\" is neither text nor json"));
}

// HOST[:PORT], or an IPv6 address without brackets.
absl::Status SetAdvertised(net::Endpoint& out, const std::string& text) {
  const auto colons = std::ranges::count(text, ':');
  const bool bare_v6 =
      colons > 1 && text.find_first_of("[/") == std::string::npos;
  const bool has_port = colons > 0 && !text.ends_with(']');
  DOVETAIL_ASSIGN_OR_RETURN(
      out, net::ParseEndpoint(bare_v6    ? absl::StrCat("[", text, "]:0")
                              : has_port ? text
                                         : text + ":0"));
  constexpr size_t kHostBytesMax = 253;
  const auto is_valid = [](unsigned char c) {
    return absl::ascii_isalnum(c) ||
           absl::StrContains(".-_:%", static_cast<char>(c));
  };
  if (!net::IsWildcard(out) && out.host.size() <= kHostBytesMax &&
      std::ranges::all_of(out.host, is_valid))
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", text, "\" is not an address that others can connect to"));
}

absl::Status SetText(std::string& out, const std::string& text) {
  out = text;
  return absl::OkStatus();
}

void SetShards(Config& config, uint32_t shards) {
  config.shards = shards;
  config.shards_given = true;
}

uint64_t BytesOfMb(uint64_t mb) { return mb << 20; }

// --- Kinds of rows ----------------------------------------------------------

template <class T>
Setting Parsed(const char* key, T Config::* field,
               absl::Status (*parse)(T&, const std::string&),
               const char* default_value, const char* help,
               Apply apply = nullptr) {
  const auto set = [=](Config& config, const std::string& text) {
    return parse(config.*field, text);
  };
  return {key, default_value, "", help, set, apply};
}

// A number goes to a field, to a duration in milliseconds, or to a function.
void Store(Config& config, uint32_t Config::* field, uint32_t number) {
  config.*field = number;
}
void Store(Config& config, std::optional<uint32_t> Config::* field,
           uint32_t number) {
  config.*field = number;
}
void Store(Config& config, absl::Duration Config::* field, uint32_t number) {
  config.*field = absl::Milliseconds(number);
}
void Store(Config& config, void (*set)(Config&, uint32_t), uint32_t number) {
  set(config, number);
}

struct Range {
  uint32_t min;
  uint32_t max;
};

template <class Target>
Setting Number(const char* key, Target target, const char* default_value,
               Range range, const char* help, Apply apply = nullptr) {
  const auto set = [=](Config& config, const std::string& text) {
    uint32_t number = 0;
    const absl::Status parsed = SetNumber(number, text, range.min, range.max);
    if (parsed.ok()) Store(config, target, number);
    return parsed;
  };
  const std::string shown = absl::StrCat(range.min, " to ", range.max);
  return {key, default_value, shown, help, set, apply};
}

Setting WithFullHelp(Setting row) {
  std::vector<std::string> notes;
  if (!row.default_value.empty())
    notes.push_back("default: " + row.default_value);
  if (!row.range.empty()) notes.push_back("range: " + row.range);
  if (!notes.empty())
    absl::StrAppend(&row.help, "\n(", absl::StrJoin(notes, "; "), ")");
  return row;
}

// --- The rows ---------------------------------------------------------------

std::vector<Setting> ClusterRows() {
  return {
      Parsed("cluster", &Config::cluster, SetText, "",
             "cluster name; nodes of another cluster are refused",
             [](const Config& c, Node& n) { n.cluster = c.cluster; }),
      Parsed("node", &Config::node, SetText, "",
             "name of this node, unique in the cluster (default: host\n"
             "name)",
             [](const Config& c, Node& n) { n.name = c.node; }),
      Parsed("join", &Config::join, SetJoin, "",
             "client addresses of nodes in the cluster to join,\n"
             "HOST:PORT[,...]; without the autopilot, this node owns no\n"
             "data until `dovetail cluster join` and `commit`. At later\n"
             "starts they help to find members that have moved"),
      Number("bootstrap_expect", &Config::bootstrap_expect, "",
             {1, kMembersMax},
             "if `join` leads to no cluster, create one once so many\n"
             "nodes with these settings have found each other there"),
      Parsed(
          "autopilot", &Config::autopilot, SetFlag, "false",
          "turn the autopilot on if this node founds a new cluster",
          [](const Config& c, Node& n) { n.voting.autopilot = c.autopilot; }),
      Number("weight", &Config::weight, "100", {0, replica::kWeightMax},
             "share of the data that this node asks the autopilot for\n"
             "when it joins; with 0 it does not join",
             [](const Config& c, Node& n) { n.voting.weight = c.weight; }),
      Parsed("zone", &Config::zone, SetText, "",
             "zone of this node, such as a rack; replicas are spread over\n"
             "zones",
             [](const Config& c, Node& n) { n.zone = c.zone; }),
      Parsed("region", &Config::region, SetText, "",
             "region of this node, such as a data centre",
             [](const Config& c, Node& n) { n.region = c.region; }),
      Parsed("listen", &Config::listen, SetText, "",
             "HOST:PORT for clients (default: address in the member list)",
             [](const Config& c, Node& n) { n.listen = c.client_endpoint; }),
      Parsed("peer_listen", &Config::peer_listen, SetText, "",
             "HOST:PORT for other nodes (default: peer_address in the\n"
             "member list)",
             [](const Config& c, Node& n) { n.peer_listen = c.peer_endpoint; }),
      Parsed("metrics_listen", &Config::metrics_listen, SetText, "",
             "HOST:PORT for the console, /metrics, /live and /ready",
             [](const Config& c, Node& n) {
               n.metrics_listen = c.metrics_endpoint;
             }),
      Parsed("data_dir", &Config::data_dir, SetText, "",
             "directory for this node's data; created if missing"),
      Parsed("pin_address", &Config::pin_address, SetOptionalFlag, "",
             "by default, a copied or moved data_dir needs --take-over or\n"
             "--new-cluster. true: so does any change of an address;\n"
             "false: no check, once the node has started with it"),
      Number("partitions", &Config::partitions, "", {1, kPartitionsMax},
             "number of partitions of a new cluster: a power of two, the\n"
             "same on all members; cannot be changed later (default: 256)"),
      Number("replicas", &Config::replicas, "", {1, 32},
             "replication factor of a new cluster, reached as members\n"
             "join (default: 3)"),
  };
}

std::vector<Setting> AdvertiseRows() {
  return {
      Parsed("advertise", &Config::advertise, SetAdvertised, "",
             "HOST[:PORT] at which clients reach `listen`; its host is the\n"
             "default of the next three"),
      Parsed("peer_advertise", &Config::peer_advertise, SetAdvertised, "",
             "HOST[:PORT] at which other nodes reach peer_listen"),
      Parsed("metrics_advertise", &Config::metrics_advertise, SetAdvertised, "",
             "HOST[:PORT] at which browsers reach the console"),
      Parsed("redis_cluster_advertise", &Config::redis_cluster_advertise,
             SetAdvertised, "",
             "HOST[:PORT] to which Redis Cluster clients are redirected"),
  };
}

std::vector<Setting> RedisRows() {
  return {
      Parsed("redis_listen", &Config::redis_listen, SetText, "",
             "HOST:PORT for Redis clients; enables Redis support in\n"
             "the cluster, permanently"),
      Parsed("redis_cluster_listen", &Config::redis_cluster_listen, SetText, "",
             "HOST:PORT for Redis Cluster clients; requires redis_listen"),
      Parsed("redis_password_file", &Config::redis_password_file, SetText, "",
             "file of NAME PASSWORD lines; Redis clients without a\n"
             "certificate authenticate with one, as client/NAME"),
      Parsed("redis_flush", &Config::redis_flush, SetFlag, "false",
             "allow FLUSHDB and FLUSHALL"),
      Parsed("redis_receipts", &Config::redis_receipts, SetFlag, "false",
             "retry Redis writes during failover; writes are slower, and\n"
             "one may be applied twice"),
  };
}

std::vector<Setting> WebRows() {
  return {
      Parsed("http_listen", &Config::http_listen, SetText, "",
             "HOST:PORT for the HTTP API, with the identities of `listen`"),
      Parsed("http_hosts", &Config::http_hosts, SetList, "",
             "domain names under which http_listen takes plaintext,\n"
             "separated by commas"),
      Parsed("web_listen", &Config::web_listen, SetText, "",
             "HOST:PORT for the WebSockets and HTTP requests of end users"),
      Parsed("web_certificate", &Config::web_certificate, SetText, "",
             "TLS key and certificate of web_listen, in one file or "
             "as\nKEY,CHAIN"),
      Parsed("web_plaintext", &Config::web_plaintext, SetFlag, "false",
             "allow a non-loopback web_listen without TLS, behind a proxy"),
      Parsed("web_origins", &Config::web_origins, SetOrigins, "",
             "origins of the pages that may connect, separated by "
             "commas\n(default: any)"),
      Number("web_connections_max", &Config::web_connections_max, "20000",
             {1, 1'000'000}, "connections of all end users together"),
      Parsed("jwt_issuer", &Config::jwt_issuer, SetText, "",
             "`iss` of the tokens of end users"),
      Parsed("jwt_audience", &Config::jwt_audience, SetList, "",
             "accepted values of their `aud`, separated by commas"),
      Parsed("jwt_audience_claim", &Config::jwt_audience_claim,
             SetAudienceClaim, "aud",
             "the claim to compare with jwt_audience: aud, azp or client_id"),
      Parsed("jwt_other_issuers", &Config::jwt_other_issuers, SetList, "",
             "further values of `iss` with the same keys, separated by commas"),
      Parsed("jwks", &Config::jwks, SetText, "",
             "file or URL with the issuer's public keys (default: found "
             "by\nOpenID Connect discovery)"),
      Number("user_connections_max", &Config::user_connections_max, "16",
             {1, 1'000'000}, "connections of each end user",
             [](const Config& c, Node& n) {
               n.rpc.users.user_connections_max = c.user_connections_max;
             }),
      Number("user_operations_per_second", &Config::user_operations_per_second,
             "1000", {0, 100'000'000},
             "rate limit of each end user; 0: no limit",
             [](const Config& c, Node& n) {
               n.rpc.users.rate.operations = c.user_operations_per_second;
             }),
      Number("user_mb_per_second", &Config::user_mb_per_second, "4",
             {0, 1 << 20},
             "bandwidth limit of each end user, in MiB/s; 0: no limit",
             [](const Config& c, Node& n) {
               n.rpc.users.rate.bytes = int64_t{c.user_mb_per_second} << 20;
             }),
      Number("user_mb_per_day", &Config::user_mb_per_day, "256", {0, 1 << 24},
             "what each end user may write in a day, in MiB; 0: no limit",
             [](const Config& c, Node& n) {
               n.rpc.users.upload_bytes_per_day = int64_t{c.user_mb_per_day}
                                                  << 20;
             }),
  };
}

std::vector<Setting> SecurityRows() {
  return {
      Parsed("identity", &Config::identity, SetText, "",
             "this node's certificate and key (see `dovetail ca`), in one\n"
             "file or as KEY,CHAIN,ROOTS; enables mutual TLS"),
      Parsed("plain", &Config::plain, SetPlain, "no",
             "with an identity, also accept plaintext connections from:\n"
             "no, loopback or anywhere"),
      Parsed("local_group", &Config::local_group, SetText, "",
             "accept plaintext connections from this machine only from root,\n"
             "the node's own account and the members of this group"),
      Parsed("insecure", &Config::insecure, SetFlag, "false",
             "allow non-loopback addresses without encryption or\n"
             "authentication"),
      Parsed("console_data", &Config::console_data, SetFlag, "false",
             "let the console show keys and values to browsers that have\n"
             "no identity"),
      Number("identity_operations_per_second",
             &Config::identity_operations_per_second, "0", {0, 100'000'000},
             "rate limit of each client or edge; 0: no limit",
             [](const Config& c, Node& n) {
               n.rpc.identity_rate.operations =
                   c.identity_operations_per_second;
             }),
      Number("identity_mb_per_second", &Config::identity_mb_per_second, "0",
             {0, 1 << 20},
             "bandwidth limit of each client or edge, in MiB/s; 0: no\n"
             "limit",
             [](const Config& c, Node& n) {
               n.rpc.identity_rate.bytes = int64_t{c.identity_mb_per_second}
                                           << 20;
             }),
  };
}

std::vector<Setting> ResourceRows() {
  return {
      Number("shards", SetShards, "", {1, kShardsMax},
             "number of shard threads (default: half of the cores, from 2\n"
             "to 8)",
             [](const Config& c, Node& n) { n.host.shards = c.shards; }),
      Number("io_threads", &Config::io_threads, "", {0, 64},
             "threads for sockets, TLS and RESP parsing (default: none below\n"
             "8 cores, else a quarter of them, up to 8)"),
      Number("block_cache_mb", &Config::block_cache_mb, "", {8, 1 << 20},
             "size of the block cache, in MiB (default: 1/8 of the memory)"),
      Number("memtables_mb", &Config::memtables_mb, "", {48, 1 << 16},
             "limit of all memtables, in MiB (default: 1/4 of the memory,\n"
             "up to 512; more above 32 GiB)"),
      Number("row_cache_mb", &Config::row_cache_mb, "", {1, 1 << 20},
             "size of the row cache, in MiB (default: 1/32 of the memory)",
             [](const Config& c, Node& n) {
               n.shard.row_cache_bytes = BytesOfMb(c.row_cache_mb) / c.shards;
             }),
      Number("journal_mb", &Config::journal_mb, "", {1, 1 << 14},
             "size of the in-memory change journal that serves edges and\n"
             "watches, in MiB (default: 1/32 of the memory, up to 32)",
             [](const Config& c, Node& n) {
               n.shard.journal_bytes_max = BytesOfMb(c.journal_mb) / c.shards;
             }),
      Number("memory_budget_mb", &Config::memory_budget_mb, "", {256, 1 << 24},
             "throttle clients before the node uses more memory than this,\n"
             "in MiB (default: three quarters of the available memory)",
             [](const Config& c, Node& n) {
               n.rpc.memory_budget_bytes = BytesOfMb(c.memory_budget_mb);
             }),
      Number("disk_reserve_mb", &Config::disk_reserve_mb, "", {1, 1 << 20},
             "reject writes while less disk space is free, in MiB\n"
             "(default: memtables_mb)",
             [](const Config& c, Node& n) {
               n.disk_reserve_bytes = BytesOfMb(c.disk_reserve_mb);
             }),
      Parsed("compaction", &Config::universal_compaction, SetCompaction,
             "leveled",
             "leveled, or universal, which writes less and needs as much\n"
             "free disk space as the data takes"),
  };
}

std::vector<Setting> RequestRows() {
  return {
      Parsed("r", &Config::r, SetLevel, "quorum",
             "read quorum of requests that set none",
             [](const Config& c, Node& n) {
               n.shard.local_reads = c.r == Config::kLocalQuorum;
               n.shard.read_default = n.shard.local_reads ? 0 : c.r;
             }),
      Parsed("w", &Config::w, SetLevel, "quorum",
             "write quorum of requests that set none",
             [](const Config& c, Node& n) {
               n.shard.local_writes = c.w == Config::kLocalQuorum;
               n.shard.write_default = n.shard.local_writes ? 0 : c.w;
             }),
      Parsed("durability", &Config::fsyncs_writes, SetDurability, "fsync",
             "durability of writes that set none: fsync, or wal",
             [](const Config& c, Node& n) {
               n.shard.durability_default = c.fsyncs_writes
                                                ? replica::Durability::kFsync
                                                : replica::Durability::kWal;
             }),
      Parsed("reads_compare_rows", &Config::reads_compare_rows, SetFlag,
             "false",
             "quorum reads read the rows of every replica that they count,\n"
             "even if the digests in memory are equal",
             [](const Config& c, Node& n) {
               n.shard.reads_compare_rows = c.reads_compare_rows;
             }),
      Number("fsync_period_ms", &Config::fsync_period, "1000", {1, 60'000},
             "interval between fsyncs: a power failure may lose this much\n"
             "of the writes with durability wal",
             [](const Config& c, Node& n) {
               n.shard.fsync_period = c.fsync_period;
             }),
      Number("request_timeout_ms", &Config::request_timeout, "2000",
             {1, 300'000}, "timeout of requests that set none",
             [](const Config& c, Node& n) {
               n.shard.request_timeout_default = c.request_timeout;
             }),
      Number("slow_request_ms", &Config::slow_request, "500", {0, 300'000},
             "log requests that take so long, with where the time went; 0:\n"
             "log none",
             [](const Config& c, Node& n) {
               n.host.slow_request = c.slow_request;
             }),
  };
}

std::vector<Setting> MaintenanceRows() {
  return {
      Parsed("backup_dir", &Config::backup_dir, SetText, "",
             "directory for this node's backups, preferably on the same\n"
             "file system as data_dir (default: backups in data_dir)"),
      // For `dovetail backup restore`: the node joins the cluster, sends the
      // data of this backup to its replicas, and exits.
      Parsed("restore", &Config::restore, SetText, "", ""),
      Parsed("log_level", &Config::log_level, SetLogLevel, "info",
             "lowest level to log: debug, info, warn or error"),
      Parsed("log_format", &Config::log_json, SetLogFormat, "text",
             "text, or json for one object per line"),
      Number("scrub_days", &Config::scrub_days, "30", {1, 365},
             "check all rows for corruption within this many days",
             [](const Config& c, Node& n) {
               n.shard.scrub_period = absl::Hours(24) * c.scrub_days;
             }),
      Number("transfers_at_once", &Config::transfers_at_once, "4", {1, 4096},
             "partitions that each shard bootstraps or repairs at a time",
             [](const Config& c, Node& n) {
               n.shard.transfers_at_once = c.transfers_at_once;
             }),
      Number("transfer_mb_per_second", &Config::transfer_mb_per_second, "",
             {0, 1 << 20},
             "transfer limit of this node in each direction, in MiB/s; 0:\n"
             "no limit (default: 32, and more while requests do not slow)",
             [](const Config& c, Node& n) {
               n.shard.transfer_uses_spare_capacity = !c.transfer_mb_per_second;
               if (c.transfer_mb_per_second)
                 n.shard.transfer_bytes_per_second =
                     BytesOfMb(*c.transfer_mb_per_second);
             }),
      Number("transfer_yield_ms", &Config::transfer_yield_ms, "10", {0, 60'000},
             "throttle transfers while this node's p99 latency is above\n"
             "this and above twice the usual; 0: never",
             [](const Config& c, Node& n) {
               n.shard.transfer_yield_floor =
                   c.transfer_yield_ms == 0
                       ? absl::InfiniteDuration()
                       : absl::Milliseconds(c.transfer_yield_ms);
             }),
  };
}

}  // namespace

const std::vector<Setting>& SettingTable() {
  static const auto& table = *[] {
    auto* all = new std::vector<Setting>;
    for (const auto rows :
         {ClusterRows, AdvertiseRows, RedisRows, WebRows, SecurityRows,
          ResourceRows, RequestRows, MaintenanceRows}) {
      for (Setting& row : rows()) all->push_back(WithFullHelp(std::move(row)));
    }
    return all;
  }();
  return table;
}

void ApplySettings(const Config& config, net::Node::Config& node) {
  for (const Setting& setting : SettingTable()) {
    if (setting.apply != nullptr) setting.apply(config, node);
  }
}

}  // namespace dovetail::server
