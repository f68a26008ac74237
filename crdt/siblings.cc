#include "crdt/siblings.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/limits.h"
#include "crdt/types/register.h"
#include "crdt/types/sketch.h"

namespace dovetail::crdt {
namespace {

// What a value takes beside its bytes.
constexpr size_t kSiblingBytes = 128;
static_assert(kSketchParts * kPartSiblingsBytesMax <= kReplyBytesMax / 4 * 3);
static_assert(kLeafDotsMax * kDotBytesMax + kPathBytesMax < kDeltaBytesMax);

bool IsValue(const Leaf::Entry& entry) {
  return !std::holds_alternative<Tally>(entry.second) &&
         entry.first != kTotalDot;
}

// Zero unless it is a value that FitSiblings may omit.
size_t SiblingBytesOf(const Payload& payload) {
  return StampedIn(payload) != nullptr || std::holds_alternative<Value>(payload)
             ? kDotBytesMax + PayloadBytesMax(payload)
             : 0;
}

}  // namespace

absl::Status CheckSiblings(Type leaf_type, const Leaf& held,
                           const std::vector<Dot>& replaced) {
  size_t siblings = 0;
  size_t bytes = 0;
  for (const Leaf::Entry& entry : held.entries()) {
    if (!IsValue(entry) || std::ranges::binary_search(replaced, entry.first)) {
      continue;
    }
    ++siblings;
    const auto* const value = std::get_if<Value>(&entry.second);
    bytes += kSiblingBytes + (value == nullptr ? 0 : value->bytes.size());
  }
  DOVETAIL_MARK_IF("register: values stay beside the new one", siblings > 0);
  if (leaf_type == Type::kHll) {
    if (bytes < kPartSiblingsBytesMax) return absl::OkStatus();
    return absl::ResourceExhaustedError(absl::StrCat(
        siblings, " concurrent writes of ", bytes,
        " bytes would remain in one part of the hll; the limit is ",
        kPartSiblingsBytesMax,
        " (kPartSiblingsBytesMax): read, then add again"));
  }
  if (siblings < kSiblingsMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      siblings, " concurrent values would remain; the limit is ", kSiblingsMax,
      " (kSiblingsMax): read, then write with the observed token"));
}

bool AddsSibling(Type leaf_type, const DeltaLeaf& change) {
  const PayloadKind kind = PayloadKindOf(leaf_type);
  const bool has_values =
      kind == PayloadKind::kStamped || kind == PayloadKind::kValue ||
      kind == PayloadKind::kExpiry || kind == PayloadKind::kTextOrTally;
  return has_values && std::ranges::any_of(change.store.entries(), IsValue);
}

absl::Status CheckLeafRoom(const Leaf& held, const DeltaLeaf& change) {
  if (IsDocument(change)) return CheckDocumentRoom(held, change);
  const size_t bytes_before = EntriesBytesMax(held);
  size_t bytes = bytes_before;
  size_t dots = held.size();
  for (const Dot dot : change.superseded) {
    const Payload* const gone = held.Find(dot);
    if (gone == nullptr) continue;
    bytes -= EntryBytesMax(*gone);
    --dots;
  }
  for (const auto& [dot, payload] : change.store.entries()) {
    if (held.Contains(dot)) continue;
    bytes += EntryBytesMax(payload);
    ++dots;
  }
  const auto refuse = [&](size_t limit, absl::string_view name) {
    return absl::ResourceExhaustedError(absl::StrCat(
        ToString(change.object), ": ", dots, " concurrent writes of ", bytes,
        " bytes would remain at one path; the limit is ", limit, " (", name,
        "). Writes that are not blind and have no token or id still work"));
  };
  if (dots > std::max(kLeafDotsMax, held.size())) {
    return refuse(kLeafDotsMax, "kLeafDotsMax");
  }
  if (bytes > std::max(kLeafBytesMax, bytes_before)) {
    return refuse(kLeafBytesMax, "kLeafBytesMax");
  }
  return absl::OkStatus();
}

Leaf FitSiblings(const Leaf& leaf) {
  const Stamped* const winner = WinnerOf(leaf);
  size_t bytes = winner == nullptr ? 0 : winner->bytes.size();
  Leaf fit;
  for (const auto& [dot, payload] : leaf.entries()) {
    const size_t more = SiblingBytesOf(payload);
    if (more > 0 && (winner == nullptr || StampedIn(payload) != winner)) {
      if (bytes > kFollowedLeafBytesMax) continue;
      bytes += more;
    }
    fit.Append(dot, payload);
  }
  return fit;
}

absl::Status CheckRemovesAllSiblings(const Leaf& held,
                                     const DeltaLeaf& change) {
  if (!change.store.empty()) return absl::OkStatus();
  size_t bytes = 0;
  for (const auto& [dot, payload] : held.entries())
    bytes += SiblingBytesOf(payload);
  if (bytes <= kFollowedLeafBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      ToString(change.object), ": its concurrent values exceed ",
      kFollowedLeafBytesMax,
      " bytes (kFollowedLeafBytesMax), so this edge may not have them all. "
      "Overwrite them and sync first, or remove them through a client"));
}

}  // namespace dovetail::crdt
