#include "tests/sim/judge/convert.h"

#include <algorithm>

#include "crdt/check.h"
#include "crdt/types/sketch.h"

namespace dovetail::sim {
namespace {

oracle::Verb ToOracle(crdt::Verb verb) {
  switch (verb) {
    case crdt::Verb::kAdd:
      return oracle::Verb::kAdd;
    case crdt::Verb::kRemove:
      return oracle::Verb::kRemove;
    case crdt::Verb::kClear:
      return oracle::Verb::kClear;
    case crdt::Verb::kWrite:
      return oracle::Verb::kWrite;
    case crdt::Verb::kWriteBlind:
      return oracle::Verb::kWriteBlind;
    case crdt::Verb::kEnable:
      return oracle::Verb::kEnable;
    case crdt::Verb::kDisable:
      return oracle::Verb::kDisable;
    case crdt::Verb::kReset:
      return oracle::Verb::kReset;
    case crdt::Verb::kRemoveField:
      return oracle::Verb::kRemoveField;
    case crdt::Verb::kDelete:
      return oracle::Verb::kDelete;
    case crdt::Verb::kExpireIn:
    case crdt::Verb::kExpireAt:
      return oracle::Verb::kExpire;
    case crdt::Verb::kPersist:
      return oracle::Verb::kPersist;
    case crdt::Verb::kPatch:
    case crdt::Verb::kEdit:
    case crdt::Verb::kRequireAbsent:
    case crdt::Verb::kRequireUnchanged:
    case crdt::Verb::kRequireAtLeast:
      break;  // only in a workload
  }
  DOVETAIL_CHECK(false);
  return oracle::Verb::kAdd;
}

}  // namespace

oracle::Kind ToOracle(crdt::Type type) {
  switch (type) {
    case crdt::Type::kRegister:
      return oracle::Kind::kRegister;
    case crdt::Type::kMultiValue:
      return oracle::Kind::kMultiValue;
    case crdt::Type::kSet:
      return oracle::Kind::kSet;
    case crdt::Type::kRemoveSet:
      return oracle::Kind::kRemoveSet;
    case crdt::Type::kGrowSet:
      return oracle::Kind::kGrowSet;
    case crdt::Type::kEnableFlag:
      return oracle::Kind::kEnableFlag;
    case crdt::Type::kDisableFlag:
      return oracle::Kind::kDisableFlag;
    case crdt::Type::kCounter:
      return oracle::Kind::kCounter;
    case crdt::Type::kMap:
      return oracle::Kind::kMap;
    case crdt::Type::kString:
      return oracle::Kind::kString;
    case crdt::Type::kSortedSet:
      return oracle::Kind::kSortedSet;
    case crdt::Type::kList:
      return oracle::Kind::kList;
    case crdt::Type::kScore:
      return oracle::Kind::kScore;
    case crdt::Type::kHll:
      return oracle::Kind::kHll;
    case crdt::Type::kJson:  // only in a workload
    case crdt::Type::kExpiry:
      break;  // of no object
  }
  DOVETAIL_CHECK(false);
  return oracle::Kind::kMap;
}

crdt::Type FromOracle(oracle::Kind kind) {
  for (const crdt::Type type : crdt::kAllTypes) {
    if (ToOracle(type) == kind) return type;
  }
  DOVETAIL_CHECK(false);
  return crdt::Type::kMap;
}

oracle::Object ToOracle(const crdt::ObjectId& object) {
  return {object.bucket, object.key, ToOracle(object.type)};
}

crdt::ObjectId FromOracle(const oracle::Object& object) {
  return {object.bucket, object.key, FromOracle(object.kind)};
}

std::vector<oracle::Field> ToOracle(const std::vector<crdt::Field>& fields) {
  std::vector<oracle::Field> result;
  for (const crdt::Field& field : fields) {
    result.push_back({field.name, ToOracle(field.type)});
  }
  return result;
}

oracle::Mutation ToOracle(const crdt::Operation& operation) {
  oracle::Mutation mutation;
  mutation.object = ToOracle(operation.object);
  mutation.fields = ToOracle(operation.fields);
  mutation.verb = ToOracle(operation.verb);
  mutation.elements = operation.elements;
  if (operation.object.type == crdt::Type::kHll) {
    for (const std::string& element : operation.elements) {
      mutation.parts.push_back(crdt::Sketch::PartOf(element));
    }
  }
  mutation.value = operation.value;
  mutation.amount = operation.amount;
  mutation.child = {operation.child.name, ToOracle(operation.child.type)};
  return mutation;
}

oracle::Events ToOracle(const crdt::EventSet& events) {
  oracle::Events result;
  events.ForEachRun([&](const crdt::DotRun& run) {
    result.Insert(crdt::ActorBits(run.actor), run.first, run.count);
    return true;
  });
  return result;
}

std::vector<oracle::Listed> ToOracle(const crdt::ObservedToken& token) {
  std::vector<oracle::Listed> list;
  for (const auto& [path, leaf] : token.leaves) {
    for (size_t i = 0; i < leaf.dots.size(); ++i) {
      const crdt::Dot dot = leaf.dots[i];
      const uint64_t actor = crdt::ActorBits(dot.actor);
      // In the place of a text stands a tally of zeros.
      if (leaf.tallies.empty() || leaf.tallies[i] == crdt::Tally()) {
        list.push_back({actor, dot.counter, 0, 0});
        continue;
      }
      const crdt::Tally& tally = leaf.tallies[i];
      if (tally.fully_reset()) continue;  // it may go at any time
      list.push_back({actor, dot.counter,
                      static_cast<int64_t>(tally.added) -
                          static_cast<int64_t>(tally.subtracted),
                      static_cast<int64_t>(tally.reset_added) -
                          static_cast<int64_t>(tally.reset_subtracted),
                      tally.added + tally.subtracted,
                      tally.reset_added + tally.reset_subtracted});
    }
  }
  std::sort(list.begin(), list.end());
  return list;
}

}  // namespace dovetail::sim
