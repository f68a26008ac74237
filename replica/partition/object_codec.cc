#include "replica/partition/object_codec.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"

namespace dovetail::replica {
namespace {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

constexpr uint8_t kInline = 0;
constexpr uint8_t kExploded = 1;
constexpr uint8_t kExplodedExpires = 2;
constexpr uint8_t kLayoutBits = 0x0f;
constexpr uint8_t kHasWriteTime = 0x10;
constexpr uint8_t kIsCancelled = 0x20;
constexpr uint8_t kIsProvisional = 0x40;
constexpr size_t kWriteTimeBytes = 7;
// One leaf is inline however large it is.
constexpr size_t kSmallRowBytesMax = 16 << 10;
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

struct EntryKinds {
  // A longer text never has the bytes of a tally. Its logical clock, of 16
  // bits, would be `subtracted`, which limits `reset_subtracted` to three
  // bytes; and those would have to hold the value and the expiry time.
  static constexpr size_t kAmbiguousTextBytesMax = 2;

  void Add(crdt::Type leaf_type, const Leaf& leaf) {
    if (!crdt::HasTexts(leaf_type)) return;
    for (const auto& [dot, payload] : leaf.entries()) {
      const auto* const text = std::get_if<crdt::Text>(&payload);
      if (text != nullptr) ++texts;
      ambiguous |= text == nullptr ||
                   text->written.bytes.size() <= kAmbiguousTextBytesMax;
    }
  }
  std::optional<uint8_t> check_byte() const {
    return ambiguous ? std::optional(texts) : std::nullopt;
  }

  uint8_t texts = 0;  // modulo 256
  bool ambiguous = false;
};

void ReadRowVersion(crdt::Reader& in, absl::string_view row) {
  if (HasCheckByte(row)) {
    in.Byte();
  } else {
    in.ExpectVersion();
  }
}

void ExpectCheckByte(crdt::Reader& in, std::optional<uint8_t> expected) {
  if (in.Byte() != expected)
    in.Fail("the check byte does not match the entries");
}

bool IsSmallAndInline(const std::string* row) {
  return row != nullptr && row->size() > 1 &&
         row->size() <= kSmallRowBytesMax &&
         ((*row)[1] & kLayoutBits) == kInline;
}

size_t TailBytesOf(absl::string_view row) {
  return ((row[1] & kHasWriteTime) != 0 ? kWriteTimeBytes : 0) +
         (HasCheckByte(row) ? 1 : 0);
}

uint8_t FormOf(uint8_t layout, const ObjectExpiry& expiry) {
  if (!expiry.recorded) return layout;
  return static_cast<uint8_t>(layout | kHasWriteTime |
                              (expiry.is_cancelled() ? kIsCancelled : 0) |
                              (expiry.times.provisional ? kIsProvisional : 0));
}

// 49 bits of the time, and seven that change with any one of these or `form`.
uint64_t WithCheckBits(uint8_t form, const crdt::WriteTime& written) {
  constexpr uint64_t kModulus = 127;
  return written.Pack() << 7 | (written.Pack() << 8 | form) % kModulus;
}

void AppendStoredWriteTime(uint8_t form, const ObjectExpiry& expiry,
                           std::string& row) {
  if (expiry.recorded)
    AppendBigEndian(row, WithCheckBits(form, *expiry.recorded),
                    kWriteTimeBytes);
}

std::optional<crdt::WriteTime> ReadStoredWriteTime(crdt::Reader& in,
                                                   uint8_t form) {
  if ((form & kHasWriteTime) == 0) return std::nullopt;
  const absl::string_view bytes = in.Raw(kWriteTimeBytes);
  if (!in.ok()) return std::nullopt;
  uint64_t stored = 0;
#pragma GCC unroll 7  // every write decodes a header on each replica
  for (size_t i = 0; i < kWriteTimeBytes; ++i)
    stored = stored << 8 | static_cast<uint8_t>(bytes[i]);
  const auto written = crdt::WriteTime::Unpack(stored >> 7);
  if (!written || WithCheckBits(form, *written) != stored)
    in.Fail("the write time does not match its check bits");
  return written;
}

}  // namespace

std::string EncodeLeafRow(crdt::Type leaf_type, const Leaf& leaf) {
  std::string bytes;
  bytes.reserve(1 + LeafBytesMax(leaf));
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  crdt::AppendLeaf(out, leaf_type, leaf);
  return bytes;
}

std::string EncodeInline(crdt::Type type, const crdt::Store& leaves,
                         const ObjectExpiry& expiry) {
  size_t bytes_max = 3 + crdt::kVarintBytesMax + kWriteTimeBytes;
  for (const auto& [path, leaf] : leaves.children()) {
    bytes_max +=
        crdt::kVarintBytesMax + path.bytes().size() + LeafBytesMax(leaf);
  }
  std::string bytes;
  bytes.reserve(bytes_max);
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  const uint8_t form = FormOf(kInline, expiry);
  out.Byte(form);
  out.Varint(leaves.children().size());
  for (const auto& [path, leaf] : leaves.children()) {
    out.Bytes(path.bytes());
    crdt::AppendLeaf(out, crdt::LeafTypeOf(type, path.bytes()), leaf);
  }
  AppendStoredWriteTime(form, expiry, bytes);
  return bytes;
}

std::optional<uint8_t> CheckByteOf(crdt::Type type, const crdt::Store& leaves) {
  if (!crdt::HasTexts(type) && !crdt::HasFields(type)) return std::nullopt;
  EntryKinds kinds;
  for (const auto& [path, leaf] : leaves.children())
    kinds.Add(crdt::LeafTypeOf(type, path.bytes()), leaf);
  return kinds.check_byte();
}

std::optional<uint8_t> CheckByteOf(crdt::Type leaf_type, const Leaf& leaf) {
  EntryKinds kinds;
  kinds.Add(leaf_type, leaf);
  return kinds.check_byte();
}

std::string EncodeExplodedHeader(crdt::Type type, const ObjectHeader& header) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  // Earlier releases expect no "never" in the header of a string.
  const bool omits_time = type == crdt::Type::kString &&
                          header.times.is_never() && !header.recorded;
  const uint64_t latest_ms = omits_time ? 0 : header.times.latest_ms;
  const uint8_t form =
      FormOf(latest_ms > 0 ? kExplodedExpires : kExploded, header);
  out.Byte(form);
  out.Varint(header.visible);
  out.Varint(header.count);
  if (latest_ms > 0) out.Varint(latest_ms);
  AppendStoredWriteTime(form, header, bytes);
  return bytes;
}

absl::StatusOr<Leaf> DecodeLeafRow(const ObjectId& object, crdt::Type leaf_type,
                                   absl::string_view row) {
  crdt::Reader in(row);
  ReadRowVersion(in, row);
  Leaf leaf = crdt::ReadLeafOrHead(in, leaf_type);
  if (HasCheckByte(row)) ExpectCheckByte(in, CheckByteOf(leaf_type, leaf));
  if (absl::Status status = in.Finish(); !status.ok()) {
    return Damaged("a leaf", object, status);
  }
  return leaf;
}

absl::Status ReadHeader(const ObjectId& object, absl::string_view row,
                        ObjectHeader& header) {
  crdt::Reader in(row);
  ReadRowVersion(in, row);
  const uint8_t form = in.Byte();
  const uint8_t layout = form & kLayoutBits;
  if (layout == kInline) {
    header.leaves = ReadInline(in, object.type);
    header.count = header.leaves.children().size();
    for (const auto& [path, leaf] : header.leaves.children()) {
      if (crdt::IsVisible(crdt::LeafTypeOf(object.type, path.bytes()), leaf)) {
        ++header.visible;
      }
    }
    // The leaf of its times is not visible.
    if (header.visible < header.count || object.type == crdt::Type::kString)
      header.times = crdt::ExpiryTimes::Of(object.type, header.leaves);
  } else if (layout == kExploded || layout == kExplodedExpires) {
    header.exploded = true;
    header.visible = in.Varint();
    header.count = in.Varint();
    if (layout == kExplodedExpires) {
      header.times = {in.Varint(), (form & kIsProvisional) != 0};
      if (header.times.latest_ms == 0) in.Fail("invalid expiry time");
    }
    if (header.count == 0 || header.visible > header.count) {
      in.Fail("invalid element counts");
    }
  } else {
    in.Fail("unknown object layout");
  }
  header.recorded = ReadStoredWriteTime(in, form);
  if (form != FormOf(layout, header))
    in.Fail("the flags do not match the object");
  if (HasCheckByte(row))
    ExpectCheckByte(in, CheckByteOf(object.type, header.leaves));
  if (absl::Status status = in.Finish(); !status.ok()) {
    return Damaged("the header", object, status);
  }
  return absl::OkStatus();
}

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

absl::StatusOr<bool> ShowsAnything(const ObjectId& object,
                                   absl::string_view header) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectHeader decoded,
                            DecodeHeader(object, header));
  return decoded.visible > 0;
}

bool IsWholeInCache(const RowStore& rows, const ObjectKey& object) {
  return IsSmallAndInline(rows.Cached(object.HeaderKey()));
}

std::optional<SmallRow> SmallRow::Find(RowStore& rows,
                                       const ObjectKey& object) {
  const std::string* const row = rows.InMemory(object.HeaderKey());
  if (!IsSmallAndInline(row) ||
      ((*row)[1] & ~(kHasWriteTime | kIsProvisional)) != 0 ||
      row->size() <= kHeadBytes + TailBytesOf(*row) ||
      ((*row)[0] != crdt::kCodecVersion && !HasCheckByte(*row)) ||
      ((*row)[2] & 0x80) != 0) {
    return std::nullopt;
  }
  return SmallRow(*row);
}

absl::string_view SmallRow::encoded_leaves() const {
  return row_.substr(kHeadBytes, row_.size() - kHeadBytes - TailBytesOf(row_));
}

std::optional<crdt::Store> SmallRow::Leaves(crdt::Type type) const {
  crdt::Reader in(row_.substr(2));
  crdt::Store leaves = ReadInline(in, type);
  ReadStoredWriteTime(in, static_cast<uint8_t>(row_[1]));
  if (HasCheckByte(row_)) ExpectCheckByte(in, CheckByteOf(type, leaves));
  if (!in.Finish().ok()) return std::nullopt;
  return leaves;
}

}  // namespace dovetail::replica
