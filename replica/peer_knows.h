// How release 0.1.1 names features, for programs written against it and for its
// encoding of the cluster configuration. New code uses features.h.
#ifndef DOVETAIL_REPLICA_PEER_KNOWS_H_
#define DOVETAIL_REPLICA_PEER_KNOWS_H_

#include <cstdint>

namespace dovetail::replica {

// What later releases have added to the door for Redis. Each has all before it.
enum class Additions : uint8_t { kNone, kLists, kHll, kAll = kHll };

struct PeerKnows {
  bool rolls = false;     // RollQuestion
  bool follows = false;   // FollowQuery
  bool abridged = false;  // Abridgement
  bool seals = false;     // seal.h
  bool redis = false;     // strings, slots, CommandMessage
  bool lists = false;     // zsets, lists and their commands; publications
  bool hll = false;       // it, parcels, their commands; a connection's writes
  bool slices = false;    // RowSlice
  bool authors = false;   // WriteRequest::author in a Forward
  bool clients = false;   // Message::client

  // What a node of this release knows.
  static constexpr PeerKnows All() {
    return {true, true, true, true, true, true, true, true, true, true};
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PEER_KNOWS_H_
