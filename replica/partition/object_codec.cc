#include "replica/partition/object_codec.h"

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

bool IsSmallAndInline(const std::string* row) {
  return row != nullptr && row->size() > 1 &&
         row->size() <= kSmallRowBytesMax && (*row)[1] == kInline;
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
  Leaf leaf = crdt::ReadLeafOrHead(in, leaf_type);
  if (absl::Status status = in.Finish(); !status.ok()) {
    return Damaged("a leaf", object, status);
  }
  return leaf;
}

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

}  // namespace dovetail::replica
