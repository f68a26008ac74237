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
  // `partition` must outlive it.
  Corrections(Partition& partition, const SchemaContext& schemas)
      : partition_(partition), schemas_(schemas) {
    schemas_.spares = true;
  }

  absl::Status Apply(absl::Span<const crdt::Operation> operations,
                     AuthorId author = AuthorId::kTrusted);
  absl::Status Remove(crdt::ObservedToken token,
                      AuthorId author = AuthorId::kTrusted);
  // What `operations` find expired. Returns an outcome if a large object takes
  // more turns.
  absl::StatusOr<std::optional<MutateOutcome>> RemoveExpired(
      absl::Span<const crdt::Operation> operations, ExpiryClock clock);

  // Encoded, and applied here.
  const std::vector<std::string>& deltas() const { return deltas_; }

 private:
  void Add(MutateOutcome::Minted minted);

  Partition& partition_;
  SchemaContext schemas_;
  std::vector<std::string> deltas_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_CORRECTIONS_H_
