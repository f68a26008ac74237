#include "crdt/json/codec.h"

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/fixed_array.h"
#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

enum class ParentForm : uint8_t { kNone, kEarlier, kListed };
constexpr size_t kJsonEntryBytesMin = 2;

ParentForm FormOf(Dot dot, absl::Span<const Dot> parents) {
  if (parents.empty()) return ParentForm::kNone;
  return parents.size() == 1 && parents[0].actor == dot.actor &&
                 parents[0].counter < dot.counter
             ? ParentForm::kEarlier
             : ParentForm::kListed;
}

// These write what Writer does, into room that the caller has reserved, and
// return the end. A document has so many small parts that checking the capacity
// for each would dominate a write.
char* PutVarint(char* out, uint64_t value) {
  for (; value >= 0x80; value >>= 7) *out++ = static_cast<char>(value | 0x80);
  *out++ = static_cast<char>(value);
  return out;
}

char* PutBytes(char* out, absl::string_view bytes) {
  out = PutVarint(out, bytes.size());
  if (!bytes.empty()) std::memcpy(out, bytes.data(), bytes.size());
  return out + bytes.size();
}

char* PutDot(char* out, Dot dot) {
#pragma GCC unroll 8  // to one store
  for (int i = 0; i < 8; ++i)
    out[i] = static_cast<char>(ActorBits(dot.actor) >> (56 - 8 * i));
  return PutVarint(out + 8, dot.counter);
}

char* PutStamp(char* out, Timestamp stamp) {
  return PutVarint(PutVarint(out, stamp.wall_ms), stamp.logical);
}

char* PutContent(char* out, Dot dot, const JsonEntry& entry) {
  const absl::Span<const Dot> parents = entry.parents();
  const ParentForm form = FormOf(dot, parents);
  *out++ = static_cast<char>(static_cast<int>(entry.kind()) +
                             8 * static_cast<int>(entry.merging()) +
                             16 * static_cast<int>(form));
  if (form == ParentForm::kEarlier) {
    out = PutVarint(out, dot.counter - parents[0].counter);
  } else if (form == ParentForm::kListed) {
    out = PutVarint(out, parents.size());
    for (const Dot parent : parents) out = PutDot(out, parent);
  }
  out = PutBytes(out, entry.name());
  return HasValue(entry.kind()) ? PutBytes(out, entry.value()) : out;
}

char* PutEntry(char* out, const JsonEntry& entry) {
  return PutContent(PutStamp(out, entry.stamp()), Dot(), entry);
}

// Requires: `end` is within the `room` bytes from `begin`.
absl::string_view Filled(const char* begin, const char* end, size_t room) {
  const auto size = static_cast<size_t>(end - begin);
  DOVETAIL_CHECK(size <= room);
  return {begin, size};
}

bool Continues(const Leaf::Entry& last, Dot dot, Timestamp stamp) {
  return dot.actor == last.first.actor &&
         dot.counter - 1 == last.first.counter && stamp == JsonOf(last).stamp();
}

JsonEntry ReadContent(Reader& in, Dot dot, Timestamp stamp, JsonArena& arena) {
  const uint8_t head = in.Byte();
  const auto form = static_cast<ParentForm>(head / 16);
  JsonContent content{static_cast<JsonKind>(head % 8),
                      static_cast<Merging>(head / 8 % 2)};
  Dot earlier = dot;
  std::vector<Dot> listed;
  if (form == ParentForm::kEarlier) {
    earlier.counter -= in.Varint();
    if (earlier.counter > 0) content.parents = {&earlier, 1};
  } else if (form == ParentForm::kListed) {
    listed = ReadDots(in);
    content.parents = listed;
  }
  if (form != FormOf(dot, content.parents))
    in.Fail("invalid parents of a JSON entry");
  content.name = in.Bytes(kJsonBytesMax);
  if (HasValue(content.kind)) content.value = in.Bytes(kJsonBytesMax);
  return arena.Make(content, stamp);
}

void ReadRun(Reader& in, size_t entries_max, JsonArena& arena, Leaf& leaf) {
  Dot dot = ReadDot(in);
  const size_t count = in.Count(kJsonEntryBytesMin);
  const uint64_t wall_ms = in.Varint();
  const uint64_t logical = in.Varint();
  const Timestamp stamp{wall_ms, static_cast<uint16_t>(logical)};
  if (count == 0 || logical != stamp.logical ||
      dot.counter > UINT64_MAX - count ||
      (!leaf.empty() && (dot <= leaf.entries().back().first ||
                         Continues(leaf.entries().back(), dot, stamp)))) {
    return in.Fail("invalid run of JSON entries");
  }
  if (leaf.size() + count > entries_max)
    return in.Fail("too many JSON entries");
  if (leaf.empty()) leaf.Reserve(count);
  for (size_t i = 0; i < count && in.ok(); ++i, ++dot.counter)
    leaf.Append(dot, ReadContent(in, dot, stamp, arena));
}

}  // namespace

void AppendJsonEntries(Writer& out, const Leaf& leaf) {
  const Leaf::Entries& entries = leaf.entries();
  size_t room = 0;
  for (const Leaf::Entry& entry : entries)
    room += kDotBytesMax + JsonEntryBytesMax(JsonOf(entry));
  const auto bytes = std::make_unique_for_overwrite<char[]>(room);
  char* at = bytes.get();
  for (size_t first = 0, end = 0; first < entries.size(); first = end) {
    for (++end;
         end < entries.size() && Continues(entries[end - 1], entries[end].first,
                                           JsonOf(entries[end]).stamp());
         ++end) {
    }
    at = PutVarint(PutDot(at, entries[first].first), end - first);
    at = PutStamp(at, JsonOf(entries[first]).stamp());
    for (size_t i = first; i < end; ++i)
      at = PutContent(at, entries[i].first, JsonOf(entries[i]));
  }
  out.Bytes(Filled(bytes.get(), at, room));
}

Leaf ReadJsonEntries(Reader& in, size_t entries_max) {
  Reader runs(in.Bytes(in.remaining()));
  JsonArena arena(runs.remaining());
  Leaf leaf;
  while (runs.ok() && runs.remaining() > 0)
    ReadRun(runs, entries_max, arena, leaf);
  if (runs.ok()) return leaf;
  in.Fail(runs.status().message());
  return {};
}

void AppendJsonEntry(Writer& out, const JsonEntry& entry) {
  absl::FixedArray<char> bytes(JsonEntryBytesMax(entry));
  out.Raw(Filled(bytes.data(), PutEntry(bytes.data(), entry), bytes.size()));
}

absl::string_view EncodeJsonEntryAt(std::string& buffer, size_t offset, Dot dot,
                                    const JsonEntry& entry) {
  const size_t room = offset + kDotBytesMax + JsonEntryBytesMax(entry);
  if (buffer.size() < room) buffer.resize(room);
  return Filled(buffer.data(),
                PutEntry(PutDot(buffer.data() + offset, dot), entry), room);
}

size_t JsonEntryBytesMax(const JsonEntry& entry) {
  // The timestamp, the head, and two counts and two lengths.
  static_assert(kJsonBytesMax < 1 << 21);
  constexpr size_t kFixedBytes = 13 + 1 + 2 * 5 + 2 * 3;
  return kFixedBytes + kDotBytesMax * entry.parents().size() +
         entry.name().size() + entry.value().size();
}

}  // namespace dovetail::crdt
