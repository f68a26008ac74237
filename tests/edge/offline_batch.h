// Random writes of an edge to the object b/k, many of which set a short TTL.
#ifndef DOVETAIL_TESTS_EDGE_OFFLINE_BATCH_H_
#define DOVETAIL_TESTS_EDGE_OFFLINE_BATCH_H_

#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/operation.h"
#include "crdt/types/position.h"
#include "replica/splitmix.h"

namespace dovetail::replica {

inline crdt::Operation OnKeyK(crdt::Type type, crdt::Verb verb) {
  crdt::Operation operation;
  operation.object = {"b", "k", type};
  operation.verb = verb;
  return operation;
}

inline crdt::Operation ExpiringIn(crdt::Type type, uint64_t ms) {
  crdt::Operation expire = OnKeyK(type, crdt::Verb::kExpireIn);
  expire.amount = static_cast<int64_t>(ms);
  return expire;
}

// Its patches apply to any document, and to none.
inline crdt::Operation DrawDocumentChange(SplitMix& random) {
  const uint64_t kind = random.Below(7);
  const uint64_t number = 1 + random.Below(3);
  crdt::Operation one =
      OnKeyK(crdt::Type::kJson, kind == 0   ? crdt::Verb::kDelete
                                : kind == 1 ? crdt::Verb::kWrite
                                            : crdt::Verb::kPatch);
  const std::string value = absl::StrCat("{\"", number, "\":[", kind, "]}");
  one.positions = {1, static_cast<uint32_t>(random.Below(1 << 20)) * 8, 1};
  if (kind == 1) one.value = value;
  if (kind > 1)
    one.value = absl::StrCat(R"([{"op":"update","create":true,"value":)", value,
                             R"(},{"op":"increment","path":"/n","value":1}])");
  return one;
}

// Any valid operation on the value of an object of `type`.
inline crdt::Operation DrawValueChange(crdt::Type type, SplitMix& random) {
  if (type == crdt::Type::kJson) return DrawDocumentChange(random);
  while (true) {
    const auto verb = static_cast<crdt::Verb>(
        random.Below(static_cast<uint64_t>(crdt::Verb::kDelete) + 1));
    if (verb == crdt::Verb::kDelete && random.Below(3) != 0) continue;
    crdt::Operation one = OnKeyK(type, verb);
    const uint64_t number = 1 + random.Below(3);
    crdt::Field field{absl::StrCat(number), crdt::Type::kCounter};
    if (type == crdt::Type::kSortedSet) field.type = crdt::Type::kScore;
    if (type == crdt::Type::kList)
      field = {*crdt::PositionAt(crdt::End::kBack, "", number, 0),
               crdt::Type::kRegister};
    if (verb == crdt::Verb::kRemoveField) {
      one.child = field;
    } else if (verb != crdt::Verb::kDelete &&
               (type == crdt::Type::kMap ||
                field.type != crdt::Type::kCounter)) {
      one.fields = {field};
    }
    if (verb == crdt::Verb::kWrite || verb == crdt::Verb::kWriteBlind) {
      one.value = absl::StrCat(number);
    } else if (verb == crdt::Verb::kAdd &&
               crdt::HasTallies(one.target_type())) {
      one.amount = static_cast<int64_t>(number);
    } else if (verb == crdt::Verb::kAdd || verb == crdt::Verb::kRemove) {
      one.elements = {absl::StrCat(number)};
    }
    if (crdt::Validate(one).ok()) return one;
  }
}

// Writes are made on whole seconds, and nothing expires during a sync.
inline std::vector<crdt::Operation> DrawOfflineBatch(crdt::Type type,
                                                     SplitMix& random) {
  const crdt::Operation expire =
      ExpiringIn(type, 1'800 + 1'000 * random.Below(9));
  const uint64_t kind = random.Below(8);
  if (kind == 0) return {OnKeyK(type, crdt::Verb::kPersist)};
  if (kind == 1) return {expire};
  if (kind < 4) return {DrawValueChange(type, random), expire};
  return {DrawValueChange(type, random)};
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_OFFLINE_BATCH_H_
