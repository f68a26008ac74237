#include "crdt/json/diff.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/json/element_match.h"
#include "crdt/json/read.h"

namespace dovetail::crdt {
namespace {

using Place = JsonEditor::Place;
using Fate = ElementMatch::Fate;
using Nodes = std::vector<JsonTree::Node*>;

// RFC 7386 on plain values. `target` borrows from `patch` afterwards.
void MergeInto(JsonValue& target, const JsonValue& patch) {
  const absl::string_view name = target.name;
  if (!patch.is_object() || patch.atomic) {
    (target = patch).name = name;
    return;
  }
  if (!target.is_object())
    target = {JsonValue::Shape::kObject, false, -1, name};
  std::vector<JsonValue> members;
  auto old = target.children.begin();
  for (const JsonValue& change : patch.children) {
    for (; old != target.children.end() && old->name < change.name; ++old)
      members.push_back(std::move(*old));
    JsonValue member{.name = change.name};
    if (old != target.children.end() && old->name == change.name)
      member = std::move(*old++);
    if (change.is_null()) continue;
    MergeInto(members.emplace_back(std::move(member)), change);
  }
  std::move(old, target.children.end(), std::back_inserter(members));
  target.children = std::move(members);
}

class Differ {
 public:
  explicit Differ(JsonEditor& editor) : editor_(editor), tree_(editor.tree()) {}

  absl::Status DiffObject(Place& object, JsonValue& edited) {
    const std::vector<JsonTree::Node*>& members = tree_.Children(*object.node);
    size_t at = 0;
    for (JsonValue& member : edited.children) {
      while (at < members.size() && members[at]->name < member.name)
        editor_.Remove({&editor_.Detach(object, at), &object});
      if (at < members.size() && members[at]->name == member.name) {
        DOVETAIL_RETURN_IF_ERROR(DiffChild({members[at], &object}, member));
      } else {
        DOVETAIL_RETURN_IF_ERROR(
            editor_.SetMember(object, member.name, member, Merging::kMerges));
      }
      ++at;
    }
    while (at < members.size())
      editor_.Remove({&editor_.Detach(object, members.size() - 1), &object});
    return absl::OkStatus();
  }

  absl::Status UpdateObject(Place& object, JsonValue& patch) {
    for (JsonValue& change : patch.children)
      DOVETAIL_RETURN_IF_ERROR(UpdateMember(object, change));
    return absl::OkStatus();
  }

 private:
  absl::Status UpdateMember(Place& object, JsonValue& change) {
    JsonTree::Node* const old = tree_.FindMember(*object.node, change.name);
    const JsonKind kind =
        old == nullptr ? JsonKind::kScalar : tree_.KindOf(*old);
    if (change.is_null()) {
      if (old != nullptr) editor_.RemoveMember(object, *old);
      return absl::OkStatus();
    }
    Place member{old, &object};
    if (kind == JsonKind::kObject && change.is_object() && !change.atomic)
      return UpdateObject(member, change);
    if (kind == JsonKind::kArray && change.is_array() && !change.atomic)
      return DiffArray(member, change);
    const std::string text =
        kind == JsonKind::kAtomic ? tree_.TextOf(*old) : "null";
    DOVETAIL_ASSIGN_OR_RETURN(ParsedJson value, ParsedJson::Parse(text));
    MergeInto(value.root(), change);
    value.root().atomic |= kind == JsonKind::kAtomic;
    return editor_.SetMember(object, change.name, value.root(),
                             Merging::kMerges);
  }

  absl::Status DiffChild(Place child, JsonValue& edited) {
    const JsonKind kind = tree_.KindOf(*child.node);
    if (kind == JsonKind::kScalar) {
      if (IsSameScalar(tree_.TextOf(*child.node), edited.text))
        return absl::OkStatus();
    } else if (kind == JsonKind::kAtomic) {
      const std::string text = tree_.TextOf(*child.node);
      DOVETAIL_ASSIGN_OR_RETURN(const ParsedJson old, ParsedJson::Parse(text));
      if (IsSameValue(old.root(), edited)) return absl::OkStatus();
      edited.atomic = true;
    } else if (!edited.atomic) {
      if (kind == JsonKind::kObject && edited.is_object())
        return DiffObject(child, edited);
      if (kind == JsonKind::kArray && edited.is_array())
        return DiffArray(child, edited);
    }
    return child.node->elements.empty()
               ? editor_.SetMember(*child.above, edited.name, edited,
                                   Merging::kMerges)
               : editor_.SetElement(*child.above, child.index, edited,
                                    Merging::kMerges);
  }

  absl::StatusOr<ElementMatch> Match(const Nodes& old,
                                     const JsonValue& edited) {
    const auto keys_of = [&](size_t i) -> absl::StatusOr<ElementKeys> {
      DOVETAIL_ASSIGN_OR_RETURN(const JsonText read, ReadNode(tree_, *old[i]));
      DOVETAIL_ASSIGN_OR_RETURN(const auto value, ParsedJson::Parse(read.text));
      return ElementKeys::Of(value.root());
    };
    DOVETAIL_ASSIGN_OR_RETURN(ElementMatch match,
                              MatchElements(old.size(), keys_of, edited));
    for (size_t i = 0; i < edited.children.size(); ++i) {
      ElementMatch::Element& element = match.edited[i];
      if (!element.is_assigned || !element.predecessor) continue;
      const size_t origin = *element.predecessor;
      DOVETAIL_ASSIGN_OR_RETURN(const bool is_edited,
                                IsEditedRow(*old[origin], edited.children[i]));
      if (!is_edited) continue;
      element = {origin};
      match.stored[origin] = Fate::kUnmoved;
    }
    return match;
  }

  // The rows of a grid have no id, so they are recognized by their index and
  // their unchanged cells.
  absl::StatusOr<bool> IsEditedRow(JsonTree::Node& old, const JsonValue& row) {
    if (tree_.KindOf(old) != JsonKind::kArray || !row.is_array() ||
        row.atomic || tree_.Children(old).size() != row.children.size())
      return false;
    DOVETAIL_ASSIGN_OR_RETURN(const JsonText read, ReadNode(tree_, old));
    DOVETAIL_ASSIGN_OR_RETURN(const auto value, ParsedJson::Parse(read.text));
    for (size_t i = 0; i < row.children.size(); ++i) {
      if (IsSameValue(value.root().children[i], row.children[i])) return true;
    }
    return false;
  }

  absl::Status DiffArray(Place& array, JsonValue& edited) {
    const Nodes old = tree_.Children(*array.node);
    DOVETAIL_ASSIGN_OR_RETURN(const ElementMatch match, Match(old, edited));
    // A move changes the position of its node.
    std::vector<absl::string_view> positions(old.size());
    // A replacement for an atomic element cannot be told from an insert.
    bool all_atomic = true;
    bool removes = false;
    for (size_t i = old.size(); i-- > 0;) {
      positions[i] = old[i]->name;
      all_atomic = all_atomic && tree_.KindOf(*old[i]) == JsonKind::kAtomic;
      if (match.stored[i] != Fate::kUnmoved) editor_.Detach(array, i);
      if (match.stored[i] != Fate::kRemoved) continue;
      removes = true;
      editor_.Remove({old[i], &array, i});
    }
    for (size_t i = 0; i < edited.children.size(); ++i) {
      JsonValue& value = edited.children[i];
      const auto& [origin, predecessor, is_assigned] = match.edited[i];
      const absl::string_view beside = predecessor
                                           ? positions[*predecessor]
                                           : ShiftedBefore(array, match, i);
      if (origin) {
        if (match.stored[*origin] == Fate::kMoved)
          DOVETAIL_RETURN_IF_ERROR(
              editor_.Move(*old[*origin], array, i, beside));
        DOVETAIL_RETURN_IF_ERROR(DiffChild({old[*origin], &array, i}, value));
        continue;
      }
      value.atomic |= all_atomic && removes;
      DOVETAIL_RETURN_IF_ERROR(
          is_assigned && predecessor
              ? Assign(array, i, *old[*predecessor], value)
              : editor_.Insert(array, i, value, Merging::kMerges, beside));
    }
    return absl::OkStatus();
  }

  // Assignments such as [0, 1] to [1, 9] look like a removal and an insert. The
  // new element then stays next to the shifted one, so that nothing of another
  // writer comes between them. Returns that one's position, or nothing.
  absl::string_view ShiftedBefore(Place& array, const ElementMatch& match,
                                  size_t index) {
    const Nodes& placed = tree_.Children(*array.node);
    const bool is_shifted = match.stored.size() == match.edited.size() &&
                            index > 0 && index < placed.size() &&
                            match.edited[index - 1].origin != index - 1;
    return is_shifted ? placed[index - 1]->name : "";
  }

  absl::Status Assign(Place& array, size_t index, const JsonTree::Node& old,
                      JsonValue& value) {
    const JsonKind kind = tree_.KindOf(old);
    value.atomic |= kind == JsonKind::kAtomic;
    // One record for another may be a removal and an unrelated insert, which
    // must not lose against that of another writer.
    if (kind == JsonKind::kObject && value.is_object() && !value.atomic)
      return editor_.Insert(array, index, value, Merging::kMerges, old.name);
    return editor_.InsertAt(array, index, value, old.name);
  }

  JsonEditor& editor_;
  JsonTree& tree_;
};

}  // namespace

absl::Status SaveDocument(JsonEditor& editor, JsonValue& edited) {
  DOVETAIL_RETURN_IF_ERROR(CheckIsDocument(edited));
  Place root{editor.tree().root()};
  if (root.node == nullptr) return editor.SetRoot(edited, Merging::kMerges);
  return Differ(editor).DiffObject(root, edited);
}

absl::Status UpdateDocument(JsonEditor& editor, JsonValue& patch) {
  DOVETAIL_RETURN_IF_ERROR(CheckIsDocument(patch));
  Place root{editor.tree().root()};
  if (root.node != nullptr) return Differ(editor).UpdateObject(root, patch);
  JsonValue created;
  MergeInto(created, patch);
  return editor.SetRoot(created, Merging::kMerges);
}

}  // namespace dovetail::crdt
