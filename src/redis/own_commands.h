// Commands that the connection answers by itself, without any key.
#ifndef DOVETAIL_SRC_REDIS_OWN_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_OWN_COMMANDS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "src/redis/backend.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {

// What a client has chosen for its connection.
struct Choices {
  int database = 0;
  Protocol protocol = Protocol::kResp2;
  std::string name;
  int wrong_passwords = 0;
};

// The keys that a connection watches, with their buckets, and what stands for
// each as it was then.
inline constexpr size_t kWatchedKeysMax = 1'000;
struct Watched {
  std::map<std::pair<std::string, std::string>, std::string> states;
  size_t bytes = 0;  // in memory
};

struct OwnCall {
  const Words& words;
  Choices& choices;
  Backend& backend;
};

struct OwnRow {
  absl::string_view name;
  int arity = 0;  // as in CommandRow
  Answer (*run)(const OwnCall&) = nullptr;
  bool in_transactions = true;
  // It may take the loop a millisecond, so other connections go on after it.
  bool dear = false;
};
absl::Span<const OwnRow> OwnCommands();
// Null if there is none.
const OwnRow* FindOwnCommand(absl::string_view name);

// For a command that is in no table: what to do instead, if it makes no sense
// here, and else the words of Redis, in which clients look for "unknown".
absl::Status NoSuchCommand(const Words& words);
// The answer to CLIENT HELP and the like; nullopt for other commands.
std::optional<std::string> HelpFor(const Words& words);
// For a second word that it does not know.
absl::Status NoSuchPart(const Words& words);
// For what makes no sense here.
absl::Status NotHere(absl::string_view what, absl::string_view instead);

// In client_commands.cc, cluster_commands.cc and command_list.cc.
Answer RunClient(const OwnCall& call);
absl::Status CheckClientName(const std::string& name);
Answer RunCluster(const OwnCall& call);
Answer RunCommand(const OwnCall& call);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_OWN_COMMANDS_H_
