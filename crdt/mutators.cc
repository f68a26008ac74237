#include "crdt/mutators.h"

#include <array>
#include <cstddef>
#include <initializer_list>
#include <utility>

#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/json/mutators.h"
#include "crdt/types/counter.h"
#include "crdt/types/flag.h"
#include "crdt/types/hll.h"
#include "crdt/types/map.h"
#include "crdt/types/register.h"
#include "crdt/types/set.h"
#include "crdt/types/string_value.h"

namespace dovetail::crdt {
namespace {

using Mutators = std::array<Mutator, kVerbCount>;

// These adapt the functions that always finish in one delta.
template <auto function, auto... arguments>
absl::StatusOr<MutationOutcome> AtPlace(DeltaBuilder& builder,
                                        const Path& place,
                                        const Path& /*resume_after*/) {
  DOVETAIL_RETURN_IF_ERROR(function(builder, place, arguments...));
  return MutationOutcome();
}
template <auto function>
absl::StatusOr<MutationOutcome> AtObject(DeltaBuilder& builder,
                                         const Path& /*place*/,
                                         const Path& /*resume_after*/) {
  DOVETAIL_RETURN_IF_ERROR(function(builder));
  return MutationOutcome();
}

absl::StatusOr<MutationOutcome> RemoveChild(DeltaBuilder& builder,
                                            const Path& place,
                                            const Path& resume_after) {
  return RemoveAll(builder, place.ChildField(builder.operation().child),
                   resume_after);
}

// The leaseholder has checked it before the delta is built.
absl::Status SkipCondition(DeltaBuilder& /*builder*/) {
  return absl::OkStatus();
}

// `own`, and the verbs that every type has.
constexpr Mutators Verbs(std::initializer_list<std::pair<Verb, Mutator>> own) {
  Mutators all{};
  const auto add = [&all](Verb verb, Mutator mutator) {
    all[static_cast<size_t>(verb)] = mutator;
  };
  add(Verb::kDelete, RemoveAll);
  add(Verb::kExpireIn, AtObject<SetExpiry>);
  add(Verb::kExpireAt, AtObject<SetExpiry>);
  add(Verb::kPersist, AtObject<RemoveExpiry>);
  add(Verb::kRequireAbsent, AtObject<SkipCondition>);
  add(Verb::kRequireUnchanged, AtObject<SkipCondition>);
  for (const auto& [verb, mutator] : own) add(verb, mutator);
  return all;
}

constexpr Mutators MutatorsOf(Type type) {
  using enum Verb;
  switch (type) {
    case Type::kRegister:
      return Verbs({{kWrite, AtPlace<WriteRegister>}, {kClear, RemoveAll}});
    case Type::kMultiValue:
      return Verbs({{kWrite, AtPlace<WriteMultiValue>},
                    {kWriteBlind, AtPlace<WriteMultiValueBlind>},
                    {kClear, RemoveAll}});
    case Type::kSet:
      return Verbs({{kAdd, AtPlace<AddElements>},
                    {kRemove, AtPlace<RemoveElements>},
                    {kClear, RemoveAll}});
    case Type::kRemoveSet:
      return Verbs({{kAdd, AtPlace<RecordElements, Polarity::kAdded>},
                    {kRemove, AtPlace<RecordElements, Polarity::kRemoved>},
                    {kClear, RemoveAll}});
    case Type::kGrowSet:
      return Verbs({{kAdd, AtPlace<AddElements>}});
    case Type::kEnableFlag:
      return Verbs(
          {{kEnable, AtPlace<PlantFlag>}, {kDisable, AtPlace<LiftFlag>}});
    case Type::kDisableFlag:
      return Verbs(
          {{kEnable, AtPlace<LiftFlag>}, {kDisable, AtPlace<PlantFlag>}});
    case Type::kCounter:
      return Verbs({{kAdd, AtPlace<AddToCounter>},
                    {kReset, RemoveAll},
                    {kRequireAtLeast, AtObject<SkipCondition>}});
    case Type::kMap:
    case Type::kSortedSet:
    case Type::kList:
      return Verbs({{kRemoveField, RemoveChild}, {kClear, RemoveAll}});
    case Type::kString:
      return Verbs({{kAdd, AtPlace<AddToString>},
                    {kRequireAtLeast, AtObject<SkipCondition>},
                    {kWrite, AtPlace<WriteString>},
                    {kClear, RemoveAll}});
    case Type::kScore:
      return Verbs({{kAdd, AtPlace<AddToCounter>},
                    {kWrite, AtPlace<WriteString>},
                    {kClear, RemoveAll}});
    case Type::kHll:
      return Verbs({{kAdd, AtObject<AddToHll>}, {kWrite, AtObject<AddToHll>}});
    case Type::kJson:
      return Verbs({{kWrite, AtObject<WriteJson>},
                    {kPatch, AtObject<PatchJson>},
                    {kEdit, AtObject<EditJson>},
                    {kDelete, AtObject<DeleteJson>}});
    case Type::kExpiry:
      break;
  }
  return {};
}

constexpr auto kMutators = [] {
  std::array<Mutators, 8 * sizeof(TypeBits)> rows{};
  for (size_t i = 0; i < rows.size(); ++i)
    rows[i] = MutatorsOf(static_cast<Type>(i));
  return rows;
}();

}  // namespace

Mutator MutatorOf(Type type, Verb verb) {
  const auto row = static_cast<size_t>(type);
  const auto column = static_cast<size_t>(verb);
  return row < kMutators.size() && column < kVerbCount ? kMutators[row][column]
                                                       : nullptr;
}

}  // namespace dovetail::crdt
