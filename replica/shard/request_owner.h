// Who waits for the reply to a request. Besides clients, parts of the shard
// make requests of their own. The ID of a request names its owner, so
// coordinators reply to all alike, and the end of the turn hands each reply to
// its owner.
#ifndef DOVETAIL_REPLICA_SHARD_REQUEST_OWNER_H_
#define DOVETAIL_REPLICA_SHARD_REQUEST_OWNER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "replica/request.h"

namespace dovetail::replica {

enum class RequestOwner : uint8_t {
  kPeer,      // it was forwarded here (requests/forwarder.h)
  kIntents,   // conditions/intent_proposer.h
  kCommands,  // commands/command_runner.h
  kReaper,    // repair/reaper.h
  kClient,    // the driver, whose IDs are below 2^63
};

inline constexpr int kRequestNumberBits = 60;

// Requires: the owner is not kClient, and the number fits its bits.
constexpr RequestId RequestOf(RequestOwner owner, uint64_t number) {
  return RequestId{(8 + static_cast<uint64_t>(owner)) << kRequestNumberBits |
                   number};
}

constexpr RequestOwner OwnerOf(RequestId id) {
  const uint64_t top = static_cast<uint64_t>(id) >> kRequestNumberBits;
  return top < 8 ? RequestOwner::kClient : static_cast<RequestOwner>(top - 8);
}

// Sorts the replies of one turn by owner, and leaves those to clients in place.
class InternalReplies {
 public:
  // `replies` must outlive it, and may only grow meanwhile.
  explicit InternalReplies(std::vector<ClientReply>& replies)
      : replies_(replies) {}

  // Those so far. An owner that handles them may cause replies to others.
  std::vector<ClientReply> Take(RequestOwner owner) {
    for (size_t i = sorted_; i < replies_.size(); ++i) {
      const RequestOwner its = OwnerOf(replies_[i].id);
      if (its != RequestOwner::kClient) {
        Of(its).push_back(std::move(replies_[i]));
      } else if (sorted_++ != i) {
        replies_[sorted_ - 1] = std::move(replies_[i]);
      }
    }
    while (replies_.size() > sorted_) replies_.pop_back();
    return std::exchange(Of(owner), {});
  }

 private:
  std::vector<ClientReply>& Of(RequestOwner owner) {
    return by_owner_.at(static_cast<size_t>(owner));
  }

  std::vector<ClientReply>& replies_;
  size_t sorted_ = 0;  // at the front, all of them to clients
  std::array<std::vector<ClientReply>,
             static_cast<size_t>(RequestOwner::kClient)>
      by_owner_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_REQUEST_OWNER_H_
