// Changes a document one step at a time, and records the steps as a JsonEdit.
//
// A new value supersedes the siblings that it has seen, and takes all their
// parents: whichever of several merged containers survives still has the
// member. A new member goes into the oldest of them.
#ifndef DOVETAIL_CRDT_JSON_EDITOR_H_
#define DOVETAIL_CRDT_JSON_EDITOR_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/edit.h"
#include "crdt/json/flatten.h"
#include "crdt/json/tree.h"
#include "crdt/json/value.h"

namespace dovetail::crdt {

// Whether the writer may add to the sum in this increment entry: it is the
// writer's own, and nothing has superseded it.
using ContinuesIncrement = absl::FunctionRef<bool(Dot)>;

// Errors of all changes: ResourceExhausted (limits.h). After an error the
// editor must be dropped.
class JsonEditor {
 public:
  using Node = JsonTree::Node;
  // A node and the way to it. The places above must outlive it.
  struct Place {
    Node* node = nullptr;
    Place* above = nullptr;
    size_t index = 0;                   // if it is an element
    std::optional<size_t> target = {};  // in the edit, once it is there

    std::string Pointer() const;
    size_t Depth() const { return above == nullptr ? 1 : above->Depth() + 1; }
  };

  // `leaf` and `continues` must outlive it.
  JsonEditor(const Leaf& leaf, PositionSeed seed, ContinuesIncrement continues);

  // New values become atomic where this schema demands it. It may be null.
  void set_schema(const SchemaRule* root) { schema_ = root; }

  JsonTree& tree() { return tree_; }
  // Entries that steps have passed over without changing them.
  size_t work() const { return tree_.increments_passed() + purged_; }
  // It grows with every step that has an effect.
  size_t changes() const { return tree_.size() + edit_.superseded.size(); }

  absl::Status SetRoot(const JsonValue& value, Merging merging);
  absl::Status SetMember(Place& object, absl::string_view name,
                         const JsonValue& value, Merging merging);
  absl::Status SetElement(Place& array, size_t index, const JsonValue& value,
                          Merging merging);
  // With a position `beside`, the element goes right after that if it can.
  absl::Status Insert(Place& array, size_t index, const JsonValue& value,
                      Merging merging, absl::string_view beside = {});
  // Takes the very position of an element that this edit removes. Concurrent
  // replacements of that element are then siblings, so one wins and the others
  // are conflicts. Unlike SetElement, it outlasts a concurrent removal.
  absl::Status InsertAt(Place& array, size_t index, const JsonValue& value,
                        absl::string_view position);
  // Takes a member or an element out. Pass it to Remove or to Move.
  Node& Detach(Place& container, size_t index);
  void Remove(const Place& detached);
  void RemoveMember(Place& object, Node& member);
  absl::Status Move(Node& detached, Place& array, size_t index,
                    absl::string_view beside = {});
  // Adds the mergeable 0 under the increment of a missing member.
  absl::Status AddZero(Place& object, absl::string_view name);
  // Errors: also FailedPrecondition if it is no integer, or would overflow.
  absl::Status Increment(Place& integer, int64_t amount);
  // Supersedes all entries that are no part of the value.
  void Purge();

  JsonEdit Finish() &&;

 private:
  // Supersedes `entries`, and returns all their parents.
  std::vector<Dot> Replace(absl::Span<const uint32_t> entries);
  std::vector<Dot> OldestOf(const Place& container) const {
    return {tree_.dot(container.node->merged().back())};
  }
  absl::Status CheckDepth(const Place& container, const JsonValue& value) const;
  absl::StatusOr<uint32_t> AddValue(const JsonValue& value,
                                    absl::Span<const Dot> parents,
                                    absl::string_view name, Merging merging,
                                    const SchemaRule* rule);
  // For that member of an object, or for the elements of an array.
  const SchemaRule* RuleWithin(const Place& container,
                               absl::string_view name) const;
  // Puts the flattener's new entries into the tree; returns the first one.
  uint32_t TakeEntries();
  absl::Status PutMember(Place& object, uint32_t entry);
  bool FitsAt(Place& array, size_t index, absl::string_view position);
  absl::StatusOr<std::string> PositionIn(Place& array, size_t index,
                                         absl::string_view beside,
                                         PositionChooser::Purpose purpose);
  absl::Status PutElement(Place& array, size_t index, const JsonValue& value,
                          Merging merging, absl::string_view position);
  absl::Status Record(JsonEdit::Change::Op op, uint32_t entry, Place& target,
                      int64_t argument = 0);

  JsonTree tree_;
  const size_t held_;  // entries of the leaf
  PositionChooser positions_;
  const ContinuesIncrement continues_;
  JsonFlattener added_;
  JsonEdit edit_;
  const SchemaRule* schema_ = nullptr;
  size_t target_bytes_ = 0;
  size_t purged_ = 0;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_EDITOR_H_
