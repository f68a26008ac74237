// Any bytes as what a node finds on its disk, and as the parts of a sync by
// ranges: refused, or they mean the same when they are written and read again.
#include <cstddef>
#include <cstdint>
#include <functional>

#include "crdt/check.h"
#include "fuzz/choices.h"
#include "replica/commands/intent.h"
#include "replica/edge/pending.h"
#include "replica/partition/object_codec.h"
#include "replica/partition/range_progress.h"
#include "replica/protocol/range_message.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"

namespace {

using namespace dovetail::replica;

template <class Decode, class Encode>
void ThereAndBack(absl::string_view bytes, Decode decode, Encode encode) {
  const auto value = decode(bytes);
  if (!value.ok()) return;
  const std::string written = std::invoke(encode, *value);
  const auto again = decode(written);
  DOVETAIL_CHECK(again.ok() && std::invoke(encode, *again) == written);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes = dovetail::fuzz::Choices(data, size).rest();
  ThereAndBack(bytes, DecodeRangeAsks, EncodeRangeAsks);
  ThereAndBack(bytes, DecodeRangeParts, EncodeRangeParts);
  ThereAndBack(bytes, RangeProgress::Decode, &RangeProgress::Encode);
  ThereAndBack(bytes, PendingWrite::Decode, &PendingWrite::Encode);
  ThereAndBack(bytes, Intent::Decode, &Intent::Encode);
  ThereAndBack(bytes, ExpiringValues::Decode, &ExpiringValues::Encode);
  ThereAndBack(bytes, ParseIndexKey, IndexKey);
  ThereAndBack(bytes, ParseRowKey, [](const ParsedRowKey& it) {
    const ObjectKey key = MakeObjectKey(it.object);
    return it.header ? key.HeaderKey() : key.LeafKey(it.path);
  });
  ThereAndBack(bytes, ParseLogKey, [](auto dot) { return LogKey({}, dot); });
  ThereAndBack(bytes, ParseExpiryKey, [](const ParsedExpiryKey& it) {
    return ExpiryKey({}, it.at_ms, it.object);
  });
  ThereAndBack(bytes, ParsePieceKey, [](const ParsedPieceKey& it) {
    return PieceKey({}, it.leaf, it.begin);
  });
  ThereAndBack(bytes, ParseSupersededAtKey, [](const auto& it) {
    return SupersededAtKey({}, it.dot, it.row_key);
  });
  constexpr auto kString = dovetail::crdt::Type::kString;
  ThereAndBack(
      bytes,
      [](absl::string_view row) {
        return DecodeLeafRow({"b", "k", kString}, kString, row);
      },
      [](const auto& leaf) {
        std::string row = EncodeLeafRow(kString, leaf);
        AddCheckByte(CheckByteOf(kString, leaf), row);
        return row;
      });
  for (const auto type : {kString, dovetail::crdt::Type::kMap}) {
    ThereAndBack(
        bytes,
        [type](absl::string_view row) {
          return DecodeHeader({"b", "k", type}, row);
        },
        [type](const ObjectHeader& header) {
          if (header.exploded) return EncodeExplodedHeader(type, header);
          std::string row = EncodeInline(type, header.leaves, header);
          AddCheckByte(CheckByteOf(type, header.leaves), row);
          return row;
        });
  }
  const auto log_entry = [](absl::string_view value) {
    return DecodeLogEntry(LogKey({}, {dovetail::crdt::ActorId{1}, 1}), value);
  };
  ThereAndBack(bytes, log_entry,
               [](const auto& entry) { return EncodeLogValue(entry); });
  return 0;
}
