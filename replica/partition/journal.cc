// entry = position:varint, actor, first:varint, count:varint, names:bytes
// names = { bucket:bytes, [key:bytes, type:8], path:bytes, dots:bytes }
// An empty bucket stands for the object of the previous name.
#include "replica/partition/journal.h"

#include <algorithm>
#include <iterator>

#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/last_word.h"
#include "crdt/wide_leaf.h"
#include "replica/partition/documents.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// With the string's terminator, exactly a size class of the allocator.
constexpr size_t kJournalBlockBytes = (2 << 10) - 1;
constexpr size_t kJournalHeadBytesMax = 8 + 4 * crdt::kVarintBytesMax;

void AppendChanged(crdt::Writer& out, const crdt::ObjectId* object,
                   const crdt::Path& path) {
  out.Bytes(object == nullptr ? absl::string_view() : object->bucket);
  if (object != nullptr) {
    out.Bytes(object->key);
    out.Byte(static_cast<uint8_t>(object->type));
  }
  out.Bytes(path.bytes());
}

bool NamesClients(const crdt::DeltaLeaf& leaf) {
  for (const auto& [dot, payload] : leaf.store.entries()) {
    if (crdt::IsClient(dot.actor)) return true;
  }
  return std::ranges::any_of(leaf.superseded, crdt::IsClient,
                             &crdt::Dot::actor);
}

void AppendNamedDots(crdt::Writer& out, const std::vector<crdt::Dot>& dots) {
  std::string encoded;
  crdt::Writer list(&encoded);
  for (const crdt::Dot dot : dots) crdt::AppendDot(list, dot);
  out.Bytes(encoded);
}

}  // namespace

std::vector<crdt::Dot> Journal::Name::Dots() const {
  std::vector<crdt::Dot> dots;
  for (crdt::Reader in(encoded_dots); in.ok() && in.remaining() > 0;)
    dots.push_back(crdt::ReadDot(in));
  return dots;
}

void Journal::Entry::ForEachName(
    absl::FunctionRef<void(const Name&)> visit) const {
  Name name;
  for (crdt::Reader in(names); in.remaining() > 0;) {
    if (const auto bucket = in.Bytes(names.size()); !bucket.empty()) {
      name = {bucket, in.Bytes(names.size()),
              static_cast<crdt::Type>(in.Byte()), "", ""};
    }
    name.path = in.Bytes(names.size());
    name.encoded_dots = in.Bytes(names.size());
    visit(name);
  }
}

bool Journal::ForEachIn(const Block& block, Visit visit) const {
  const std::string& entries = block.entries;
  for (crdt::Reader in(entries); in.remaining() > 0;) {
    const Entry entry{in.Varint(),
                      {crdt::ActorId{in.Fixed64()}, in.Varint(), in.Varint()},
                      in.Bytes(entries.size())};
    ++entries_read_;
    if (!visit(entry)) return false;
  }
  return true;
}

void Journal::Append(PartitionId partition, const crdt::Delta& delta,
                     const crdt::Superseded& superseded, bool changed_rows) {
  // A client may send a real removal that looks like a last word.
  const bool nameless = !changed_rows && crdt::IsLastWord(delta);
  names_.clear();
  crdt::Writer names(&names_);
  const crdt::ObjectId* previous = nullptr;
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (nameless) break;
    const bool same = previous != nullptr && *previous == leaf.object;
    previous = &leaf.object;
    AppendChanged(names, same ? nullptr : previous, leaf.path);
    if (crdt::MayHaveTallies(leaf.object.type) && NamesClients(leaf)) {
      AppendNamedDots(names, crdt::ClientDotsOf(leaf));
    } else {
      names.Byte(0);
    }
  }
  if (!superseded.empty()) {
    for (const auto& [dot, row_key] : superseded.Of(delta.events)) {
      const absl::StatusOr<ParsedRowKey> row = ParseRowKey(row_key);
      if (!row.ok() || row->path == AwaitedParentsPath()) continue;
      AppendChanged(names, &row->object, row->path);
      AppendNamedDots(names, {dot});
    }
  }

  std::list<Block>& blocks = partitions_[partition].blocks;
  const size_t room = kJournalHeadBytesMax + names_.size();
  if (blocks.empty() ||
      blocks.back().entries.size() + room > blocks.back().entries.capacity()) {
    std::string& fresh = blocks.emplace_back().entries;
    fresh.reserve(std::max(room, kJournalBlockBytes));
    bytes_ += fresh.capacity();
    written_ += fresh.capacity();
    blocks_.push_back(partition);
  }
  blocks.back().last = ++position_;
  crdt::Writer out(&blocks.back().entries);
  out.Varint(position_);
  crdt::AppendActor(out, delta.events.actor);
  out.Varint(delta.events.first);
  out.Varint(delta.events.count);
  out.Bytes(names_);
  while (bytes_ > bytes_max_) ForgetOldest();
  if (!blocks_.empty() && DOVETAIL_BUGGIFY("journal: forgets early")) {
    ForgetOldest();
  }
}

void Journal::ForgetOldest() {
  OfPartition& its = partitions_[blocks_.front()];
  blocks_.pop_front();
  its.reaches = std::max(its.reaches, its.blocks.front().last);
  bytes_ -= its.blocks.front().entries.capacity();
  its.blocks.pop_front();
}

void Journal::Interrupt(PartitionId partition) {
  if (DOVETAIL_MUTANT("journal: goes on after ranges")) return;
  partitions_[partition].reaches = ++position_;
}

bool Journal::Reaches(PartitionId partition, uint64_t position) const {
  const auto it = partitions_.find(partition);
  return position <= position_ &&
         (it == partitions_.end() || position >= it->second.reaches);
}

void Journal::ForEachAfter(PartitionId partition, uint64_t position,
                           Visit visit) const {
  const auto it = partitions_.find(partition);
  if (it == partitions_.end()) return;
  const std::list<Block>& blocks = it->second.blocks;
  auto block = blocks.end();
  while (block != blocks.begin() && std::prev(block)->last > position) --block;
  const auto newer = [&](const Entry& entry) {
    return entry.position <= position || visit(entry);
  };
  while (block != blocks.end() && ForEachIn(*block, newer)) ++block;
}

bool Journal::ForEachOf(PartitionId partition, const crdt::EventSet& events,
                        Visit visit) const {
  const auto it = partitions_.find(partition);
  if (it == partitions_.end()) return events.empty();
  const std::list<Block>& blocks = it->second.blocks;
  crdt::EventSet sought = events;
  auto block = blocks.end();
  while (!sought.empty()) {
    if (block == blocks.begin()) return false;
    ForEachIn(*--block, [&](const Entry& entry) {
      sought.EraseRun(entry.events);
      return true;
    });
  }
  const auto wanted = [&](const Entry& entry) {
    return !events.IntersectsRun(entry.events) || visit(entry);
  };
  while (block != blocks.end() && ForEachIn(*block, wanted)) ++block;
  return true;
}

}  // namespace dovetail::replica
