// One command while it is planned: its words, the keys as Redis sees them, and
// the operations that it comes to. Reads do not see these operations.
//
// A key of Redis is up to six objects: a string, a map of strings (a hash), a
// set, a sorted set, a list and an hll. There are several only if they were
// begun on two sides of a cut. A command works on the one of its type, and is
// refused only if that is absent and another is there.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_CALL_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_CALL_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/command_set.h"
#include "crdt/type.h"
#include "replica/splitmix.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {

// An error that Redis has too, in its words. The command writes nothing, and
// its transaction or script goes on. Our own limits and omissions must use
// other codes, which roll back all of it: the program does not expect them.
absl::Status Refusal(absl::string_view text);
bool IsRefusal(const absl::Status& status);
absl::Status SyntaxError();
absl::Status WrongArity(absl::string_view name);

// Errors of both: a Refusal.
absl::StatusOr<int64_t> ParseInteger(absl::string_view word);
absl::StatusOr<int64_t> AddIntegers(int64_t a, int64_t b);
// At least `least`; the error is `otherwise`.
absl::StatusOr<int64_t> ParseAtLeast(absl::string_view word, int64_t least,
                                     absl::string_view otherwise);
// How many are to be popped.
absl::StatusOr<int64_t> ParseCountToPop(absl::string_view word);
// As Redis reads scores and weights.
std::optional<double> DoubleOf(const std::string& word);
// As Redis reads and prints the numbers of INCRBYFLOAT.
std::optional<long double> DecimalOf(const std::string& word);
Answer AddDecimals(long double a, long double b);

// In the order in which TYPE looks for them.
inline constexpr crdt::Type kKeyTypes[] = {
    crdt::Type::kString,    crdt::Type::kMap,  crdt::Type::kSet,
    crdt::Type::kSortedSet, crdt::Type::kList, crdt::Type::kHll};
// As TYPE says it; empty for a type that Redis does not see.
absl::string_view NameOfType(crdt::Type type);
// The other way round. Errors: a Refusal.
absl::StatusOr<crdt::Type> ParseTypeName(absl::string_view name);

// What is under a key, of one type.
struct Object {
  crdt::ObjectId id;
  uint64_t size = 0;        // 0: absent, or expired
  uint64_t expires_ms = 0;  // 0: never, or absent
  // What a command stores to keep that when it rewrites or moves the value:
  // kExpiresMsMax where 0 would start the bucket's default TTL.
  uint64_t kept_ms = 0;
};

// Whether its tallies take any amount below 2^61.
bool HasRoom(const crdt::Leaf& leaf);

// A string: an object, or the field of a hash.
struct Cell {
  crdt::ObjectId object;
  std::vector<crdt::Field> fields;
  std::optional<std::string> value;
  uint64_t expires_ms = 0;  // of an object, as Object::kept_ms
  bool has_room = true;     // in its tallies, for any ordinary amount
};

class Call {
 public:
  // Both must outlive it.
  Call(const crdt::Command& command, crdt::Objects& objects)
      : command_(command), objects_(objects), random_(command.chance) {}

  const Words& words() const { return command_.words; }
  const std::string& bucket() const { return command_.bucket; }
  size_t size() const { return words().size(); }
  const std::string& operator[](size_t i) const { return words()[i]; }
  // Whether word `i` is `option`, in capitals or not.
  bool Is(size_t i, absl::string_view option) const;
  Protocol protocol() const { return static_cast<Protocol>(command_.dialect); }
  uint64_t now_ms() const { return command_.now_ms; }
  bool in_transaction() const { return command_.in_transaction; }
  replica::SplitMix& random() { return random_; }
  crdt::Objects& objects() { return objects_; }

  // Whatever else is under the key.
  absl::StatusOr<Object> Look(const std::string& key, crdt::Type type);
  // Errors: WRONGTYPE.
  absl::StatusOr<Object> Find(const std::string& key, crdt::Type type);
  // Those that are there, in the order of kKeyTypes.
  absl::StatusOr<std::vector<Object>> FindAll(const std::string& key);
  absl::StatusOr<Cell> Read(const Object& string);
  absl::StatusOr<Cell> Read(const Object& hash, const std::string& field);
  // Find and Read.
  absl::StatusOr<Cell> FindString(const std::string& key);

  crdt::Operation& Do(const crdt::ObjectId& object, crdt::Verb verb);
  // It expires when it did.
  void Write(const Cell& cell, std::string value);
  // `sum` is what it comes to here.
  void Add(const Cell& cell, int64_t amount, int64_t sum);
  // Makes the key this string, whatever it was. `expires_ms`: 0 for never.
  absl::Status Replace(const std::string& key, std::string value,
                       uint64_t expires_ms);
  // Whether anything was there.
  absl::StatusOr<bool> Delete(const std::string& key);
  // A time that has come deletes it.
  void Expire(const Object& object, int64_t at_ms);
  void Persist(const Object& object);
  void EndWithPage() { plan_.partial = true; }
  // As crdt::CommandPlan has them.
  void Veto() { plan_.vetoes = true; }
  void Wait() { plan_.waits = true; }
  // Of a script: an operation of one of its commands, which the next will see.
  absl::Status DoAtOnce(crdt::Operation operation);
  bool has_written() const { return plan_.supposed; }

  crdt::CommandPlan PlanWith(std::string answer) && {
    plan_.answer = std::move(answer);
    return std::move(plan_);
  }

 private:
  absl::StatusOr<std::vector<Object>> FindAllBut(const std::string& key,
                                                 crdt::TypeBits but);

  absl::StatusOr<Cell> Read(const Object& object,
                            std::vector<crdt::Field> fields);

  const crdt::Command& command_;
  crdt::Objects& objects_;
  replica::SplitMix random_;
  crdt::CommandPlan plan_;
};

// What can be stored of a time after 1970: one that is beyond the year 9999
// becomes the last moment before "never".
uint64_t StoredTime(int64_t at_ms);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_CALL_H_
