// Deltas that a coordinator makes beside a session's write, in the same turn.
// The session's own delta must be the same at every node.
#ifndef DOVETAIL_REPLICA_REQUESTS_CORRECTIONS_H_
#define DOVETAIL_REPLICA_REQUESTS_CORRECTIONS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "crdt/token.h"
#include "replica/partition/partition.h"

namespace dovetail::replica {

class Corrections {
 public:
  virtual ~Corrections() = default;

  // The partition's rows show the result.
  virtual absl::Status ApplyAs(
      AuthorId author, absl::Span<const crdt::Operation> operations) = 0;
  absl::Status Apply(absl::Span<const crdt::Operation> operations) {
    return ApplyAs(AuthorId::kTrusted, operations);
  }
  absl::Status Remove(crdt::ObservedToken token,
                      AuthorId author = AuthorId::kTrusted);
  // What `operations` find expired. Returns an outcome if a large object takes
  // more turns.
  virtual absl::StatusOr<std::optional<MutateOutcome>> RemoveExpired(
      absl::Span<const crdt::Operation> operations, ExpiryClock clock) = 0;
};

// Those of a write without an intent: the node's own events, applied at once.
class AppliedCorrections final : public Corrections {
 public:
  // `partition` must outlive it.
  AppliedCorrections(Partition& partition, const SchemaContext& schemas)
      : partition_(partition), schemas_(schemas) {
    schemas_.spares = true;
  }

  // Encoded.
  const std::vector<std::string>& deltas() const { return deltas_; }

 private:
  absl::Status ApplyAs(AuthorId author,
                       absl::Span<const crdt::Operation> operations) override;
  absl::StatusOr<std::optional<MutateOutcome>> RemoveExpired(
      absl::Span<const crdt::Operation> operations, ExpiryClock clock) override;
  void Add(MutateOutcome::Minted minted);

  Partition& partition_;
  SchemaContext schemas_;
  std::vector<std::string> deltas_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_CORRECTIONS_H_
