#include "crdt/delta.h"

#include <limits>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"

// delta  = { 02, times:bytes }, version, actor, first:varint, count:varint,
//          objects:varint, object...
// times  = varint...        by object: 0, or 1 + WriteTime::Pack(); not all 0
// object = bucket:bytes, key:bytes, type:8, leaves:varint, leaf...
// leaf   = path:bytes, entries, superseded:dots
namespace dovetail::crdt {
namespace {

// Far more than one delta's bytes can name; keeps counters away from overflow.
constexpr uint64_t kEventsMax = 1'000'000;
constexpr char kWriteTimesTag = 2;

absl::string_view TakeWriteTimes(Reader& in, absl::string_view encoded) {
  if (encoded.empty() || encoded.front() != kWriteTimesTag) return {};
  in.Byte();
  const absl::string_view times = in.Bytes(kSentDeltaBytesMax);
  if (times.find_first_not_of('\0') == absl::string_view::npos)
    in.Fail("the list of write times is empty");
  return times;
}

void AppendWriteTimes(Writer& out, const std::vector<DeltaLeaf>& leaves,
                      absl::Span<const size_t> starts) {
  if (std::ranges::none_of(
          starts, [&](size_t i) { return leaves[i].written.has_value(); }))
    return;
  std::string times;
  Writer list(&times);
  for (const size_t i : starts) AppendWriteTime(list, leaves[i].written);
  out.Byte(kWriteTimesTag);
  out.Bytes(times);
}

void AppendLeafOfDelta(Writer& out, const DeltaLeaf& leaf) {
  const std::string& path = leaf.path.bytes();
  out.Bytes(path);
  AppendEntries(out, LeafTypeOf(leaf.object.type, path), leaf.store);
  AppendDots(out, leaf.superseded);
}

DotRun ReadEvents(Reader& in) {
  DotRun events;
  events.actor = ReadActor(in);
  events.first = in.Varint();
  events.count = in.Varint();
  if (!in.ok()) return events;
  if (events.first == 0) in.Fail("events start at counter 0");
  if (events.count == 0 || events.count > kEventsMax) {
    in.Fail(
        absl::StrCat(events.count, " events; the range is 1 to ", kEventsMax));
  }
  if (events.first > std::numeric_limits<uint64_t>::max() - events.count) {
    in.Fail("event counter overflows");
  }
  return events;
}

ObjectId ReadObject(Reader& in) {
  ObjectId object{std::string(in.Bytes(kBucketBytesMax)),
                  std::string(in.Bytes(kKeyBytesMax))};
  const uint8_t byte = in.Byte();
  if (!in.ok()) return object;
  const std::optional<Type> type = TypeFromByte(byte);
  if (!type) in.Fail(absl::StrCat("unknown type ", byte));
  if (object.bucket.empty() || object.key.empty()) {
    in.Fail("the bucket or key is empty");
  }
  object.type = type.value_or(Type::kRegister);
  return object;
}

// `leaf` has its object already.
void ReadLeafOfDelta(Reader& in, const DotRun& events, DeltaLeaf& leaf) {
  const absl::string_view path = in.Bytes(kPathBytesMax);
  if (!in.ok()) return;
  const absl::StatusOr<ParsedPath> parsed =
      ParseLeafPath(leaf.object.type, path);
  if (!parsed.ok()) return in.Fail(parsed.status().message());
  if (!path.empty()) leaf.path = Path::FromTrustedBytes(std::string(path));
  leaf.store = ReadEntries(in, parsed->leaf_type);
  leaf.superseded = ReadDots(in);
  if (!in.ok()) return;
  if (leaf.store.empty() && leaf.superseded.empty()) {
    in.Fail("a leaf changes nothing");
  }
  for (const auto& [dot, payload] : leaf.store.entries()) {
    if (!std::holds_alternative<Tally>(payload) && !events.Contains(dot)) {
      in.Fail("a payload's dot is not among the delta's events");
    }
  }
}

// A bound on the encoded delta; close where there are few objects.
size_t BytesMax(const Delta& delta) {
  size_t bytes = 9 + 4 * kVarintBytesMax;
  for (const DeltaLeaf& leaf : delta.leaves) {
    bytes += leaf.object.bucket.size() + leaf.object.key.size() +
             leaf.path.bytes().size() + 7 * kVarintBytesMax +
             kDotBytesMax * (leaf.store.size() + leaf.superseded.size());
    for (const auto& [dot, payload] : leaf.store.entries()) {
      bytes += PayloadBytesMax(payload);
    }
  }
  return bytes;
}

// Reads the leaves of one object into `leaves`.
void ReadObjectLeaves(Reader& in, const DotRun& events,
                      std::optional<WriteTime> written,
                      std::vector<DeltaLeaf>& leaves) {
  ObjectId object = ReadObject(in);
  if (in.ok() && !leaves.empty() && object <= leaves.back().object) {
    in.Fail("objects are not in ascending order");
  }
  const size_t count = in.Count(3);
  if (in.ok() && count == 0) in.Fail("an object has no leaves");
  if (!in.ok()) return;
  leaves.emplace_back().object = std::move(object);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    if (i > 0) leaves.push_back({leaves.back().object, {}, {}, {}});
    DeltaLeaf& leaf = leaves.back();
    leaf.written = written;
    ReadLeafOfDelta(in, events, leaf);
    if (in.ok() && i > 0 && leaf.path <= leaves[leaves.size() - 2].path) {
      in.Fail("leaves are not in ascending order");
    }
  }
}

// An event of the delta is the payload dot of one leaf, and no leaf supersedes
// what it or another one writes. A counter's entry that another delta began may
// stand in two: a token that lied may have planted it in one of them, and who
// removes both has observed it twice.
void CheckDots(Reader& in, const Delta& delta) {
  std::vector<Dot> payloads;
  if (delta.leaves.size() > 1) payloads = PayloadDots(delta.leaves);
  const auto twice = std::adjacent_find(
      payloads.begin(), payloads.end(), [&](Dot one, Dot next) {
        return one == next && (delta.events.Contains(one) ||
                               DOVETAIL_MUTANT("delta: no dot stands twice"));
      });
  if (twice != payloads.end()) {
    in.Fail("one event has payloads in two leaves");
  }
  for (const DeltaLeaf& leaf : delta.leaves) {
    for (const Dot dot : leaf.superseded) {
      if (delta.events.Contains(dot) || leaf.store.Contains(dot)) {
        in.Fail("the delta supersedes what it writes");
      }
    }
  }
}

}  // namespace

bool AddsValue(const DeltaLeaf& leaf) {
  const auto is_value = [](const Leaf::Entry& entry) {
    if (const auto* const tally = std::get_if<Tally>(&entry.second))
      return !tally->fully_reset();
    const auto* const mark = std::get_if<Polarity>(&entry.second);
    return mark != nullptr ? *mark == Polarity::kAdded
                           : !std::holds_alternative<Expiry>(entry.second);
  };
  return std::ranges::any_of(leaf.store.entries(), is_value);
}

absl::string_view WithoutWriteTimes(absl::string_view encoded) {
  Reader in(encoded);
  TakeWriteTimes(in, encoded);
  return in.ok() ? encoded.substr(encoded.size() - in.remaining()) : encoded;
}

std::vector<Dot> PayloadDots(const std::vector<DeltaLeaf>& leaves) {
  std::vector<Dot> dots;
  for (const DeltaLeaf& leaf : leaves) {
    for (const auto& [dot, payload] : leaf.store.entries()) dots.push_back(dot);
  }
  std::sort(dots.begin(), dots.end());
  return dots;
}

std::string Delta::Encode() const {
  DOVETAIL_CHECK(!leaves.empty());
  std::string bytes;
  bytes.reserve(BytesMax(*this));
  Writer out(&bytes);
  absl::InlinedVector<size_t, 2> starts;  // where each object's leaves start
  for (size_t i = 0; i < leaves.size(); ++i) {
    if (i == 0 || leaves[i].object != leaves[i - 1].object) starts.push_back(i);
  }
  AppendWriteTimes(out, leaves, starts);
  out.Byte(kCodecVersion);
  AppendActor(out, events.actor);
  out.Varint(events.first);
  out.Varint(events.count);
  out.Varint(starts.size());
  starts.push_back(leaves.size());
  for (size_t k = 0; k + 1 < starts.size(); ++k) {
    const ObjectId& object = leaves[starts[k]].object;
    out.Bytes(object.bucket);
    out.Bytes(object.key);
    out.Byte(static_cast<uint8_t>(object.type));
    out.Varint(starts[k + 1] - starts[k]);
    for (size_t i = starts[k]; i < starts[k + 1]; ++i) {
      AppendLeafOfDelta(out, leaves[i]);
    }
  }
  return bytes;
}

absl::StatusOr<Delta> Delta::Decode(absl::string_view bytes) {
  if (bytes.size() > kDeltaBytesMax &&
      (bytes.size() > kSentDeltaBytesMax ||
       WithoutWriteTimes(bytes).size() > kDeltaBytesMax)) {
    return absl::InvalidArgumentError(
        absl::StrCat("delta is ", bytes.size(), " bytes; the limit is ",
                     kDeltaBytesMax, " (kDeltaBytesMax)"));
  }
  Reader in(bytes);
  Delta delta;
  const absl::string_view write_times = TakeWriteTimes(in, bytes);
  // It goes on to the end of the delta, so that it can read 8 bytes at a time.
  const size_t after_times = in.remaining();
  Reader times(bytes.substr(bytes.size() - after_times - write_times.size()));
  in.ExpectVersion();
  delta.events = ReadEvents(in);
  const size_t objects = in.Count(8);
  if (in.ok() && objects == 0) in.Fail("the delta has no leaves");
  for (size_t i = 0; i < objects && in.ok(); ++i) {
    ReadObjectLeaves(in, delta.events,
                     write_times.empty() ? std::nullopt : ReadWriteTime(times),
                     delta.leaves);
  }
  if (in.ok()) CheckDots(in, delta);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  DOVETAIL_RETURN_IF_ERROR(times.status());
  if (times.remaining() != after_times)
    return absl::InvalidArgumentError("there is not one write time per object");
  return delta;
}

}  // namespace dovetail::crdt
