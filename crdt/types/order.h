// The order of a sorted set or list, as byte strings that sort like its
// members: their *order keys*.
//
//   zset   the score in 8 bytes, then the member
//   list   the position
#ifndef DOVETAIL_CRDT_TYPES_ORDER_H_
#define DOVETAIL_CRDT_TYPES_ORDER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "crdt/type.h"

namespace dovetail::crdt {

// Of a leaf of such an object; nullopt if no reader sees it.
std::optional<std::string> OrderKeyOf(Type object, const Path& path,
                                      const Leaf& leaf);

// Requires: `score` is a number.
std::string OrderKeyOf(double score, absl::string_view member);
// The least key of all greater scores.
std::string OrderKeyAbove(double score);
// Of a key that is too short: 0, and no member.
double ScoreInKey(absl::string_view order_key);
absl::string_view MemberInKey(absl::string_view order_key);

// The field that an order key stands for.
Field FieldOfKey(Type object, absl::string_view order_key);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_ORDER_H_
