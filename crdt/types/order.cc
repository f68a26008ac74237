#include "crdt/types/order.h"

#include <algorithm>
#include <bit>

#include "crdt/codec.h"
#include "crdt/types/score.h"

namespace dovetail::crdt {
namespace {

constexpr uint64_t kSignBit = uint64_t{1} << 63;

// Doubles sort like their bits, the negative ones backwards.
uint64_t SortableBits(double score) {
  const auto bits = std::bit_cast<uint64_t>(score + 0.0);  // -0 is 0
  return (bits & kSignBit) != 0 ? ~bits : bits | kSignBit;
}

std::string KeyOfBits(uint64_t bits) {
  std::string key;
  Writer(&key).Fixed64(bits);
  return key;
}

}  // namespace

std::optional<std::string> OrderKeyOf(Type object, const Path& path,
                                      const Leaf& leaf) {
  if (!IsVisible(LeafTypeOf(object, path.bytes()), leaf)) return std::nullopt;
  absl::string_view bytes = path.bytes();
  std::optional<std::string> name = ConsumeEscaped(bytes);
  if (object == Type::kList) return name;
  return OrderKeyOf(ScoreOf(leaf), *name);
}

std::string OrderKeyOf(double score, absl::string_view member) {
  return KeyOfBits(SortableBits(score)).append(member.data(), member.size());
}

std::string OrderKeyAbove(double score) {
  return KeyOfBits(SortableBits(score) + 1);
}

double ScoreInKey(absl::string_view order_key) {
  if (order_key.size() < sizeof(uint64_t)) return 0;
  const uint64_t bits = Reader(order_key).Fixed64();
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits ^ kSignBit
                                                      : ~bits);
}

absl::string_view MemberInKey(absl::string_view order_key) {
  return order_key.substr(std::min(order_key.size(), sizeof(uint64_t)));
}

Field FieldOfKey(Type object, absl::string_view order_key) {
  if (object == Type::kList) return {std::string(order_key), Type::kRegister};
  return {std::string(MemberInKey(order_key)), Type::kScore};
}

}  // namespace dovetail::crdt
