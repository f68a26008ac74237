// How nodes with identical settings and empty disks agree on creating one
// cluster.
//
// In rounds, each calls the seeds and every node that it knows of, and both
// sides tell whom they have heard from. A node creates the cluster only if its
// name is the lowest, and all that it knows of have answered in this round that
// they still wait. The others then find it running, and join.
//
// Two nodes that both reach some third one cannot both create a cluster. The
// one that calls it second learns of the other, and needs its answer. By then
// the other has either stopped waiting, or learns of the caller.
#ifndef DOVETAIL_REPLICA_CLUSTER_RENDEZVOUS_H_
#define DOVETAIL_REPLICA_CLUSTER_RENDEZVOUS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/cluster/cluster_config.h"

namespace dovetail::replica {

// Grammar: docs/formats.md, "Rendezvous".
struct RendezvousMessage {
  static constexpr size_t kAddressesMax = 1024;

  MemberRecord sender;
  uint64_t process = 0;  // random
  // The settings that initial members must share, as text. Empty: the sender is
  // in a cluster already.
  std::string settings = {};
  // The client addresses of those it has heard from.
  std::set<std::string> addresses = {};

  std::string Encode() const;
  // Errors: InvalidArgument.
  static absl::StatusOr<RendezvousMessage> Decode(absl::string_view bytes);
};

// Times are steady ones.
class Rendezvous {
 public:
  // Without a newcomer. Running members contact the seeds within this time.
  static constexpr absl::Duration kQuietTime = absl::Seconds(8);
  // A silent node may be starting as a member, and is awaited for so long.
  static constexpr absl::Duration kForgetAfter = absl::Seconds(20);

  Rendezvous(RendezvousMessage self, size_t expected, absl::Duration now)
      : self_(std::move(self)), expected_(expected), changed_at_(now) {}

  // What it sends, and what it answers.
  RendezvousMessage message() const;
  void OnCall(const RendezvousMessage& theirs, absl::Duration now);

  // Returns whom to call besides the seeds.
  std::set<std::string> BeginRound(absl::Duration now);
  void OnAnswer(const RendezvousMessage& theirs, bool is_seed,
                absl::Duration now);
  // Something listens at an address, but has not said what it is.
  void OnTrouble(const absl::Status& why) { round_.trouble.Update(why); }
  // Once all calls have ended. Returns the initial members by name, if this
  // node is to create the cluster; from then on it must not answer as a waiting
  // node. Errors: why it waits.
  absl::StatusOr<std::vector<MemberRecord>> EndRound(absl::Duration now) const;

 private:
  struct Heard {
    RendezvousMessage message;  // without addresses
    absl::Duration at;
  };
  struct Round {
    absl::Duration began;
    std::set<std::string> mentioned = {};
    std::set<std::string> answered = {};
    bool seed_answered = false;
    absl::Status trouble = absl::OkStatus();
  };

  // All that it has heard from or of.
  std::set<std::string> KnownAddresses() const;
  // The nodes that wait, by name. Errors: why they cannot form one cluster.
  absl::StatusOr<std::vector<MemberRecord>> Candidates() const;

  const RendezvousMessage self_;
  const size_t expected_;
  absl::Duration changed_at_;
  std::map<std::string, Heard> heard_;  // by client address
  Round round_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RENDEZVOUS_H_
