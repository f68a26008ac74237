#include "crdt/leaf.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/json/codec.h"
#include "crdt/json/collect.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

void JoinTally(Tally& mine, const Tally& theirs) {
  DOVETAIL_MARK_IF(
      "counter: a reset comes to an add it had not seen",
      mine.added + mine.subtracted > theirs.added + theirs.subtracted &&
          mine.reset_added + mine.reset_subtracted <
              theirs.reset_added + theirs.reset_subtracted);
  mine.added = DOVETAIL_MUTANT("counter: joined by sum")
                   ? mine.added + theirs.added
                   : std::max(mine.added, theirs.added);
  mine.subtracted = std::max(mine.subtracted, theirs.subtracted);
  mine.reset_added = std::max(mine.reset_added, theirs.reset_added);
  mine.reset_subtracted =
      std::max(mine.reset_subtracted, theirs.reset_subtracted);
}

Polarity ReadPolarity(Reader& in) {
  const uint8_t byte = in.Byte();
  if (byte > 1) in.Fail(absl::StrCat("invalid polarity ", byte));
  return static_cast<Polarity>(byte == 1);
}

Stamped ReadStamped(Reader& in) {
  const uint64_t wall_ms = in.Varint();
  const uint64_t logical = in.Varint();
  if (logical > 0xffff) in.Fail("logical clock exceeds 16 bits");
  return {{wall_ms, static_cast<uint16_t>(logical)},
          std::string(in.Bytes(kValueBytesMax))};
}

Expiry ReadExpiry(Reader& in) {
  const Expiry expiry{in.Varint()};
  if (expiry.at_ms < 1 || expiry.at_ms > kExpiresMsMax) {
    in.Fail("expiry time is out of range");
  }
  return expiry;
}

constexpr uint8_t kTextEntry = 0;
constexpr uint8_t kTallyEntry = 1;

Text ReadText(Reader& in) {
  Text text{ReadStamped(in), in.Varint()};
  if (text.until_ms > kExpiresMsMax) in.Fail("expiry time is out of range");
  return text;
}

// A reset never exceeds what it reset: true of every tally written, and kept
// by the join, since both are raised by maximum.
Tally ReadTally(Reader& in) {
  Tally tally;
  tally.added = in.Varint();
  tally.subtracted = in.Varint();
  tally.reset_added = in.Varint();
  tally.reset_subtracted = in.Varint();
  if (tally.added > kTallyMax || tally.subtracted > kTallyMax) {
    in.Fail("counter total exceeds kTallyMax");
  }
  if (tally.reset_added > tally.added ||
      tally.reset_subtracted > tally.subtracted) {
    in.Fail("counter reset exceeds the counter total");
  }
  return tally;
}

// No digest covers a total, so it has a checksum.
uint64_t ChecksumOf(const Total& total) {
  constexpr uint64_t kOddMultiplier = 0x9e3779b97f4a7c15;
  uint64_t checksum = 0;
  for (const uint64_t word :
       {static_cast<uint64_t>(total.sum_high), total.sum_low, total.count,
        total.live, total.hash_high, total.hash_low}) {
    checksum = (checksum ^ (checksum >> 32) ^ word) * kOddMultiplier;
  }
  return checksum;
}

void AppendTotal(Writer& out, const Total& total) {
  out.Varint(static_cast<uint64_t>(total.sum_high));
  out.Varint(total.sum_low);
  out.Varint(total.count);
  out.Varint(total.live);
  out.Fixed64(total.hash_high);
  out.Fixed64(total.hash_low);
  out.Fixed64(ChecksumOf(total));
}

Total ReadTotal(Reader& in) {
  // Far above any real sum, and far below an overflow.
  constexpr int64_t kSumHighMax = int64_t{1} << 60;
  const Total total{static_cast<int64_t>(in.Varint()),
                    in.Varint(),
                    in.Varint(),
                    in.Varint(),
                    in.Fixed64(),
                    in.Fixed64()};
  if (in.Fixed64() != ChecksumOf(total) || total.count == 0 ||
      total.live > total.count || total.sum_high > kSumHighMax ||
      total.sum_high < -kSumHighMax) {
    in.Fail("invalid counter total");
  }
  return total;
}

Payload ReadEntryOfString(Reader& in) {
  const uint8_t kind = in.Byte();
  if (kind == kTextEntry) return ReadText(in);
  if (kind != kTallyEntry)
    in.Fail(absl::StrCat("unknown string entry kind ", kind));
  return ReadTally(in);
}

}  // namespace

const Stamped* StampedIn(const Payload& payload) {
  const auto* const text = std::get_if<Text>(&payload);
  return text != nullptr ? &text->written : std::get_if<Stamped>(&payload);
}

bool JoinPayload(Payload& mine, const Payload& theirs) {
  const auto* const other = std::get_if<Tally>(&theirs);
  auto* const tally = std::get_if<Tally>(&mine);
  if (tally == nullptr) {
    return mine == theirs ||
           (other != nullptr && std::holds_alternative<Text>(mine));
  }
  if (other != nullptr) {
    JoinTally(*tally, *other);
    return true;
  }
  if (!std::holds_alternative<Text>(theirs)) return false;
  mine = theirs;
  return true;
}

bool PayloadMatches(Type leaf_type, const Payload& payload) {
  switch (PayloadKindOf(leaf_type)) {
    case PayloadKind::kUnit:
      return std::holds_alternative<Unit>(payload);
    case PayloadKind::kPolarity:
      return std::holds_alternative<Polarity>(payload);
    case PayloadKind::kValue:
      return std::holds_alternative<Value>(payload);
    case PayloadKind::kStamped:
      return std::holds_alternative<Stamped>(payload);
    case PayloadKind::kTally:
      return std::holds_alternative<Tally>(payload);
    case PayloadKind::kTextOrTally:
      return std::holds_alternative<Text>(payload) ||
             std::holds_alternative<Tally>(payload);
    case PayloadKind::kExpiry:
      return std::holds_alternative<Expiry>(payload);
    case PayloadKind::kJson:
      return std::holds_alternative<JsonEntry>(payload);
    case PayloadKind::kNone:
      return false;
  }
  return false;
}

bool IsVisible(Type leaf_type, const Leaf& leaf) {
  const auto& entries = leaf.entries();
  switch (PayloadKindOf(leaf_type)) {
    case PayloadKind::kPolarity:
      return !entries.empty() &&
             std::all_of(entries.begin(), entries.end(), [](const auto& entry) {
               return std::get<Polarity>(entry.second) == Polarity::kAdded;
             });
    case PayloadKind::kTally:
    case PayloadKind::kTextOrTally:
      return std::any_of(entries.begin(), entries.end(), [](const auto& entry) {
        if (const auto* const tally = std::get_if<Tally>(&entry.second))
          return !tally->fully_reset();
        const auto* const total = std::get_if<Total>(&entry.second);
        return total == nullptr || total->live > 0;
      });
    case PayloadKind::kStamped:
    case PayloadKind::kValue:
    case PayloadKind::kUnit:
      return !entries.empty();
    case PayloadKind::kJson:
      return HasRoot(leaf);
    case PayloadKind::kExpiry:
      return false;
    case PayloadKind::kNone:
      break;
  }
  DOVETAIL_CHECK(!HasFields(leaf_type));
  return false;
}

size_t PayloadBytesMax(const Payload& payload) {
  if (const auto* value = std::get_if<Value>(&payload)) {
    return kVarintBytesMax + value->bytes.size();
  }
  if (const auto* stamped = std::get_if<Stamped>(&payload)) {
    return 3 * kVarintBytesMax + stamped->bytes.size();
  }
  if (const auto* text = std::get_if<Text>(&payload)) {
    return 4 * kVarintBytesMax + text->written.bytes.size();
  }
  if (const auto* json = std::get_if<JsonEntry>(&payload))
    return JsonEntryBytesMax(*json);
  if (std::holds_alternative<Tally>(payload)) return 4 * kVarintBytesMax;
  if (std::holds_alternative<Total>(payload)) return 7 * kVarintBytesMax;
  return std::holds_alternative<Expiry>(payload) ? kVarintBytesMax : 1;
}

size_t EntryBytesMax(const Payload& payload) {
  return kDotBytesMax + PayloadBytesMax(payload);
}

size_t EntriesBytesMax(const Leaf& leaf) {
  size_t bytes = 0;
  for (const auto& [dot, payload] : leaf.entries()) {
    bytes += EntryBytesMax(payload);
  }
  return bytes;
}

void AppendPayload(Writer& out, const Payload& payload) {
  struct Visitor {
    Writer& out;
    void operator()(Unit) const {}
    void operator()(Polarity p) const { out.Byte(static_cast<uint8_t>(p)); }
    void operator()(const Value& value) const { out.Bytes(value.bytes); }
    void operator()(const Stamped& stamped) const {
      out.Varint(stamped.stamp.wall_ms);
      out.Varint(stamped.stamp.logical);
      out.Bytes(stamped.bytes);
    }
    void operator()(const Tally& tally) const {
      out.Varint(tally.added);
      out.Varint(tally.subtracted);
      out.Varint(tally.reset_added);
      out.Varint(tally.reset_subtracted);
    }
    void operator()(const Total& total) const { AppendTotal(out, total); }
    void operator()(Expiry expiry) const { out.Varint(expiry.at_ms); }
    void operator()(const JsonEntry& json) const { AppendJsonEntry(out, json); }
    void operator()(const Text& text) const {
      (*this)(text.written);
      out.Varint(text.until_ms);
    }
  };
  std::visit(Visitor{out}, payload);
}

Payload ReadPayload(Reader& in, Type leaf_type) {
  switch (PayloadKindOf(leaf_type)) {
    case PayloadKind::kUnit:
      return Unit{};
    case PayloadKind::kPolarity:
      return ReadPolarity(in);
    case PayloadKind::kValue:
      return Value{std::string(in.Bytes(kValueBytesMax))};
    case PayloadKind::kStamped:
      return ReadStamped(in);
    case PayloadKind::kTally:
      return ReadTally(in);
    case PayloadKind::kTextOrTally:
      return ReadEntryOfString(in);
    case PayloadKind::kExpiry:
      return ReadExpiry(in);
    case PayloadKind::kJson:
    case PayloadKind::kNone:
      break;
  }
  in.Fail("the type has no payloads that stand alone");
  return Unit{};
}

void AppendEntries(Writer& out, Type leaf_type, const Leaf& leaf) {
  if (leaf_type == Type::kJson) return AppendJsonEntries(out, leaf);
  out.Varint(leaf.size());
  for (const auto& [dot, payload] : leaf.entries()) {
    DOVETAIL_CHECK(PayloadMatches(leaf_type, payload));
    AppendDot(out, dot);
    if (HasTexts(leaf_type)) {
      out.Byte(std::holds_alternative<Text>(payload) ? kTextEntry
                                                     : kTallyEntry);
    }
    AppendPayload(out, payload);
  }
}

Leaf ReadEntries(Reader& in, Type leaf_type) {
  if (leaf_type == Type::kJson) return ReadJsonEntries(in);
  Leaf leaf;
  const size_t count = in.Count(kDotBytesMin);
  for (size_t i = 0; i < count; ++i) {
    const Dot dot = ReadDot(in);
    Payload payload = ReadPayload(in, leaf_type);
    if (!leaf.empty() && !(leaf.entries().back().first < dot)) {
      in.Fail("entries are not in ascending order");
    }
    if (!in.ok()) {
      leaf = {};
      break;
    }
    leaf.Append(dot, std::move(payload));
  }
  return leaf;
}

void AppendLeaf(Writer& out, Type leaf_type, const Leaf& leaf) {
  DOVETAIL_CHECK(!leaf.empty());
  const Total* const total = TotalOf(leaf);
  if (total == nullptr) return AppendEntries(out, leaf_type, leaf);
  out.Varint(0);
  AppendTotal(out, *total);
  Leaf base = leaf;
  base.Erase(kTotalDot);
  AppendEntries(out, leaf_type, base);
}

Leaf ReadLeaf(Reader& in, Type leaf_type) {
  Leaf leaf = ReadEntries(in, leaf_type);
  if (in.ok() && leaf.empty()) in.Fail("the leaf has no entries");
  return leaf;
}

Leaf ReadLeafOrHead(Reader& in, Type leaf_type) {
  Leaf leaf = ReadEntries(in, leaf_type);
  if (!leaf.empty()) return leaf;
  if (!HasTallies(leaf_type)) in.Fail("the leaf has no entries");
  const Total total = ReadTotal(in);
  leaf = ReadEntries(in, leaf_type);
  if (in.ok()) leaf.Set(kTotalDot, total);
  return leaf;
}

}  // namespace dovetail::crdt
