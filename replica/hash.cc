#include "replica/hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <array>
#include <bit>
#include <string>
#include <string_view>

#include "absl/container/fixed_array.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {
namespace {

constexpr absl::string_view kRedisPrefix = "redis:";
constexpr int kSlotBits = 14;

// CRC-16/XMODEM, as in the specification of Redis Cluster, appendix A.
// [n][byte]: of that byte and n zeros, so that four bytes are one step.
constexpr auto kCrcOfByte = [] {
  std::array<std::array<uint16_t, 256>, 4> tables{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t crc = byte << 8;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) {
        crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
      }
      table[byte] = static_cast<uint16_t>(crc);
    }
  }
  return tables;
}();

absl::string_view PlacedPartOf(absl::string_view key) {
  const size_t open = std::string_view(key.data(), key.size()).find('{');
  if (open == absl::string_view::npos) return key;
  const size_t close = key.find('}', open + 1);
  if (close == absl::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

Hash128 WithSlot(Hash128 hash, absl::string_view key) {
  hash.high = (uint64_t{SlotOf(key)} << (64 - kSlotBits)) |
              (hash.high & (~uint64_t{0} >> kSlotBits));
  return hash;
}

}  // namespace

Hash128 HashBytes(absl::string_view bytes) {
  const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
  return {hash.high64, hash.low64};
}

[[gnu::flatten]] Hash128 HashKey(absl::string_view bucket,
                                 absl::string_view key) {
  const absl::string_view placed = PlacedPartOf(key);
  absl::FixedArray<char, 256> input(4 + bucket.size() + placed.size());
  char* at = input.data();
  const auto size = static_cast<uint32_t>(bucket.size());
  for (int shift = 24; shift >= 0; shift -= 8) {
    *at++ = static_cast<char>(size >> shift);
  }
  at += bucket.copy(at, bucket.size());
  placed.copy(at, placed.size());
  return HashBytes(absl::string_view(input.data(), input.size()));
}

bool HasTag(absl::string_view key) {
  return PlacedPartOf(key).size() != key.size();
}

NodeId NodeIdOf(absl::string_view cluster, absl::string_view node) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Bytes(cluster);
  out.Bytes(node);
  const Hash128 hash = HashBytes(bytes);
  if (hash.high != 0) return NodeId{hash.high};
  return NodeId{hash.low != 0 ? hash.low : 1};
}

PartitionId PartitionOfHash(const Hash128& hash, uint32_t partitions) {
  DOVETAIL_CHECK(std::has_single_bit(partitions));
  const int bits = std::countr_zero(partitions);
  return PartitionId{
      static_cast<uint16_t>(bits == 0 ? 0 : hash.high >> (64 - bits))};
}

PartitionId PartitionOf(absl::string_view bucket, absl::string_view key,
                        uint32_t partitions) {
  return PartitionOfHash(HashKey(bucket, key), partitions);
}

std::string RedisBucket(int database) {
  return absl::StrCat(kRedisPrefix, database);
}

bool IsRedisBucket(absl::string_view bucket) {
  if (!absl::ConsumePrefix(&bucket, kRedisPrefix)) return false;
  const bool two_digits = bucket.size() == 2 && bucket[0] == '1';
  return (bucket.size() == 1 || two_digits) && bucket.back() >= '0' &&
         bucket.back() <= (two_digits ? '5' : '9');
}

uint16_t SlotOf(absl::string_view key) {
  uint32_t crc = 0;
  absl::string_view rest = PlacedPartOf(key);
  const auto of = [](size_t zeros, uint32_t carry, char c) -> uint32_t {
    return kCrcOfByte[zeros][(carry ^ static_cast<uint8_t>(c)) & 0xff];
  };
  for (; rest.size() >= 4; rest.remove_prefix(4)) {
    crc = of(3, crc >> 8, rest[0]) ^ of(2, crc, rest[1]) ^ of(1, 0, rest[2]) ^
          of(0, 0, rest[3]);
  }
  for (const char c : rest) crc = (crc << 8) ^ of(0, crc >> 8, c);
  return static_cast<uint16_t>(crc & ((1 << kSlotBits) - 1));
}

PartitionId PartitionOf(absl::string_view bucket, absl::string_view key,
                        uint32_t partitions, bool by_slot) {
  return PartitionOfHash(by_slot && IsRedisBucket(bucket)
                             ? WithSlot({}, key)
                             : HashKey(bucket, key),
                         partitions);
}

Hash128 HashKeyIn(absl::string_view bucket, absl::string_view key,
                  PartitionId partition, uint32_t partitions) {
  const Hash128 hash = HashKey(bucket, key);
  return IsRedisBucket(bucket) && PartitionOfHash(hash, partitions) != partition
             ? WithSlot(hash, key)
             : hash;
}

Hash128 Add(const Hash128& a, const Hash128& b) {
  const uint64_t low = a.low + b.low;
  return {a.high + b.high + (low < a.low ? 1 : 0), low};
}

Hash128 Subtract(const Hash128& a, const Hash128& b) {
  return {a.high - b.high - (a.low < b.low ? 1 : 0), a.low - b.low};
}

}  // namespace dovetail::replica
