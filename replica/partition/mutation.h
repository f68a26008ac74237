// What a mutation at a partition is told beside its operations, and what it
// did.
#ifndef DOVETAIL_REPLICA_PARTITION_MUTATION_H_
#define DOVETAIL_REPLICA_PARTITION_MUTATION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/dot.h"
#include "crdt/path.h"
#include "replica/bucket_properties.h"
#include "replica/request.h"

namespace dovetail::replica {

// What a mutation needs to be checked against schemas (schema_guard.h).
struct SchemaContext {
  const BucketDefaults* buckets = nullptr;  // null: it is not checked
  absl::string_view subject = {};           // both as in WriteRequest
  EventSearch search = EventSearch::kNone;
  // It only removes, and leaves what a schema protects instead of failing.
  bool spares = false;
};

// By what time objects have expired (crdt/expiry.h) for a mutation, and how
// long those live that it begins.
struct ExpiryClock {
  uint64_t now_ms = 0;  // 0: nothing has, and nothing will
  // Enough peers go by it that content may be removed for it.
  bool sure = true;
  const BucketDefaults* buckets = nullptr;  // null: none says anything
  // The running processes of other nodes, by node. Set with `owners`.
  const std::map<NodeId, crdt::ActorId>* peers = nullptr;
  absl::Span<const NodeId> owners = {};  // of the partition
  bool confirmed = false;                // both as in ExpiryCheck
  IfExpired in_doubt = IfExpired::kRefuse;
  // When its values were written, if that is not `now_ms`.
  uint64_t written_ms = 0;
  // Objects that get a time from the next delta, so that these values have one.
  std::vector<crdt::ObjectId> timed = {};
  // Of an edge's write: the times that the edge knew.
  absl::Span<const Lifetime> lifetimes = {};
  // The mutation removes what it finds expired, and does nothing else: what is
  // written there while a large object goes in parts is none of it.
  bool only_expired = false;
  // Times are set for what a delta that is to follow begins.
  bool times_ahead = false;
  // Where the last part of a large expired object ended that the same mutation
  // removed (MutateOutcome): a hint.
  crdt::Path expired_after = {};
  SchemaContext schemas = {};

  void Adopt(const ExpiryCheck& check) {
    if (check.now_ms != 0) now_ms = check.now_ms;
    confirmed = check.confirmed;
    in_doubt = check.in_doubt;
  }
};

// What becomes of a write that edits a removed or missing part of a document.
enum class LostEdits : uint8_t {
  kRefuse,  // with FailedPrecondition, or Unavailable if it may yet arrive
  kReport,  // its writer has built on it, or another node may have applied it
};

// What a mutation did. Without `minted` it changed nothing.
struct MutateOutcome {
  struct Minted {
    crdt::DotRun events;
    std::string delta;  // encoded
  };
  std::optional<Minted> minted;
  // An operation with an id that had been applied here before; `minted` is
  // what it minted then.
  bool duplicate = false;
  std::vector<bool> not_observed;  // per operation
  bool more = false;               // a clear that goes on after `resume_after`
  crdt::Path resume_after;
  // It has removed a part of a large object that has expired, up to there.
  crdt::Path expired_after;
  // As in WriteReply.
  std::optional<crdt::Dot> first_edit;
  std::vector<uint32_t> lost_entries;
  std::vector<uint32_t> too_late;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_MUTATION_H_
