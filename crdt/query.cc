#include "crdt/query.h"

#include <algorithm>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/read.h"
#include "crdt/limits.h"
#include "crdt/operation.h"
#include "crdt/page.h"
#include "crdt/types/counter.h"
#include "crdt/types/hll.h"
#include "crdt/types/register.h"
#include "crdt/types/score.h"
#include "crdt/types/string_value.h"
#include "crdt/wide_leaf.h"

namespace dovetail::crdt {
namespace {

constexpr absl::string_view kOversizeField = "dovetail/oversize-field";

Type PlaceType(const ReadSpec& spec) {
  return spec.fields.empty() ? spec.object.type : spec.fields.back().type;
}

absl::Status CheckElement(const std::string& element) {
  if (element.size() <= kElementBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("element is ", element.size(), " bytes; the limit is ",
                   kElementBytesMax, " (kElementBytesMax)"));
}

// The value of a place without children; an empty leaf if it is absent.
void ShowLeaf(View& view, const Leaf& leaf) {
  if (HasFields(view.type)) return;
  view.present = IsVisible(view.type, leaf);
  switch (view.type) {
    case Type::kRegister:
      if (const Stamped* winner = WinnerOf(leaf)) {
        view.values = {winner->bytes};
      }
      return;
    case Type::kMultiValue:
      view.values = SiblingsOf(leaf);
      return;
    case Type::kEnableFlag:
      view.flag = !leaf.empty();
      return;
    case Type::kDisableFlag:
      view.flag = leaf.empty();
      return;
    case Type::kCounter:
      view.number = CounterValue(leaf);
      return;
    case Type::kString:
      if (std::optional<std::string> value = StringValue(leaf)) {
        view.values = {*std::move(value)};
      }
      return;
    case Type::kScore:
      if (view.present) view.values = {ScoreText(ScoreOf(leaf))};
      return;
    case Type::kSet:
    case Type::kRemoveSet:
    case Type::kGrowSet:
    case Type::kMap:
    case Type::kSortedSet:
    case Type::kList:
    case Type::kHll:
    case Type::kJson:
    case Type::kExpiry:
      return;
  }
}

Field TakeField(absl::string_view& rest) {
  std::optional<std::string> name = ConsumeEscaped(rest);
  DOVETAIL_CHECK(name.has_value() && !rest.empty());
  Field field{*std::move(name), static_cast<Type>(rest.front())};
  rest.remove_prefix(1);
  return field;
}

absl::Status Oversize(const ReadSpec& spec, const PageUnit& unit) {
  const bool shown = unit.bytes > kReplyBytesMax;
  const bool has_parts = HasFields(PlaceType(spec));
  const std::string place = DebugString(spec.object.type, unit.end);
  absl::Status status = absl::ResourceExhaustedError(absl::StrCat(
      ToString(spec.object), ": reading ",
      place.empty() ? "it" : absl::StrCat("\"", place, "\""),
      " takes more than ", shown ? kReplyBytesMax : kLeafBytesMax, " bytes (",
      shown ? "kReplyBytesMax" : "kLeafBytesMax", "); ",
      has_parts ? "read its parts in pages"
                : "its concurrent values are too large together, so overwrite "
                  "or delete it"));
  if (!has_parts) return status;
  absl::string_view rest = unit.end.bytes();
  rest.remove_prefix(Path::OfFields(spec.fields).bytes().size());
  return WithOversizeField(std::move(status), TakeField(rest));
}

// Adds one visible leaf to the view of the place it lies under; `rest` is the
// leaf's path from there. Leaves come in path order, so what is under one
// field comes together.
void AddToView(View& root, absl::string_view rest, const Leaf& leaf) {
  View* view = &root;
  while (HasFields(view->type)) {
    Field field = TakeField(rest);
    view->present = true;
    if (view->fields.empty() || view->fields.back().first != field) {
      View child;
      child.type = field.type;
      view->fields.emplace_back(std::move(field), std::move(child));
    }
    view = &view->fields.back().second;
  }
  if (HasElements(view->type)) {
    std::optional<std::string> element = ConsumeEscaped(rest);
    DOVETAIL_CHECK(element.has_value());
    view->present = true;
    view->values.push_back(*std::move(element));
  } else {
    ShowLeaf(*view, leaf);
  }
}

void PutPlaceholder(Leaf& leaf) {
  if (TotalOf(leaf) == nullptr) return;
  if (TotalOf(leaf)->live > 0) leaf.Set(kClientDots.first, Tally{.added = 1});
  leaf.Erase(kTotalDot);
}

absl::Status ObserveUnit(StateView& state, const ReadSpec& spec, PageUnit& unit,
                         ObservedToken& token) {
  uint64_t entries = 0;
  for (auto& [path, leaf] : unit.leaves) {
    if (spec.token_for_expiry) PutPlaceholder(leaf);
    if (const Total* const total = TotalOf(leaf)) entries += total->live;
  }
  if (entries > kTokenEntriesMax)
    return TooWide(spec.object, entries, kTokenEntriesMax);
  for (auto& [path, leaf] : unit.leaves) {
    DOVETAIL_RETURN_IF_ERROR(Expand(state, spec.object, path, Entries::kLive,
                                    static_cast<size_t>(entries), leaf));
    token.Observe(path, LeafTypeOf(spec.object.type, path.bytes()), leaf);
  }
  return absl::OkStatus();
}

absl::Status ShowDocument(const ReadSpec& spec, const Leaf& leaf,
                          ReadResult& result) {
  // Text and token share a reply of 3 MiB.
  constexpr size_t kTextAndTokenBytesMax = kDeltaBytesMax - (64 << 10);
  constexpr size_t kRootsBytesMax = 512 << 10;
  result.view.present = HasRoot(leaf);
  if (result.token) result.token->Observe(Path(), Type::kJson, leaf);
  if (!result.view.present || (result.token && spec.token_for_expiry))
    return absl::OkStatus();
  absl::StatusOr<std::optional<JsonText>> read = ReadDocument(leaf);
  if (!read.ok()) {
    return absl::Status(
        read.status().code(),
        absl::StrCat(ToString(spec.object), ": ", read.status().message()));
  }
  const std::string& text =
      result.view.values.emplace_back(std::move((*read)->text));
  if (!result.token) return absl::OkStatus();
  ObservedLeaf& observed = result.token->leaves.at(Path());
  const size_t room = std::min(kJsonTokenBytesMax - kTokenBytesMax / 64,
                               kTextAndTokenBytesMax - text.size());
  observed.entries = FitDocument(
      leaf, room - std::min(kRootsBytesMax, 64 * observed.dots.size()));
  return absl::OkStatus();
}

void Show(const ReadSpec& spec, const Path& place, const PageUnit& unit,
          View& view) {
  if (spec.element) {
    view.flag = view.present = unit.visible;
    return;
  }
  if (view.type == Type::kHll) {  // all of it is one unit
    Sketch sketch;
    for (const auto& [path, leaf] : unit.leaves) UniteLeaf(sketch, leaf);
    view = {view.type, true, false, sketch.Count(), {sketch.Encode()}, {}};
    return;
  }
  for (const auto& [path, leaf] : unit.leaves) {
    if (!IsVisible(LeafTypeOf(spec.object.type, path.bytes()), leaf)) continue;
    AddToView(view,
              absl::string_view(path.bytes()).substr(place.bytes().size()),
              leaf);
  }
}

}  // namespace

absl::Status Validate(const ReadSpec& spec) {
  DOVETAIL_RETURN_IF_ERROR(ValidateTarget(spec.object, spec.fields));
  const Type type = PlaceType(spec);
  if ((spec.element || spec.after_element) && !HasElements(type)) {
    return absl::InvalidArgumentError(
        absl::StrCat("a ", TypeName(type), " has no elements"));
  }
  if (spec.element && spec.after_element) {
    return absl::InvalidArgumentError(
        "cannot read both a single element and a page of elements");
  }
  if (spec.element) DOVETAIL_RETURN_IF_ERROR(CheckElement(*spec.element));
  if (spec.after_element) {
    DOVETAIL_RETURN_IF_ERROR(CheckElement(*spec.after_element));
  }
  if (spec.after_field) {
    std::vector<Field> fields = spec.fields;
    fields.push_back(*spec.after_field);
    DOVETAIL_RETURN_IF_ERROR(ValidateTarget(spec.object, fields));
  }
  return absl::OkStatus();
}

absl::Status WithOversizeField(absl::Status status, const Field& field) {
  // Not a temporary: Clang 19 and GCC 14 mangle that constructor differently.
  const std::string text = absl::StrCat(TypeName(field.type), ":", field.name);
  status.SetPayload(kOversizeField, absl::Cord(text));
  return status;
}

std::optional<Field> OversizeFieldOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kOversizeField);
  if (!payload.has_value()) return std::nullopt;
  const std::string text(*payload);
  const size_t colon = text.find(':');
  return Field{text.substr(colon + 1), *TypeFromName(text.substr(0, colon))};
}

namespace {

absl::StatusOr<uint64_t> ExpiryInForce(StateView& state, const ObjectId& object,
                                       const Leaf& setting) {
  Leaf value;
  if (object.type == Type::kString && setting.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(value, state.Get(object, Path()));
  }
  const ExpiryTimes times = ExpiryTimes::Of(object.type, setting, value);
  if (times.latest_ms == 0) return 0;
  DOVETAIL_ASSIGN_OR_RETURN(const WriteTime written, state.WriteTimeOf(object));
  return times.InForce(written);
}

absl::StatusOr<ReadResult> QueryPage(StateView& state, const ReadSpec& spec,
                                     uint64_t now_ms, PageLimits::Mode mode) {
  DOVETAIL_RETURN_IF_ERROR(Validate(spec));
  const Path place = Path::OfFields(spec.fields);
  ReadResult result;
  result.view.type = PlaceType(spec);
  if (spec.want_token) {
    result.token = ObservedToken{
        spec.object, spec.element ? place.Element(*spec.element) : place, {}};
  }
  ShowLeaf(result.view, Leaf());  // what is read if nothing is there
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf expiry,
                            state.Get(spec.object, Path::OfExpiry()));
  DOVETAIL_ASSIGN_OR_RETURN(result.expires_ms,
                            ExpiryInForce(state, spec.object, expiry));
  if (HasExpired(result.expires_ms, now_ms)) {
    DOVETAIL_MARK("expiry: a read finds that it is over");
    result.expired = true;
    return result;
  }
  if (result.token && result.token->scope.bytes().empty()) {
    result.token->Observe(Path::OfExpiry(), Type::kExpiry, expiry);
  }
  PageLimits page(spec, mode);
  absl::Status status;
  DOVETAIL_RETURN_IF_ERROR(ForEachUnit(state, spec, [&](PageUnit&& unit) {
    if (!page.Admit(unit)) {
      DOVETAIL_MARK("query: the page is full");
      result.more = true;
      return false;
    }
    if (unit.oversize) {
      status = Oversize(spec, unit);
      return false;
    }
    if (spec.object.type == Type::kJson) {
      status = ShowDocument(spec, unit.leaves.front().second, result);
      return false;
    }
    Show(spec, place, unit, result.view);
    if (result.token) status = ObserveUnit(state, spec, unit, *result.token);
    return status.ok();
  }));
  DOVETAIL_RETURN_IF_ERROR(status);
  return result;
}

// A page may be a short one: of one unit, two, or a few. That is drawn once a
// page and not once a unit, or there would be hardly any others, and a read of
// a large object would come to hundreds of questions.
size_t UnitsMax() {
  if (!DOVETAIL_BUGGIFY("page: a short one")) return SIZE_MAX;
  size_t units = 1;
  while (DOVETAIL_BUGGIFY("page: a short one")) ++units;
  return units;
}

}  // namespace

absl::StatusOr<ReadResult> Query(StateView& state, const ReadSpec& spec,
                                 uint64_t now_ms) {
  return QueryPage(state, spec, now_ms, PageLimits::Mode::kShown);
}

absl::StatusOr<ReadResult> QueryBounded(StateView& state, const ReadSpec& spec,
                                        uint64_t now_ms) {
  return QueryPage(state, spec, now_ms, PageLimits::Mode::kBounded);
}

absl::StatusOr<LeafPage> CollectPage(StateView& state, const ReadSpec& spec) {
  DOVETAIL_RETURN_IF_ERROR(Validate(spec));
  LeafPage result;
  DOVETAIL_ASSIGN_OR_RETURN(Leaf expiry,
                            state.Get(spec.object, Path::OfExpiry()));
  DOVETAIL_ASSIGN_OR_RETURN(result.written, state.WriteTimeOf(spec.object));
  PageLimits page(spec, PageLimits::Mode::kBounded);
  absl::Status status;
  size_t units_left = UnitsMax();
  DOVETAIL_RETURN_IF_ERROR(ForEachUnit(state, spec, [&](PageUnit&& unit) {
    if (!page.Admit(unit) || units_left == 0) {
      DOVETAIL_MARK("page: it ends before the place does");
      result.truncated = true;
      return false;
    }
    if (unit.oversize) {
      status = Oversize(spec, unit);
      return false;
    }
    for (auto& [path, leaf] : unit.leaves) {
      result.leaves.Set(path, std::move(leaf));
    }
    --units_left;
    result.end = std::move(unit.end);
    return true;
  }));
  DOVETAIL_RETURN_IF_ERROR(status);
  if (!result.truncated) result.end = Path();
  if (!expiry.empty()) {
    result.leaves.Set(Path::OfExpiry(), std::move(expiry));
  }
  return result;
}

}  // namespace dovetail::crdt
