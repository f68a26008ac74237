// For each pending write of an object with an expiry: when the object expires
// after the later pending writes. A chain is a run of such writes, each of
// which found the expiry that the one before it left. Memory: 40 bytes for each
// chain.
#ifndef DOVETAIL_REPLICA_EDGE_EXPIRY_CHAINS_H_
#define DOVETAIL_REPLICA_EDGE_EXPIRY_CHAINS_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "crdt/type.h"
#include "replica/protocol/offline_info.h"

namespace dovetail::replica {

class ExpiryChains {
 public:
  static uint64_t HashOf(const crdt::ObjectId& object);

  // Requires: `place`, in the pending log, does not decrease.
  void Add(uint64_t place, const crdt::ObjectId& object,
           const Lifetime& lifetime);
  void Remove(uint64_t place, const crdt::ObjectId& object);
  std::optional<uint64_t> FinalMs(uint64_t place,
                                  const crdt::ObjectId& object) const;
  bool Contains(uint64_t hash) const;
  bool empty() const { return chains_.empty(); }

 private:
  struct Chain {
    uint64_t first_place = 0;
    uint64_t final_ms = 0;
  };
  // By the hash of the object and the last place.
  absl::btree_map<std::pair<uint64_t, uint64_t>, Chain> chains_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_EXPIRY_CHAINS_H_
