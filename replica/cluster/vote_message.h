// The messages of ring_vote.h, and what an acceptor stores. Each message may be
// lost, repeated or late. Grammar: docs/formats.md, "Votes".
#ifndef DOVETAIL_REPLICA_CLUSTER_VOTE_MESSAGE_H_
#define DOVETAIL_REPLICA_CLUSTER_VOTE_MESSAGE_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "replica/cluster/stamp.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// A round, and a random number of the proposing process. Counter 0: none.
using Ballot = Stamp;

// What a member has promised and accepted in the vote on the ring after `base`.
struct VoteState {
  RingStamp base;
  Ballot promised = {};
  Ballot accepted = {};
  // An encoded ClusterConfig with the next ring; empty unless `accepted` is
  // set.
  std::string value = {};

  void AppendTo(crdt::Writer& out) const;
  static VoteState ReadFrom(crdt::Reader& in);
  friend bool operator==(const VoteState&, const VoteState&) = default;
};

struct VoteMessage {
  enum class Kind : uint8_t { kPrepare, kPromise, kAccept, kAccepted, kReject };

  Kind kind = Kind::kPrepare;
  // The state that the proposer asks for, or that the acceptor has. Only
  // kPromise and kAccept carry a value.
  VoteState state;

  std::string Encode() const;
  // Errors: InvalidArgument, also for a value that does not follow the base
  // ring.
  static absl::StatusOr<VoteMessage> Decode(absl::string_view bytes);
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_VOTE_MESSAGE_H_
