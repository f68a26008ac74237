// What commands see of a partition: its rows, and in a transaction what the
// commands before them will have made of these. Nothing is written here.
#ifndef DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_
#define DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/command_set.h"
#include "replica/partition/object_rows.h"

namespace dovetail::replica {

// Work is counted in bytes that are read or written, with so many for each
// leaf: its dots, lengths and timestamp.
inline constexpr size_t kLeafBytes = 128;
// Of one command or transaction. A few words can ask for any amount.
inline constexpr size_t kWorkBytesMax = 64 << 20;

class WorkingState final : public crdt::Objects {
 public:
  // `rows` must outlive it, and not change once anything is supposed.
  WorkingState(ObjectRows& rows, uint64_t now_ms)
      : rows_(rows), now_ms_(now_ms) {}

  // From now on it shows what `operation` would leave. Errors: of
  // DeltaBuilder::Add.
  absl::Status Suppose(const crdt::Operation& operation);

  // Errors, also of all that reads: ResourceExhausted beyond kWorkBytesMax.
  absl::Status AddWork(size_t bytes);
  size_t work() const { return work_; }

  absl::StatusOr<Outline> OutlineOf(const crdt::ObjectId& object) override;
  absl::StatusOr<crdt::Leaf> Get(const crdt::ObjectId& object,
                                 const crdt::Path& path) override;
  absl::Status Scan(
      const crdt::ObjectId& object, const crdt::Path& prefix,
      const crdt::Path& after,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit)
      override;

 private:
  struct Changed {
    bool deleted = false;  // its rows do not count
    uint64_t size = 0;
    std::map<crdt::Path, crdt::Leaf> leaves;  // empty ones too
  };

  absl::StatusOr<crdt::Leaf> Find(const crdt::ObjectId& object,
                                  const crdt::Path& path);
  absl::Status Walk(
      const crdt::ObjectId& object, const crdt::Path& prefix,
      const crdt::Path& after,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit);

  ObjectRows& rows_;
  const uint64_t now_ms_;
  std::map<crdt::ObjectId, Changed> changed_;
  uint64_t next_event_ = 1;
  size_t work_ = 0;
};

// Mints what is only supposed. No replica has its events: nodes draw 62 bits.
inline constexpr crdt::ActorId kSupposingActor{0};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_
