// What all keys with members have in common: these in the order of their names,
// of which a shard goes through a bounded number in one turn.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_COLLECTION_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_COLLECTION_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/redis/commands/call.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {

// Of what one command reads or draws in one piece.
inline constexpr size_t kMembersAtOnceMax = 100'000;
inline constexpr size_t kMemberBytesAtOnceMax = 4 << 20;
// Of one page: some milliseconds of a turn.
inline constexpr size_t kPageMembers = 10'000;
inline constexpr size_t kPageBytes = 1 << 20;

struct Member {
  std::string name;   // in a list: the position
  std::string value;  // in a sorted set: the score; in a set: nothing
};
using Members = std::vector<Member>;

// Of the fields that Redis sees in a hash, sorted set or list.
crdt::Type TypeOfMembers(crdt::Type object);

// The first `count`, or fewer if they are large.
absl::StatusOr<Members> ReadSome(Call& call, const Object& object,
                                 size_t count);
// Errors of these: TooMuchAtOnce.
absl::StatusOr<Members> ReadWhole(Call& call, const Object& object);
// So many different ones, or all. Evenly drawn from up to 1,000; from more they
// are neighbours at a place that is drawn.
absl::StatusOr<Members> Draw(Call& call, const Object& object, uint64_t count);
// As SRANDMEMBER: of a negative count so many, which need not differ.
absl::StatusOr<Members> DrawAsAsked(Call& call, const Object& object,
                                    int64_t count);
// Errors: a Refusal.
absl::StatusOr<int64_t> ParseCountToDraw(const std::string& word);
// "count [WITHVALUES]" from word 2 on, with `with` for that option; 1 if
// absent.
struct ToDraw {
  int64_t count = 1;
  bool with_values = false;
};
absl::StatusOr<ToDraw> ParseToDraw(const Call& call, absl::string_view with);
absl::Status TooMuchAtOnce();

// Writes them, however many they are.
void AddMembers(Call& call, const crdt::ObjectId& object, Members members);
// Requires: they differ, and are there. With the last the object goes, and so
// does its time to live.
void RemoveMembers(Call& call, const Object& object, Members members);

// SMEMBERS, HGETALL, HKEYS and HVALS. A large object is answered in pages,
// which the door asks for one after the other and puts together.
Answer ReadAll(Call& call);
struct Page {
  std::optional<Shape> shape;  // of all together; without one, `items` is all
  uint64_t count = 0;
  absl::string_view items;  // in RESP
  Words next;               // what asks for the page after it, if there is one
};
// nullopt: `answer` is whole, and in RESP. `asked` is what it answers.
std::optional<Page> PageIn(absl::string_view answer, const Words& asked);
// Of a command on a sorted set or list.
std::string AnswerWith(Call& call, const Page& page);

// What asks for about `count` members, after the one named. Its answer is an
// array: "1" if there is more, else "0"; then names, or names and values.
Words ScanStep(crdt::Type type, const std::string& key, uint64_t count,
               const std::optional<std::string>& after);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_COLLECTION_H_
