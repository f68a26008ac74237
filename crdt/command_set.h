// Commands that read and then write, as those of Redis do. Each is a function
// of its words and of what one replica holds, and gives operations and an
// answer. A shard runs it and writes the operations in the same turn
// (replica/commands/); what the words mean it does not know.
#ifndef DOVETAIL_CRDT_COMMAND_SET_H_
#define DOVETAIL_CRDT_COMMAND_SET_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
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
    uint64_t size = 0;             // leaves that a reader can see
    uint64_t expires_ms = 0;       // 0: never
    bool has_default_ttl = false;  // its bucket
  };
  // Cost: a row, whatever the size.
  virtual absl::StatusOr<Outline> OutlineOf(const ObjectId& object) = 0;
  // Those of `types` of which there may be an object under the key; of the
  // others there is none. Cost: a row for each, or one in all for a hot key.
  virtual absl::StatusOr<TypeBits> TypesUnder(const std::string& bucket,
                                              const std::string& key,
                                              TypeBits types) = 0;

  // Of a sorted set or list (order.h). Cost of both: O(log size), and what is
  // visited. Their errors have to be passed on as they are.
  // How many of its order keys are less than that.
  virtual absl::StatusOr<uint64_t> RankOf(const ObjectId& object,
                                          absl::string_view order_key) = 0;
  // Visits them from that rank on, up or down, until `visit` returns false.
  virtual absl::Status WalkOrder(
      const ObjectId& object, uint64_t rank, bool down,
      absl::FunctionRef<bool(absl::string_view)> visit) = 0;

  // The same for as long as nothing under the key changes, and then never
  // again. It may also change without a reason, as with a new home.
  virtual std::string Watch(const std::string& bucket,
                            const std::string& key) = 0;
  // How many other owners are known to have all that the connection has written
  // here. Asking has the others asked.
  virtual uint32_t CountCopies() = 0;

  // From now on it shows what `operation` would leave. Errors: those that it
  // would get when it is written.
  virtual absl::Status Suppose(const Operation& operation) = 0;
  // Counts what a command has done by itself, as so many bytes that are read.
  // Errors: ResourceExhausted, it has done too much.
  virtual absl::Status AddWork(size_t bytes) = 0;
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
  // Objects::Suppose has had all operations, and they are to be one delta.
  bool supposed = false;
  // Nothing of its transaction is done, and all of it gets this answer.
  bool vetoes = false;
  // The answer is kept until something under its first key changes, or for a
  // second. Only of a command that is alone in its batch.
  bool waits = false;
};

class CommandSet {
 public:
  virtual ~CommandSet() = default;

  // All keys that it reads or writes. Empty: these words are no command.
  virtual std::vector<absl::string_view> KeysOf(const Words& words) const = 0;
  // Whether it may change anything. Requires: it has keys.
  virtual bool Writes(const Words& words) const = 0;
  // Writes nothing. Requires: it has keys. Errors: those of `objects`.
  virtual absl::StatusOr<CommandPlan> Plan(const Command& command,
                                           Objects& objects) const = 0;
  // Reads about what Plan and its operations would, only to warm caches. Called
  // on any thread. Requires: it has keys.
  virtual absl::Status Prefetch(const Command& /*command*/,
                                Objects& /*objects*/) const {
    return absl::OkStatus();
  }
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_COMMAND_SET_H_
