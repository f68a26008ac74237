#include "crdt/json/codec.h"

#include <cstdint>
#include <string>
#include <vector>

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

void AppendContent(Writer& out, Dot dot, const JsonEntry& entry) {
  const absl::Span<const Dot> parents = entry.parents();
  const ParentForm form = FormOf(dot, parents);
  out.Byte(static_cast<uint8_t>(static_cast<int>(entry.kind()) +
                                8 * static_cast<int>(entry.merging()) +
                                16 * static_cast<int>(form)));
  if (form == ParentForm::kEarlier) {
    out.Varint(dot.counter - parents[0].counter);
  } else if (form == ParentForm::kListed) {
    out.Varint(parents.size());
    for (const Dot parent : parents) AppendDot(out, parent);
  }
  out.Bytes(entry.name());
  if (HasValue(entry.kind())) out.Bytes(entry.value());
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
  constexpr size_t kUsualEntryBytes = 32;
  const Leaf::Entries& entries = leaf.entries();
  std::string bytes;
  bytes.reserve(kUsualEntryBytes * entries.size());
  Writer runs(&bytes);
  for (size_t first = 0, end = 0; first < entries.size(); first = end) {
    for (++end;
         end < entries.size() && Continues(entries[end - 1], entries[end].first,
                                           JsonOf(entries[end]).stamp());
         ++end) {
    }
    AppendDot(runs, entries[first].first);
    runs.Varint(end - first);
    runs.Varint(JsonOf(entries[first]).stamp().wall_ms);
    runs.Varint(JsonOf(entries[first]).stamp().logical);
    for (size_t i = first; i < end; ++i)
      AppendContent(runs, entries[i].first, JsonOf(entries[i]));
  }
  out.Bytes(bytes);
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
  out.Varint(entry.stamp().wall_ms);
  out.Varint(entry.stamp().logical);
  AppendContent(out, Dot(), entry);
}

size_t JsonEntryBytesMax(const JsonEntry& entry) {
  // The timestamp, the head, and five counts and lengths.
  constexpr size_t kFixedBytes = 13 + 1 + 16;
  return kFixedBytes + kDotBytesMax * entry.parents().size() +
         entry.name().size() + entry.value().size();
}

}  // namespace dovetail::crdt
