// A session token: what a client has seen of one partition, as the events that
// a replica must have applied before it may answer that client again.
//
// It is checked against E alone. A dot that is merely known, because somebody
// superseded it (X), proves nothing: of the delta that minted it, the other
// half may not be here (docs/ARCHITECTURE.md, "Two sets").
//
//   a read's    the E of all whose answers were joined: what is missing from
//               the answer was seen too, as deleted. Many events of clients are
//               named by a seal (seal.h)
//   a write's   the events that it minted
//
// and with either the highest timestamp, for the order of concurrent writes to
// registers. A client unites the tokens of a partition; nothing is taken back.
// Not secret and not signed: who forges one makes only himself wait.
//
// Source: Terry et al., "Session Guarantees for Weakly Consistent Replicated
// Data" (PDIS 1994), with interval sets for version vectors.
#ifndef DOVETAIL_REPLICA_CAUSALITY_SESSION_TOKEN_H_
#define DOVETAIL_REPLICA_CAUSALITY_SESSION_TOKEN_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/context.h"
#include "crdt/event_set.h"
#include "crdt/hlc.h"
#include "replica/ids.h"

namespace dovetail::replica {

// One token, encoded. 256 KiB: some 20,000 writers to the partition that no
// seal stands for.
inline constexpr size_t kSessionTokenBytesMax = 256 << 10;
// All tokens that come with one listing, encoded: list_session_bytes_max. 1
// MiB: 256 bytes, or some 15 writers, for each of 4,096 partitions; a quarter
// of what a call may carry.
inline constexpr size_t kListSessionBytesMax = 1 << 20;

struct SessionToken {
  // Q, to which the number of the partition belongs; 0: of a session that has
  // seen nothing yet. Then all else is empty too.
  uint32_t partitions = 0;
  PartitionId partition{};
  crdt::EventSet events;
  crdt::Timestamp stamp;

  // Requires: of the same partition, or one of the two has seen nothing.
  void MergeFrom(const SessionToken& other);

  // OK if it may come with a request on `partition_in` of `partitions_in`.
  absl::Status CheckFits(PartitionId partition_in,
                         uint32_t partitions_in) const;

  // Grammar: docs/formats.md, "session token". Errors: InvalidArgument.
  std::string Encode() const;
  static absl::StatusOr<SessionToken> Decode(absl::string_view bytes);
  friend bool operator==(const SessionToken&, const SessionToken&) = default;
};

// Tokens of several partitions, as a saved session has them.
std::string EncodeSession(const std::vector<SessionToken>& tokens);

// What a replica with this context has applied, of all that it knows of, and
// its seals: what sessions are checked against.
crdt::EventSet AppliedAt(const crdt::Context& context,
                         const crdt::EventSet& seals);
// What such a replica lacks of `seen`.
crdt::EventSet MissingAt(const crdt::Context& context,
                         const crdt::EventSet& seals,
                         const crdt::EventSet& seen);

// About what a token takes in memory.
size_t BytesOf(const SessionToken& token);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CAUSALITY_SESSION_TOKEN_H_
