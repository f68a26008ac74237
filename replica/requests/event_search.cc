#include "replica/requests/event_search.h"

#include <algorithm>
#include <vector>

#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "replica/partition/schema_guard.h"

namespace dovetail::replica {
namespace {

std::vector<crdt::Dot> DotsNamedBy(const crdt::Operation& operation) {
  if (operation.verb == crdt::Verb::kEdit) return DotsNamedByEdit(operation);
  if (!operation.observed) return {};
  const auto document = operation.observed->leaves.find(crdt::Path());
  if (document == operation.observed->leaves.end()) return {};
  std::vector<crdt::Dot> dots = document->second.entries.Dots();
  std::ranges::copy(document->second.dots, back_inserter(dots));
  return dots;
}

}  // namespace

// The write itself reports an edit that cannot be decoded.
std::vector<crdt::Dot> DotsNamedByEdit(const crdt::Operation& operation) {
  const auto edit =
      crdt::JsonEdit::Decode(operation.value).value_or(crdt::JsonEdit());
  std::vector<crdt::Dot> dots = crdt::MissingParents(edit.entries);
  std::ranges::copy_if(edit.superseded, back_inserter(dots), [](crdt::Dot dot) {
    return dot.actor != crdt::JsonEdit::kActor;
  });
  return dots;
}

std::vector<crdt::Dot> DotsToGuard(const WriteRequest& write,
                                   const crdt::Operation& operation) {
  if (write.guards.empty() || !operation.observed ||
      operation.object.type != crdt::Type::kRemoveSet)
    return {};
  std::vector<crdt::Dot> dots;
  for (const auto& [path, leaf] : operation.observed->leaves) {
    std::ranges::copy_if(leaf.dots, back_inserter(dots), [&](crdt::Dot dot) {
      return !write.id || dot.actor != write.id->first.actor;
    });
  }
  return dots;
}

bool IsEventOf(const WriteRequest& write, crdt::Dot dot) {
  return write.id && dot.actor == write.id->first.actor &&
         dot >= write.id->first;
}

EventSearch SearchFor(const ShardCore& core, PartitionId partition,
                      const WriteRequest& write) {
  const auto is_missing = [&](crdt::Dot dot) {
    return !IsEventOf(write, dot) && !core.Get(partition).applied().Covers(dot);
  };
  const auto needs_search = [&](const crdt::Operation& operation) {
    if (operation.object.type != crdt::Type::kJson)
      return std::ranges::any_of(DotsToGuard(write, operation), is_missing);
    return SchemaOf(*core.buckets, operation.object) != nullptr &&
           std::ranges::any_of(DotsNamedBy(operation), is_missing);
  };
  if (std::ranges::none_of(write.operations, needs_search) ||
      !core.IsOwner(partition))
    return EventSearch::kNone;
  const std::vector<NodeId> others = core.OwnersAndBefore(partition);
  if (others.empty()) return EventSearch::kAskedAllOwners;
  return std::ranges::all_of(others,
                             [&](NodeId node) { return core.peers.IsUp(node); })
             ? EventSearch::kAllOwners
             : EventSearch::kSomeOwners;
}

}  // namespace dovetail::replica
