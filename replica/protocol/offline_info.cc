#include "replica/protocol/offline_info.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {

std::string ExpiringValues::Encode() const {
  std::string bytes;
  for (const auto& [object, token] : tokens) {
    const size_t before = bytes.size();
    crdt::Writer(&bytes).Bytes(token.Encode());
    if (bytes.size() >= kBytesMax) bytes.resize(before);
  }
  crdt::Writer(&bytes).Bytes("");
  return bytes;
}

absl::StatusOr<ExpiringValues> ExpiringValues::Decode(absl::string_view bytes) {
  if (bytes.size() > kBytesMax)
    return absl::InvalidArgumentError(
        "an offline write names too many expiring values "
        "(ExpiringValues::kBytesMax)");
  crdt::Reader in(bytes);
  ExpiringValues values;
  for (auto next = in.Bytes(kBytesMax); in.ok() && !next.empty();
       next = in.Bytes(kBytesMax)) {
    DOVETAIL_ASSIGN_OR_RETURN(crdt::ObservedToken token,
                              crdt::ObservedToken::Decode(next));
    crdt::ObjectId object = token.object;
    if (token.scope != crdt::Path() ||
        values.tokens.lower_bound(object) != values.tokens.end())
      in.Fail("invalid expiring values in an offline write");
    values.tokens.emplace(std::move(object), std::move(token));
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return values;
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
