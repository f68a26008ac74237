// The payload of the `json` type. A document is one leaf with an entry for each
// value, and an entry's dot is its identity. README.md has the merge rules.
#ifndef DOVETAIL_CRDT_JSON_ENTRY_H_
#define DOVETAIL_CRDT_JSON_ENTRY_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/dot.h"
#include "crdt/hlc.h"

namespace dovetail::crdt {

// The numbers are on disk and on the wire.
enum class JsonKind : uint8_t {
  kObject = 0,
  kArray = 1,
  kScalar = 2,     // its value is JSON text
  kAtomic = 3,     // likewise, of an object or array that is only replaced
  kElement = 4,    // under an array; its name is its first position
  kPosition = 5,   // under an element; its value is where that has moved
  kIncrement = 6,  // under an integer; its value is one writer's running sum
  // A root whose content is missing from this copy. Only tokens and edges have
  // these.
  kOmitted = 7,
};

constexpr bool HasValue(JsonKind kind) {
  return kind == JsonKind::kScalar || kind == JsonKind::kAtomic ||
         kind == JsonKind::kPosition || kind == JsonKind::kIncrement;
}

// Whether an entry merges with older siblings of its kind, or hides them.
enum class Merging : uint8_t { kReplaces, kMerges };

// Everything of an entry but its timestamp. It borrows what it refers to.
struct JsonContent {
  JsonKind kind = JsonKind::kObject;
  Merging merging = Merging::kReplaces;
  absl::Span<const Dot> parents = {};  // ascending; a root has none
  absl::string_view name = {};
  absl::string_view value = {};
};

// Immutable. The entries of one JsonArena share their memory, so a copy
// allocates nothing.
class JsonEntry {
 public:
  JsonKind kind() const { return kind_; }
  Merging merging() const { return merging_; }
  absl::Span<const Dot> parents() const {
    if (parent_count_ < 2) return {&parent_, parent_count_};
    return {reinterpret_cast<const Dot*>(name_.get()) - parent_count_,
            parent_count_};
  }
  bool is_root() const { return parent_count_ == 0; }
  absl::string_view name() const { return {name_.get(), name_size_}; }
  absl::string_view value() const {
    return {name_.get() + name_size_, value_size_};
  }
  Timestamp stamp() const { return {wall_ms_, logical_}; }
  JsonContent content() const {
    return {kind_, merging_, parents(), name(), value()};
  }

  friend bool operator==(const JsonEntry& a, const JsonEntry& b);
  friend std::strong_ordering operator<=>(const JsonEntry& a,
                                          const JsonEntry& b);

 private:
  friend class JsonArena;

  // The value follows the name. Several parents precede it.
  std::shared_ptr<const char> name_;
  Dot parent_;  // if there is exactly one
  uint64_t wall_ms_ = 0;
  uint32_t value_size_ = 0;
  uint32_t name_size_ = 0;
  uint32_t parent_count_ = 0;
  uint16_t logical_ = 0;
  JsonKind kind_ = JsonKind::kObject;
  Merging merging_ = Merging::kReplaces;
};

// Makes entries, which may outlive it.
class JsonArena {
 public:
  // `bytes`: about what their names and values will take.
  explicit JsonArena(size_t bytes) : chunk_bytes_(bytes) {}

  JsonEntry Make(const JsonContent& content, Timestamp stamp);

 private:
  const size_t chunk_bytes_;
  std::shared_ptr<char[]> chunk_;
  size_t used_ = 0;
  size_t size_ = 0;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_ENTRY_H_
