#include "replica/protocol/follow_message.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/limits.h"
#include "crdt/operation.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

constexpr uint8_t kFollowLayout = 2;
constexpr size_t kFollowRefusalBytesMax = 4096;
// In the byte of a partition's status.
constexpr uint8_t kHasApplied = 0x80;

bool ReadYesOrNo(crdt::Reader& in) {
  const uint8_t byte = in.Byte();
  if (byte > 1) in.Fail("invalid boolean");
  return byte == 1;
}

size_t ReadCountUpTo(crdt::Reader& in, size_t most) {
  const size_t count = in.Count(1);
  if (count > most) in.Fail("list too long");
  return in.ok() ? count : 0;
}

void AppendObjectId(crdt::Writer& out, const crdt::ObjectId& object) {
  out.Bytes(object.bucket);
  out.Bytes(object.key);
  out.Byte(static_cast<uint8_t>(object.type));
}

crdt::ObjectId ReadObjectId(crdt::Reader& in) {
  crdt::ObjectId object{std::string(in.Bytes(crdt::kBucketBytesMax)),
                        std::string(in.Bytes(crdt::kKeyBytesMax))};
  const std::optional<crdt::Type> type = crdt::TypeFromByte(in.Byte());
  if (!type || !crdt::ValidateTarget(object, {}).ok())
    in.Fail("invalid object id");
  object.type = type.value_or(crdt::Type::kRegister);
  return object;
}

// Returns whether it is version 1. The two differ only where a message has
// partitions.
bool ReadVersion(crdt::Reader& in) {
  const uint8_t version = in.Byte();
  if (version != 1 && version != kFollowLayout) in.Fail("unknown version");
  return version == 1;
}

// The path of a leaf or of an entry, or an empty one.
crdt::Path ReadBound(crdt::Reader& in, crdt::Type root) {
  crdt::Path bound =
      crdt::Path::FromTrustedBytes(std::string(in.Bytes(crdt::kPathBytesMax)));
  if (bound == crdt::Path()) return bound;
  const std::optional<crdt::EntryPlace> entry = crdt::ParseEntryPath(bound);
  const auto leaf =
      crdt::ParseLeafPath(root, (entry ? entry->leaf : bound).bytes());
  if (!leaf.ok() || (entry && !crdt::HasTallies(leaf->leaf_type)))
    in.Fail("invalid leaf path");
  return bound;
}

// What follows a leaf with tallies.
enum class LeafExtent : uint8_t { kWhole, kBaseAndEntries, kGuess };

void AppendExtent(crdt::Writer& out, const FollowedLeaf& leaf) {
  out.Byte(static_cast<uint8_t>(!leaf.scope ? LeafExtent::kWhole
                                : leaf.rest ? LeafExtent::kGuess
                                            : LeafExtent::kBaseAndEntries));
  if (!leaf.scope) return;
  out.Varint(leaf.scope->spans.size());
  for (const auto& [first, last] : leaf.scope->spans) {
    DOVETAIL_CHECK(first.actor == last.actor);
    crdt::AppendDot(out, first);
    out.Varint(last.counter - first.counter);
  }
  if (leaf.rest) out.Fixed64(*leaf.rest);
}

void ReadExtent(crdt::Reader& in, FollowedLeaf& leaf) {
  const auto extent = static_cast<LeafExtent>(in.Byte());
  if (extent == LeafExtent::kWhole) return;
  if (extent > LeafExtent::kGuess) in.Fail("unknown kind of excerpt");
  crdt::Scope& scope = leaf.scope.emplace();
  scope.base = extent == LeafExtent::kBaseAndEntries;
  for (size_t left = in.Count(crdt::kDotBytesMin); left > 0 && in.ok();
       --left) {
    const crdt::Dot first = crdt::ReadDot(in);
    const crdt::Dot last{first.actor, first.counter + in.Varint()};
    if (last < first || !crdt::IsClient(first.actor) ||
        (!scope.spans.empty() && first <= scope.spans.back().last))
      in.Fail("invalid span of dots");
    scope.spans.push_back({first, last});
  }
  if (extent == LeafExtent::kGuess) leaf.rest = in.Fixed64();
}

std::vector<crdt::ActorId> ReadWriters(crdt::Reader& in) {
  std::vector<crdt::ActorId> writers;
  for (size_t left = ReadCountUpTo(in, kFollowWritersMax); left > 0 && in.ok();
       --left) {
    const crdt::ActorId writer = crdt::ReadActor(in);
    if (!crdt::IsClient(writer) ||
        (!writers.empty() && writer <= writers.back()))
      in.Fail("invalid list of writers");
    writers.push_back(writer);
  }
  return writers;
}

// Partitions ascend, and each is written as the gap before it.
template <class Part>
void AppendPartition(crdt::Writer& out, const Part& part, uint64_t& next) {
  out.Varint(Index(part.partition) - next);
  next = uint64_t{Index(part.partition)} + 1;
}

PartitionId ReadPartition(crdt::Reader& in, uint64_t& next) {
  constexpr uint64_t kMost = std::numeric_limits<uint16_t>::max();
  const uint64_t gap = in.Varint();
  if (gap > kMost || next + gap > kMost) in.Fail("partition out of range");
  next += gap + 1;
  return PartitionId{static_cast<uint16_t>(next - 1)};
}

void AppendHeldPage(crdt::Writer& out, const HeldPage& page) {
  AppendPlace(out, page.from);
  AppendPlace(out, page.until);
  out.Varint(page.cuts.size());
  for (const HeldCut& cut : page.cuts) {
    AppendObjectId(out, cut.object);
    out.Bytes(cut.last.bytes());
    out.Fixed64(cut.sum);
    if (crdt::ParseEntryPath(cut.last)) out.Byte(cut.total ? 1 : 0);
  }
}

// Whether `cut` lies after `begin`, which is where the previous one ended.
bool LiesAfter(const HeldCut& cut, const LeafPlace& begin) {
  if (cut.object != begin.object) return begin.object < cut.object;
  return cut.last == crdt::Path() || begin.after < cut.last;
}

HeldPage ReadHeldPage(crdt::Reader& in, const SubscribedKeys& keys) {
  HeldPage page{ReadPlace(in), ReadPlace(in), {}};
  if (page.from && page.until && *page.until <= *page.from) {
    in.Fail("comparison range ends before it begins");
  }
  LeafPlace begin = page.from.value_or(LeafPlace());
  for (size_t left = ReadCountUpTo(in, kFollowCutsMax); left > 0 && in.ok();
       --left) {
    HeldCut cut{ReadObjectId(in), {}, 0};
    cut.last = ReadBound(in, cut.object.type);
    cut.sum = in.Fixed64();
    if (crdt::ParseEntryPath(cut.last)) cut.total = ReadYesOrNo(in);
    const bool object_ended = !page.cuts.empty() && begin.after == crdt::Path();
    if (!LiesAfter(cut, begin) ||
        (object_ended && cut.object == begin.object)) {
      in.Fail("split points out of order");
    }
    if (!keys.Has(cut.object.bucket, cut.object.key)) {
      in.Fail("split point outside the subscriptions");
    }
    begin = {cut.object, cut.last};
    page.cuts.push_back(std::move(cut));
  }
  return page;
}

void AppendFollowed(crdt::Writer& out, const FollowedObject& followed) {
  AppendObjectId(out, followed.object);
  out.Byte(followed.complete ? 1 : 0);
  if (followed.complete) {
    out.Bytes(followed.after.bytes());
    out.Bytes(followed.last.bytes());
  }
  out.Varint(followed.leaves.size());
  for (const FollowedLeaf& one : followed.leaves) {
    out.Bytes(one.path.bytes());
    const crdt::Type type =
        crdt::LeafTypeOf(followed.object.type, one.path.bytes());
    crdt::AppendEntries(out, type, one.leaf);
    crdt::AppendDots(out, one.superseded);
    if (crdt::HasTallies(type)) AppendExtent(out, one);
  }
}

FollowedObject ReadFollowed(crdt::Reader& in) {
  FollowedObject followed{ReadObjectId(in), ReadYesOrNo(in)};
  const crdt::Type root = followed.object.type;
  if (followed.complete) {
    followed.after = ReadBound(in, root);
    followed.last = ReadBound(in, root);
  }
  for (size_t left = in.Count(3); left > 0 && in.ok(); --left) {
    const absl::string_view path = in.Bytes(crdt::kPathBytesMax);
    const auto parsed = crdt::ParseLeafPath(root, path);
    if (!parsed.ok() || (!followed.leaves.empty() &&
                         path <= followed.leaves.back().path.bytes())) {
      in.Fail("invalid leaf path, or leaves out of order");
      break;
    }
    followed.leaves.push_back({crdt::Path::FromTrustedBytes(std::string(path)),
                               crdt::ReadEntries(in, parsed->leaf_type),
                               crdt::ReadDots(in)});
    if (crdt::HasTallies(parsed->leaf_type))
      ReadExtent(in, followed.leaves.back());
  }
  return followed;
}

}  // namespace

LeafWeight Weigh(crdt::Type root, const crdt::Path& path,
                 const crdt::Leaf& leaf) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Bytes(path.bytes());
  if (!leaf.empty() && crdt::CountClientEntries(leaf) == 0) {
    crdt::AppendEntries(out, crdt::LeafTypeOf(root, path.bytes()), leaf);
    return {HashBytes(bytes).low, bytes.size() + 1};
  }
  // The parts of a leaf add up, wherever it is cut.
  const size_t named = bytes.size();
  const crdt::Leaf base = crdt::Inside({true, {}}, leaf);
  LeafWeight weight =
      base.empty() ? LeafWeight{0, named + 2} : Weigh(root, path, base);
  for (const crdt::Leaf::Entry& entry : leaf.entries()) {
    if (!crdt::IsClientEntry(entry)) continue;
    bytes.resize(named);
    crdt::AppendDot(out, entry.first);
    crdt::AppendPayload(out, entry.second);
    weight.sum += HashBytes(bytes).low;
    weight.bytes += bytes.size() - named;
  }
  return weight;
}

crdt::Scope ScopeBetween(const crdt::Path& path, const crdt::Path& after,
                         const crdt::Path& last) {
  crdt::DotSpan span = crdt::kClientDots;
  const auto begin = crdt::ParseEntryPath(after);
  const bool base = !begin || begin->leaf != path;
  if (!base) span = crdt::ClientDotsAfter(begin->dot);
  if (const auto end = crdt::ParseEntryPath(last); end && end->leaf == path)
    span.last = std::min(span.last, end->dot);
  return crdt::Scope::Of(base, {span});
}

void AppendPlace(crdt::Writer& out, const std::optional<LeafPlace>& place) {
  out.Byte(place ? 1 : 0);
  if (!place) return;
  AppendObjectId(out, place->object);
  out.Bytes(place->after.bytes());
}

std::optional<LeafPlace> ReadPlace(crdt::Reader& in) {
  if (!ReadYesOrNo(in)) return std::nullopt;
  LeafPlace place{ReadObjectId(in), {}};
  place.after = ReadBound(in, place.object.type);
  return place;
}

crdt::EventSet ReadEventSet(crdt::Reader& in) {
  absl::StatusOr<crdt::EventSet> events = crdt::EventSet::ReadFrom(in);
  if (events.ok()) return *std::move(events);
  in.Fail(events.status().message());
  return {};
}

const FollowAsk::Part* FollowAsk::Find(PartitionId partition) const {
  const auto it = std::partition_point(
      parts.begin(), parts.end(),
      [partition](const Part& part) { return part.partition < partition; });
  return it != parts.end() && it->partition == partition ? &*it : nullptr;
}

size_t MemoryOf(const FollowAsk& ask) {
  constexpr size_t kTreeNodeBytes = 112;
  size_t bytes = 1024 + sizeof(crdt::ActorId) * ask.writers.size();
  for (const Subscription& one : ask.subscriptions) {
    bytes += 3 * kTreeNodeBytes + 2 * (one.bucket.size() + one.prefix.size());
  }
  for (const FollowAsk::Part& part : ask.parts) {
    bytes += sizeof part + kTreeNodeBytes * (part.shown.interval_count() +
                                             part.unseen.interval_count() +
                                             part.required.interval_count() +
                                             part.fetched.interval_count());
  }
  if (!ask.compare) return bytes;
  for (const auto* place : {&ask.compare->from, &ask.compare->until}) {
    if (*place) bytes += crdt::kKeyBytesMax + (*place)->after.bytes().size();
  }
  for (const HeldCut& cut : ask.compare->cuts) {
    bytes += sizeof cut + cut.object.bucket.size() + cut.object.key.size() +
             cut.last.bytes().size();
  }
  return bytes;
}

std::string FollowAsk::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(is_version_1 ? 1 : kFollowLayout);
  out.Varint(subscriptions.size());
  for (const Subscription& one : subscriptions) {
    out.Bytes(one.bucket);
    out.Bytes(one.prefix);
  }
  out.Varint(parts.size());
  uint64_t next = 0;
  uint64_t position = 0;
  for (const Part& part : parts) {
    AppendPartition(out, part, next);
    out.Varint(part.position ^ std::exchange(position, part.position));
    if (part.position == 0) part.shown.AppendTo(out);
    part.unseen.AppendTo(out);
  }
  out.Varint(Index(lead));
  out.Fixed64(Index(node));
  out.Varint(attempt);
  out.Fixed64(journal);
  out.Varint(static_cast<uint64_t>(absl::ToInt64Milliseconds(wait)));
  out.Varint(page_bytes);
  out.Byte(names_only ? 1 : 0);
  out.Byte(compare ? 1 : 0);
  if (compare) AppendHeldPage(out, *compare);
  if (is_version_1) return bytes;
  for (const Part& part : parts) {
    if (part.position == 0) part.required.AppendTo(out);
    if (compare) part.fetched.AppendTo(out);
  }
  out.Varint(writers.size());
  for (const crdt::ActorId writer : writers) crdt::AppendActor(out, writer);
  return bytes;
}

absl::StatusOr<FollowAsk> FollowAsk::Decode(absl::string_view bytes) {
  FollowAsk ask;
  crdt::Reader in(bytes);
  if (bytes.size() > kFollowBytesMax)
    in.Fail("message exceeds kFollowBytesMax");
  ask.is_version_1 = ReadVersion(in);
  for (size_t left = ReadCountUpTo(in, kSubscriptionsMax); left > 0 && in.ok();
       --left) {
    ask.subscriptions.push_back({std::string(in.Bytes(crdt::kBucketBytesMax)),
                                 std::string(in.Bytes(crdt::kKeyBytesMax))});
    if (!Validate(ask.subscriptions.back()).ok())
      in.Fail("invalid subscription");
  }
  if (ask.subscriptions.empty()) in.Fail("no subscriptions");
  uint64_t next = 0;
  uint64_t position = 0;
  for (size_t left = in.Count(3); left > 0 && in.ok(); --left) {
    Part& part = ask.parts.emplace_back();
    part.partition = ReadPartition(in, next);
    part.position = position ^= in.Varint();
    if (part.position == 0) part.shown = ReadEventSet(in);
    part.unseen = ReadEventSet(in);
  }
  next = 0;
  ask.lead = ReadPartition(in, next);
  if (!ask.parts.empty() && ask.Find(ask.lead) == nullptr) {
    in.Fail("the leading partition is not in the request");
  }
  ask.node = NodeId{in.Fixed64()};
  ask.attempt = in.Varint();
  ask.journal = in.Fixed64();
  ask.wait = std::min(
      absl::Milliseconds(std::min<uint64_t>(in.Varint(), uint64_t{1} << 32)),
      kFollowWaitMax);
  ask.page_bytes = static_cast<size_t>(
      std::clamp<uint64_t>(in.Varint(), 1, kFollowPageBytesMax));
  ask.names_only = ReadYesOrNo(in);
  if (ReadYesOrNo(in)) {
    ask.compare = ReadHeldPage(in, SubscribedKeys(ask.subscriptions));
  }
  if (!ask.is_version_1) {
    for (Part& part : ask.parts) {
      if (part.position == 0) part.required = ReadEventSet(in);
      if (ask.compare) part.fetched = ReadEventSet(in);
    }
    ask.writers = ReadWriters(in);
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return ask;
}

std::string FollowAnswer::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(kFollowLayout);
  out.Varint(refusals.size());
  for (const Refusal& refusal : refusals) {
    out.Varint(refusal.subscription);
    out.Bytes(absl::string_view(refusal.why).substr(0, kFollowRefusalBytesMax));
  }
  out.Fixed64(Index(node));
  out.Fixed64(journal);
  out.Varint(position);
  out.Varint(parts.size());
  uint64_t partition = 0;
  for (const Part& part : parts) {
    AppendPartition(out, part, partition);
    out.Byte(static_cast<uint8_t>(part.verdict) |
             (part.applied ? kHasApplied : 0));
    if (part.applied) part.applied->AppendTo(out);
    part.events.AppendTo(out);
    if (part.verdict == Verdict::kTold) part.unseen.AppendTo(out);
    if (part.verdict != Verdict::kBehind) continue;
    out.Varint(part.owners.size());
    for (const NodeId owner : part.owners) out.Fixed64(Index(owner));
  }
  out.Varint(objects.size());
  for (const FollowedObject& object : objects) AppendFollowed(out, object);
  AppendPlace(out, next);
  return bytes;
}

absl::StatusOr<FollowAnswer> FollowAnswer::Decode(absl::string_view bytes) {
  FollowAnswer answer;
  crdt::Reader in(bytes);
  if (bytes.size() > kFollowBytesMax)
    in.Fail("message exceeds kFollowBytesMax");
  const bool is_version_1 = ReadVersion(in);
  for (size_t left = ReadCountUpTo(in, kSubscriptionsMax); left > 0 && in.ok();
       --left) {
    answer.refusals.push_back(
        {static_cast<size_t>(std::min<uint64_t>(in.Varint(), SIZE_MAX)),
         std::string(in.Bytes(kFollowRefusalBytesMax))});
  }
  answer.node = NodeId{in.Fixed64()};
  answer.journal = in.Fixed64();
  answer.position = in.Varint();
  uint64_t partition = 0;
  for (size_t left = in.Count(3); left > 0 && in.ok(); --left) {
    Part& part = answer.parts.emplace_back();
    part.partition = ReadPartition(in, partition);
    uint8_t status = in.Byte();
    if (status >= kHasApplied) {
      status -= kHasApplied;
      part.applied = ReadEventSet(in);
    }
    part.verdict = static_cast<Verdict>(status);
    if (part.verdict > Verdict::kBehind) in.Fail("unknown partition status");
    part.events = ReadEventSet(in);
    if (part.verdict == Verdict::kTold) part.unseen = ReadEventSet(in);
    if (part.verdict != Verdict::kBehind) continue;
    for (size_t owners = ReadCountUpTo(in, kMembersMax); owners > 0 && in.ok();
         --owners) {
      part.owners.push_back(NodeId{in.Fixed64()});
    }
  }
  for (size_t left = in.Count(7); left > 0 && in.ok(); --left) {
    answer.objects.push_back(ReadFollowed(in));
  }
  answer.next = ReadPlace(in);
  // A node of 0.4.0 answers so where it only allows or refuses subscriptions.
  if (is_version_1 && !answer.parts.empty()) in.Fail("an obsolete version");
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return answer;
}

absl::StatusOr<FollowAnswer> DecodeAnswerTo(const FollowAsk& ask,
                                            absl::string_view bytes) {
  const auto malformed = [](absl::string_view why) {
    return absl::UnavailableError(
        absl::StrCat("malformed response from the node: ", why));
  };
  absl::StatusOr<FollowAnswer> answer = FollowAnswer::Decode(bytes);
  if (!answer.ok()) return malformed(answer.status().message());
  for (const FollowAnswer::Refusal& refusal : answer->refusals) {
    if (refusal.subscription >= ask.subscriptions.size() ||
        refusal.why.empty()) {
      return malformed("invalid subscription rejection");
    }
  }
  bool leads = ask.parts.empty() || !answer->refusals.empty();
  for (const FollowAnswer::Part& part : answer->parts) {
    if (ask.Find(part.partition) == nullptr) {
      return malformed("it includes a partition that was not requested");
    }
    leads = leads || part.partition == ask.lead;
  }
  if (!leads) return malformed("it omits the leading partition");
  if (answer->next && (!ask.compare || answer->next <= ask.compare->from)) {
    return malformed("its comparison makes no progress");
  }
  return answer;
}

}  // namespace dovetail::replica
