// Whether the settings of a node make sense together.
#include <algorithm>
#include <bit>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/local_accounts.h"
#include "src/server/settings/config.h"
#include "src/server/system/memory.h"

namespace dovetail::server {

absl::Status Wrong(absl::string_view key, absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat(key, ": ", why));
}

namespace {

absl::Status CheckName(absl::string_view key, const std::string& name) {
  if (name.empty()) return Wrong(key, "is required");
  if (name.size() > kNameBytesMax) {
    return Wrong(key, absl::StrCat("\"", name, "\" is longer than ",
                                   kNameBytesMax, " bytes"));
  }
  for (const char c : name) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '-' &&
        c != '_' && c != '.') {
      return Wrong(
          key, absl::StrCat(
                   "\"", name,
                   "\" may contain only letters, digits, '-', '_' and '.'"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckMembers(Config& config) {
  config.replicas_goal = config.replicas;
  if (config.members.empty()) {
    if (!config.join.empty() || config.knows_cluster) return absl::OkStatus();
    // A cluster of one.
    config.members.push_back(
        {config.node, {"127.0.0.1", 0}, "", config.zone, config.region});
  } else if (!config.join.empty()) {
    return Wrong("join",
                 "is for an existing cluster, members are for a new one; set "
                 "only one of them");
  }
  if (config.members.size() > kMembersMax) {
    return Wrong("members",
                 absl::StrCat(config.members.size(),
                              " are listed; the limit is ", kMembersMax));
  }
  const MemberConfig* self = nullptr;
  for (uint32_t i = 0; i < config.members.size(); ++i) {
    DOVETAIL_RETURN_IF_ERROR(
        CheckName("members: name", config.members[i].name));
    for (uint32_t j = 0; j < i; ++j) {
      if (config.members[i].name == config.members[j].name) {
        return Wrong("members", absl::StrCat("\"", config.members[i].name,
                                             "\" is listed twice"));
      }
    }
    if (config.members[i].name == config.node) {
      self = &config.members[i];
    }
    for (const std::string* word :
         {&config.members[i].zone, &config.members[i].region}) {
      if (word->size() > kNameBytesMax) {
        return Wrong("members", absl::StrCat("\"", *word, "\" is longer than ",
                                             kNameBytesMax, " bytes"));
      }
    }
  }
  if (self == nullptr) {
    return Wrong("node", absl::StrCat("\"", config.node,
                                      "\" is not in the list of members"));
  }
  if (config.zone.empty()) config.zone = self->zone;
  if (config.region.empty()) config.region = self->region;
  if (config.zone != self->zone || config.region != self->region) {
    return Wrong("zone",
                 "this node's zone or region differs from its entry in the "
                 "list of members");
  }
  if (config.listen.empty()) config.listen = self->client;
  if (config.peer_listen.empty()) config.peer_listen = ToString(self->peer);
  const auto members = static_cast<uint32_t>(config.members.size());
  if (config.replicas == 0) config.replicas = kReplicasDefault;
  config.replicas = std::min(config.replicas, members);
  for (const auto& [key, level] :
       {std::pair("r", config.r), std::pair("w", config.w)}) {
    if (level > config.replicas && level != Config::kLocalQuorum) {
      return Wrong(
          key,
          absl::StrCat(level, " is too many for ", config.replicas, " replicas",
                       config.replicas == members
                           ? "; set it once more members have joined"
                           : ""));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEndpoint(absl::string_view key, const std::string& text,
                           const Config& config, net::Endpoint& out) {
  auto endpoint = net::ParseEndpoint(text);
  if (!endpoint.ok()) return Wrong(key, endpoint.status().message());
  const bool open = config.insecure || !config.identity.empty();
  if (!open && !net::IsLoopback(*endpoint)) {
    return Wrong(
        key,
        absl::StrCat(
            text,
            " is reachable from other machines, but connections are neither "
            "encrypted nor authenticated; use --identity (dovetail ca), a "
            "loopback address, or --insecure in a trusted network"));
  }
  out = *std::move(endpoint);
  return absl::OkStatus();
}

absl::Status CheckBootstrap(const Config& config) {
  constexpr char kKey[] = "bootstrap_expect";
  if (config.bootstrap_expect == 0) return absl::OkStatus();
  if (!config.members.empty())
    return Wrong(kKey, "replaces `members`; set only one of them");
  if (config.join.empty())
    return Wrong(
        kKey, "requires `join`: the seeds at which new nodes find each other");
  for (const std::string& address : {config.listen, config.peer_listen}) {
    const auto endpoint = net::ParseEndpoint(address);
    if (endpoint.ok() && endpoint->port == 0)
      return Wrong(kKey,
                   "requires nonzero ports in `listen` and `peer_listen`");
  }
  return CheckName("cluster", config.cluster);
}

absl::Status CheckRedis(Config& config) {
  constexpr char kOfCluster[] = "redis_cluster_listen";
  const bool of_cluster = !config.redis_cluster_listen.empty();
  if (config.redis_listen.empty()) {
    if (!of_cluster && config.redis_password_file.empty()) {
      return absl::OkStatus();
    }
    return Wrong(of_cluster ? kOfCluster : "redis_password_file",
                 "requires redis_listen");
  }
  DOVETAIL_RETURN_IF_ERROR(CheckEndpoint("redis_listen", config.redis_listen,
                                         config,
                                         config.redis_endpoint.emplace()));
  if (!of_cluster) return absl::OkStatus();
  net::Endpoint& told = config.redis_cluster_endpoint.emplace();
  DOVETAIL_RETURN_IF_ERROR(
      CheckEndpoint(kOfCluster, config.redis_cluster_listen, config, told));
  if (told.port != 0) return absl::OkStatus();
  return Wrong(kOfCluster,
               absl::StrCat("clients cannot be redirected to ", ToString(told),
                            "; set a nonzero port"));
}

absl::Status CheckHttp(Config& config) {
  if (config.http_listen.empty()) {
    return config.http_hosts.empty()
               ? absl::OkStatus()
               : Wrong("http_hosts", "requires http_listen");
  }
  return CheckEndpoint("http_listen", config.http_listen, config,
                       config.http_endpoint.emplace());
}

absl::Status CheckWeb(Config& config) {
  if (config.web_listen.empty()) return absl::OkStatus();
  const auto endpoint = net::ParseEndpoint(config.web_listen);
  if (!endpoint.ok()) return Wrong("web_listen", endpoint.status().message());
  config.web_endpoint = *endpoint;
  if (config.jwt_issuer.empty() || config.jwt_audience.empty()) {
    return Wrong(
        "web_listen",
        "requires jwt_issuer and jwt_audience, because every user must log in");
  }
  if (config.web_plaintext && !config.web_certificate.empty())
    return Wrong("web_plaintext",
                 "contradicts web_certificate; set only one of them");
  if (config.web_plaintext || !config.web_certificate.empty() ||
      net::IsLoopback(*endpoint))
    return absl::OkStatus();
  return Wrong("web_listen",
               absl::StrCat(config.web_listen,
                            " is reachable from other machines, but tokens "
                            "would not be encrypted; "
                            "set web_certificate, or web_plaintext behind a "
                            "proxy that terminates TLS"));
}

}  // namespace

absl::Status Check(Config& config) {
  if (config.identity.empty() && config.plain != net::PlainFrom::kNowhere) {
    return Wrong("plain",
                 "requires an identity file: without one, all connections are "
                 "plaintext");
  }
  if (!config.local_group.empty())
    DOVETAIL_RETURN_IF_ERROR(net::CheckLocalGroup(config.local_group));
  const bool joins = !config.join.empty();
  if (!joins || !config.cluster.empty()) {
    DOVETAIL_RETURN_IF_ERROR(CheckName("cluster", config.cluster));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckName("node", config.node));
  DOVETAIL_RETURN_IF_ERROR(CheckBootstrap(config));
  DOVETAIL_RETURN_IF_ERROR(CheckMembers(config));
  if (config.partitions == 0 && !joins) config.partitions = kPartitionsDefault;
  if (config.partitions != 0 && !std::has_single_bit(config.partitions)) {
    return Wrong("partitions",
                 absl::StrCat(config.partitions, " is not a power of two"));
  }
  const bool by_default =
      !config.shards_given && config.shards == Config().shards;
  if (config.partitions == 1 && by_default) config.shards = 1;
  if (config.partitions != 0 && config.shards > config.partitions) {
    return Wrong("shards", absl::StrCat(config.shards, " is too many for ",
                                        config.partitions, " partitions"));
  }
  for (const auto& [key, word] :
       {std::pair("zone", &config.zone), std::pair("region", &config.region)}) {
    if (word->size() > kNameBytesMax) {
      return Wrong(key, absl::StrCat("\"", *word, "\" is longer than ",
                                     kNameBytesMax, " bytes"));
    }
  }
  DOVETAIL_RETURN_IF_ERROR(SizeMemory(config, MemoryOfMachine()));
  for (const auto& [key, rate] :
       {std::pair("identity_operations_per_second",
                  config.identity_operations_per_second),
        std::pair("identity_mb_per_second", config.identity_mb_per_second)}) {
    if (rate > 0 && config.identity.empty()) {
      return Wrong(key,
                   "requires an identity file: without one, clients have no "
                   "certificates to identify them");
    }
  }
  if (config.data_dir.empty()) return Wrong("data_dir", "is required");
  if (config.listen.empty()) return Wrong("listen", "is required");
  if (config.peer_listen.empty()) {
    return Wrong(
        "peer_listen",
        "is required; set the HOST:PORT where other nodes reach this one");
  }
  DOVETAIL_RETURN_IF_ERROR(
      CheckEndpoint("listen", config.listen, config, config.client_endpoint));
  DOVETAIL_RETURN_IF_ERROR(CheckEndpoint("peer_listen", config.peer_listen,
                                         config, config.peer_endpoint));
  if (config.pin_address == true &&
      (config.client_endpoint.port == 0 || config.peer_endpoint.port == 0)) {
    return Wrong("pin_address",
                 "requires nonzero ports in `listen` and `peer_listen`");
  }
  if (!config.metrics_listen.empty()) {
    DOVETAIL_RETURN_IF_ERROR(CheckEndpoint("metrics_listen",
                                           config.metrics_listen, config,
                                           config.metrics_endpoint.emplace()));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckHttp(config));
  DOVETAIL_RETURN_IF_ERROR(CheckWeb(config));
  return CheckRedis(config);
}

}  // namespace dovetail::server
