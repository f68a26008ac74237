#include "crdt/json/flatten.h"

#include <cstdint>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

std::string WithoutTrailingZeros(std::string bytes) {
  bytes.erase(bytes.find_last_not_of('\0') + 1);
  return bytes;
}

std::string Unpacked(absl::string_view packed) {
  constexpr size_t kDigitsPerPart = 32;
  std::string digits = absl::BytesToHexString(packed);
  digits.append(-digits.size() % kDigitsPerPart, '0');
  return digits;
}

// The rank 2^63 + 2^32 * index, with the tag 0.
std::string PositionOfIndex(size_t index) {
  return WithoutTrailingZeros({'\x80', static_cast<char>(index >> 16),
                               static_cast<char>(index >> 8),
                               static_cast<char>(index)});
}

}  // namespace

absl::StatusOr<Dot> JsonFlattener::AddEntry(const JsonContent& content) {
  bytes_ += kJsonBytesPerEntry + content.name.size() + content.value.size();
  if (entries_.size() == kJsonEntriesMax || bytes_ > kJsonBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the document would have more than ", kJsonEntriesMax,
        " entries (kJsonEntriesMax) or ", kJsonBytesMax,
        " bytes (kJsonBytesMax). Split it, or make large arrays atomic"));
  }
  const Dot dot = next_;
  ++next_.counter;
  entries_.Append(dot, arena_.Make(content, stamp_));
  return dot;
}

absl::Status JsonFlattener::AddValue(const JsonValue& value,
                                     absl::Span<const Dot> parents,
                                     absl::string_view name,
                                     PositionChooser* positions,
                                     const SchemaRule* rule) {
  if (value.shape == JsonValue::Shape::kScalar) {
    return AddEntry({JsonKind::kScalar, {}, parents, name, value.text})
        .status();
  }
  if (value.atomic || (rule != nullptr && rule->is_atomic))
    return AddEntry({JsonKind::kAtomic, {}, parents, name, ToJson(value)})
        .status();
  if (entries_.empty()) entries_.Reserve(1 + value.children.size());
  DOVETAIL_ASSIGN_OR_RETURN(
      const Dot container,
      AddEntry({value.is_object() ? JsonKind::kObject : JsonKind::kArray,
                positions == nullptr ? Merging::kReplaces : Merging::kMerges,
                parents, name}));
  std::string position;
  for (size_t i = 0; i < value.children.size(); ++i) {
    const JsonValue& child = value.children[i];
    if (value.is_object()) {
      DOVETAIL_RETURN_IF_ERROR(
          AddValue(child, {&container, 1}, child.name, positions,
                   rule ? &rule->OfMember(child.name) : nullptr));
      continue;
    }
    if (positions == nullptr) {
      position = PositionOfIndex(i);
    } else {
      DOVETAIL_ASSIGN_OR_RETURN(
          position, PackedPositionBetween(*positions, position, ""));
    }
    DOVETAIL_RETURN_IF_ERROR(AddElement(child, container, position, positions,
                                        rule ? rule->items : nullptr));
  }
  return absl::OkStatus();
}

absl::Status JsonFlattener::AddElement(const JsonValue& value, Dot array,
                                       absl::string_view position,
                                       PositionChooser* positions,
                                       const SchemaRule* rule) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const Dot element,
      AddEntry({JsonKind::kElement, Merging::kMerges, {&array, 1}, position}));
  return AddValue(value, {&element, 1}, "", positions, rule);
}

absl::StatusOr<std::string> PackedPositionBetween(
    PositionChooser& positions, absl::string_view before,
    absl::string_view after, PositionChooser::Purpose purpose) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string digits,
      positions.Between(Unpacked(before), Unpacked(after), purpose));
  return WithoutTrailingZeros(*FromHex(digits));
}

std::string PackedPositionRightAfter(PositionChooser& positions,
                                     absl::string_view position) {
  return WithoutTrailingZeros(
      FromHex(positions.RightAfter(Unpacked(position))).value_or(""));
}

absl::Status CheckIsDocument(const JsonValue& value) {
  if (!value.is_object()) {
    return absl::InvalidArgumentError(
        "a document must be a JSON object; put other values in a member");
  }
  if (!value.atomic) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a whole document cannot be atomic; `write` replaces it as a whole");
}

}  // namespace dovetail::crdt
