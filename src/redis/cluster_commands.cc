// CLUSTER, as a cluster of primaries without replicas would answer it. Clients
// take a node for one or the other, and here each is both.
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/own_commands.h"

namespace dovetail::redis {
namespace {

// Of 40 digits.
std::string IdOf(const SlotMap::Server& server) {
  return absl::StrCat(absl::Hex(replica::Index(server.id), absl::kZeroPad16),
                      std::string(24, '0'));
}

std::vector<std::vector<SlotMap::Range>> RangesByServer(const SlotMap& map) {
  std::vector<std::vector<SlotMap::Range>> all(map.servers.size());
  for (const SlotMap::Range& range : map.Ranges()) {
    all[range.server].push_back(range);
  }
  return all;
}

std::string Slots(const SlotMap& map, Protocol protocol) {
  const std::vector<SlotMap::Range> ranges = map.Ranges();
  std::string answer = ArrayHeader(ranges.size());
  for (const SlotMap::Range& range : ranges) {
    const SlotMap::Server& server = map.servers[range.server];
    absl::StrAppend(&answer, ArrayHeader(3), Count(range.first),
                    Count(range.last), ArrayHeader(4),
                    Bulk(server.endpoint.host), Count(server.endpoint.port),
                    Bulk(IdOf(server)), Header(Shape::kMap, 0, protocol));
  }
  return answer;
}

std::string Shards(const SlotMap& map, Protocol protocol) {
  const auto ranges = RangesByServer(map);
  std::string answer = ArrayHeader(map.servers.size());
  for (size_t i = 0; i < map.servers.size(); ++i) {
    const net::Endpoint& endpoint = map.servers[i].endpoint;
    absl::StrAppend(&answer, Header(Shape::kMap, 2, protocol), Bulk("slots"),
                    ArrayHeader(2 * ranges[i].size()));
    for (const SlotMap::Range& range : ranges[i]) {
      absl::StrAppend(&answer, Count(range.first), Count(range.last));
    }
    // One port takes plain connections and TLS.
    absl::StrAppend(
        &answer, Bulk("nodes"), ArrayHeader(1),
        Header(Shape::kMap, 8, protocol), Bulk("id"),
        Bulk(IdOf(map.servers[i])), Bulk("port"), Count(endpoint.port),
        Bulk("tls-port"), Count(endpoint.port), Bulk("ip"), Bulk(endpoint.host),
        Bulk("endpoint"), Bulk(endpoint.host), Bulk("role"), Bulk("master"),
        Bulk("replication-offset"), Count(0), Bulk("health"), Bulk("online"));
  }
  return answer;
}

std::string Nodes(const SlotMap& map) {
  const auto ranges = RangesByServer(map);
  std::string text;
  for (size_t i = 0; i < map.servers.size(); ++i) {
    const net::Endpoint& endpoint = map.servers[i].endpoint;
    absl::StrAppend(&text, IdOf(map.servers[i]), " ", endpoint.host, ":",
                    endpoint.port, "@0 ", i == map.self ? "myself," : "",
                    "master - 0 0 ", map.epoch, " connected");
    for (const SlotMap::Range& range : ranges[i]) {
      absl::StrAppend(&text, " ", range.first, "-", range.last);
    }
    text += '\n';
  }
  return Bulk(text);
}

std::string ClusterInfo(const SlotMap& map) {
  return Bulk(
      absl::StrCat("cluster_state:ok\r\ncluster_slots_assigned:", kSlots,
                   "\r\ncluster_slots_ok:", kSlots,
                   "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:"
                   "0\r\ncluster_known_nodes:",
                   map.servers.size(), "\r\ncluster_size:", map.servers.size(),
                   "\r\ncluster_current_epoch:", map.epoch,
                   "\r\ncluster_my_epoch:", map.epoch, "\r\n"));
}

}  // namespace

Answer RunCluster(const OwnCall& call) {
  const Words& words = call.words;
  const std::shared_ptr<const SlotMap> map = call.backend.slots();
  if (map == nullptr) {
    return Refusal("ERR This instance has cluster support disabled");
  }
  // READONLY, READWRITE and ASKING: every node serves every key.
  if (words[0] != "cluster") return kOk;
  const std::string part = absl::AsciiStrToLower(words[1]);
  if (part == "keyslot" && words.size() == 3) {
    return Count(replica::SlotOf(words[2]));
  }
  if (words.size() == 2) {
    if (part == "slots") return Slots(*map, call.choices.protocol);
    if (part == "shards") return Shards(*map, call.choices.protocol);
    if (part == "nodes") return Nodes(*map);
    if (part == "info") return ClusterInfo(*map);
    if (part == "myid") return Bulk(IdOf(map->servers[map->self]));
  }
  return NotHere("cluster " + part,
                 "supported subcommands are SLOTS, SHARDS, NODES, INFO, MYID "
                 "and KEYSLOT; to change membership, use: dovetail cluster");
}

}  // namespace dovetail::redis
