// How much of X (crdt/context.h) the tokens of each author occupy in a shard.
//
// A forged token can name events that never arrive, and X has limits. So that
// one author cannot block the writes of others, each may take only a part of
// the room that is left. As in session_shares.h, an owner counts what it has
// coordinated since its start.
#ifndef DOVETAIL_REPLICA_PARTITION_TOKEN_SHARES_H_
#define DOVETAIL_REPLICA_PARTITION_TOKEN_SHARES_H_

#include <cstddef>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "crdt/dot.h"
#include "replica/ids.h"

namespace dovetail::replica {

// An author may hold a quarter as much as is left.
inline constexpr size_t kTokenShare = 4;

class TokenShares {
 public:
  // An entry of X.
  struct Pair {
    crdt::Dot dot;
    std::string row_key;
  };
  struct Size {
    size_t pairs = 0;
    size_t key_bytes = 0;
  };
  // What the limits of X leave.
  struct Room {
    Size partition;
    size_t shard_bytes = 0;
  };
  // The memory that pairs take, by their number and the size of their row keys.
  static constexpr size_t MemoryOf(size_t pairs, size_t key_bytes) {
    constexpr size_t kPairBytes = 150;
    return pairs * kPairBytes + key_bytes;
  }

  // Charges `pairs` to `author`, or returns false if they exceed its share.
  bool TryCharge(AuthorId author, PartitionId partition,
                 const std::vector<Pair>& pairs, const Room& left);
  // These events have arrived.
  void Release(PartitionId partition, const crdt::DotRun& events);
  void ReleaseAll(PartitionId partition);

  bool empty() const { return charges_.empty(); }

 private:
  struct Account {
    std::map<PartitionId, Size> partitions;
    size_t bytes = 0;
  };
  using Charges =
      std::map<std::tuple<PartitionId, crdt::Dot, std::string>, AuthorId>;

  Charges::iterator Refund(Charges::iterator charge);

  Charges charges_;
  std::map<AuthorId, Account> accounts_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_TOKEN_SHARES_H_
