#include "crdt/json/editor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

using Change = JsonEdit::Change;

constexpr size_t kEditorArenaBytes = 512;

void SortDots(std::vector<Dot>& dots) {
  std::ranges::sort(dots);
  dots.erase(std::unique(dots.begin(), dots.end()), dots.end());
}

bool FitsInt64(absl::int128 number) {
  return number == static_cast<int64_t>(number);
}

auto IteratorAt(std::vector<JsonTree::Node*>& nodes, size_t index) {
  return nodes.begin() + static_cast<ptrdiff_t>(index);
}

}  // namespace

std::string JsonEditor::Place::Pointer() const {
  if (above == nullptr) return "";
  std::string pointer = above->Pointer();
  AppendToPointer(pointer, node->elements.empty() ? std::string(node->name)
                                                  : absl::StrCat(index));
  return pointer;
}

JsonEditor::JsonEditor(const Leaf& leaf, PositionSeed seed,
                       ContinuesIncrement continues)
    : tree_(leaf),
      held_(leaf.size()),
      positions_(seed),
      continues_(continues),
      added_({JsonEdit::kActor, 1}, {}, kEditorArenaBytes) {}

std::vector<Dot> JsonEditor::Replace(absl::Span<const uint32_t> entries) {
  std::vector<Dot> parents;
  for (const uint32_t number : entries) {
    const absl::Span<const Dot> its = tree_.entry(number).parents();
    parents.insert(parents.end(), its.begin(), its.end());
    edit_.superseded.push_back(tree_.dot(number));
    tree_.Hide(number);
  }
  SortDots(parents);
  DOVETAIL_MARK_IF("json: a value gets several parents", parents.size() > 1);
  if (parents.size() > 1 && DOVETAIL_MUTANT("json: a value gets one parent"))
    parents.resize(1);
  return parents;
}

absl::Status JsonEditor::CheckDepth(const Place& container,
                                    const JsonValue& value) const {
  if (container.Depth() + value.Depth() <= kJsonDepthMax)
    return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the document would be nested deeper than ", kJsonDepthMax,
                   " levels (kJsonDepthMax)"));
}

uint32_t JsonEditor::TakeEntries() {
  const auto first = static_cast<uint32_t>(tree_.size());
  const Leaf::Entries& entries = added_.entries().entries();
  for (size_t i = first - held_; i < entries.size(); ++i)
    tree_.Add(entries[i].first, JsonOf(entries[i]));
  return first;
}

absl::StatusOr<uint32_t> JsonEditor::AddValue(const JsonValue& value,
                                              absl::Span<const Dot> parents,
                                              absl::string_view name,
                                              Merging merging,
                                              const SchemaRule* rule) {
  DOVETAIL_RETURN_IF_ERROR(added_.AddValue(
      value, parents, name, merging == Merging::kMerges ? &positions_ : nullptr,
      rule));
  return TakeEntries();
}

const SchemaRule* JsonEditor::RuleWithin(const Place& container,
                                         absl::string_view name) const {
  if (schema_ == nullptr) return nullptr;
  const SchemaRule& rule =
      container.above == nullptr
          ? *schema_
          : *RuleWithin(*container.above, container.node->name);
  return tree_.KindOf(*container.node) == JsonKind::kArray
             ? &rule.OfItems()
             : &rule.OfMember(name);
}

absl::Status JsonEditor::Record(Change::Op op, uint32_t entry, Place& target,
                                int64_t argument) {
  // What goes into a new container is reported with that.
  if (tree_.entry(entry).parents().front().actor == JsonEdit::kActor)
    return absl::OkStatus();
  if (!target.target) {
    JsonEdit::Target made{target.Pointer(), {}};
    for (const Place* at = &target; at != nullptr; at = at->above) {
      for (const uint32_t it : at->node->merged())
        made.lineage.push_back(tree_.dot(it));
      for (const uint32_t it : at->node->elements)
        made.lineage.push_back(tree_.dot(it));
    }
    SortDots(made.lineage);
    target_bytes_ += made.pointer.size() + kDotBytesMin * made.lineage.size();
    target.target = edit_.targets.size();
    edit_.targets.push_back(std::move(made));
  }
  edit_.changes.push_back(
      {op, tree_.dot(entry).counter, *target.target, argument});
  if (target_bytes_ <= kJsonEditBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the paths of the edit take more than ", kJsonEditBytesMax,
                   " bytes (kJsonEditBytesMax); save it in parts"));
}

absl::Status JsonEditor::SetRoot(const JsonValue& value, Merging merging) {
  DOVETAIL_RETURN_IF_ERROR(CheckIsDocument(value));
  if (tree_.root() != nullptr) Replace(tree_.root()->siblings);
  DOVETAIL_ASSIGN_OR_RETURN(const uint32_t root,
                            AddValue(value, {}, "", merging, schema_));
  tree_.set_root(tree_.NewNode({root}));
  return absl::OkStatus();
}

absl::Status JsonEditor::PutMember(Place& object, uint32_t entry) {
  Node* const member = tree_.NewNode({entry});
  std::vector<Node*>& members = object.node->children;
  const auto at =
      std::ranges::lower_bound(members, member->name, {}, &Node::name);
  if (at != members.end() && (*at)->name == member->name) {
    *at = member;
  } else {
    members.insert(at, member);
  }
  return Record(Change::kSetMember, entry, object);
}

absl::Status JsonEditor::SetMember(Place& object, absl::string_view name,
                                   const JsonValue& value, Merging merging) {
  DOVETAIL_RETURN_IF_ERROR(CheckDepth(object, value));
  const Node* const old = tree_.FindMember(*object.node, name);
  DOVETAIL_ASSIGN_OR_RETURN(
      const uint32_t entry,
      AddValue(value,
               old == nullptr ? OldestOf(object) : Replace(old->siblings), name,
               merging, RuleWithin(object, name)));
  return PutMember(object, entry);
}

absl::Status JsonEditor::AddZero(Place& object, absl::string_view name) {
  DOVETAIL_RETURN_IF_ERROR(added_
                               .AddEntry({JsonKind::kScalar, Merging::kMerges,
                                          OldestOf(object), name, "0"})
                               .status());
  return PutMember(object, TakeEntries());
}

absl::Status JsonEditor::SetElement(Place& array, size_t index,
                                    const JsonValue& value, Merging merging) {
  DOVETAIL_RETURN_IF_ERROR(CheckDepth(array, value));
  Node*& element = tree_.Children(*array.node)[index];
  DOVETAIL_ASSIGN_OR_RETURN(const uint32_t entry,
                            AddValue(value, Replace(element->siblings), "",
                                     merging, RuleWithin(array, "")));
  const Node& old = *std::exchange(element, tree_.NewNode({entry}));
  element->name = old.name;
  element->elements = old.elements;
  element->moves = old.moves;
  return Record(Change::kSetElement, entry, array, static_cast<int64_t>(index));
}

bool JsonEditor::FitsAt(Place& array, size_t index,
                        absl::string_view position) {
  const std::vector<Node*>& all = tree_.Children(*array.node);
  return (index > 0 ? all[index - 1]->name : "") < position &&
         (index == all.size() || position < all[index]->name);
}

absl::StatusOr<std::string> JsonEditor::PositionIn(
    Place& array, size_t index, absl::string_view beside,
    PositionChooser::Purpose purpose) {
  if (!beside.empty()) {
    std::string position = PackedPositionRightAfter(positions_, beside);
    if (FitsAt(array, index, position)) return position;
  }
  const std::vector<Node*>& all = tree_.Children(*array.node);
  return PackedPositionBetween(
      positions_, index > 0 ? all[index - 1]->name : "",
      index < all.size() ? all[index]->name : "", purpose);
}

absl::Status JsonEditor::Insert(Place& array, size_t index,
                                const JsonValue& value, Merging merging,
                                absl::string_view beside) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string position,
      PositionIn(array, index, beside, PositionChooser::Purpose::kInsert));
  return PutElement(array, index, value, merging, position);
}

absl::Status JsonEditor::InsertAt(Place& array, size_t index,
                                  const JsonValue& value,
                                  absl::string_view position) {
  return FitsAt(array, index, position)
             ? PutElement(array, index, value, Merging::kReplaces, position)
             : Insert(array, index, value, Merging::kReplaces);
}

absl::Status JsonEditor::PutElement(Place& array, size_t index,
                                    const JsonValue& value, Merging merging,
                                    absl::string_view position) {
  DOVETAIL_RETURN_IF_ERROR(CheckDepth(array, value));
  DOVETAIL_RETURN_IF_ERROR(
      added_.AddElement(value, OldestOf(array).front(), position,
                        merging == Merging::kMerges ? &positions_ : nullptr,
                        RuleWithin(array, "")));
  const uint32_t entry = TakeEntries();
  std::vector<Node*>& all = array.node->children;
  all.insert(IteratorAt(all, index), tree_.NewElement({entry}));
  return Record(Change::kInsert, entry, array, static_cast<int64_t>(index));
}

JsonEditor::Node& JsonEditor::Detach(Place& container, size_t index) {
  std::vector<Node*>& all = tree_.Children(*container.node);
  Node& node = *all[index];
  all.erase(IteratorAt(all, index));
  return node;
}

void JsonEditor::Remove(const Place& detached) {
  constexpr size_t kListedPointerBytesMax = 1024;
  const Node& node = *detached.node;
  Replace(node.elements.empty() ? node.siblings : node.elements);
  if (edit_.removed.size() < JsonEdit::kRemovedListedMax)
    edit_.removed.push_back(
        detached.Pointer().substr(0, kListedPointerBytesMax));
}

void JsonEditor::RemoveMember(Place& object, Node& member) {
  std::vector<Node*>& members = object.node->children;
  members.erase(
      std::ranges::lower_bound(members, member.name, {}, &Node::name));
  Remove({&member, &object});
}

absl::Status JsonEditor::Move(Node& detached, Place& array, size_t index,
                              absl::string_view beside) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string position,
      PositionIn(array, index, beside, PositionChooser::Purpose::kMove));
  std::vector<Dot> parents;
  for (const uint32_t it : detached.elements) parents.push_back(tree_.dot(it));
  SortDots(parents);
  Replace(detached.moves);
  DOVETAIL_RETURN_IF_ERROR(
      added_.AddEntry({JsonKind::kPosition, {}, parents, "", position})
          .status());
  const uint32_t entry = TakeEntries();
  detached.moves = {entry};
  detached.name = tree_.entry(entry).value();
  std::vector<Node*>& all = array.node->children;
  all.insert(IteratorAt(all, index), &detached);
  return Record(Change::kMove, entry, array, static_cast<int64_t>(index));
}

absl::Status JsonEditor::Increment(Place& integer, int64_t amount) {
  const std::optional<absl::int128> value = tree_.IntegerAt(*integer.node);
  if (!value || (!FitsInt64(*value + amount) && FitsInt64(*value))) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot increment ", QuoteJson(integer.Pointer()),
                     value ? ": the sum would not fit 64 bits"
                           : ": it is not an integer of at most 64 bits"));
  }
  std::vector<Dot> parents = OldestOf(integer);
  std::string chain;
  int64_t sum = amount;
  for (const uint32_t number : tree_.IncrementsOf(*integer.node)) {
    const Dot dot = tree_.dot(number);
    const JsonEntry& own = tree_.entry(number);
    const absl::int128 both =
        absl::int128(JsonIntegerOf(own.value()).value_or(0)) + amount;
    const bool is_new = dot.actor == JsonEdit::kActor;
    if (!(is_new || continues_(dot)) || !FitsInt64(both)) continue;
    DOVETAIL_MARK("json: an increment continues a sum");
    chain = is_new ? std::string(own.name()) : ChainOf(dot, own);
    sum = static_cast<int64_t>(both);
    parents = Replace({number});
    // The earlier step's amount is reported with this one.
    const auto step =
        std::ranges::find(edit_.changes, dot.counter, &Change::entry);
    if (is_new && step != edit_.changes.end() &&
        FitsInt64(absl::int128(step->argument) + amount))
      amount += step->argument;
    break;
  }
  DOVETAIL_RETURN_IF_ERROR(
      added_
          .AddEntry(
              {JsonKind::kIncrement, {}, parents, chain, absl::StrCat(sum)})
          .status());
  return Record(Change::kIncrement, TakeEntries(), integer, amount);
}

void JsonEditor::Purge() {
  purged_ += tree_.size();
  std::vector<bool> is_needed(tree_.size());
  std::vector<Node*> open;
  if (tree_.root() != nullptr) open.push_back(tree_.root());
  while (!open.empty()) {
    Node& node = *open.back();
    open.pop_back();
    node.siblings.resize(node.merged_count);
    if (node.moves.size() > 1) node.moves.resize(1);
    for (const auto* some : {&node.siblings, &node.elements, &node.moves}) {
      for (const uint32_t number : *some) is_needed[number] = true;
    }
    for (const uint32_t number : tree_.IncrementsOf(node))
      is_needed[number] = true;
    for (Node* const child : tree_.Children(node)) open.push_back(child);
  }
  for (uint32_t number = 0; number < is_needed.size(); ++number) {
    if (!is_needed[number] && !tree_.IsHidden(number)) Replace({number});
  }
}

JsonEdit JsonEditor::Finish() && {
  edit_.entries = std::move(added_.entries());
  SortDots(edit_.superseded);
  return std::move(edit_);
}

}  // namespace dovetail::crdt
