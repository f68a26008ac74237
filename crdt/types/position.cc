#include "crdt/types/position.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

constexpr size_t kRankDigits = 16;
constexpr size_t kPartDigits = 2 * kRankDigits;
constexpr uint64_t kMiddleRank = uint64_t{1} << 63;
constexpr uint64_t kRankMax = std::numeric_limits<uint64_t>::max();
// From one insertion to the next beside it: room to halve 32 times.
constexpr uint64_t kRankStep = uint64_t{1} << 32;

// RightAfter() appends a part with one of these ranks. They are less than a
// step apart, and far below the rank that Between() gives to an appended part.
constexpr uint64_t kAdjacentRankMin = uint64_t{1} << 61;
constexpr uint64_t kAdjacentRankMax = kAdjacentRankMin + kRankStep / 2;

uint64_t RankOf(absl::string_view part) {
  uint64_t rank = 0;
  std::from_chars(part.data(), part.data() + kRankDigits, rank, 16);
  return rank;
}

std::string PartOf(uint64_t rank, uint64_t tag) {
  return absl::StrCat(absl::Hex(rank, absl::kZeroPad16),
                      absl::Hex(tag, absl::kZeroPad16));
}

// Between the ranks of two parts, of which one or both may be missing.
std::optional<uint64_t> RankBetween(absl::string_view low_part,
                                    absl::string_view high_part) {
  const uint64_t low = low_part.empty() ? 0 : RankOf(low_part);
  const uint64_t high = high_part.empty() ? kRankMax : RankOf(high_part);
  if (high - low < 2) return std::nullopt;
  const uint64_t half = (high - low) / 2;
  if (low_part.empty() == high_part.empty()) return low + half;
  return low_part.empty() ? high - std::min(half, kRankStep)
                          : low + std::min(half, kRankStep);
}

uint64_t TagOf(absl::string_view position) {
  return RankOf(position.substr(position.size() - kRankDigits));
}

std::string WithTag(absl::string_view position, uint64_t tag) {
  return absl::StrCat(position.substr(0, position.size() - kRankDigits),
                      absl::Hex(tag, absl::kZeroPad16));
}

// The last rank, if RightAfter() has made the position.
std::optional<uint64_t> AdjacentRankOf(absl::string_view position) {
  if (position.size() <= kPartDigits) return std::nullopt;
  const uint64_t rank = RankOf(position.substr(position.size() - kPartDigits));
  if (rank < kAdjacentRankMin || rank >= kAdjacentRankMax) return std::nullopt;
  return rank;
}

constexpr uint64_t MiddleTagOf(uint32_t writer) {
  return uint64_t{writer} << 32 | uint64_t{1} << 31;
}

}  // namespace

bool IsPosition(absl::string_view name) {
  return !name.empty() && name.size() % kPartDigits == 0 &&
         std::ranges::all_of(name, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

PushedAt ParsePushed(End end, absl::string_view position) {
  const uint64_t rank = RankOf(position);
  return {end == End::kBack ? rank - kMiddleRank : kMiddleRank - rank,
          RankOf(position.substr(kRankDigits))};
}

absl::StatusOr<std::string> PositionAt(End end, absl::string_view outermost,
                                       uint64_t now_us, uint64_t tag) {
  const bool back = end == End::kBack;
  now_us = std::min(now_us, kMiddleRank - 1);
  const uint64_t by_time = back ? kMiddleRank + now_us : kMiddleRank - now_us;
  if (outermost.empty()) return PartOf(by_time, tag);
  const uint64_t rank = RankOf(outermost);
  if (back) {
    return rank < kRankMax ? PartOf(std::max(by_time, rank + 1), tag)
                           : PositionBetween(outermost, "", tag);
  }
  return rank > 0 ? PartOf(std::min(by_time, rank - 1), tag)
                  : PositionBetween("", outermost, tag);
}

// Part by part: where no rank lies between, it takes the part of `before` and
// goes on below it. An empty one is no bound.
absl::StatusOr<std::string> PositionBetween(absl::string_view before,
                                            absl::string_view after,
                                            uint64_t tag) {
  std::string position;
  while (position.size() < kFieldBytesMax) {
    const absl::string_view low = before.substr(0, kPartDigits);
    const absl::string_view high = after.substr(0, kPartDigits);
    if (const std::optional<uint64_t> rank = RankBetween(low, high)) {
      return position + PartOf(*rank, tag);
    }
    const std::string part = low.empty() ? PartOf(0, 0) : std::string(low);
    if (after == part) break;  // nothing comes before the least
    position += part;
    before.remove_prefix(low.size());
    after = high == part ? after.substr(kPartDigits) : "";
  }
  return absl::ResourceExhaustedError(absl::StrCat(
      "cannot insert at this point in the list: the position would exceed ",
      kFieldBytesMax, " bytes (kFieldBytesMax)"));
}

uint32_t PositionChooser::CountOfRun(absl::string_view neighbour,
                                     Purpose purpose) const {
  constexpr size_t kLongPositionDigits = 8 * kPartDigits;
  if (neighbour.empty() || TagOf(neighbour) >> 32 != seed_.writer ||
      AdjacentRankOf(neighbour) ||
      DOVETAIL_MUTANT("positions: runs interleave"))
    return 0;
  const uint64_t tag = TagOf(neighbour);
  const uint64_t middle = MiddleTagOf(seed_.writer);
  const auto count =
      static_cast<uint32_t>((tag > middle ? tag - middle : middle - tag) / 2);
  const bool is_restricted =
      purpose == Purpose::kMove || neighbour.size() >= kLongPositionDigits;
  return is_restricted && count <= seed_.count ? 0 : count;
}

absl::StatusOr<std::string> PositionChooser::Between(absl::string_view before,
                                                     absl::string_view after,
                                                     Purpose purpose) {
  count_ = count_ % PositionSeed::kCountMax + 1;
  const uint64_t middle = MiddleTagOf(seed_.writer);
  const uint64_t offset = 2 * uint64_t{count_};
  const uint32_t left = CountOfRun(before, purpose);
  const uint32_t right = CountOfRun(after, purpose);
  std::string low(before);
  if (left > 0 || right > 0) {
    std::string beside = left > right ? WithTag(before, middle + offset)
                                      : WithTag(after, middle - offset);
    if (before < beside && (after.empty() || beside < after)) return beside;
    // No position has an odd tag, so this is within the run of `after`.
    if (right > left) low = std::max(low, WithTag(after, TagOf(after) - 1));
  }
  const uint64_t tag = middle + offset;
  if (after.empty()) return PositionAt(End::kBack, low, seed_.now_us, tag);
  if (low.empty()) return PositionAt(End::kFront, after, seed_.now_us, tag);
  return PositionBetween(low, after, tag);
}

std::string PositionChooser::RightAfter(absl::string_view position) {
  constexpr size_t kDigitsMax = 4 * kPartDigits;
  count_ = count_ % PositionSeed::kCountMax + 1;
  const uint64_t tag = MiddleTagOf(seed_.writer) + 2 * uint64_t{count_};
  const std::optional<uint64_t> rank = AdjacentRankOf(position);
  if (!rank) {
    if (position.size() >= kDigitsMax) return "";
    return absl::StrCat(position, PartOf(kAdjacentRankMin, tag));
  }
  // With the same rank, a run of this writer stays together.
  const bool is_own =
      TagOf(position) >> 32 == seed_.writer && TagOf(position) < tag;
  position.remove_suffix(kPartDigits);
  return absl::StrCat(position, PartOf(*rank + (is_own ? 0 : 1), tag));
}

}  // namespace dovetail::crdt
