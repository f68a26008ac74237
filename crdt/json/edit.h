// A resolved patch: the entries that it adds and the dots that it supersedes.
// It means the same at any replica and at any time, and its size is that of the
// change. Drafts, sessions and edges send these.
//
// Grammar: docs/formats.md, "JSON edit".
#ifndef DOVETAIL_CRDT_JSON_EDIT_H_
#define DOVETAIL_CRDT_JSON_EDIT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/delta.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// One change of an edit, in the terms of a patch.
struct JsonStep {
  std::string op;  // "set", "insert", "move" or "increment"
  std::string pointer;
  std::string value;  // JSON text; empty for a move
  friend bool operator==(const JsonStep&, const JsonStep&) = default;
};

struct JsonEdit {
  // Stands for the writer until the edit has its events.
  static constexpr ActorId kActor = MakeActorId(ActorKind::kEdge, 0);

  // These two are no part of the delta. They say what was meant, in case the
  // edit turns out to be lost.
  struct Target {
    std::string pointer;       // of an object, an array or an integer
    std::vector<Dot> lineage;  // its entries and those above it, ascending
    friend bool operator==(const Target&, const Target&) = default;
  };
  struct Change {
    enum Op : uint8_t { kSetMember, kSetElement, kInsert, kMove, kIncrement };
    Op op = kSetMember;
    uint64_t entry = 0;  // the counter of the first one that it adds
    uint64_t target = 0;
    int64_t argument = 0;  // an index, or an amount
    friend bool operator==(const Change&, const Change&) = default;
  };

  Leaf entries;                 // of kActor, from 1 on, without timestamps
  std::vector<Dot> superseded;  // ascending; may include some of `entries`
  std::vector<Target> targets;
  std::vector<Change> changes;  // of what was there before the edit
  // The pointers of the first values that it removes; only for people.
  std::vector<std::string> removed = {};
  static constexpr size_t kRemovedListedMax = 100;

  bool empty() const { return entries.empty() && superseded.empty(); }

  // What it changes in its leaf if its entries get the dots from `first` on.
  // The result has neither an object nor a path.
  DeltaLeaf At(Dot first, Timestamp stamp) const;
  // Those of `changes` that `select`, except what the edit itself has replaced.
  std::vector<JsonStep> Describe(
      absl::FunctionRef<bool(const Change&)> select) const;
  // All that it does, in the form of a patch.
  std::string ToText() const;

  std::string Encode() const;
  // Errors: InvalidArgument, also for a value that is not canonical JSON.
  static absl::StatusOr<JsonEdit> Decode(absl::string_view bytes);
  friend bool operator==(const JsonEdit&, const JsonEdit&) = default;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_EDIT_H_
