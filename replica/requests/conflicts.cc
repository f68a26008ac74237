#include "replica/requests/conflicts.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <utility>

#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/path.h"
#include "crdt/types/register.h"
#include "replica/partition/write_times.h"

namespace dovetail::replica {
namespace {

absl::StatusOr<crdt::Leaf> HeldAt(Partition& partition,
                                  const crdt::ObjectId& object,
                                  const crdt::Path& path) {
  absl::StatusOr<crdt::Leaf> held =
      partition.rows().objects().Get(object, path);
  partition.Note(held.status());
  return held;
}

// The dots that an overwrite of the leaf supersedes.
std::vector<crdt::Dot> ValueDots(const crdt::ObjectId& object,
                                 const crdt::Path& path,
                                 const crdt::Leaf& held) {
  return crdt::IsDocument(object, path) ? crdt::RootsOf(held) : held.Dots();
}

// Whether the entries of `held` that `change` has not written change the
// result. Requires: there are some.
bool IsOverruled(crdt::Type type, const crdt::DeltaLeaf& change,
                 const crdt::Leaf& held) {
  if (type == crdt::Type::kExpiry)
    return crdt::ExpiresMs(held) > crdt::ExpiresMs(change.store);
  return type == crdt::Type::kJson ||
         !(*crdt::WinnerOf(held) == *crdt::WinnerOf(change.store));
}

// `changes` are of one object.
absl::StatusOr<crdt::ObservedToken> ConflictsOfObject(
    Partition& partition, crdt::ActorId writer,
    absl::Span<const crdt::DeltaLeaf> changes) {
  crdt::ObservedToken token{changes.front().object, {}, {}};
  const auto note = [&](const crdt::Path& path, const crdt::Leaf& held) {
    std::vector<crdt::Dot> dots = ValueDots(token.object, path, held);
    // The writer's process knows its own.
    std::erase_if(dots, [writer](crdt::Dot it) { return it.actor == writer; });
    if (!dots.empty()) token.leaves[path].dots = std::move(dots);
  };
  for (const crdt::DeltaLeaf& change : changes) {
    const crdt::Type type =
        crdt::LeafTypeOf(change.object.type, change.path.bytes());
    if (change.store.empty() ||
        (type != crdt::Type::kRegister && type != crdt::Type::kJson &&
         type != crdt::Type::kExpiry))
      continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              HeldAt(partition, change.object, change.path));
    if (!held.empty() && IsOverruled(type, change, held))
      note(change.path, held);
  }
  if (token.leaves.empty()) return token;
  // A token without them says that the object has no TTL (write_times.h).
  const crdt::Path expiry = crdt::Path::OfExpiry();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf times,
                            HeldAt(partition, token.object, expiry));
  note(expiry, times);
  return token;
}

// The conflicts of one object, from all replicas.
using NamedDots = std::map<crdt::Path, std::vector<crdt::Dot>>;

// Adds `held` and what the replicas have named at `path` to the token.
void ObserveBoth(const crdt::Path& path, std::vector<crdt::Dot> held,
                 const NamedDots& named, crdt::ObservedToken& token) {
  if (const auto theirs = named.find(path); theirs != named.end())
    std::ranges::copy(theirs->second, std::back_inserter(held));
  std::ranges::sort(held);
  held.erase(std::ranges::unique(held).begin(), held.end());
  if (!held.empty()) token.leaves[path].dots = std::move(held);
}

}  // namespace

bool ReportsConflicts(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kWrite && !operation.observed &&
         (operation.target_type() == crdt::Type::kRegister ||
          operation.target_type() == crdt::Type::kJson);
}

absl::StatusOr<Conflicts> FindConflicts(Partition& partition,
                                        const crdt::Delta& delta,
                                        ApplyOutcome outcome) {
  Conflicts conflicts;
  // The acknowledgement of a duplicate may be the one that counts.
  if ((outcome == ApplyOutcome::kApplied &&
       !partition.has_kept_other_entries()) ||
      DOVETAIL_MUTANT("overwrite: replicas report no conflicts"))
    return conflicts;
  for (absl::Span<const crdt::DeltaLeaf> rest = delta.leaves; !rest.empty();) {
    const size_t count = CountLeavesOfObject(rest);
    DOVETAIL_ASSIGN_OR_RETURN(
        crdt::ObservedToken token,
        ConflictsOfObject(partition, delta.events.actor, rest.first(count)));
    if (!token.leaves.empty()) conflicts.push_back(std::move(token));
    rest.remove_prefix(count);
  }
  return conflicts;
}

absl::StatusOr<Rewrite> PlanRewrite(
    Partition& partition, absl::Span<const crdt::Operation> operations,
    const crdt::DotRun& events, const Conflicts& conflicts) {
  std::map<crdt::ObjectId, NamedDots> by_object;
  for (const crdt::ObservedToken& token : conflicts) {
    for (const auto& [path, leaf] : token.leaves) {
      std::ranges::copy(leaf.dots,
                        std::back_inserter(by_object[token.object][path]));
    }
  }
  const crdt::Path expiry = crdt::Path::OfExpiry();
  Rewrite rewrite;
  // Of the last overwrite. A TTL needs a token that shows a value.
  crdt::ObservedToken token;
  for (const crdt::Operation& one : operations) {
    const auto named = by_object.find(one.object);
    const bool is_ttl = one.verb == crdt::Verb::kExpireAt && !one.observed &&
                        one.object == token.object;
    if (named == by_object.end() || (!is_ttl && !ReportsConflicts(one)))
      continue;
    const crdt::Path path = is_ttl ? expiry : crdt::Path::OfFields(one.fields);
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              HeldAt(partition, one.object, path));
    const std::vector<crdt::Dot> dots = ValueDots(one.object, path, held);
    if (!is_ttl) {
      DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf times,
                                HeldAt(partition, one.object, expiry));
      token = {one.object, {}, {}};
      ObserveBoth(path, dots, named->second, token);
      ObserveBoth(expiry, times.Dots(), named->second, token);
      if (!named->second.contains(path)) continue;
    }
    if (std::ranges::any_of(
            dots, [&](crdt::Dot dot) { return events.Contains(dot); }) ||
        DOVETAIL_MUTANT("overwrite: a replaced write runs again")) {
      rewrite.operations.emplace_back(one).observed = token;
      continue;
    }
    const auto later = std::ranges::find(dots, events.actor, &crdt::Dot::actor);
    if (later != dots.end()) rewrite.replaced_by = *later;
  }
  return rewrite;
}

}  // namespace dovetail::replica
