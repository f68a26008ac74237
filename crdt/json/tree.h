// What readers see of a document's entries.
//
// Entries of one name in one container are siblings. The latest wins. If it is
// mergeable, it is merged with the older ones of its kind, back to the first
// sibling of any kind that is not mergeable. The others are conflicts.
//
// Nodes are made when they are first asked for. Each entry gets into one node
// at most, so forged parents cannot make a reader repeat work.
#ifndef DOVETAIL_CRDT_JSON_TREE_H_
#define DOVETAIL_CRDT_JSON_TREE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/numeric/int128.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/json/links.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

class JsonTree {
 public:
  // Entries by their numbers.
  using Entries = absl::InlinedVector<uint32_t, 1>;

  // The root, a member, or an element of an array.
  struct Node {
    Entries siblings;  // the latest first
    uint32_t merged_count = 0;
    bool is_expanded = false;
    // The name of a member; the current position of an element.
    absl::string_view name = {};
    // Of an element: its kElement and its kPosition entries, the latest first.
    Entries elements = {};
    Entries moves = {};
    std::vector<Node*> children = {};

    absl::Span<const uint32_t> merged() const {
      return absl::MakeConstSpan(siblings).first(merged_count);
    }
    absl::Span<const uint32_t> losers() const {
      return absl::MakeConstSpan(siblings).subspan(merged_count);
    }
  };

  // `leaf` must outlive it. Cost: O(entries).
  explicit JsonTree(const Leaf& leaf);

  // Null if the document is absent.
  Node* root() const { return root_; }
  // The members of an object by name, or the elements of an array in order.
  std::vector<Node*>& Children(Node& node);
  // Null unless `node` is an object with that member.
  Node* FindMember(Node& node, absl::string_view name);

  JsonKind KindOf(const Node& node) const {
    return entry(node.siblings.front()).kind();
  }
  // Of a scalar or an atomic value, with its increments.
  std::string TextOf(const Node& node) const;
  // Nullopt unless it is an integer that can be incremented.
  std::optional<absl::int128> IntegerAt(const Node& node) const;
  // The latest entry of each chain of increments.
  std::vector<uint32_t> IncrementsOf(const Node& node) const;

  // A node of these siblings, which is in no container. Requires: at least one.
  Node* NewNode(Entries siblings);
  // Likewise of kElement entries. Null if they have no value.
  Node* NewElement(Entries elements);
  // From now on, entries that are in a node may get into one more.
  void AllowReuse();

  size_t size() const { return state_.size(); }
  Dot dot(uint32_t number) const { return At(number).first; }
  const JsonEntry& entry(uint32_t number) const { return JsonOf(At(number)); }
  bool IsHidden(uint32_t number) const { return state_[number] == kHidden; }

  // --- For the editor, which keeps the nodes right ---

  // Requires: `dot` follows those added before, and is not in the leaf.
  uint32_t Add(Dot dot, JsonEntry added);
  void Hide(uint32_t number) { state_[number] = kHidden; }
  void set_root(Node* node) { root_ = node; }
  size_t increments_passed() const { return increments_passed_; }

 private:
  enum State : uint8_t { kFree, kPlaced, kHidden };

  const Leaf::Entry& At(uint32_t number) const {
    return number < leaf_.size() ? leaf_.entries()[number]
                                 : added_[number - leaf_.size()];
  }
  bool IsLater(uint32_t a, uint32_t b) const;
  // Marks the children of `parents` that are not in a node yet, and returns
  // them by name.
  PerEntry<uint32_t> TakeChildren(absl::Span<const uint32_t> parents);

  const Leaf& leaf_;
  std::deque<Leaf::Entry> added_;
  JsonLinks links_;
  PerEntry<State> state_;
  std::deque<Node> nodes_;
  Node* root_ = nullptr;
  mutable size_t increments_passed_ = 0;  // of the leaf, by IncrementsOf
};

// An increment names the chain that it continues by the counter of its first
// entry. That entry itself has no name.
std::string ChainOf(Dot dot, const JsonEntry& increment);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_TREE_H_
