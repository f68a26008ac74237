#include "crdt/codec.h"

#include <bit>

#include "absl/strings/str_cat.h"

namespace dovetail::crdt {
namespace {

// Rare paths are kept out of line, so that the usual ones need no stack frame.
[[gnu::noinline]] void GrowAndAppend(std::string& out, char byte) {
  out.push_back(byte);
}

template <class... Parts>
[[gnu::cold, gnu::noinline]] void FailWith(Reader& in, Parts... parts) {
  in.Fail(absl::StrCat(parts...));
}

}  // namespace

[[gnu::flatten]] void Writer::Byte(uint8_t value) {
  const auto byte = static_cast<char>(value);
  if (out_.size() + 1 > out_.capacity()) return GrowAndAppend(out_, byte);
  out_.push_back(byte);
}

// Assembled in a register: to read single bytes back as a word stalls.
[[gnu::noinline]] void Writer::LongVarint(uint64_t value) {
  const auto size = static_cast<unsigned>(std::bit_width(value) + 6) / 7;
  if (size == 2 || size > 8 || std::endian::native != std::endian::little) {
    for (; value >= 0x80; value >>= 7) Byte(static_cast<uint8_t>(value | 0x80));
    return Byte(static_cast<uint8_t>(value));
  }
  // Spreads groups of 28, then 14, then 7 bits.
  value = (value & 0x0000'0000'0fff'ffff) | (value >> 28 << 32);
  value += (value & 0x0fff'c000'0fff'c000) * 3;
  value += value & 0x3f80'3f80'3f80'3f80;
  value |= 0x0080'8080'8080'8080U >> (64 - 8 * size);
  out_.append(reinterpret_cast<const char*>(&value), size);
}

[[gnu::flatten]] void Writer::Fixed64(uint64_t value) {
  char bytes[8];
#pragma GCC unroll 8  // to one store: reading eight back as one stalls
  for (size_t i = 0; i < sizeof bytes; ++i) {
    bytes[i] = static_cast<char>(value >> (56 - 8 * i));
  }
  out_.append(bytes, sizeof bytes);
}

[[gnu::flatten]] void Writer::Bytes(absl::string_view value) {
  Varint(value.size());
  if (!value.empty()) Raw(value);
}

uint8_t Reader::Byte() {
  if (!ok()) return 0;
  if (remaining() == 0) {
    Fail("unexpected end of input: expected a byte");
    return 0;
  }
  return static_cast<uint8_t>(in_[at_++]);
}

uint64_t Reader::Varint() {
  if (!ok() || remaining() == 0) return CheckedVarint();
  const auto byte = static_cast<uint8_t>(in_.data()[at_]);
  if (byte >= 0x80) return LongVarint();
  ++at_;
  return byte;
}

// Of 2 to 8 bytes, away from the end of the input.
[[gnu::noinline]] uint64_t Reader::LongVarint() {
  if (remaining() < 8) return CheckedVarint();
  const char* const bytes = in_.data() + at_;
  uint64_t value = 0;
#pragma GCC unroll 8
  for (size_t i = 0; i < 8; ++i) {
    const auto byte = static_cast<uint8_t>(bytes[i]);
    value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if (byte >= 0x80) continue;
    if (byte == 0) break;
    at_ += i + 1;
    return value;
  }
  return CheckedVarint();
}

[[gnu::noinline]] uint64_t Reader::CheckedVarint() {
  if (!ok()) return 0;
  uint64_t value = 0;
  for (size_t i = 0; i < kVarintBytesMax; ++i) {
    if (remaining() == i) {
      Fail("the input ends inside a varint");
      return 0;
    }
    const auto byte = static_cast<uint8_t>(in_[at_ + i]);
    if (i == kVarintBytesMax - 1 && byte > 1) break;
    value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      if (i > 0 && byte == 0) {
        Fail("varint is not in its shortest form");
        return 0;
      }
      at_ += i + 1;
      return value;
    }
  }
  Fail("varint does not fit 64 bits");
  return 0;
}

uint64_t Reader::Fixed64() {
  if (!ok()) return 0;
  if (remaining() < 8) {
    Fail("the input ends inside a fixed64");
    return 0;
  }
  const char* const bytes = in_.data() + at_;
  uint64_t value = 0;
#pragma GCC unroll 8  // to one load
  for (size_t i = 0; i < 8; ++i) {
    value = value << 8 | static_cast<uint8_t>(bytes[i]);
  }
  at_ += 8;
  return value;
}

[[gnu::flatten]] absl::string_view Reader::Bytes(size_t bytes_max) {
  const uint64_t size = Varint();
  if (!ok()) return {};
  if (size > bytes_max) {
    FailWith(*this, "string is ", size, " bytes; the limit is ", bytes_max);
    return {};
  }
  return Raw(static_cast<size_t>(size));
}

absl::string_view Reader::Raw(size_t size) {
  if (size > remaining()) {
    Fail("the input ends inside a string");
    return {};
  }
  const absl::string_view bytes = in_.substr(at_, size);
  at_ += bytes.size();
  return bytes;
}

[[gnu::flatten]] size_t Reader::Count(size_t item_bytes_min) {
  const uint64_t count = Varint();
  if (!ok()) return 0;
  if (item_bytes_min > 0 && count > remaining() / item_bytes_min) {
    FailWith(*this, "count ", count, " exceeds the remaining input");
    return 0;
  }
  return static_cast<size_t>(count);
}

void Reader::ExpectVersion() {
  const uint8_t version = Byte();
  if (ok() && version != kCodecVersion) {
    --at_;
    FailWith(*this, "version is ", version, ", not ", kCodecVersion);
  }
}

// Inlined, it would give each of the above a large frame and a stack protector.
[[gnu::cold, gnu::noinline]] void Reader::Fail(absl::string_view why) {
  if (!status_.ok()) return;
  status_ =
      absl::InvalidArgumentError(absl::StrCat("at byte ", at_, ": ", why));
}

absl::Status Reader::Finish() {
  if (ok() && remaining() > 0) {
    FailWith(*this, remaining(), " trailing bytes");
  }
  return status_;
}

}  // namespace dovetail::crdt
