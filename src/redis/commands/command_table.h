// The commands of Redis that have keys, by name.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_COMMAND_TABLE_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_COMMAND_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/command_set.h"
#include "replica/access/rights.h"

namespace dovetail::redis {

using crdt::Words;

// Whose answers are ours. Libraries choose their commands by it.
inline constexpr char kRedisVersion[] = "7.0.15";
inline constexpr int kRedisVersionNumber = 0x07'00'0f;

class Call;
// In RESP. Errors: a Refusal (call.h), which becomes one in RESP; the
// storage's.
using Answer = absl::StatusOr<std::string>;

// What it does to its keys. Each needs the right to read them, too: nearly all
// answers say something of what was there.
enum class Effect : uint8_t {
  kReads,
  kWrites,
  kAnnounces,  // writes what others wait for (pipeline.h)
  kDeletes,    // whole keys, now or later
  kMoves,      // writes and deletes
  kAnything,   // all of these
};

// What becomes of keys in several partitions.
enum class Across : uint8_t {
  kRefused,
  kEach,   // an array with what it answers for each key
  kSum,    // of what it answers in each partition
  kAllOk,  // the same, of "OK"
};

struct KeyPlaces {
  int first = 1;  // 0: there are only those that are counted
  int last = 1;   // -1: the last word
  int step = 1;
  int count_at = 0;  // a word that says how many more keys follow it
  // It may say 0. Such a command runs where the empty key would be.
  bool may_count_none = false;
};

struct CommandRow {
  absl::string_view name;  // in small letters
  int arity = 0;           // words; if negative, so many at least
  Effect effect = Effect::kReads;
  Answer (*run)(Call&) = nullptr;
  KeyPlaces keys = {};
  Across across = Across::kRefused;
};

// Those of each family.
absl::Span<const CommandRow> BitCommands();
absl::Span<const CommandRow> HashCommands();
absl::Span<const CommandRow> KeyCommands();
absl::Span<const CommandRow> SetCommands();
absl::Span<const CommandRow> StringCommands();
// Which the door sends for others, and no client does (collection.h).
absl::Span<const CommandRow> PageCommands();

absl::Span<const CommandRow> BitOpCommands();
absl::Span<const CommandRow> CombiningCommands();
absl::Span<const CommandRow> ListCommands();
absl::Span<const CommandRow> OrderPageCommands();
absl::Span<const CommandRow> PopCommands();
absl::Span<const CommandRow> RangeCommands();
absl::Span<const CommandRow> ScriptCommands();
absl::Span<const CommandRow> SortedSetCommands();
absl::Span<const CommandRow> WatchCommands();
absl::Span<const CommandRow> CopiesCommands();
absl::Span<const CommandRow> HllCommands();
absl::Span<const CommandRow> ParcelCommands();
absl::Span<const CommandRow> SetAlgebraCommands();
inline constexpr absl::string_view kOwnPrefix = "dovetail.";

// All of these, by name.
const std::vector<const CommandRow*>& AllCommands();
// Null if there is none. `name` is in small letters.
const CommandRow* FindCommand(absl::string_view name);

// Empty if their count is wrong. Requires: the places are there.
std::vector<absl::string_view> KeysInPlaces(
    const KeyPlaces& places, absl::Span<const std::string> words);
bool FitsArity(int arity, size_t words);
// And keys that go with values have theirs.
bool FitsArity(const CommandRow& row, size_t words);
replica::RightsMask RightsFor(Effect effect);

// The answer to a command whose count of keys is wrong. Requires: it fits
// `row`.
std::string AnswerWithoutKeys(const CommandRow& row, const Words& words);

// What it would write if no key existed. Requires: it has keys, and is no
// script.
absl::StatusOr<crdt::CommandPlan> PlanOnEmptyDatabase(const std::string& bucket,
                                                      const Words& words);

// For shards. The first word of a command is its name in small letters.
const crdt::CommandSet& Commands();

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_COMMAND_TABLE_H_
