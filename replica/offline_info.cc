#include "replica/offline_info.h"

#include <algorithm>
#include <cstddef>
#include <set>

#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {

bool OfflineInfo::IsRequired() const {
  return was_refused || std::ranges::any_of(lifetimes, &Lifetime::is_default);
}

std::string OfflineInfo::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(was_refused ? 1 : 0);
  out.Varint(lifetimes.size());
  for (const Lifetime& one : lifetimes) {
    out.Varint(uint64_t{one.operation} * 2 + (one.is_default ? 1 : 0));
    out.Varint(one.before_ms);
    out.Varint(one.after_ms);
    out.Varint(one.final_ms);
  }
  return bytes;
}

absl::StatusOr<OfflineInfo> OfflineInfo::Decode(
    absl::string_view bytes, absl::Span<const crdt::Operation> operations) {
  crdt::Reader in(bytes);
  const uint8_t flags = in.Byte();
  if (flags > 1) in.Fail("unknown flags in an offline write");
  OfflineInfo info{.was_refused = flags == 1};
  std::set<crdt::ObjectId> objects;
  for (size_t left = in.Count(4); left > 0 && in.ok(); --left) {
    const uint64_t tagged = in.Varint();
    const Lifetime one{static_cast<uint32_t>(tagged / 2), tagged % 2 == 1,
                       in.Varint(), in.Varint(), in.Varint()};
    const crdt::Operation* const named =
        tagged / 2 < operations.size() ? &operations[one.operation] : nullptr;
    if (named == nullptr || !objects.insert(named->object).second ||
        std::max({one.before_ms, one.after_ms, one.final_ms}) >
            Lifetime::kNever ||
        (one.is_default &&
         (named->verb != crdt::Verb::kExpireAt || named->observed))) {
      in.Fail("invalid lifetime in an offline write");
    }
    info.lifetimes.push_back(one);
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return info;
}

}  // namespace dovetail::replica
