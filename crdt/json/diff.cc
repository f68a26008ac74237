#include "crdt/json/diff.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/read.h"

namespace dovetail::crdt {
namespace {

using Place = JsonEditor::Place;

constexpr size_t kUnmatched = SIZE_MAX;

// An element that has no match yet. An empty key matches nothing.
struct Candidate {
  size_t index = 0;
  std::string id;
  std::string value;

  Candidate(size_t at, const JsonValue& element)
      : index(at), value(MatchKeyOf(element)) {
    const JsonValue* const member = element.Find("id");
    if (member != nullptr && !member->is_null()) id = MatchKeyOf(*member);
  }
};

// For each element of an edited array, the index that it had.
class ElementMatch {
 public:
  ElementMatch(size_t old_size, const JsonValue& edited)
      : origins_(edited.children.size(), kUnmatched), is_kept_(old_size) {
    for (size_t i = 0; i < origins_.size(); ++i) {
      const auto origin = static_cast<size_t>(edited.children[i].origin);
      if (origin < old_size && !is_kept_[origin]) Pair(origin, i);
    }
  }

  size_t origin(size_t index) const { return origins_[index]; }
  bool is_kept(size_t old_index) const { return is_kept_[old_index]; }

  // Pairs candidates with equal keys, and takes them out.
  void MatchBy(std::string Candidate::*key, std::vector<Candidate>& old,
               std::vector<Candidate>& edited) {
    const auto pair_if_equal = [&](const Candidate& a, const Candidate& b) {
      const bool equal = !(a.*key).empty() && a.*key == b.*key &&
                         !is_kept_[a.index] && origins_[b.index] == kUnmatched;
      if (equal) Pair(a.index, b.index);
      return equal;
    };
    // Among equal elements, those at the ends have not moved.
    const size_t common = std::min(old.size(), edited.size());
    for (size_t i = 0; i < common && pair_if_equal(old[i], edited[i]);) ++i;
    for (size_t i = 0;
         i < common &&
         pair_if_equal(old[old.size() - 1 - i], edited[edited.size() - 1 - i]);)
      ++i;
    std::map<absl::string_view, std::vector<const Candidate*>> unmatched;
    for (size_t i = old.size(); i-- > 0;) {
      if (!is_kept_[old[i].index]) unmatched[old[i].*key].push_back(&old[i]);
    }
    for (const Candidate& one : edited) {
      std::vector<const Candidate*>& equal = unmatched[one.*key];
      if (!equal.empty() && pair_if_equal(*equal.back(), one)) equal.pop_back();
    }
    std::erase_if(old, [&](const auto& it) { return is_kept_[it.index]; });
    std::erase_if(edited, [&](const auto& it) {
      return origins_[it.index] != kUnmatched;
    });
  }

  // By old index: whether it is in a longest increasing subsequence.
  std::vector<bool> FindUnmoved() const {
    std::vector<size_t> ends;  // of the best subsequence of each length
    std::vector<size_t> previous(is_kept_.size(), kUnmatched);
    for (const size_t origin : origins_) {
      if (origin == kUnmatched) continue;
      const auto at = std::ranges::lower_bound(ends, origin);
      if (at != ends.begin()) previous[origin] = at[-1];
      at == ends.end() ? ends.push_back(origin) : void(*at = origin);
    }
    std::vector<bool> unmoved(is_kept_.size());
    for (size_t i = ends.empty() ? kUnmatched : ends.back(); i != kUnmatched;
         i = previous[i])
      unmoved[i] = true;
    return unmoved;
  }

 private:
  void Pair(size_t old_index, size_t index) {
    origins_[index] = old_index;
    is_kept_[old_index] = true;
  }

  std::vector<size_t> origins_;
  std::vector<bool> is_kept_;
};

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

  absl::StatusOr<ElementMatch> Match(const std::vector<JsonTree::Node*>& old,
                                     const JsonValue& edited) {
    ElementMatch match(old.size(), edited);
    std::vector<Candidate> added;
    for (size_t i = 0; i < edited.children.size(); ++i) {
      if (match.origin(i) == kUnmatched)
        added.emplace_back(i, edited.children[i]);
    }
    std::vector<Candidate> removed;
    for (size_t i = 0; i < old.size() && !added.empty(); ++i) {
      if (match.is_kept(i)) continue;
      DOVETAIL_ASSIGN_OR_RETURN(const JsonText read, ReadNode(tree_, *old[i]));
      DOVETAIL_ASSIGN_OR_RETURN(const auto value, ParsedJson::Parse(read.text));
      removed.emplace_back(i, value.root());
    }
    match.MatchBy(&Candidate::id, removed, added);
    match.MatchBy(&Candidate::value, removed, added);
    if (DOVETAIL_MUTANT("json: elements are matched by their order")) {
      for (auto* some : {&removed, &added})
        std::ranges::for_each(*some, [](Candidate& it) { it.value = "any"; });
      match.MatchBy(&Candidate::value, removed, added);
    }
    return match;
  }

  absl::Status DiffArray(Place& array, JsonValue& edited) {
    const std::vector<JsonTree::Node*> old = tree_.Children(*array.node);
    DOVETAIL_ASSIGN_OR_RETURN(const ElementMatch match, Match(old, edited));
    const std::vector<bool> unmoved = match.FindUnmoved();
    // A replacement for an atomic element cannot be told from an insert.
    bool all_atomic = true;
    bool removes = false;
    for (size_t i = old.size(); i-- > 0;) {
      all_atomic = all_atomic && tree_.KindOf(*old[i]) == JsonKind::kAtomic;
      removes = removes || !match.is_kept(i);
      if (!unmoved[i]) editor_.Detach(array, i);
      if (!match.is_kept(i)) editor_.Remove({old[i], &array, i});
    }
    for (size_t i = 0; i < edited.children.size(); ++i) {
      JsonValue& element = edited.children[i];
      const size_t origin = match.origin(i);
      if (origin == kUnmatched) {
        element.atomic |= all_atomic && removes;
        DOVETAIL_RETURN_IF_ERROR(
            editor_.Insert(array, i, element, Merging::kMerges));
        continue;
      }
      if (!unmoved[origin])
        DOVETAIL_RETURN_IF_ERROR(editor_.Move(*old[origin], array, i));
      DOVETAIL_RETURN_IF_ERROR(DiffChild({old[origin], &array, i}, element));
    }
    return absl::OkStatus();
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
