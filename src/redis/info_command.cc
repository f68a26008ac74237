#include "src/redis/info_command.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "replica/hash.h"

namespace dovetail::redis {
namespace {

std::string InfoLine(absl::string_view name, const absl::AlphaNum& value) {
  return absl::StrCat(name, ":", value, "\r\n");
}

std::string KeyspaceLines(Backend& backend) {
  std::string lines;
  for (const auto& [database, count] : backend.CountKeys()) {
    if (!backend.gate().MayList(replica::RedisBucket(database))) continue;
    absl::StrAppend(&lines, "db", database, ":keys=", count.keys,
                    ",expires=", count.expiring,
                    ",avg_ttl=", static_cast<uint64_t>(count.mean_ttl_ms),
                    "\r\n");
  }
  return lines;
}

}  // namespace

Answer RunInfo(const OwnCall& call) {
  const auto is_wanted = [&call](absl::string_view title) {
    const auto names_it = [title](const std::string& word) {
      return absl::EqualsIgnoreCase(word, title) ||
             absl::EqualsIgnoreCase(word, "all") ||
             absl::EqualsIgnoreCase(word, "default") ||
             absl::EqualsIgnoreCase(word, "everything");
    };
    return call.words.size() == 1 || std::ranges::any_of(call.words, names_it);
  };
  Backend& backend = call.backend;
  const Facts facts = backend.facts();
  const Totals totals = backend.totals();
  const bool cluster = backend.slots() != nullptr;
  const std::pair<const char*, std::string> sections[] = {
      {"Server",
       InfoLine("redis_version", kRedisVersion) +
           InfoLine("dovetail_version", facts.version) +
           InfoLine("redis_mode", cluster ? "cluster" : "standalone") +
           InfoLine("arch_bits", 64) + InfoLine("tcp_port", facts.port) +
           InfoLine("uptime_in_seconds", absl::ToInt64Seconds(facts.uptime))},
      {"Clients", InfoLine("connected_clients", facts.connections) +
                      InfoLine("blocked_clients", facts.blocked)},
      {"Memory", InfoLine("used_memory", totals.memory_bytes) +
                     InfoLine("used_memory_human",
                              absl::StrCat(totals.memory_bytes >> 20, "M")) +
                     InfoLine("maxmemory", 0) +
                     InfoLine("maxmemory_policy", "noeviction")},
      {"Persistence", InfoLine("loading", 0)},
      {"Stats", InfoLine("total_connections_received", totals.connections) +
                    InfoLine("total_commands_processed", totals.commands) +
                    InfoLine("total_net_input_bytes", totals.input_bytes) +
                    InfoLine("total_net_output_bytes", totals.output_bytes) +
                    InfoLine("evicted_keys", 0) +
                    InfoLine("pubsub_channels", backend.channels().size()) +
                    InfoLine("pubsub_patterns", backend.channels().patterns())},
      {"Replication",
       InfoLine("role", "master") + InfoLine("connected_slaves", 0)},
      {"Cluster", InfoLine("cluster_enabled", cluster ? 1 : 0)},
      {"Keyspace", is_wanted("Keyspace") ? KeyspaceLines(backend) : ""}};
  std::string text;
  for (const auto& [title, lines] : sections) {
    if (!is_wanted(title)) continue;
    absl::StrAppend(&text, text.empty() ? "" : "\r\n", "# ", title, "\r\n",
                    lines);
  }
  return Bulk(text);
}

}  // namespace dovetail::redis
