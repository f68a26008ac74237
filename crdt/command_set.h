// Commands that read and then write, as those of Redis do. Each is a function
// of its words and of what one replica holds, and gives operations and an
// answer. A shard runs it and writes the operations in the same turn
// (replica/commands/); what the words mean it does not know.
#ifndef DOVETAIL_CRDT_COMMAND_SET_H_
#define DOVETAIL_CRDT_COMMAND_SET_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "crdt/type.h"

namespace dovetail::crdt {

// The name of a command, and its arguments.
using Words = std::vector<std::string>;

// The objects of one partition, those that have expired too.
class Objects : public StateView {
 public:
  struct Outline {
    uint64_t size = 0;        // leaves that a reader can see
    uint64_t expires_ms = 0;  // 0: never
  };
  // Cost: a row, whatever the size.
  virtual absl::StatusOr<Outline> OutlineOf(const ObjectId& object) = 0;
};

struct Command {
  const std::string& bucket;
  const Words& words;
  uint8_t dialect = 0;  // in which to answer
  uint64_t now_ms = 0;
  uint64_t chance = 0;  // for what is to be drawn
  // It is one of several that are written as one; its answer has to be whole.
  bool in_transaction = false;
};

struct CommandPlan {
  std::string answer;  // also if it is an error of the user's
  std::vector<Operation> operations = {};
  // The answer is a page. The commands behind it wait until the rest is read.
  bool partial = false;
};

class CommandSet {
 public:
  virtual ~CommandSet() = default;

  // All keys that it reads or writes. Empty: these words are no command.
  virtual std::vector<absl::string_view> KeysOf(const Words& words) const = 0;
  // Whether it may change anything. Requires: it has keys.
  virtual bool Writes(const Words& words) const = 0;
  // Changes nothing. Requires: it has keys. Errors: those of `objects`.
  virtual absl::StatusOr<CommandPlan> Plan(const Command& command,
                                           Objects& objects) const = 0;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_COMMAND_SET_H_
