#include "replica/store/digest.h"

#include <bit>
#include <utility>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/codec.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

// Signed counts as unsigned varints: 0, -1, 1, -2 … become 0, 1, 2, 3 …
uint64_t ZigZag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^
         static_cast<uint64_t>(value >> 63);
}
int64_t UnZigZag(uint64_t value) {
  return static_cast<int64_t>(value >> 1) ^ -static_cast<int64_t>(value & 1);
}

}  // namespace

void AppendSum(crdt::Writer& out, const LeafSum& sum) {
  out.Fixed64(sum.sum.high);
  out.Fixed64(sum.sum.low);
  out.Varint(ZigZag(sum.count));
}

LeafSum ReadSum(crdt::Reader& in) {
  LeafSum sum;
  sum.sum.high = in.Fixed64();
  sum.sum.low = in.Fixed64();
  sum.count = UnZigZag(in.Varint());
  return sum;
}

void LeafSum::Merge(const LeafSum& change) {
  sum = DOVETAIL_MUTANT("digest: exclusive or for a sum")
            ? Hash128{sum.high ^ change.sum.high, sum.low ^ change.sum.low}
            : Add(sum, change.sum);
  count += change.count;
}

LeafSum ChangeOfLeaf(absl::string_view object_prefix, const crdt::Path& path,
                     const crdt::Leaf& before, const crdt::Leaf& after) {
  constexpr size_t kUsualEntryBytes = 192;
  std::string input;
  input.reserve(object_prefix.size() + path.bytes().size() + kUsualEntryBytes);
  crdt::Writer out(&input);
  out.Bytes(object_prefix);
  out.Bytes(path.bytes());
  auto hash = [&, named = input.size()](const crdt::Leaf::Entry& entry) {
    if (const auto* json = std::get_if<crdt::JsonEntry>(&entry.second))
      return HashBytes(
          crdt::EncodeJsonEntryAt(input, named, entry.first, *json));
    input.resize(named);
    out.Fixed64(crdt::ActorBits(entry.first.actor));
    out.Varint(entry.first.counter);
    crdt::AppendPayload(out, entry.second);
    return HashBytes(input);
  };
  LeafSum change;
  const auto remove = [&](const crdt::Leaf::Entry& entry) {
    if (entry.first == crdt::kTotalDot) return;
    change.sum = Subtract(change.sum, hash(entry));
    --change.count;
  };
  auto old = before.entries().begin();
  const auto old_end = before.entries().end();
  for (const crdt::Leaf::Entry& entry : after.entries()) {
    for (; old != old_end && old->first < entry.first; ++old) remove(*old);
    if (old != old_end && old->first == entry.first &&
        (old->second == entry.second ||
         DOVETAIL_MUTANT("digest: a changed payload is left out"))) {
      ++old;
    } else if (entry.first != crdt::kTotalDot) {
      change.sum = Add(change.sum, hash(entry));
      ++change.count;
    }
  }
  for (; old != old_end; ++old) remove(*old);
  return change;
}

void AddLeafChange(absl::string_view object_prefix, uint16_t digest_leaf,
                   const crdt::Path& path, const crdt::Leaf& before,
                   const crdt::Leaf& after, SumChanges& changes) {
  AddChange(digest_leaf, ChangeOfLeaf(object_prefix, path, before, after),
            changes);
}

void AddChange(uint16_t digest_leaf, const LeafSum& change,
               SumChanges& changes) {
  if (change.zero()) return;
  LeafSum& total = changes[digest_leaf];
  total.Merge(change);
  if (total.zero()) changes.erase(digest_leaf);
}

uint16_t DigestLeafOf(uint64_t hash_high, uint32_t partitions) {
  const int bits = std::countr_zero(partitions);
  return static_cast<uint16_t>((hash_high << bits) >> 52);
}

void AppendSumChanges(crdt::Writer& out, const SumChanges& changes) {
  out.Varint(changes.size());
  for (const auto& [index, change] : changes) {
    out.Varint(index);
    AppendSum(out, change);
  }
}

SumChanges ReadSumChanges(crdt::Reader& in) {
  SumChanges changes;
  const size_t count = in.Count(18);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const uint64_t index = in.Varint();
    const LeafSum change = ReadSum(in);
    if (index >= kDigestLeaves ||
        (!changes.empty() && index <= changes.rbegin()->first)) {
      in.Fail("digest leaf out of range or order");
      return changes;
    }
    changes.emplace_hint(changes.end(), static_cast<uint16_t>(index), change);
  }
  return changes;
}

int DigestSums::Block::RankOf(uint32_t index) const {
  if (sums_.size() == kSumsPerBlock) return static_cast<int>(index);
  return std::popcount(present_ & ((uint64_t{1} << index) - 1));
}

LeafSum DigestSums::Block::Get(uint32_t index) const {
  return (present_ >> index & 1) == 0 ? LeafSum{}
                                      : sums_.begin()[RankOf(index)];
}

void DigestSums::Block::Merge(uint32_t index, const LeafSum& change) {
  const auto sum = sums_.begin() + RankOf(index);
  if ((present_ >> index & 1) != 0) return sum->Merge(change);
  present_ |= uint64_t{1} << index;
  sums_.insert(sum, change);
}

void DigestSums::Apply(const SumChanges& changes) {
  for (const auto& [index, change] : changes) {
    const uint32_t block = index / kSumsPerBlock;
    if (blocks_[block] == nullptr) blocks_[block] = std::make_unique<Block>();
    blocks_[block]->Merge(index % kSumsPerBlock, change);
    dirty_[block] = true;
    total_.Merge(change);
  }
}

LeafSum DigestSums::leaf(uint16_t index) const {
  DOVETAIL_CHECK(index < kDigestLeaves);
  const auto& block = blocks_[index / kSumsPerBlock];
  return block == nullptr ? LeafSum{} : block->Get(index % kSumsPerBlock);
}

std::string DigestSums::EncodeBlock(uint32_t block) const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  for (uint32_t i = 0; i < kSumsPerBlock; ++i)
    AppendSum(out, blocks_[block]->Get(i));
  return bytes;
}

absl::Status DigestSums::LoadBlock(uint8_t block, absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  auto loaded = std::make_unique<Block>();
  for (uint32_t i = 0; i < kSumsPerBlock; ++i) {
    const LeafSum sum = ReadSum(in);
    if (!sum.zero()) loaded->Merge(i, sum);
    total_.Merge(sum);
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  if (block >= kDigestBlocks || blocks_[block] != nullptr) {
    return absl::InvalidArgumentError(
        "digest block out of range or duplicated");
  }
  blocks_[block] = std::move(loaded);
  return absl::OkStatus();
}

bool operator==(const DigestSums& a, const DigestSums& b) {
  if (!(a.total_ == b.total_)) return false;
  for (uint32_t i = 0; i < kDigestLeaves; ++i) {
    const auto index = static_cast<uint16_t>(i);
    if (!(a.leaf(index) == b.leaf(index))) return false;
  }
  return true;
}

}  // namespace dovetail::replica
