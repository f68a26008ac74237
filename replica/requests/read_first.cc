#include "replica/requests/read_first.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/partition/schema_guard.h"
#include "replica/requests/conflicts.h"
#include "replica/requests/replica_set.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

using Overwrites = Observation::Overwrites;

// Of larger collections, replicas compare their events instead.
constexpr uint64_t kRemovalPageLimit = 64;

bool SetsTtl(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kExpireIn ||
         operation.verb == crdt::Verb::kExpireAt;
}

// Whether it is the TTL of the operation before it.
bool IsTtlOfWrite(const WriteRequest& write, const crdt::Operation& operation) {
  return SetsTtl(operation) && &operation != &write.operations.front() &&
         (&operation - 1)->object == operation.object;
}

bool RemovesWhatIsHeld(const WriteRequest& write,
                       const crdt::Operation& operation) {
  return !write.id && !operation.observed && IsRemoval(operation) &&
         !IsTtlOfWrite(write, operation);
}

// Whether it stores a value, with a result that depends on the earlier ones.
bool DependsOnEarlierValues(const WriteRequest& write,
                            const crdt::Operation& operation) {
  // An increment of a text must be refused. An edge has long made its own.
  if (crdt::AddsToString(operation)) return !write.offline;
  if (write.id || operation.observed) return false;
  // An add to an hll copies the part of the sketch that it raises.
  return operation.verb == crdt::Verb::kWrite ||
         (operation.verb == crdt::Verb::kAdd &&
          (operation.target_type() == crdt::Type::kRemoveSet ||
           operation.target_type() == crdt::Type::kHll));
}

bool ReplacesTtl(const WriteRequest& write, const crdt::Operation& operation) {
  return !write.id && !operation.observed && IsTtlOfWrite(write, operation);
}

bool IsOne(const Level& level, uint32_t node_default) {
  return level == Level::One() || level == Level::LocalOne() ||
         (level == Level{} && node_default == 1);
}

// Whether the acknowledgements of the owners can name all that it has missed.
bool OwnersCanReport(const ShardCore& core, PartitionId partition) {
  const auto is_whole = [&](NodeId owner) {
    return core.quorum.IsProbablyWhole(owner, partition);
  };
  return core.flags.features.Has(Feature::kProtocol5) &&
         (!core.placement.moves() ||
          std::ranges::all_of(core.placement.Owners(partition), is_whole));
}

// Whether the operation can run a second time, with the dots that were named.
bool CanRewrite(const ShardCore& core, const WriteRequest& write,
                const crdt::Operation& operation) {
  if (SetsTtl(operation)) return ReportsConflicts(*(&operation - 1));
  // A new root would discard the patches that follow in its pipeline, and a
  // schema is checked only against entries that are here.
  return ReportsConflicts(operation) &&
         (operation.object.type != crdt::Type::kJson ||
          (write.pipeline == 0 &&
           SchemaOf(*core.buckets, operation.object) == nullptr));
}

// An event that is sought may have left nothing in the object, and a guard
// depends on other places than the write.
bool NeedsAllEvents(const WriteRequest& write) {
  return write.search != EventSearch::kNone || !write.guards.empty();
}

ReadRequest ReadOfObject(const crdt::ObjectId& object) {
  ReadRequest read;
  read.spec.object = object;
  if (object.type == crdt::Type::kJson) {
    read.spec.want_token = read.spec.token_for_expiry = true;  // no text
  } else {
    read.spec.limit = kRemovalPageLimit;
  }
  return read;
}

}  // namespace

ReadNeed ClassifyWrite(const ShardCore& core, PartitionId partition,
                       const RequestOptions& options, WriteRequest& write) {
  bool removes = false;
  bool reads_anyway =
      write.search != EventSearch::kNone || write.IsConditional();
  bool overwrites = false;
  bool can_rewrite = true;
  for (const crdt::Operation& one : write.operations) {
    removes |= RemovesWhatIsHeld(write, one) && one.verb != crdt::Verb::kEdit;
    removes |= !write.id && IsResolvedByCoordinator(one);
    reads_anyway |= crdt::IsPatchOrEdit(one.verb);
    if (!DependsOnEarlierValues(write, one) && !ReplacesTtl(write, one))
      continue;
    overwrites = true;
    can_rewrite = can_rewrite && CanRewrite(core, write, one);
  }
  Overwrites& how = write.observation.overwrites = Overwrites::kUnchecked;
  if (IsOne(options.write, core.options.write_default))
    return ReadNeed::kBestEffort;
  if (overwrites && can_rewrite && !removes && !reads_anyway &&
      OwnersCanReport(core, partition)) {
    how = Overwrites::kReported;
  } else if (overwrites &&
             !DOVETAIL_MUTANT("overwrite: only removals read first")) {
    how = Overwrites::kReadFirst;
  }
  if (IsOne(options.read, core.options.read_default) ||
      (options.here && !core.IsOwner(partition)))
    return ReadNeed::kBestEffort;
  if (removes) {
    return DOVETAIL_MUTANT("removal: proceeds although it could not look")
               ? ReadNeed::kBestEffort
               : ReadNeed::kRemoval;
  }
  return how == Overwrites::kReadFirst ? ReadNeed::kOverwrite
                                       : ReadNeed::kBestEffort;
}

std::vector<const crdt::Operation*> OperationsToRead(
    const WriteRequest& write) {
  const bool overwrites =
      write.observation.overwrites == Overwrites::kReadFirst;
  std::vector<const crdt::Operation*> found;
  for (const crdt::Operation& one : write.operations) {
    if (crdt::IsPatchOrEdit(one.verb) || crdt::IsCondition(one.verb) ||
        !write.guards.empty() || RemovesWhatIsHeld(write, one) ||
        (write.search != EventSearch::kNone && one.observed) ||
        (overwrites && DependsOnEarlierValues(write, one))) {
      found.push_back(&one);
    } else if (overwrites && ReplacesTtl(write, one)) {
      // Every page of an object has its expiry times.
      if (found.empty() || found.back()->object != one.object)
        found.push_back(&one);
    }
  }
  return found;
}

FirstRead PlanRead(const WriteRequest& write) {
  const std::vector<const crdt::Operation*> all = OperationsToRead(write);
  // For a TTL, the place that is written is the smallest page at hand.
  const bool is_ttl = IsTtlOfWrite(write, *all.front());
  const crdt::Operation& target = *(all.front() - (is_ttl ? 1 : 0));
  ReadRequest read = ReadOfObject(target.object);
  read.spec.fields = target.fields;
  if (target.verb == crdt::Verb::kRemoveField)
    read.spec.fields.push_back(target.child);
  if (crdt::HasElements(target.target_type()) &&
      (target.elements.size() == 1 || (is_ttl && !target.elements.empty())))
    read.spec.element = target.elements.front();
  return {std::move(read), !NeedsAllEvents(write) && all.size() == 1};
}

FirstRead PlanExpiryRead(const WriteRequest& write,
                         const crdt::ObjectId& object) {
  return {ReadOfObject(object),
          !NeedsAllEvents(write) && IsAboutOneObject(write)};
}

// A node applies an offline edit even if its target is gone, and then undoes
// its TTL. A node that has missed the removal would leave the TTL to delete the
// next document under that key.
bool NeedsMajority(const WriteRequest& write) {
  if (write.IsConditional()) return true;
  if (!write.offline) return false;
  std::set<crdt::ObjectId> edited;
  return std::ranges::any_of(write.operations, [&](const auto& one) {
    if (one.verb == crdt::Verb::kEdit) edited.insert(one.object);
    return SetsTtl(one) && edited.contains(one.object);
  });
}

bool IsAboutOneObject(const WriteRequest& write) {
  return std::ranges::all_of(write.operations, [&](const crdt::Operation& one) {
    return one.object == write.operations.front().object;
  });
}

RequestOptions WithMajorityRead(RequestOptions options) {
  options.read = Level::Quorum();
  options.quorums = Quorums::kStrict;
  options.here = false;
  return options;
}

RequestOptions OptionsOfFirstRead(RequestOptions options,
                                  const WriteRequest& write) {
  if (write.search == EventSearch::kAllOwners) {
    options = WithMajorityRead(options);
    options.read = Level::All();
    return options;
  }
  if (NeedsMajority(write)) return WithMajorityRead(options);
  if (write.search == EventSearch::kSomeOwners) options.read = Level::Quorum();
  // A write that stays in its region does not leave it for a default R.
  if (IsLocal(options.write) && options.read == Level{})
    options.read = Level::LocalQuorum();
  return options;
}

uint32_t ReplicasRead(const ShardCore& core, PartitionId partition,
                      const RequestOptions& options) {
  const auto set = ReplicaSet::Resolve(core, partition, options.read,
                                       core.options.read_default, options, "R");
  return set.ok() && set->CheckReachable("").ok() ? set->required() : 0;
}

bool IsIncompleteOwner(const ShardCore& core, PartitionId partition) {
  return core.IsOwner(partition) &&
         !core.quorum.IsProbablyWhole(core.identity.self, partition) &&
         !DOVETAIL_MUTANT("patch: an incomplete copy will do");
}

bool IsCutOffFromCompleteCopies(const ShardCore& core, PartitionId partition) {
  return core.quorum.AnotherIsWhole(partition) &&
         std::ranges::none_of(
             core.OwnersAndBefore(partition), [&](NodeId node) {
               return core.peers.IsUp(node) &&
                      core.quorum.IsProbablyWhole(node, partition);
             });
}

bool IsResolvedByCoordinator(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kPatch && !operation.observed;
}

absl::Status NoCompleteCopy(const ShardCore& core, PartitionId partition) {
  return absl::UnavailableError(absl::StrCat(
      core.placement.NameOf(core.identity.self),
      " has no complete copy of partition ", Index(partition),
      ", which a removal or patch needs; nothing was written, try another "
      "node"));
}

absl::Status QualifyPatchError(ShardCore& core, PartitionId partition,
                               absl::Span<const crdt::Operation> operations,
                               absl::Status error) {
  if (!absl::IsFailedPrecondition(error) ||
      std::ranges::none_of(operations, IsResolvedByCoordinator) ||
      (core.IsOwner(partition) && core.quorum.Readable(partition).ok()))
    return error;
  return NoCompleteCopy(core, partition);
}

}  // namespace dovetail::replica
