// The intent record of a partition: what its leaseholder has decided to write.
// It is an ordinary multi-value register in kIntentBucket, so replication,
// repair, transfers and backups carry it.
//
//   intent = version, epoch:varint, term, sequence:varint, events,
//            count:varint, delta:bytes...
#ifndef DOVETAIL_REPLICA_COMMANDS_INTENT_H_
#define DOVETAIL_REPLICA_COMMANDS_INTENT_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/event_set.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "replica/commands/command_message.h"
#include "replica/ids.h"
#include "replica/partition/coverage.h"

namespace dovetail::replica {

// Together they fit one value.
inline constexpr size_t kIntentDeltaBytesMax = 960 << 10;
inline constexpr size_t kIntentEventBytesMax = 56 << 10;

// A term holds for one ring, and new owners may begin with lower terms.
struct IntentBallot {
  uint64_t epoch = 0;
  Term term;
  uint64_t sequence = 0;
  friend auto operator<=>(const IntentBallot&, const IntentBallot&) = default;
};

struct Intent {
  IntentBallot ballot;
  // What the conditions were checked against, and no majority had confirmed.
  crdt::EventSet events = {};
  std::vector<std::string> deltas = {};  // encoded

  std::string Encode() const;
  // Errors: DataLoss.
  static absl::StatusOr<Intent> Decode(absl::string_view bytes);
};

struct StoredIntent {
  crdt::Dot dot;
  Intent intent;
};

// Cost: about as many hashes as there are partitions.
crdt::ObjectId IntentObjectOf(PartitionId partition, uint32_t partitions);
// The concurrent values, by ascending ballot.
absl::StatusOr<std::vector<StoredIntent>> ReadIntents(
    crdt::StateView& state, const crdt::ObjectId& object);
// The objects of those deltas that `applied` lacks.
absl::StatusOr<std::set<crdt::ObjectId>> PendingObjects(
    const std::vector<StoredIntent>& stored, const Coverage& applied);
// `replaced` must ascend.
crdt::Operation WriteOfIntent(const crdt::ObjectId& object,
                              const Intent& intent,
                              std::vector<crdt::Dot> replaced);

// For a write whose intent has failed with `why`.
absl::Status IntentError(const absl::Status& why, bool may_take_effect);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_INTENT_H_
