// The children of each entry of a document. Entries are numbered in the order
// of their dots.
#ifndef DOVETAIL_CRDT_JSON_LINKS_H_
#define DOVETAIL_CRDT_JSON_LINKS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// One value for each entry, without an allocation for an ordinary record.
template <class T>
using PerEntry = absl::InlinedVector<T, 64>;

class JsonLinks {
 public:
  // Calls `missing(entry, parent)` for each parent that is not in `leaf`.
  template <class Missing>
  JsonLinks(const Leaf& leaf, Missing missing) : last_(leaf.size(), kNone) {
    const Leaf::Entries& entries = leaf.entries();
    links_.reserve(entries.size());
    // Neighbours mostly have the same parent.
    Dot sought;
    std::optional<uint32_t> found;
    for (uint32_t child = 0; child < entries.size(); ++child) {
      for (const Dot parent : JsonOf(entries[child]).parents()) {
        if (parent != sought) found = NumberOf(leaf, sought = parent);
        found ? Link(*found, child) : missing(child, parent);
      }
    }
  }
  explicit JsonLinks(const Leaf& leaf)
      : JsonLinks(leaf, [](uint32_t, Dot) {}) {}

  static std::optional<uint32_t> NumberOf(const Leaf& leaf, Dot dot) {
    const Leaf::Entries& entries = leaf.entries();
    const auto it =
        std::ranges::lower_bound(entries, dot, {}, &Leaf::Entry::first);
    if (it == entries.end() || it->first != dot) return std::nullopt;
    return static_cast<uint32_t>(it - entries.begin());
  }

  // For entries beyond those of the leaf.
  void AddEntry() { last_.push_back(kNone); }
  void Link(uint32_t parent, uint32_t child) {
    links_.push_back({child, last_[parent]});
    last_[parent] = static_cast<uint32_t>(links_.size() - 1);
  }

  // In descending order.
  template <class Visit>
  void ForEachChild(uint32_t parent, Visit visit) const {
    for (uint32_t at = last_[parent]; at != kNone; at = links_[at].previous)
      visit(links_[at].child);
  }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;
  struct Edge {
    uint32_t child;
    uint32_t previous;
  };

  PerEntry<uint32_t> last_;
  PerEntry<Edge> links_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_LINKS_H_
