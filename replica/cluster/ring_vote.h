// Single-decree Paxos, by which the members of one ring choose the next. Any
// node may propose. There is no leader and no log: the chosen ring spreads by
// gossip, and a node that has it takes no further part in that vote.
//
// Source: Lamport, "Paxos Made Simple", 2001.
#ifndef DOVETAIL_REPLICA_CLUSTER_RING_VOTE_H_
#define DOVETAIL_REPLICA_CLUSTER_RING_VOTE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replica/cluster/vote_message.h"
#include "replica/cluster/voted_ring.h"
#include "replica/splitmix.h"

namespace dovetail::replica {

class RingVote {
 public:
  struct Electorate {
    RingStamp ring;
    std::set<NodeId> members;
    size_t quorum = 0;
    bool includes_self = false;  // on its present disk
  };
  using Outbox = std::vector<std::pair<NodeId, VoteMessage>>;
  // Returns whether the state is on stable storage.
  using Save = std::function<bool(const VoteState&)>;

  // Requires: no other process has had this `seed`.
  RingVote(VoteState stored, Save save, uint64_t seed)
      : state_(std::move(stored)),
        save_(std::move(save)),
        process_{seed},
        random_(seed) {}

  // Ends this node's proposal.
  void SetElectorate(Electorate electorate);
  // Another value is proposed instead if a member has already accepted it.
  void Propose(std::string value, absl::Duration now);
  // Returns the chosen value if this message completes the quorum.
  std::optional<std::string> Handle(NodeId from, const VoteMessage& message,
                                    absl::Duration now);
  void HandleTimers(absl::Duration now);

  // Including those to this node.
  Outbox TakeMessages() { return std::exchange(outbox_, {}); }
  absl::Duration next_deadline() const;

  bool proposing() const { return proposal_.has_value(); }
  // The value that this node has accepted in the present vote, if any.
  const std::string* undecided() const;
  // When a proposer was last heard from in the present vote.
  absl::Duration last_request() const { return last_request_; }

 private:
  using Kind = VoteMessage::Kind;
  enum class Phase : uint8_t { kPrepare, kAccept, kBackoff };
  struct Proposal {
    std::string value;
    absl::Duration deadline;
    Phase phase = Phase::kBackoff;
    Ballot ballot = {};
    Ballot adopted = {};  // the highest accepted ballot among the promises
    std::set<NodeId> agreed = {};
    absl::Duration retry_at = {};
  };

  void OnRequest(NodeId from, const VoteMessage& request);
  void Prepare(absl::Duration now);
  void SendRequests(absl::Duration now);

  VoteState state_;
  const Save save_;
  const NodeId process_;
  SplitMix random_;
  Electorate electorate_;
  std::optional<Proposal> proposal_;
  uint64_t highest_round_ = 0;
  absl::Duration last_request_ = -absl::InfiniteDuration();
  Outbox outbox_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RING_VOTE_H_
