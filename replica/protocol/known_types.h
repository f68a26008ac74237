// The types that a client or node can decode. Listings and subscriptions leave
// out the objects of any other type, which would fail the whole page.
#ifndef DOVETAIL_REPLICA_PROTOCOL_KNOWN_TYPES_H_
#define DOVETAIL_REPLICA_PROTOCOL_KNOWN_TYPES_H_

#include <cstdint>
#include <optional>

#include "crdt/type.h"
#include "replica/features.h"

namespace dovetail::replica {

struct LaterType {
  crdt::Type type;
  Feature feature;  // with which a node announces it
};

// Those that not every release knows. A new one also needs a field in the
// codecs of ListRequest, ListAnswer, FollowAsk and FollowQuery.
inline constexpr LaterType kLaterTypes[] = {
    {crdt::Type::kJson, Feature::kJson}};

// All types, unless one is dropped.
class KnownTypes {
 public:
  // What every release knows.
  static constexpr KnownTypes Oldest() {
    return KnownTypes().AlsoKnownTo([](Feature) { return false; });
  }

  constexpr bool Has(crdt::Type type) const {
    return (unknown_ & BitOf(type)) == 0;
  }
  // Requires: it is in kLaterTypes.
  constexpr void Set(crdt::Type type, bool is_known) {
    unknown_ = is_known ? unknown_ & ~BitOf(type) : unknown_ | BitOf(type);
  }
  // `supports(Feature)` tells what a node has announced.
  template <class Supports>
  constexpr KnownTypes AlsoKnownTo(Supports supports) const {
    KnownTypes both = *this;
    for (const LaterType& later : kLaterTypes) {
      if (!supports(later.feature)) both.Set(later.type, false);
    }
    return both;
  }

  friend constexpr bool operator==(KnownTypes, KnownTypes) = default;

 private:
  static constexpr uint64_t BitOf(crdt::Type type) {
    const auto number = static_cast<uint8_t>(type);
    return number < 64 ? uint64_t{1} << number : 0;
  }

  uint64_t unknown_ = 0;
};

// A type of which objects were left out, for the log.
using OmittedType = std::optional<crdt::Type>;

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_KNOWN_TYPES_H_
