#include "replica/partition/object_rows.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/types/order.h"
#include "replica/hash.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {
namespace {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

constexpr uint8_t kInline = 0;
constexpr uint8_t kExploded = 1;
constexpr uint8_t kExplodedExpires = 2;
// One leaf is inline however large it is.
constexpr size_t kSmallRowBytesMax = 16 << 10;
// A larger row is cached on first use, so that a bulk load evicts no hot rows.
constexpr size_t kCachedNewRowBytesMax = 2 << 10;
// Paths on disk come from deltas whose parts were checked against limits.h.
constexpr size_t kPathBytesMax =
    2 * (crdt::kNestingMax * (crdt::kFieldBytesMax + 3) +
         crdt::kElementBytesMax + 2);

absl::Status Damaged(absl::string_view what, const ObjectId& object,
                     const absl::Status& why) {
  DOVETAIL_MARK("rows: one does not decode");
  return absl::DataLossError(absl::StrCat(what, " of ", crdt::ToString(object),
                                          " is corrupt: ", why.message()));
}

size_t LeafBytesMax(const Leaf& leaf) {
  size_t bytes = crdt::kVarintBytesMax;
  for (const Leaf::Entry& entry : leaf.entries()) {
    bytes += crdt::kDotBytesMax + crdt::PayloadBytesMax(entry.second);
  }
  return bytes;
}

void PutLeafRow(RowStore& rows, absl::string_view key, crdt::Type leaf_type,
                const Leaf& leaf) {
  std::string bytes;
  bytes.reserve(1 + LeafBytesMax(leaf));
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  crdt::AppendLeaf(out, leaf_type, leaf);
  // Or a set that grows would wash all other rows out of the cache.
  if (leaf_type == crdt::Type::kSet) return rows.PutCold(key, std::move(bytes));
  rows.Put(key, std::move(bytes));
}

std::string EncodeInline(crdt::Type type, const crdt::Store& leaves) {
  size_t bytes_max = 2 + crdt::kVarintBytesMax;
  for (const auto& [path, leaf] : leaves.children()) {
    bytes_max +=
        crdt::kVarintBytesMax + path.bytes().size() + LeafBytesMax(leaf);
  }
  std::string bytes;
  bytes.reserve(bytes_max);
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Byte(kInline);
  out.Varint(leaves.children().size());
  for (const auto& [path, leaf] : leaves.children()) {
    out.Bytes(path.bytes());
    crdt::AppendLeaf(out, crdt::LeafTypeOf(type, path.bytes()), leaf);
  }
  return bytes;
}

crdt::Store ReadInline(crdt::Reader& in, crdt::Type type) {
  crdt::Store leaves;
  const size_t count = in.Count(2);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const absl::string_view bytes = in.Bytes(kPathBytesMax);
    if (!in.ok()) break;
    if (absl::StatusOr<crdt::ParsedPath> parsed =
            crdt::ParseLeafPath(type, bytes);
        !parsed.ok()) {
      in.Fail(parsed.status().message());
      break;
    } else {
      leaves.Set(Path::FromTrustedBytes(std::string(bytes)),
                 crdt::ReadLeaf(in, parsed->leaf_type));
    }
  }
  return leaves;
}

// Of an object whose leaves stand in its header, as those of a string do.
uint64_t ExpiresMsOf(crdt::Type type, const crdt::Store& leaves) {
  static const Leaf& none = *new Leaf();
  const Leaf* setting = &none;
  const Leaf* value = &none;
  for (const auto& [path, leaf] : leaves.children()) {
    const std::string& bytes = path.bytes();
    if (bytes.empty()) {
      value = &leaf;
    } else if (path.IsExpiry()) {
      setting = &leaf;
    } else if (bytes.front() != 0) {
      break;  // both sort before it
    }
  }
  return type == crdt::Type::kString ? crdt::ExpiresMsOfString(*setting, *value)
                                     : crdt::ExpiresMs(*setting);
}

absl::StatusOr<Leaf> DecodeLeafRow(const ObjectId& object, crdt::Type leaf_type,
                                   absl::string_view row) {
  crdt::Reader in(row);
  in.ExpectVersion();
  Leaf leaf = crdt::ReadLeaf(in, leaf_type);
  if (absl::Status status = in.Finish(); !status.ok()) {
    return Damaged("a leaf", object, status);
  }
  return leaf;
}

bool IsSmallAndInline(const std::string* row) {
  return row != nullptr && row->size() > 1 &&
         row->size() <= kSmallRowBytesMax && (*row)[1] == kInline;
}

// Only commands ask for it.
bool HasStoredOrder(const ObjectId& object) {
  return crdt::IsOrdered(object.type) && IsRedisBucket(object.bucket);
}

// Requires: `header` is empty.
absl::Status ReadHeader(const ObjectId& object, absl::string_view row,
                        ObjectHeader& header) {
  crdt::Reader in(row);
  in.ExpectVersion();
  const uint8_t form = in.Byte();
  if (form == kInline) {
    header.leaves = ReadInline(in, object.type);
    header.count = header.leaves.children().size();
    for (const auto& [path, leaf] : header.leaves.children()) {
      if (crdt::IsVisible(crdt::LeafTypeOf(object.type, path.bytes()), leaf)) {
        ++header.visible;
      }
    }
    header.expires_ms = ExpiresMsOf(object.type, header.leaves);
  } else if (form == kExploded || form == kExplodedExpires) {
    header.exploded = true;
    header.visible = in.Varint();
    header.count = in.Varint();
    if (form == kExplodedExpires) {
      header.expires_ms = in.Varint();
      if (header.expires_ms == 0) in.Fail("invalid expiry time");
    }
    if (header.count == 0 || header.visible > header.count) {
      in.Fail("invalid element counts");
    }
  } else {
    in.Fail("unknown object layout");
  }
  if (absl::Status status = in.Finish(); !status.ok()) {
    return Damaged("the header", object, status);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ObjectHeader> DecodeHeader(const ObjectId& object,
                                          absl::string_view row) {
  ObjectHeader header;
  DOVETAIL_RETURN_IF_ERROR(ReadHeader(object, row, header));
  return header;
}

absl::StatusOr<Leaf> DecodeFoundLeafRow(const ObjectId& object,
                                        const Path& path,
                                        absl::string_view row) {
  absl::StatusOr<crdt::ParsedPath> parsed =
      crdt::ParseLeafPath(object.type, path.bytes());
  if (!parsed.ok()) return Damaged("a leaf's path", object, parsed.status());
  return DecodeLeafRow(object, parsed->leaf_type, row);
}

bool IsWholeInCache(const RowStore& rows, const ObjectKey& object) {
  return IsSmallAndInline(rows.Cached(object.HeaderKey()));
}

std::optional<SmallRow> SmallRow::Find(RowStore& rows,
                                       const ObjectKey& object) {
  const std::string* const row = rows.InMemory(object.HeaderKey());
  if (!IsSmallAndInline(row) || row->size() <= kHeadBytes ||
      (*row)[0] != crdt::kCodecVersion || ((*row)[2] & 0x80) != 0) {
    return std::nullopt;
  }
  return SmallRow(*row);
}

std::optional<crdt::Store> SmallRow::Leaves(crdt::Type type) const {
  crdt::Reader in(row_.substr(2));
  crdt::Store leaves = ReadInline(in, type);
  if (!in.Finish().ok()) return std::nullopt;
  return leaves;
}

void ObjectRows::LocateKeys(const ObjectId& object) {
  if (!located_.header_key.empty() && located_.object == object) return;
  keep_located_ = false;
  located_.object = object;
  located_.key = KeyOf(object);
  located_.key.CopyHeaderKey(located_.header_key);
}

bool ObjectRows::IsInPartition(const ObjectId& object) {
  LocateKeys(object);
  return PartitionOfHash({located_.key.hash_high, 0}, partitions_) ==
         partition_;
}

absl::StatusOr<ObjectRows::Located*> ObjectRows::Locate(
    const ObjectId& object) {
  LocateKeys(object);
  if (keep_located_ && located_.changes == rows_.changes()) return &located_;
  keep_located_ = false;
  located_.header = ObjectHeader();
  located_.changes = rows_.changes();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* row,
                            rows_.Get(located_.header_key));
  located_.stored = row != nullptr;
  if (row != nullptr)
    DOVETAIL_RETURN_IF_ERROR(ReadHeader(object, *row, located_.header));
  keep_located_ = row == nullptr || row->size() <= options_.inline_bytes_max;
  return &located_;
}

absl::StatusOr<Leaf> ObjectRows::ReadLeafRow(const Located& at,
                                             const Path& path,
                                             crdt::Type leaf_type) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* row,
                            rows_.Get(at.key.LeafKey(path)));
  if (row == nullptr) return Leaf();
  return DecodeLeafRow(at.object, leaf_type, *row);
}

absl::StatusOr<Leaf> ObjectRows::Get(const ObjectId& object, const Path& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  if (at->header.exploded) {
    // Asked with every read, and mostly not there.
    if (path.IsExpiry() && at->header.expires_ms == 0) return Leaf();
    return ReadLeafRow(*at, path, crdt::LeafTypeOf(object.type, path.bytes()));
  }
  const Leaf* leaf = at->header.leaves.Find(path);
  // Not with ?:, whose result would be const, and be copied once more.
  if (leaf == nullptr) return Leaf();
  return *leaf;
}

absl::Status ObjectRows::Scan(
    const ObjectId& object, const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  return ScanUpTo(object, prefix, after, Path(), visit);
}

absl::Status ObjectRows::ScanBetween(
    const ObjectId& object, const Path& after, const Path& last,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  return ScanUpTo(
      object, Path(), after, last, [&](const Path& path, const Leaf& leaf) {
        return (last == Path() || path <= last) && visit(path, leaf);
      });
}

absl::Status ObjectRows::ScanUpTo(
    const ObjectId& object, const Path& prefix, const Path& after,
    const Path& last, absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  if (!at->header.exploded) {
    // Taken out, since `visit` may ask for another object.
    keep_located_ = false;
    const crdt::Store leaves = std::move(at->header.leaves);
    return crdt::StoreView(leaves).Scan(object, prefix, after, visit);
  }
  const std::string first = at->key.LeafKey(prefix);
  std::string begin = first;
  if (!after.bytes().empty()) {
    begin = std::max(begin, RangeEnd(at->key.LeafKey(after)));
  }
  const bool bounded =
      last != Path() && !DOVETAIL_MUTANT("rows: a scan has no end");
  const std::string end =
      bounded ? at->key.LeafKey(last) + '\0' : RangeEnd(first);
  if (begin >= end) return absl::OkStatus();
  const size_t path_at = at->key.prefix.size() + 1;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(rows_.Scan(
      begin, end, [&](absl::string_view row_key, absl::string_view value) {
        const Path path =
            Path::FromTrustedBytes(std::string(row_key.substr(path_at)));
        const absl::StatusOr<Leaf> leaf =
            DecodeFoundLeafRow(object, path, value);
        damage = leaf.status();
        return leaf.ok() && visit(path, *leaf);
      }));
  return damage;
}

absl::StatusOr<bool> ObjectRows::IsListed(const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.visible > 0;
}

absl::StatusOr<bool> ObjectRows::Exists(const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.count > 0;
}

absl::StatusOr<ObjectRows::Expiring> ObjectRows::ExpiryOf(
    const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return Expiring{at->header.expires_ms, at->header.exploded, at->header.count,
                  at->header.visible};
}

absl::StatusOr<std::optional<uint64_t>> ObjectRows::CountVisible(
    const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.visible;
}

absl::Status ObjectRows::Update(const ObjectId& object, const Path& path,
                                uint32_t partitions,
                                absl::FunctionRef<absl::Status(Leaf&)> change,
                                SumChanges& changes) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  const ObjectKey& key = at->key;
  ObjectHeader& header = at->header;
  const crdt::Type leaf_type = crdt::LeafTypeOf(object.type, path.bytes());
  Leaf in_row;
  if (header.exploded) {
    DOVETAIL_ASSIGN_OR_RETURN(in_row, ReadLeafRow(*at, path, leaf_type));
  }
  const Leaf* const in_header = header.leaves.Find(path);
  const Leaf& before = in_header != nullptr ? *in_header : in_row;
  Leaf after = before;
  DOVETAIL_RETURN_IF_ERROR(change(after));
  if (after == before) return absl::OkStatus();
  watches_.OnChange(object.bucket, object.key);
  const uint16_t digest_leaf = DigestLeafOf(key.hash_high, partitions);
  const LeafSum of_sum =
      has_sums_ ? ChangeOfLeaf(key.prefix, path, before, after) : LeafSum();
  AddChange(digest_leaf, of_sum, changes);
  if (pieces_.Has(digest_leaf)) {
    const auto visible = [&](const Leaf& leaf) {
      return crdt::IsVisible(leaf_type, leaf) ? 1 : 0;
    };
    pieces_.Note(digest_leaf, key.LeafKey(path),
                 {of_sum, (after.empty() ? 0 : 1) - (before.empty() ? 0 : 1),
                  visible(after) - visible(before)});
  }
  const bool was_listed = header.visible > 0;
  header.visible += crdt::IsVisible(leaf_type, after) ? 1 : 0;
  header.visible -= crdt::IsVisible(leaf_type, before) ? 1 : 0;
  const bool is_listed = header.visible > 0;
  const uint64_t expired_before = header.expires_ms;
  if (path.IsExpiry()) header.expires_ms = crdt::ExpiresMs(after);
  const uint64_t count_before = header.count;
  header.count += after.empty() ? 0 : 1;
  header.count -= before.empty() ? 0 : 1;
  if (header.exploded) {
    KeepOrder(*at, path, before, after);
    if (after.empty()) {
      DOVETAIL_MARK("rows: a leaf of a large object is gone");
      if (!DOVETAIL_MUTANT("rows: a leaf of a large object stays")) {
        rows_.Delete(key.LeafKey(path));
      }
    } else {
      PutLeafRow(rows_, key.LeafKey(path), leaf_type, after);
    }
    // A changed payload alone leaves the counts, and so the header, alone.
    if (header.count != count_before || was_listed != is_listed ||
        header.expires_ms != expired_before ||
        crdt::IsVisible(leaf_type, after) !=
            crdt::IsVisible(leaf_type, before)) {
      DOVETAIL_RETURN_IF_ERROR(WriteHeader(*at, digest_leaf));
    }
  } else {
    header.leaves.Set(path, std::move(after));
    header.expires_ms = ExpiresMsOf(object.type, header.leaves);
    DOVETAIL_RETURN_IF_ERROR(WriteHeader(*at, digest_leaf));
  }
  DOVETAIL_MARK_IF("rows: leaves that nobody can see",
                   header.count > 0 && !is_listed);
  DOVETAIL_MARK_IF("index: an object with hidden leaves appears again",
                   !was_listed && is_listed && count_before > 0);
  WriteIndex(*at, partitions, was_listed, expired_before);
  at->changes = rows_.changes();
  return absl::OkStatus();
}

void ObjectRows::KeepOrder(const Located& at, const Path& path,
                           const Leaf& before, const Leaf& after) {
  if (!HasStoredOrder(at.object)) return;
  StoredOrder order = OrderOf(at.object);
  order.Replace(path, crdt::OrderKeyOf(at.object.type, path, before),
                crdt::OrderKeyOf(at.object.type, path, after));
  if (at.header.visible == 0) order.Clear();
}

void ObjectRows::WriteIndex(const Located& at, uint32_t partitions,
                            bool was_listed, uint64_t expired_before) {
  const ObjectId& object = at.object;
  const uint64_t expires_ms = at.header.expires_ms;
  const bool is_listed = at.header.visible > 0;
  if (is_listed && (!was_listed || expires_ms != expired_before)) {
    rows_.PutOther(Family::kIndex, IndexKey(object), IndexValue(expires_ms));
  } else if (was_listed && !is_listed) {
    DOVETAIL_MARK("index: an object vanishes");
    if (!DOVETAIL_MUTANT("index: keeps what is gone")) {
      rows_.DeleteOther(Family::kIndex, IndexKey(object));
    }
  }
  if (expires_ms == expired_before) return;
  const PartitionId partition =
      PartitionOfHash({at.key.hash_high, 0}, partitions);
  if (expired_before > 0) {
    rows_.DeleteOther(Family::kMeta,
                      ExpiryKey(partition, expired_before, object));
  }
  if (expires_ms > 0) {
    PutExpiryEntry(partition, expires_ms, object);
  }
}

void ObjectRows::PutExpiryEntry(PartitionId partition, uint64_t at_ms,
                                const ObjectId& object) {
  ++expiries_set_;
  earliest_expiry_ = std::min(earliest_expiry_, at_ms);
  rows_.PutOther(Family::kMeta, ExpiryKey(partition, at_ms, object), "");
}

void ObjectRows::PutHeader(Located& at, std::string row) {
  if (std::exchange(at.stored, true)) {
    rows_.Overwrite(at.header_key, std::move(row));
  } else if (row.size() > kCachedNewRowBytesMax) {
    rows_.PutCold(at.header_key, std::move(row));
  } else {
    rows_.Put(at.header_key, std::move(row));
  }
}

absl::Status ObjectRows::WriteHeader(Located& at, uint16_t digest_leaf) {
  ObjectHeader& header = at.header;
  if (header.count == 0) {
    DOVETAIL_MARK_IF("rows: a large object is gone", header.exploded);
    rows_.Delete(at.header_key);
    at.stored = false;
    header = ObjectHeader();
    return absl::OkStatus();
  }
  if (!header.exploded) {
    std::string bytes = EncodeInline(at.object.type, header.leaves);
    const bool small = bytes.size() <= options_.inline_bytes_max;
    // A single leaf gains nothing by a row of its own. When a string expires
    // depends on both of its leaves.
    if (header.count == 1 || at.object.type == crdt::Type::kString ||
        (header.count <= options_.inline_leaves_max && small &&
         !DOVETAIL_BUGGIFY("rows: a small object gets a row per leaf")) ||
        DOVETAIL_BUGGIFY("rows: a large object stays in one")) {
      PutHeader(at, std::move(bytes));
      keep_located_ = small;
      return absl::OkStatus();
    }
    DOVETAIL_RETURN_IF_ERROR(CheckNoRows(at, digest_leaf));
    Explode(at);
  }
  DOVETAIL_MARK_IF("rows: a large object has become small",
                   header.count <= options_.inline_leaves_max);
  PutHeader(at, EncodeExplodedHeader(header));
  return absl::OkStatus();
}

// Rows whose header was lost would be the object's again, and with them what
// was removed meanwhile. In one piece with the header the scrub finds them by
// it; beyond, they alone make pieces begin there.
absl::Status ObjectRows::CheckNoRows(const Located& at, uint16_t digest_leaf) {
  const std::string end = RangeEnd(at.key.prefix);
  if (!pieces_.BeginsBetween(digest_leaf, at.key.prefix, end)) {
    return absl::OkStatus();
  }
  bool found = false;
  DOVETAIL_RETURN_IF_ERROR(
      rows_.Scan(at.key.HeaderKey() + '\0', end,
                 [&](absl::string_view, absl::string_view) {
                   found = true;
                   return false;
                 }));
  if (!found) return absl::OkStatus();
  DOVETAIL_MARK("rows: some are left of a header that was lost");
  return absl::DataLossError(absl::StrCat("rows of ", crdt::ToString(at.object),
                                          " have no object header"));
}

void ObjectRows::Explode(Located& at) {
  DOVETAIL_MARK("rows: an object gets a row per leaf");
  for (const auto& [path, leaf] : at.header.leaves.children()) {
    PutLeafRow(rows_, at.key.LeafKey(path),
               crdt::LeafTypeOf(at.object.type, path.bytes()), leaf);
  }
  if (HasStoredOrder(at.object)) {
    StoredOrder order = OrderOf(at.object);
    order.Clear();
    for (const auto& [path, leaf] : at.header.leaves.children()) {
      order.Replace(path, std::nullopt,
                    crdt::OrderKeyOf(at.object.type, path, leaf));
    }
  }
  at.header.leaves = crdt::Store();
  at.header.exploded = true;
}

absl::StatusOr<bool> ShowsAnything(const ObjectId& object,
                                   absl::string_view header) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectHeader decoded,
                            DecodeHeader(object, header));
  return decoded.visible > 0;
}

std::string EncodeExplodedHeader(const ObjectHeader& header) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Byte(header.expires_ms > 0 ? kExplodedExpires : kExploded);
  out.Varint(header.visible);
  out.Varint(header.count);
  if (header.expires_ms > 0) out.Varint(header.expires_ms);
  return bytes;
}

}  // namespace dovetail::replica
