#include "crdt/json/schema_places.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/event_set.h"
#include "crdt/hooks.h"
#include "crdt/json/tree.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

// A level of an array has two entries, and a scalar can have an increment.
constexpr uint32_t kEntryDepthMax = 2 * kJsonDepthMax + 2;

absl::Status Misplaced(const ObjectId& object, absl::string_view how) {
  return SchemaViolation{std::nullopt, "",
                         absl::StrCat("an entry of ", ToString(object), " ",
                                      how, "; write the document anew")}
      .ToStatus();
}

bool FitsUnder(const JsonEntry& parent, JsonKind child) {
  const bool is_value = child <= JsonKind::kAtomic;
  const JsonKind kind = parent.kind();
  if (kind == JsonKind::kObject) return is_value;
  if (kind == JsonKind::kArray) return child == JsonKind::kElement;
  if (kind == JsonKind::kElement)
    return is_value || child == JsonKind::kPosition;
  return kind == JsonKind::kScalar && child == JsonKind::kIncrement &&
         JsonIntegerOf(parent.value());
}

// Appends the step from a container to its child, and returns the child's node.
JsonTree::Node* Descend(JsonTree& tree, JsonTree::Node& container,
                        absl::string_view name, std::string& pointer) {
  if (tree.KindOf(container) == JsonKind::kObject) {
    AppendToPointer(pointer, name);
    return tree.FindMember(container, name);
  }
  const std::vector<JsonTree::Node*>& all = tree.Children(container);
  const auto element = std::ranges::find(all, name, [&](const auto* node) {
    return tree.entry(node->elements.front()).name();
  });
  const bool is_shown = element != all.end();
  AppendToPointer(pointer,
                  is_shown ? absl::StrCat(element - all.begin()) : "-");
  return is_shown ? *element : nullptr;
}

}  // namespace

std::optional<uint32_t> SchemaPlaces::NumberOf(Dot dot) {
  if (std::exchange(sought_, dot) == dot) return found_;
  found_ = JsonLinks::NumberOf(change_.store, dot);
  if (found_) return found_;
  found_ = JsonLinks::NumberOf(held_, dot);
  if (found_) *found_ += static_cast<uint32_t>(change_.store.size());
  return found_;
}

absl::Status SchemaPlaces::Locate(uint32_t number, uint32_t nesting) {
  if (places_[number].is_located) return absl::OkStatus();
  // This also ends a forged cycle.
  if (nesting > kEntryDepthMax)
    return Misplaced(change_.object, "is nested too deeply");
  const JsonEntry& child = entry(number);
  Place place;
  if (child.is_root() && child.kind() != JsonKind::kOmitted) {
    place.rule = &schema_.root();
    place.is_read_only = place.rule->is_read_only;
  }
  for (const Dot dot : child.parents()) {
    const std::optional<uint32_t> parent = NumberOf(dot);
    DOVETAIL_RETURN_IF_ERROR(parent ? Locate(*parent, nesting + 1)
                                    : removed_(dot));
    if (parent && places_[*parent].remains)
      DOVETAIL_RETURN_IF_ERROR(PlaceUnder(*parent, child, place));
  }
  place.remains =
      place.rule != nullptr &&
      !std::ranges::binary_search(change_.superseded, At(number).first);
  place.is_located = true;
  places_[number] = place;
  return absl::OkStatus();
}

absl::Status SchemaPlaces::PlaceUnder(uint32_t parent, const JsonEntry& child,
                                      Place& place) const {
  const JsonEntry& container = entry(parent);
  const Place& above = places_[parent];
  if (!FitsUnder(container, child.kind()))
    return Misplaced(change_.object, "does not fit its parent");
  if (above.depth >= kEntryDepthMax)
    return Misplaced(change_.object, "is nested too deeply");
  if (place.parent != kNoParent) {
    return HaveSamePath(place.parent, parent) ||
                   DOVETAIL_MUTANT("schema: only the first parent counts")
               ? absl::OkStatus()
               : Misplaced(change_.object, "would be in two places");
  }
  place.parent = parent;
  place.depth = static_cast<uint16_t>(above.depth + 1);
  place.rule = above.rule;
  if (container.kind() == JsonKind::kArray) place.rule = &above.rule->OfItems();
  if (container.kind() == JsonKind::kObject) {
    place.member = above.rule->FindMember(child.name());
    place.rule = place.member != nullptr ? place.member->rule
                                         : &above.rule->OfMember(child.name());
  }
  place.is_read_only = above.is_read_only || place.rule->is_read_only;
  return absl::OkStatus();
}

bool SchemaPlaces::HaveSamePath(uint32_t a, uint32_t b) const {
  if (places_[a].depth != places_[b].depth) return false;
  for (; a != b; a = places_[a].parent, b = places_[b].parent) {
    if (entry(a).kind() != entry(b).kind()) return false;
    // Readers ignore the name of a root, and that of an element's value.
    const uint32_t parent = places_[a].parent;
    if (parent != kNoParent && entry(parent).kind() != JsonKind::kElement &&
        entry(a).name() != entry(b).name())
      return false;
  }
  return true;
}

std::string SchemaPlaces::PointerOf(uint32_t number) const {
  Leaf shown = held_;
  const EventSet nothing;
  if (number < change_.store.size() &&
      Join(shown, nothing, change_.store, DeltaLeafContext({}, change_)) !=
          JoinResult::kOk)
    return "";  // the real join reports the reused dot
  std::vector<uint32_t> path;
  for (; places_[number].parent != kNoParent; number = places_[number].parent)
    path.push_back(number);
  std::ranges::reverse(path);
  JsonTree tree(shown);
  JsonTree::Node* node = tree.root();
  std::string pointer;
  for (const uint32_t step : path) {
    const Leaf::Entry& above = At(places_[step].parent);
    const auto container = JsonLinks::NumberOf(shown, above.first);
    if (JsonOf(above).kind() > JsonKind::kArray || !container) continue;
    // It may be a conflict, which readers do not see.
    if (node == nullptr || std::ranges::count(node->merged(), *container) == 0)
      node = tree.NewNode({*container});
    node = Descend(tree, *node, entry(step).name(), pointer);
  }
  return pointer;
}

}  // namespace dovetail::crdt
