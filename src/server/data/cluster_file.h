// The file CLUSTER in a data directory: what this node knows of its cluster, so
// that it needs to be told once. Replaced as a whole whenever it changes; one
// that is damaged is refused, since a node that forgets a commit is led by it
// until it meets another.
//
//   "dovetail cluster, layout 1\n" bytes(state) hash(state)
//   state = version, varint incarnation, bytes listen, bytes peer listen,
//           bytes self, bytes configuration, count(peers), bytes peer*
//
// Primitives: crdt/codec.h; a hash is two fixed64; self and peers are
// replica::EncodeMemberRecord, the configuration EncodeClusterConfig.
//
// What nodes have announced is in a second file, FEATURES:
//
//   "dovetail features, layout 1\n" bytes(state) hash(state)
//   state = version, varint incarnation, replica::Announcements
//
// VOTES has what this node has promised and accepted in a vote on the next
// ring:
//
//   "dovetail votes, layout 1\n" bytes(replica::VoteState) hash(state)
#ifndef DOVETAIL_SRC_SERVER_DATA_CLUSTER_FILE_H_
#define DOVETAIL_SRC_SERVER_DATA_CLUSTER_FILE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/cluster/announcements.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/vote_message.h"

namespace dovetail::server {

inline constexpr char kClusterFile[] = "CLUSTER";
inline constexpr char kFeaturesFile[] = "FEATURES";
inline constexpr char kVotesFile[] = "VOTES";

struct ClusterState {
  // Of gossip, at the last start.
  uint64_t incarnation = 0;
  std::string listen;       // as configured, for a start without flags
  std::string peer_listen;  // as configured
  replica::MemberRecord self;
  replica::ClusterConfig config;  // with a ring
  std::vector<replica::MemberRecord> peers;
  friend bool operator==(const ClusterState&, const ClusterState&) = default;
};

std::string EncodeClusterState(const ClusterState& state);
// Errors: InvalidArgument.
absl::StatusOr<ClusterState> DecodeClusterState(absl::string_view bytes);

// Nullopt if there is none. Errors: DataLoss if it is damaged,
// FailedPrecondition if it cannot be read, or a later release wrote it.
absl::StatusOr<std::optional<ClusterState>> LoadClusterState(
    const std::string& data_dir);
// Durable when it returns OK. Errors: FailedPrecondition.
absl::Status SaveClusterState(const std::string& data_dir,
                              const ClusterState& state);

// `incarnation`: of CLUSTER. Empty if there is no file, or if a release that
// does not maintain it has run since. Errors: as LoadClusterState.
absl::StatusOr<replica::Announcements> LoadAnnouncements(
    const std::string& data_dir, uint64_t incarnation);
// Call it before CLUSTER gets a new `incarnation`. Errors: FailedPrecondition.
absl::Status SaveAnnouncements(const std::string& data_dir,
                               uint64_t incarnation,
                               const replica::Announcements& announcements);

// Empty if there is no file. Errors: as LoadClusterState.
absl::StatusOr<replica::VoteState> LoadVoteState(const std::string& data_dir);
// Durable when it returns OK. Errors: FailedPrecondition.
absl::Status SaveVoteState(const std::string& data_dir,
                           const replica::VoteState& state);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_CLUSTER_FILE_H_
