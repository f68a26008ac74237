#include "tests/sim/workloads/store_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::sim {
namespace {

using crdt::Type;
using crdt::Verb;

constexpr int64_t kHourMs = 3'600'000;

// Those of the value itself. A verb that stands twice is drawn more often.
std::vector<Verb> VerbsOf(Type type) {
  using enum Verb;
  switch (type) {
    case Type::kRegister:
      return {kWrite, kWrite, kWrite, kClear};
    case Type::kMultiValue:
      return {kWrite, kWrite, kWriteBlind, kClear};
    case Type::kJson:
      return {kWrite, kWrite, kPatch};
    case Type::kString:
    case Type::kScore:
      return {kWrite, kWrite, kAdd, kAdd, kClear};
    case Type::kCounter:
      return {kAdd, kAdd, kReset};
    case Type::kSet:
    case Type::kRemoveSet:
      return {kAdd, kAdd, kAdd, kRemove, kRemove, kClear};
    case Type::kEnableFlag:
    case Type::kDisableFlag:
      return {kEnable, kDisable};
    default:
      return {kAdd};
  }
}

}  // namespace

crdt::ReadSpec DrawPlace(replica::SplitMix& random, std::string key) {
  using enum Type;
  constexpr Type kTypes[] = {kRegister,   kRegister,    kJson,   kJson,
                             kMultiValue, kString,      kString, kScore,
                             kCounter,    kSet,         kHll,    kRemoveSet,
                             kEnableFlag, kDisableFlag, kGrowSet};
  const Type type = kTypes[random.Below(std::size(kTypes))];
  crdt::ReadSpec place;
  place.object = {kPromisesBucket, std::move(key), type};
  if (type == kScore ||
      (type != kJson && type != kHll && random.Below(4) == 0)) {
    place.object.type = type == kScore ? kSortedSet : kMap;
    place.fields = {{"f", type}};
  }
  return place;
}

Type TypeAt(const crdt::ReadSpec& place) {
  return place.fields.empty() ? place.object.type : place.fields.back().type;
}

SingleStore::Write DrawWrite(replica::SplitMix& random,
                             const crdt::ReadSpec& place, int64_t unique) {
  const Type type = TypeAt(place);
  const auto hours = static_cast<int>(1 + random.Below(4));
  switch (random.Below(16)) {
    case 0:
      return {Verb::kDelete};
    case 1:
      return {place.fields.empty() ? Verb::kDelete : Verb::kRemoveField};
    case 2:
      return {.verb = Verb::kExpireIn, .ttl_hours = hours};
    case 3:
      return {Verb::kPersist};
    default:
      break;
  }
  const std::vector<Verb> verbs = VerbsOf(type);
  SingleStore::Write write{verbs[random.Below(verbs.size())]};
  const bool is_number =
      type == Type::kCounter || type == Type::kString || type == Type::kScore;
  if (write.verb == Verb::kWrite || write.verb == Verb::kWriteBlind) {
    const bool is_text = type == Type::kString && random.Below(4) == 0;
    write.text = absl::StrCat(is_text ? "x" : "", unique);
  } else if (!is_number) {
    write.text = absl::StrCat("e", random.Below(3));
  }
  if (type == Type::kJson || (is_number && write.verb == Verb::kAdd))
    write.number = unique;
  if (StoresValue(place, write) && random.Below(3) == 0)
    write.ttl_hours = hours;
  return write;
}

bool StoresValue(const crdt::ReadSpec& place, const SingleStore::Write& write) {
  return write.verb == Verb::kAdd || write.verb == Verb::kWrite ||
         write.verb == Verb::kWriteBlind ||
         write.verb == (TypeAt(place) == Type::kEnableFlag ? Verb::kEnable
                                                           : Verb::kDisable);
}

std::vector<crdt::Operation> ToOperations(const crdt::ReadSpec& place,
                                          const SingleStore::Write& write) {
  crdt::Operation ttl;
  ttl.object = place.object;
  ttl.verb = Verb::kExpireIn;
  ttl.amount = write.ttl_hours * kHourMs;
  if (write.verb == Verb::kExpireIn) return {ttl};
  crdt::Operation one;
  one.object = place.object;
  one.verb = write.verb;
  if (write.verb == Verb::kRemoveField) {
    one.child = place.fields.front();
  } else if (write.verb != Verb::kDelete && write.verb != Verb::kPersist) {
    one.fields = place.fields;
  }
  const Type type = TypeAt(place);
  if (write.verb == Verb::kPatch) {
    one.value = absl::StrCat(R"([{"op":"set","path":"/p","value":)",
                             write.number, "}]");
    one.positions.writer = 1;
  } else if (write.verb == Verb::kWrite || write.verb == Verb::kWriteBlind) {
    one.value = type == Type::kJson
                    ? absl::StrCat(R"({"v":)", write.number, "}")
                    : write.text;
  } else if (write.verb == Verb::kAdd && write.number != 0) {
    one.amount = write.number * (type == Type::kScore ? 1'000'000 : 1);
  } else if (write.verb == Verb::kAdd || write.verb == Verb::kRemove) {
    one.elements = {write.text};
  }
  if (write.ttl_hours == 0) return {one};
  return {one, ttl};
}

std::string Show(const crdt::ReadResult& result, uint64_t now_ms) {
  const crdt::View& view = result.view;
  if (!view.present) return "absent";
  std::string shown = absl::StrJoin(view.values, " ");
  if (view.type == Type::kCounter || view.type == Type::kHll)
    shown = absl::StrCat(view.number);
  if (view.type == Type::kEnableFlag || view.type == Type::kDisableFlag)
    shown = view.flag == (view.type == Type::kEnableFlag) ? "set" : "default";
  if (result.expires_ms == 0) return shown;
  // A run and the skew of its clocks are far below half an hour.
  const auto left_ms = static_cast<int64_t>(result.expires_ms - now_ms);
  return absl::StrCat(shown, " for ", (left_ms + kHourMs / 2) / kHourMs, " h");
}

}  // namespace dovetail::sim
