// The dumb twin of a mirror: it keeps every delta that was ever made, and says
// what an object is after any set of them. No joins, no contexts, no order.
#ifndef DOVETAIL_TESTS_EDGE_TWIN_H_
#define DOVETAIL_TESTS_EDGE_TWIN_H_

#include <map>
#include <set>
#include <utility>

#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"

namespace dovetail::replica {

class Twin {
 public:
  using Leaves = std::map<crdt::Path, crdt::Leaf>;

  void Learn(const crdt::Delta& delta) {
    for (const crdt::DeltaLeaf& leaf : delta.leaves) {
      changes_[leaf.object].try_emplace({delta.events, leaf.path}, leaf);
    }
  }

  std::set<crdt::ObjectId> Objects() const {
    std::set<crdt::ObjectId> objects;
    for (const auto& [object, changes] : changes_) objects.insert(object);
    return objects;
  }

  // A value is there if one of the events wrote it and none superseded it.
  Leaves After(const crdt::ObjectId& object,
               const crdt::EventSet& events) const {
    Leaves leaves;
    std::set<std::pair<crdt::Path, crdt::Dot>> superseded;
    for (const auto& [name, change] : changes_.at(object)) {
      if (!events.ContainsRun(name.first)) continue;
      crdt::Leaf& leaf = leaves[change.path];
      for (auto [dot, payload] : change.store.entries()) {
        if (const crdt::Payload* const there = leaf.Find(dot)) {
          DOVETAIL_CHECK(crdt::JoinPayload(payload, *there));
        }
        leaf.Set(dot, std::move(payload));
      }
      for (const crdt::Dot dot : change.superseded) {
        superseded.emplace(change.path, dot);
      }
    }
    for (const auto& [path, dot] : superseded) leaves[path].Erase(dot);
    std::erase_if(leaves, [](const auto& it) { return it.second.empty(); });
    return leaves;
  }

  // Whether any delta at all has superseded a value that is in `leaves` and not
  // of `events`.
  bool AnySuperseded(const crdt::ObjectId& object, const Leaves& leaves,
                     const crdt::EventSet& events) const {
    for (const auto& [name, change] : changes_.at(object)) {
      const auto leaf = leaves.find(change.path);
      if (leaf == leaves.end()) continue;
      for (const crdt::Dot dot : change.superseded) {
        if (leaf->second.Contains(dot) && !events.Contains(dot)) return true;
      }
    }
    return false;
  }

 private:
  using Changes =
      std::map<std::pair<crdt::DotRun, crdt::Path>, crdt::DeltaLeaf>;
  std::map<crdt::ObjectId, Changes> changes_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_TWIN_H_
