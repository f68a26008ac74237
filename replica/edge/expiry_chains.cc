#include "replica/edge/expiry_chains.h"

#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

uint64_t ExpiryChains::HashOf(const crdt::ObjectId& object) {
  return HashBytes(IndexKey(object)).low;
}

bool ExpiryChains::Contains(uint64_t hash) const {
  const auto chain = chains_.lower_bound({hash, 0});
  return chain != chains_.end() && chain->first.first == hash;
}

void ExpiryChains::Add(uint64_t place, const crdt::ObjectId& object,
                       const Lifetime& lifetime) {
  const uint64_t hash = HashOf(object);
  Chain chain{place, lifetime.after_ms};
  if (auto last = chains_.lower_bound({hash, place}); last != chains_.begin()) {
    --last;
    if (last->first.first == hash &&
        last->second.final_ms == lifetime.before_ms) {
      chain.first_place = last->second.first_place;
      chains_.erase(last);
    }
  }
  chains_[{hash, place}] = chain;
}

void ExpiryChains::Remove(uint64_t place, const crdt::ObjectId& object) {
  chains_.erase({HashOf(object), place});
}

std::optional<uint64_t> ExpiryChains::FinalMs(
    uint64_t place, const crdt::ObjectId& object) const {
  const uint64_t hash = HashOf(object);
  const auto chain = chains_.lower_bound({hash, place});
  if (chain == chains_.end() || chain->first.first != hash ||
      chain->second.first_place > place) {
    return std::nullopt;
  }
  return chain->second.final_ms;
}

}  // namespace dovetail::replica
