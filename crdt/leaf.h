// A leaf: the smallest thing that is stored, digested and joined by itself.
// One row of a large object, one register, one counter, one set element.
//
// All types share one shape, DotFun<Payload>; the type of the leaf says which
// alternative its payloads hold:
//
//   set gset ewflag dwflag   Unit      the dot alone says it
//   rwset                    Polarity  added or removed
//   mv hll                   Value
//   register                 Stamped   value with the writer's timestamp
//   counter                  Tally     joins pointwise, the others do not join
//   string score             Text or Tally
//   expiry                   Expiry    when the object expires
//   json                     JsonEntry one value of the document
#ifndef DOVETAIL_CRDT_LEAF_H_
#define DOVETAIL_CRDT_LEAF_H_

#include <cstdint>
#include <map>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "crdt/dot_store.h"
#include "crdt/hlc.h"
#include "crdt/json/entry.h"
#include "crdt/path.h"
#include "crdt/type.h"

namespace dovetail::crdt {

enum class Polarity : uint8_t { kRemoved = 0, kAdded = 1 };

struct Value {
  std::string bytes;
  friend auto operator<=>(const Value&, const Value&) = default;
};

struct Stamped {
  Timestamp stamp;
  std::string bytes;
  friend auto operator<=>(const Stamped&, const Stamped&) = default;
};

// One writer's cumulative additions and subtractions, and how much of each a
// reset has observed. Only the writer raises the first two; a reset raises
// the last two to what it saw. value = (added - reset_added) -
// (subtracted - reset_subtracted).
struct Tally {
  uint64_t added = 0;
  uint64_t subtracted = 0;
  uint64_t reset_added = 0;
  uint64_t reset_subtracted = 0;
  bool fully_reset() const {
    return added == reset_added && subtracted == reset_subtracted;
  }
  friend auto operator<=>(const Tally&, const Tally&) = default;
};

struct Expiry {
  uint64_t at_ms = 0;  // wall clock, milliseconds since 1970; never 0
  friend auto operator<=>(const Expiry&, const Expiry&) = default;
};

// What was written to a string.
struct Text {
  Stamped written;
  uint64_t until_ms = 0;  // as Expiry; 0: never
  friend auto operator<=>(const Text&, const Text&) = default;
};

// Stands for the counter entries that a wide leaf stores in rows of their own
// (wide_leaf.h). It is never part of a delta or a token.
struct Total {
  int64_t sum_high = 0;
  uint64_t sum_low = 0;
  uint64_t count = 0;
  uint64_t live = 0;  // not wholly reset
  // What the entries add to the partition's digest.
  uint64_t hash_high = 0;
  uint64_t hash_low = 0;
  friend auto operator<=>(const Total&, const Total&) = default;
};
// The dot that it stands under, which precedes all others.
inline constexpr Dot kTotalDot{};

using Payload = std::variant<Unit, Polarity, Value, Stamped, Tally, Expiry,
                             Text, Total, JsonEntry>;

// Of a register's write or a string's text; else null.
const Stamped* StampedIn(const Payload& payload);

// Tallies join by pointwise maximum. Every other payload belongs to its dot
// for good: two different ones under one dot are dot reuse, and false. A tally
// under the dot of a text was made up by a token, and gives way.
bool JoinPayload(Payload& mine, const Payload& theirs);

using Leaf = DotFun<Payload>;
// A whole object (or the part of it that a delta or a reply carries).
using Store = DotMap<Path, Leaf>;

// Null unless `leaf` is the head of a wide leaf.
inline const Total* TotalOf(const Leaf& leaf) {
  return leaf.empty() ? nullptr
                      : std::get_if<Total>(&leaf.entries().front().second);
}

// Requires: it is an entry of a document.
inline const JsonEntry& JsonOf(const Leaf::Entry& entry) {
  return std::get<JsonEntry>(entry.second);
}

// Whether `payload` holds the alternative of `leaf_type`'s leaves.
bool PayloadMatches(Type leaf_type, const Payload& payload);

// Whether a reader can see this leaf: an element that is in its set, a flag
// written, a register or a counter that is there. A remove-wins element with a
// removal, a counter entry that is wholly reset and when an object expires are
// rows, yet not visible.
bool IsVisible(Type leaf_type, const Leaf& leaf);

// Grammar: docs/formats.md, "leaf". A leaf without entries is not encodable.
void AppendLeaf(Writer& out, Type leaf_type, const Leaf& leaf);
// Fails the reader on anything that is not canonical or over a limit.
Leaf ReadLeaf(Reader& in, Type leaf_type);
// The same where it may be a head: in rows, and in the pages of reads.
Leaf ReadLeafOrHead(Reader& in, Type leaf_type);
// The same where no entries are a possibility (in a delta).
void AppendEntries(Writer& out, Type leaf_type, const Leaf& leaf);
Leaf ReadEntries(Reader& in, Type leaf_type);
// At least what AppendPayload appends.
size_t PayloadBytesMax(const Payload& payload);
// The same of an entry with its dot, and of all entries.
size_t EntryBytesMax(const Payload& payload);
size_t EntriesBytesMax(const Leaf& leaf);
// One payload alone, as it stands inside a leaf. In that of a string a byte
// before it says which kind it is, and ReadPayload begins with that.
void AppendPayload(Writer& out, const Payload& payload);
Payload ReadPayload(Reader& in, Type leaf_type);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_LEAF_H_
