#include "replica/partition/default_ttl.h"

#include <algorithm>
#include <set>

#include "crdt/json/mutators.h"

namespace dovetail::replica {

uint64_t DefaultTtlOf(const BucketDefaults& buckets,
                      const crdt::ObjectId& object) {
  const auto bucket = buckets.find(object.bucket);
  return bucket == buckets.end() ? 0 : bucket->second.ttl_ms;
}

bool CanBegin(const crdt::Operation& operation) {
  switch (operation.verb) {
    case crdt::Verb::kClear:
    case crdt::Verb::kReset:
    case crdt::Verb::kRemoveField:
    case crdt::Verb::kDelete:
    case crdt::Verb::kRequireAbsent:
    case crdt::Verb::kRequireUnchanged:
    case crdt::Verb::kRequireAtLeast:
      return false;
    case crdt::Verb::kRemove:
      return operation.target_type() != crdt::Type::kSet;
    case crdt::Verb::kPatch:
    case crdt::Verb::kEdit:
      return crdt::MayCreateJson(operation);
    default:
      return true;
  }
}

bool ReplacesTime(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kWrite &&
         operation.object.type == crdt::Type::kString;
}

bool ReplacesObject(const crdt::Operation& operation) {
  const bool writes = operation.verb == crdt::Verb::kWrite &&
                      operation.fields.empty() &&
                      operation.object.type != crdt::Type::kHll;
  return !operation.observed && (writes || crdt::RemovesObject(operation));
}

std::set<crdt::ObjectId> RecreatedIn(
    absl::Span<const crdt::Operation> operations) {
  std::set<crdt::ObjectId> removed;
  std::set<crdt::ObjectId> recreated;
  if (operations.size() < 2) return recreated;
  for (const crdt::Operation& one : operations) {
    if (crdt::RemovesObject(one)) {
      removed.insert(one.object);
      recreated.erase(one.object);
    } else if (CanBegin(one) && removed.contains(one.object)) {
      recreated.insert(one.object);
    }
  }
  return recreated;
}

bool RestartsDefaultTtl(absl::Span<const crdt::Operation> operations,
                        const BucketDefaults& buckets) {
  const std::set<crdt::ObjectId> recreated = RecreatedIn(operations);
  return std::ranges::any_of(operations, [&](const crdt::Operation& one) {
    return (ReplacesTime(one) || recreated.contains(one.object)) &&
           DefaultTtlOf(buckets, one.object) > 0;
  });
}

std::vector<size_t> DefaultTtlCandidates(
    absl::Span<const crdt::Operation> operations,
    const std::vector<bool>& not_observed) {
  std::set<crdt::ObjectId> said;
  for (size_t i = 0; i < operations.size(); ++i) {
    const crdt::Operation& one = operations[i];
    // A persist counts even if it finds no expiry to remove.
    if (one.verb == crdt::Verb::kPersist ||
        (crdt::SetsExpiry(one.verb) && !not_observed[i]) ||
        (ReplacesTime(one) && one.amount != 0)) {
      said.insert(one.object);
    } else if (crdt::RemovesObject(one)) {
      said.erase(one.object);
    }
  }
  std::vector<size_t> candidates;
  for (size_t i = 0; i < operations.size(); ++i) {
    if (!not_observed[i] && CanBegin(operations[i]) &&
        said.insert(operations[i].object).second) {
      candidates.push_back(i);
    }
  }
  return candidates;
}

}  // namespace dovetail::replica
