#include "crdt/json/schema_check.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/schema_places.h"

namespace dovetail::crdt {
namespace {

bool IsRequired(const SchemaPlaces::Place& place) {
  return place.member != nullptr && place.member->is_required;
}

SchemaRule::Fault FaultOfEntry(const JsonEntry& entry,
                               const SchemaPlaces::Place& place, EndUser user) {
  if (user && place.is_read_only) return ReadOnlyViolation();
  const SchemaRule& rule = *place.rule;
  switch (entry.kind()) {
    case JsonKind::kObject:
    case JsonKind::kArray:
      return rule.CheckContainer(entry.kind(), user);
    case JsonKind::kScalar:
      return rule.Check({.text = entry.value()}, user);
    case JsonKind::kAtomic: {
      if (&rule == &SchemaRule::Any()) break;
      const absl::StatusOr<ParsedJson> value = ParsedJson::Parse(entry.value());
      if (value.ok()) return rule.Check(value->root(), user);
      return SchemaViolation{"", "", std::string(value.status().message())};
    }
    case JsonKind::kIncrement:
      return rule.CheckIncrement(JsonIntegerOf(entry.value()).value_or(0),
                                 user);
    case JsonKind::kElement:
    case JsonKind::kPosition:
    case JsonKind::kOmitted:
      break;
  }
  return std::nullopt;
}

class ChangeCheck {
 public:
  ChangeCheck(const JsonSchema& schema, const Leaf& held,
              const DeltaLeaf& change, EndUser user, CheckRemoved removed)
      : change_(change),
        user_(user),
        removed_(removed),
        places_(schema, held, change, removed) {}

  absl::Status Run() {
    const auto added = static_cast<uint32_t>(change_.store.size());
    for (uint32_t i = 0; i < added; ++i) DOVETAIL_RETURN_IF_ERROR(CheckNew(i));
    std::ranges::sort(brought_);
    for (uint32_t i = 0; i < added; ++i) {
      if (places_.entry(i).kind() == JsonKind::kObject)
        DOVETAIL_RETURN_IF_ERROR(CheckRequired(i));
    }
    for (const Dot dot : change_.superseded) {
      const std::optional<uint32_t> number = places_.NumberOf(dot);
      DOVETAIL_RETURN_IF_ERROR(number ? CheckSuperseded(*number)
                                      : removed_(dot));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status CheckNew(uint32_t number) {
    DOVETAIL_RETURN_IF_ERROR(places_.Locate(number));
    const SchemaPlaces::Place& place = places_.place(number);
    if (!place.remains) return absl::OkStatus();
    if (auto fault = FaultOfEntry(places_.entry(number), place, user_))
      return ErrorAt(number, *std::move(fault));
    if (!IsRequired(place)) return absl::OkStatus();
    places_.ForEachRemainingParent(number, [&](uint32_t object) {
      brought_.emplace_back(object, IndexOf(object, *place.member));
    });
    return absl::OkStatus();
  }

  absl::Status CheckRequired(uint32_t object) {
    const SchemaPlaces::Place& place = places_.place(object);
    if (!place.remains || place.rule->required_count == 0)
      return absl::OkStatus();
    for (const SchemaRule::Member& member : place.rule->members) {
      if (member.is_required && !Brings(object, member))
        return ErrorAt(object, MissingMemberViolation(member.name));
    }
    return absl::OkStatus();
  }

  absl::Status CheckSuperseded(uint32_t number) {
    DOVETAIL_RETURN_IF_ERROR(places_.Locate(number));
    const SchemaPlaces::Place& place = places_.place(number);
    if (user_ && place.is_read_only)
      return ErrorAt(number, ReadOnlyViolation());
    if (!IsRequired(place) ||
        DOVETAIL_MUTANT("schema: a required member may be superseded"))
      return absl::OkStatus();
    bool is_replaced = true;
    places_.ForEachRemainingParent(number, [&](uint32_t object) {
      is_replaced = is_replaced && Brings(object, *place.member);
    });
    if (is_replaced) return absl::OkStatus();
    return ErrorAt(number, {"", "required", "it cannot be removed"});
  }

  size_t IndexOf(uint32_t object, const SchemaRule::Member& member) const {
    return static_cast<size_t>(&member -
                               places_.place(object).rule->members.data());
  }
  bool Brings(uint32_t object, const SchemaRule::Member& member) const {
    return std::ranges::binary_search(
        brought_, std::pair(object, IndexOf(object, member)));
  }

  absl::Status ErrorAt(uint32_t number, SchemaViolation violation) const {
    violation.pointer =
        places_.PointerOf(number) + violation.pointer.value_or("");
    absl::StrAppend(&violation.reason, "; in ", ToString(change_.object));
    return violation.ToStatus();
  }

  const DeltaLeaf& change_;
  const EndUser user_;
  const CheckRemoved removed_;
  SchemaPlaces places_;
  // The required members that the change adds, by object and index in its rule.
  PerEntry<std::pair<uint32_t, size_t>> brought_;
};

// Decides for each dot of a removal whether it has to stay.
class Sparing {
 public:
  Sparing(const JsonSchema& schema, const Leaf& held, std::vector<Dot> doomed,
          EndUser user, CheckRemoved removed)
      : doomed_(std::move(doomed)),
        user_(user),
        removed_(removed),
        places_(schema, held, no_change_, removed) {}

  bool Stays(Dot dot) {
    if (const auto known = stays_.find(dot); known != stays_.end())
      return known->second;
    const bool stays = Decide(dot);
    return stays_[dot] = stays;
  }

 private:
  bool Decide(Dot dot) {
    const std::optional<uint32_t> number = places_.NumberOf(dot);
    if (!number) return !removed_(dot).ok();
    if (!places_.Locate(*number).ok()) return true;
    const SchemaPlaces::Place& place = places_.place(*number);
    const bool is_protected =
        IsRequired(place) || (user_ && place.is_read_only);
    const JsonEntry& entry = places_.entry(*number);
    if (entry.is_root()) return is_protected;
    return std::ranges::any_of(entry.parents(), [&](Dot parent) {
      if (!places_.NumberOf(parent)) return false;
      return std::ranges::binary_search(doomed_, parent) ? Stays(parent)
                                                         : is_protected;
    });
  }

  const std::vector<Dot> doomed_;
  const EndUser user_;
  const CheckRemoved removed_;
  const DeltaLeaf no_change_ = {};
  SchemaPlaces places_;
  std::map<Dot, bool> stays_;
};

}  // namespace

absl::Status CheckChange(const JsonSchema& schema, const Leaf& held,
                         const DeltaLeaf& change, EndUser user,
                         CheckRemoved removed) {
  // Not a refusal: another node may be able to check it.
  if (!schema.fault().ok()) {
    return absl::UnavailableError(absl::StrCat(
        "the schema of ", ToString(change.object),
        " cannot be enforced here, so nothing was written; see `dovetail "
        "cluster health`: ",
        schema.fault().message()));
  }
  return ChangeCheck(schema, held, change, user, removed).Run();
}

absl::Status CheckStored(const JsonSchema& schema, const ObjectId& object,
                         Leaf entries) {
  return CheckChange(schema, Leaf(), {object, Path(), std::move(entries), {}},
                     std::nullopt, [](Dot) { return absl::OkStatus(); });
}

void SpareProtected(const JsonSchema& schema, const Leaf& held,
                    std::vector<Dot>& superseded, EndUser user,
                    CheckRemoved removed) {
  Sparing sparing(schema, held, superseded, user, removed);
  std::erase_if(superseded, [&sparing](Dot dot) { return sparing.Stays(dot); });
}

}  // namespace dovetail::crdt
