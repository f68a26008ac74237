#include "tests/crdt/json_model.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace dovetail::crdt::model {
namespace {

using JsonFacts = std::vector<const Leaf::Entry*>;

JsonFacts LatestFirst(JsonFacts facts) {
  std::ranges::sort(facts, std::greater(), [](const Leaf::Entry* it) {
    return std::pair(JsonOf(*it).stamp(), it->first);
  });
  return facts;
}

// By name.
std::map<std::string, JsonFacts> ChildrenOf(const Leaf& all,
                                            const JsonFacts& parents,
                                            std::set<JsonKind> kinds) {
  std::map<std::string, JsonFacts> children;
  for (const Leaf::Entry& entry : all.entries()) {
    const JsonEntry& child = JsonOf(entry);
    if (kinds.contains(child.kind()) &&
        std::ranges::any_of(parents, [&](const Leaf::Entry* parent) {
          return std::ranges::count(child.parents(), parent->first) > 0;
        }))
      children[std::string(child.name())].push_back(&entry);
  }
  return children;
}

JsonFacts MergedAmong(JsonFacts siblings) {
  siblings = LatestFirst(std::move(siblings));
  JsonFacts merged;
  for (const Leaf::Entry* const sibling : siblings) {
    const JsonEntry& it = JsonOf(*sibling);
    if (merged.empty() ||
        (it.kind() == JsonOf(*merged.front()).kind() &&
         (it.kind() != JsonKind::kScalar ||
          nlohmann::json::parse(it.value()).is_number_integer())))
      merged.push_back(sibling);
    if (it.merging() != Merging::kMerges) break;
  }
  return merged;
}

nlohmann::json ScalarOf(const Leaf& all, const JsonFacts& merged) {
  auto value = nlohmann::json::parse(JsonOf(*merged.back()).value());
  std::map<std::pair<ActorId, std::string>, std::pair<Dot, int64_t>> sums;
  for (const auto& [name, facts] :
       ChildrenOf(all, merged, {JsonKind::kIncrement})) {
    for (const Leaf::Entry* const fact : facts) {
      const Dot dot = fact->first;
      auto& sum =
          sums[{dot.actor, name.empty() ? std::to_string(dot.counter) : name}];
      sum =
          std::max(sum, {dot, std::stoll(std::string(JsonOf(*fact).value()))});
    }
  }
  for (const auto& [chain, sum] : sums)
    value = value.get<int64_t>() + sum.second;
  return value;
}

nlohmann::json ValueAmong(const Leaf& all, const JsonFacts& siblings) {
  const std::set values = {JsonKind::kObject, JsonKind::kArray,
                           JsonKind::kScalar, JsonKind::kAtomic};
  const JsonFacts merged = MergedAmong(siblings);
  const JsonKind kind = JsonOf(*merged.front()).kind();
  if (kind == JsonKind::kObject) {
    auto object = nlohmann::json::object();
    for (const auto& [name, members] : ChildrenOf(all, merged, values))
      object[name] = ValueAmong(all, members);
    return object;
  }
  if (kind != JsonKind::kArray) return ScalarOf(all, merged);
  std::map<std::pair<std::string, std::string>, nlohmann::json> by_position;
  for (const auto& [first, elements] :
       ChildrenOf(all, merged, {JsonKind::kElement})) {
    const JsonFacts contents = ChildrenOf(all, elements, values)[""];
    const JsonFacts moves =
        LatestFirst(ChildrenOf(all, elements, {JsonKind::kPosition})[""]);
    if (contents.empty()) continue;
    by_position[{moves.empty() ? first : std::string(JsonOf(*moves[0]).value()),
                 first}] = ValueAmong(all, contents);
  }
  auto array = nlohmann::json::array();
  for (const auto& [position, value] : by_position) array.push_back(value);
  return array;
}

}  // namespace

Leaf ExpectedEntries(const std::vector<const Delta*>& reached) {
  std::map<Dot, Payload> written;
  std::set<Dot> gone;
  for (const Delta* const delta : reached) {
    for (const DeltaLeaf& leaf : delta->leaves) {
      written.insert(leaf.store.entries().begin(), leaf.store.entries().end());
      gone.insert(leaf.superseded.begin(), leaf.superseded.end());
    }
    // What a delta has written and replaced itself.
    for (uint64_t n = delta->events.first; n <= delta->events.last(); ++n) {
      if (!written.contains({delta->events.actor, n}))
        gone.insert({delta->events.actor, n});
    }
  }
  for (size_t before = SIZE_MAX;
       std::exchange(before, gone.size()) != gone.size();) {
    for (const auto& [dot, payload] : written) {
      const auto parents = std::get<JsonEntry>(payload).parents();
      if (!parents.empty() && std::ranges::all_of(parents, [&](Dot it) {
            return gone.contains(it);
          }))
        gone.insert(dot);
    }
  }
  Leaf live;
  for (const auto& [dot, payload] : written) {
    if (!gone.contains(dot)) live.Append(dot, payload);
  }
  return live;
}

nlohmann::json ExpectedValue(const Leaf& entries) {
  JsonFacts roots;
  for (const Leaf::Entry& entry : entries.entries()) {
    if (JsonOf(entry).parents().empty()) roots.push_back(&entry);
  }
  return roots.empty() ? nullptr : ValueAmong(entries, roots);
}

}  // namespace dovetail::crdt::model
