#include "src/server/config.h"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/server/toml.h"

namespace dovetail::server {
namespace {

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

absl::Status SetMilliseconds(absl::Duration& out, const std::string& text,
                             uint32_t max) {
  uint32_t value = 0;
  DOVETAIL_RETURN_IF_ERROR(SetNumber(value, text, 1, max));
  out = absl::Milliseconds(value);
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
  if (text == "quorum") {
    out = 0;
    return absl::OkStatus();
  }
  if (!SetNumber(out, text, 1, kMembersMax).ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text,
                     "\" is neither \"quorum\" nor a number of "
                     "replicas"));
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

// How each setting is set, in the order of the help.
struct Setting {
  SettingHelp help;
  absl::Status (*set)(Config&, const std::string&);
};

absl::Status SetText(std::string& out, const std::string& text) {
  out = text;
  return absl::OkStatus();
}

// Who the node is, and where.
std::vector<Setting> SettingsOfPlace() {
  using C = Config;
  using S = const std::string;
  return {
      {{"cluster", "name of the cluster; nodes of another cluster are refused"},
       [](C& c, S& t) { return SetText(c.cluster, t); }},
      {{"node",
        "name of this node, unique in the cluster (default: host name)"},
       [](C& c, S& t) { return SetText(c.node, t); }},
      {{"join",
        "client addresses of nodes in the cluster to join,\n"
        "HOST:PORT[,...]; this node owns no data until\n"
        "`dovetail cluster join` and `dovetail cluster commit`"},
       [](C& c, S& t) { return SetJoin(c.join, t); }},
      {{"zone",
        "zone of this node, such as a rack; owners are spread over zones"},
       [](C& c, S& t) { return SetText(c.zone, t); }},
      {{"region", "region of this node, such as a data centre"},
       [](C& c, S& t) { return SetText(c.region, t); }},
      {{"listen",
        "HOST:PORT for clients (default: address in the list of members)"},
       [](C& c, S& t) { return SetText(c.listen, t); }},
      {{"peer_listen",
        "HOST:PORT for the other nodes\n"
        "(default: peer_address in the list of members)"},
       [](C& c, S& t) { return SetText(c.peer_listen, t); }},
      {{"metrics_listen",
        "HOST:PORT for Prometheus: http://HOST:PORT/metrics (default: none)"},
       [](C& c, S& t) { return SetText(c.metrics_listen, t); }},
      {{"redis_listen",
        "HOST:PORT for clients of Redis (default: none); see\n"
        "dovetail cluster enable-redis"},
       [](C& c, S& t) { return SetText(c.redis_listen, t); }},
      {{"redis_cluster_listen",
        "HOST:PORT for clients of Redis Cluster, beside redis_listen\n"
        "(default: none)"},
       [](C& c, S& t) { return SetText(c.redis_cluster_listen, t); }},
      {{"redis_password_file",
        "lines of NAME PASSWORD: clients of Redis without a certificate\n"
        "need one, and are then client/NAME (default: none)"},
       [](C& c, S& t) { return SetText(c.redis_password_file, t); }},
      {{"redis_flush",
        "true: FLUSHDB and FLUSHALL delete all keys (default false)"},
       [](C& c, S& t) { return SetFlag(c.redis_flush, t); }},
      {{"redis_receipts",
        "true: clients of Redis see no error when a node fails; their\n"
        "writes are slower, and one may take effect twice (default: false)"},
       [](C& c, S& t) { return SetFlag(c.redis_receipts, t); }},
      {{"data_dir", "directory for this node's data; created if it is missing"},
       [](C& c, S& t) { return SetText(c.data_dir, t); }},
      {{"partitions",
        "number of partitions of a new cluster (default 256):\n"
        "a power of two, the same on all members, fixed from then on"},
       [](C& c, S& t) {
         return SetNumber(c.partitions, t, 1, kPartitionsMax);
       }},
      {{"replicas",
        "number of owners of each partition in a new cluster\n"
        "(default 3, or the number of members if that is smaller)"},
       [](C& c, S& t) { return SetNumber(c.replicas, t, 1, 32); }},
  };
}

// Who is let in, and how.
std::vector<Setting> SettingsOfTrust() {
  using C = Config;
  using S = const std::string;
  return {
      {{"identity",
        "file that says who this node is (dovetail ca): all connections\n"
        "are then encrypted, and both ends prove who they are"},
       [](C& c, S& t) { return SetText(c.identity, t); }},
      {{"plain",
        "with an identity, also accept unencrypted connections from:\n"
        "no (the default), loopback or anywhere"},
       [](C& c, S& t) { return SetPlain(c.plain, t); }},
      {{"insecure",
        "true: allow addresses that other machines can reach, without\n"
        "encryption or authentication"},
       [](C& c, S& t) { return SetFlag(c.insecure, t); }},
  };
}

// What it may use, and what requests get.
std::vector<Setting> SettingsOfUse() {
  using C = Config;
  using S = const std::string;
  return {
      {{"shards",
        "number of threads that work on data\n"
        "(default: half of the cores, from 2 to 8)"},
       [](C& c, S& t) {
         c.shards_given = true;
         return SetNumber(c.shards, t, 1, kShardsMax);
       }},
      {{"r",
        "replicas that must answer a read that sets no R (default quorum)"},
       [](C& c, S& t) { return SetLevel(c.r, t); }},
      {{"w",
        "replicas that must acknowledge a write that sets no W\n"
        "(default quorum)"},
       [](C& c, S& t) { return SetLevel(c.w, t); }},
      {{"block_cache_mb", "memory for disk blocks, in MiB (default 128)"},
       [](C& c, S& t) { return SetNumber(c.block_cache_mb, t, 8, 1 << 20); }},
      {{"row_cache_mb", "memory for hot rows, in MiB (default 64)"},
       [](C& c, S& t) { return SetNumber(c.row_cache_mb, t, 1, 1 << 20); }},
      {{"journal_mb",
        "memory for the names of the latest changes, from which edges\n"
        "and watches are served, in MiB (default 32)"},
       [](C& c, S& t) { return SetNumber(c.journal_mb, t, 1, 1 << 14); }},
      {{"memory_budget_mb",
        "turn clients away before the node uses more memory, in MiB\n"
        "(default: three quarters of what there is)"},
       [](C& c, S& t) {
         return SetNumber(c.memory_budget_mb, t, 256, 1 << 24);
       }},
      {{"identity_operations_per_second",
        "slow each client or edge down to this rate (default 0: no limit)"},
       [](C& c, S& t) {
         return SetNumber(c.identity_operations_per_second, t, 0, 100'000'000);
       }},
      {{"identity_mb_per_second",
        "the same for its calls and answers, in MiB (default 0: no limit)"},
       [](C& c, S& t) {
         return SetNumber(c.identity_mb_per_second, t, 0, 1 << 20);
       }},
      {{"disk_reserve_mb",
        "refuse writes while less disk space is free, in MiB (default 256)"},
       [](C& c, S& t) { return SetNumber(c.disk_reserve_mb, t, 1, 1 << 20); }},
      {{"fsync_period_ms",
        "time between fsyncs: a power loss may undo this much of the\n"
        "writes that did not ask for fsync (default 1000)"},
       [](C& c, S& t) { return SetMilliseconds(c.fsync_period, t, 60'000); }},
      {{"request_timeout_ms",
        "timeout of requests that set none (default 2000)"},
       [](C& c, S& t) {
         return SetMilliseconds(c.request_timeout, t, 300'000);
       }},
      {{"backup_dir",
        "folder for this node's backups, best on the same file system\n"
        "as data_dir (default: backups in data_dir)"},
       [](C& c, S& t) { return SetText(c.backup_dir, t); }},
      {{"restore",
        "folder of a backup to restore: join the cluster (--join),\n"
        "hand the data of the backup to its owners, then exit"},
       [](C& c, S& t) { return SetText(c.restore, t); }},
      {{"log_level",
        "lowest level to log: debug, info, warn or error (default info)"},
       [](C& c, S& t) { return SetLogLevel(c.log_level, t); }},
  };
}

// How partitions come to this node.
std::vector<Setting> SettingsOfTransfers() {
  using C = Config;
  using S = const std::string;
  return {
      {{"transfers_at_once",
        "partitions that each thread fills by ranges at a time (default 4)"},
       [](C& c, S& t) { return SetNumber(c.transfers_at_once, t, 1, 4096); }},
      {{"transfer_mb_per_second",
        "transfer limit of this node in each direction, in MiB/s;\n"
        "0: no limit (default 32)"},
       [](C& c, S& t) {
         return SetNumber(c.transfer_mb_per_second, t, 0, 1 << 20);
       }},
      {{"transfer_yield_ms",
        "slow transfers down while the 99th percentile latency of\n"
        "this node is above this and above twice the usual;\n"
        "0: never slow down (default 10)"},
       [](C& c, S& t) { return SetNumber(c.transfer_yield_ms, t, 0, 60'000); }},
  };
}

const std::vector<Setting>& Table() {
  static const auto& table = *new std::vector<Setting>([] {
    std::vector<Setting> all = SettingsOfPlace();
    for (const auto& more :
         {SettingsOfTrust(), SettingsOfUse(), SettingsOfTransfers()}) {
      all.insert(all.end(), more.begin(), more.end());
    }
    return all;
  }());
  return table;
}

absl::Status AtLine(const std::string& name, const toml::node& node,
                    absl::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat(name, ":", node.source().begin.line, ": ", what));
}

// A string, integer or boolean as its flag would be written.
absl::StatusOr<std::string> ScalarText(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) {
    return absl::StrCat(number->get());
  }
  if (const auto* flag = node.as_boolean()) {
    return std::string(flag->get() ? "true" : "false");
  }
  return absl::InvalidArgumentError("it must be a string, number or boolean");
}

absl::StatusOr<MemberConfig> MemberOf(const toml::table& table) {
  MemberConfig member;
  for (const auto& [key, node] : table) {
    const auto* text = node.as_string();
    const std::string_view name = key.str();
    if (text == nullptr ||
        (name != "name" && name != "address" && name != "peer_address" &&
         name != "zone" && name != "region")) {
      return absl::InvalidArgumentError(
          "a member may have only name, address, peer_address, zone and "
          "region, all strings");
    }
    if (name == "name") {
      member.name = text->get();
    } else if (name == "zone") {
      member.zone = text->get();
    } else if (name == "region") {
      member.region = text->get();
    } else {
      auto endpoint = net::ParseEndpoint(text->get());
      if (!endpoint.ok()) return endpoint.status();
      if (name == "address") {
        member.client = text->get();
      } else {
        member.peer = *std::move(endpoint);
      }
    }
  }
  if (member.name.empty() || member.peer.host.empty()) {
    return absl::InvalidArgumentError(
        "a member needs a name and a peer_address");
  }
  return member;
}

absl::Status ApplyMembers(Config& config, const toml::node& node,
                          const std::string& name) {
  const toml::array* array = node.as_array();
  if (array == nullptr) {
    return AtLine(name, node,
                  "members is a list of \"NAME=HOST:PORT\" or of tables "
                  "[[members]]");
  }
  config.members.clear();
  for (const toml::node& entry : *array) {
    absl::StatusOr<MemberConfig> member =
        absl::InvalidArgumentError("a member is a string or a table");
    if (const auto* text = entry.as_string()) {
      member = ParseMember(text->get());
    } else if (const auto* table = entry.as_table()) {
      member = MemberOf(*table);
    }
    if (!member.ok()) {
      return AtLine(name, entry,
                    absl::StrCat("members: ", member.status().message()));
    }
    config.members.push_back(*std::move(member));
  }
  return absl::OkStatus();
}

}  // namespace

const std::vector<SettingHelp>& Settings() {
  static const auto& settings = *[] {
    auto* all = new std::vector<SettingHelp>;
    for (const Setting& setting : Table()) all->push_back(setting.help);
    return all;
  }();
  return settings;
}

absl::Status Set(Config& config, absl::string_view key,
                 const std::string& text) {
  for (const Setting& setting : Table()) {
    if (key != setting.help.key) continue;
    const absl::Status status = setting.set(config, text);
    return status.ok() ? status : Wrong(key, status.message());
  }
  return absl::InvalidArgumentError(
      absl::StrCat("\"", key, "\" is not a setting"));
}

absl::StatusOr<MemberConfig> ParseMember(const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is not NAME=HOST:PORT"));
  }
  MemberConfig member;
  member.name = text.substr(0, equals);
  const std::vector<std::string> parts =
      absl::StrSplit(text.substr(equals + 1), ',');
  DOVETAIL_ASSIGN_OR_RETURN(member.peer, net::ParseEndpoint(parts[0]));
  for (size_t i = 1; i < parts.size(); ++i) {
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(parts[i], absl::MaxSplits('=', 1));
    if (pair.first != "zone" && pair.first != "region") {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", parts[i],
                       "\" is neither zone=ZONE nor "
                       "region=REGION"));
    }
    (pair.first == "zone" ? member.zone : member.region) = pair.second;
  }
  return member;
}

absl::Status ApplyToml(Config& config, absl::string_view toml,
                       const std::string& name) {
  const toml::parse_result parsed =
      toml::parse(std::string_view(toml.data(), toml.size()), name);
  if (parsed.failed()) {
    const toml::parse_error& error = parsed.error();
    const std::string_view what = error.description();
    return absl::InvalidArgumentError(
        absl::StrCat(name, ":", error.source().begin.line, ": ",
                     absl::string_view(what.data(), what.size())));
  }
  for (const auto& [key, node] : parsed.table()) {
    const absl::string_view text_key(key.data(), key.length());
    if (text_key == "members") {
      DOVETAIL_RETURN_IF_ERROR(ApplyMembers(config, node, name));
      continue;
    }
    absl::StatusOr<std::string> text = ScalarText(node);
    absl::Status status = text.ok() ? Set(config, text_key, *text)
                                    : Wrong(text_key, text.status().message());
    if (!status.ok()) return AtLine(name, node, status.message());
  }
  return absl::OkStatus();
}

absl::Status ApplyFile(Config& config, const std::string& path) {
  std::ifstream file(path);
  std::ostringstream content;
  if (file) content << file.rdbuf();
  if (!file) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot read ", path, ": ", std::strerror(errno)));
  }
  return ApplyToml(config, content.str(), path);
}

absl::Status BecomeIdentity(Config& config, const net::IdentityName& who) {
  if (who.role != net::Role::kNode) {
    return Wrong("identity", absl::StrCat(config.identity, " is that of ",
                                          ToString(who), ", not of a node"));
  }
  for (const auto& [key, said, proved] :
       {std::tuple("cluster", &config.cluster, &who.cluster),
        std::tuple("node", &config.node, &who.name)}) {
    if (said->empty()) *said = *proved;
    if (*said == *proved) continue;
    return Wrong(key, absl::StrCat("it is \"", *said, "\", but ",
                                   config.identity, " says \"", *proved, "\""));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::server
