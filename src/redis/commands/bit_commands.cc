// Strings as rows of bits; the first is the top bit of the first byte.
#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

// Redis takes offsets into a string of 512 MiB.
constexpr int64_t kOffsetEnd = int64_t{1} << 32;

absl::StatusOr<size_t> ParseOffset(const std::string& word) {
  const std::optional<int64_t> offset = crdt::IntegerOf(word);
  if (!offset || *offset < 0 || *offset >= kOffsetEnd) {
    return Refusal("ERR bit offset is not an integer or out of range");
  }
  return static_cast<size_t>(*offset);
}

unsigned MaskOf(size_t bit) { return 0x80U >> (bit % 8); }

bool BitAt(const std::string& bytes, size_t bit) {
  return bit / 8 < bytes.size() &&
         (static_cast<uint8_t>(bytes[bit / 8]) & MaskOf(bit)) != 0;
}

Answer GetBit(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const size_t bit, ParseOffset(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  return Count(cell.value && BitAt(*cell.value, bit) ? 1 : 0);
}

Answer SetBit(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const size_t bit, ParseOffset(call[2]));
  if (call[3] != "0" && call[3] != "1") {
    return Refusal("ERR bit is not an integer or out of range");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (bit / 8 >= crdt::kValueBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("bit offset is out of range; the string size limit is ",
                     crdt::kValueBytesMax, " bytes (kValueBytesMax)"));
  }
  std::string bytes = cell.value.value_or("");
  bytes.resize(std::max(bytes.size(), bit / 8 + 1));
  const bool was = BitAt(bytes, bit);
  if (was != (call[3] == "1")) {
    bytes[bit / 8] =
        static_cast<char>(static_cast<uint8_t>(bytes[bit / 8]) ^ MaskOf(bit));
  }
  if (bytes != cell.value) call.Write(cell, std::move(bytes));
  return Count(was ? 1 : 0);
}

// "[start [end [BYTE|BIT]]]", from the end where they are negative.
struct Range {
  int64_t first = 0;
  int64_t last = -1;
  bool in_bits = false;

  // The bits [begin, end) of so many bytes.
  std::pair<size_t, size_t> Within(size_t bytes) const {
    const int64_t unit = in_bits ? 1 : 8;
    const int64_t size = static_cast<int64_t>(bytes) * 8 / unit;
    const auto place = [size](int64_t at) {
      return at < 0 ? std::max<int64_t>(0, at + size) : at;
    };
    const int64_t end = std::min(place(last), size - 1) + 1;
    if (place(first) >= end) return {0, 0};
    return {place(first) * unit, end * unit};
  }
};

absl::StatusOr<Range> ParseRange(const Call& call, size_t at) {
  Range range;
  if (call.size() > at + 3) return SyntaxError();
  if (call.size() > at) {
    DOVETAIL_ASSIGN_OR_RETURN(range.first, ParseInteger(call[at]));
  }
  if (call.size() > at + 2) {
    range.in_bits = call.Is(at + 2, "bit");
    if (!range.in_bits && !call.Is(at + 2, "byte")) return SyntaxError();
  }
  if (call.size() > at + 1) {
    DOVETAIL_ASSIGN_OR_RETURN(range.last, ParseInteger(call[at + 1]));
  }
  return range;
}

Answer BitCount(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (!cell.value) return Count(0);
  if (call.size() == 3) return SyntaxError();
  if (call.size() == 4 || call.size() == 5) {
    // Redis says so before it looks at the unit.
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t first, ParseInteger(call[2]));
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t last, ParseInteger(call[3]));
    if (first < 0 && last < first) return Count(0);
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Range range, ParseRange(call, 2));
  const std::string& bytes = *cell.value;
  uint64_t count = 0;
  for (auto [bit, end] = range.Within(bytes.size()); bit < end;) {
    if (bit % 8 == 0 && bit + 8 <= end) {
      count += static_cast<uint64_t>(
          std::popcount(static_cast<uint8_t>(bytes[bit / 8])));
      bit += 8;
    } else {
      count += BitAt(bytes, bit++) ? 1 : 0;
    }
  }
  return Count(count);
}

Answer BitPos(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t wanted, ParseInteger(call[2]));
  if (wanted != 0 && wanted != 1) {
    return Refusal("ERR The bit argument must be 1 or 0.");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (!cell.value) return Integer(-wanted);
  DOVETAIL_ASSIGN_OR_RETURN(const Range range, ParseRange(call, 3));
  const std::string& bytes = *cell.value;
  const char without = wanted == 1 ? '\0' : '\xff';
  const auto [begin, end] = range.Within(bytes.size());
  for (size_t bit = begin; bit < end;) {
    if (BitAt(bytes, bit) == (wanted == 1)) return Count(bit);
    bit += bit % 8 == 0 && bytes[bit / 8] == without ? 8 : 1;
  }
  // Unless an end is said, zeros follow the string.
  return wanted == 0 && begin < end && call.size() < 5 ? Count(end)
                                                       : Integer(-1);
}

Answer BitOp(Call& call) {
  const bool inverts = call.Is(1, "not");
  const bool ands = call.Is(1, "and");
  const bool ors = call.Is(1, "or");
  if (!inverts && !ands && !ors && !call.Is(1, "xor")) return SyntaxError();
  if (inverts && call.size() != 4) {
    return Refusal("ERR BITOP NOT must be called with a single source key.");
  }
  std::string result;
  for (size_t i = 3; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[i]));
    std::string next = cell.value.value_or("");
    result.resize(std::max(result.size(), next.size()));
    next.resize(result.size());
    DOVETAIL_RETURN_IF_ERROR(call.objects().AddWork(next.size()));
    std::ranges::transform(result, next, result.begin(), [&](char a, char b) {
      return static_cast<char>(inverts         ? ~b
                               : ands && i > 3 ? a & b
                               : ors           ? a | b
                                               : a ^ b);
    });
  }
  const size_t bytes = result.size();
  DOVETAIL_RETURN_IF_ERROR(bytes == 0
                               ? call.Delete(call[2]).status()
                               : call.Replace(call[2], std::move(result), 0));
  return Count(bytes);
}

constexpr CommandRow kBitOpRows[] = {
    {"bitop", -4, Effect::kMoves, BitOp, {2, -1, 1}}};

constexpr CommandRow kBitRows[] = {
    {"bitcount", -2, Effect::kReads, BitCount},
    {"bitpos", -3, Effect::kReads, BitPos},
    {"getbit", 3, Effect::kReads, GetBit},
    {"setbit", 4, Effect::kWrites, SetBit},
};

}  // namespace

absl::Span<const CommandRow> BitCommands() { return kBitRows; }
absl::Span<const CommandRow> BitOpCommands() { return kBitOpRows; }

}  // namespace dovetail::redis
