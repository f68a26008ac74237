// What commands see of a partition: its rows, and in a transaction what the
// commands before them will have made of these. Nothing is written here.
#ifndef DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_
#define DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/command_set.h"
#include "crdt/delta.h"
#include "replica/partition/object_rows.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Work is counted in bytes that are read or written, with so many for each
// leaf: its dots, lengths and timestamp.
inline constexpr size_t kLeafBytes = 128;
// Of one command or transaction. A few words can ask for any amount.
inline constexpr size_t kWorkBytesMax = 64 << 20;

class WorkingState final : public crdt::Objects {
 public:
  absl::Status ScanEntries(const crdt::ObjectId& object, const crdt::Path& path,
                           const crdt::DotSpan& span,
                           EntryVisitor visit) override {
    return rows_.ScanEntries(object, path, span, visit);
  }

  struct Settings {
    const ShardOptions& options;
    const BucketDefaults& buckets;
    crdt::ActorId process;
  };
  // The references must outlive it, and `rows` not change once anything is
  // supposed. `watches_made` counts those of this process.
  WorkingState(const Settings& settings, ObjectRows& rows, uint64_t now_ms,
               uint64_t& watches_made,
               absl::FunctionRef<uint32_t()> count_copies)
      : settings_(settings),
        rows_(rows),
        now_ms_(now_ms),
        watches_made_(watches_made),
        count_copies_(count_copies) {}

  absl::Status Check(const crdt::Operation& operation) const;
  absl::Status Suppose(const crdt::Operation& operation) override;

  // Errors, also of all that reads: ResourceExhausted beyond kWorkBytesMax.
  absl::Status AddWork(size_t bytes) override;
  size_t work() const { return work_; }
  uint64_t now_ms() const { return now_ms_; }
  // A call has failed because the order of an object is being made anew. It has
  // done a step of that, so it is to be tried again in the next turn.
  bool lacks_order() const { return lacks_order_; }
  // Whether it was asked about a stored object that has expired.
  bool has_met_expired() const { return has_met_expired_; }

  absl::StatusOr<uint64_t> RankOf(const crdt::ObjectId& object,
                                  absl::string_view order_key) override;
  absl::Status WalkOrder(
      const crdt::ObjectId& object, uint64_t rank, bool down,
      absl::FunctionRef<bool(absl::string_view)> visit) override;
  std::string Watch(const std::string& bucket, const std::string& key) override;
  uint32_t CountCopies() override { return count_copies_(); }
  absl::StatusOr<Outline> OutlineOf(const crdt::ObjectId& object) override;
  absl::StatusOr<crdt::TypeBits> TypesUnder(const std::string& bucket,
                                            const std::string& key,
                                            crdt::TypeBits types) override;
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

  // The tree of an object: what is supposed, over the stored one if there is
  // one.
  struct Order final : TreeNodes {
    absl::StatusOr<std::string> Get(uint64_t number) override;
    void Put(uint64_t number, std::string node) override {
      nodes[number] = std::move(node);
    }
    std::optional<StoredOrder> stored;
    std::map<uint64_t, std::string> nodes;
    TreeRoot root;
  };

  absl::Status LoadOrder(const crdt::ObjectId& object, Order& order);
  absl::Status WithTree(const crdt::ObjectId& object,
                        absl::FunctionRef<absl::Status(OrderTree&)> use);
  absl::Status SupposeLeaf(const crdt::DeltaLeaf& part, Changed& changed);
  absl::StatusOr<crdt::Leaf> Find(const crdt::ObjectId& object,
                                  const crdt::Path& path);
  absl::Status Walk(
      const crdt::ObjectId& object, const crdt::Path& prefix,
      const crdt::Path& after,
      absl::FunctionRef<bool(const crdt::Path&, const crdt::Leaf&)> visit);

  const Settings settings_;
  ObjectRows& rows_;
  const uint64_t now_ms_;
  uint64_t& watches_made_;
  const absl::FunctionRef<uint32_t()> count_copies_;
  std::map<crdt::ObjectId, Order> orders_;
  bool lacks_order_ = false;
  bool has_met_expired_ = false;
  std::map<crdt::ObjectId, Changed> changed_;
  uint64_t next_event_ = 1;
  size_t work_ = 0;
};

// Mints what is only supposed. No replica has its events: nodes draw 62 bits.
inline constexpr crdt::ActorId kSupposingActor{0};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_WORKING_STATE_H_
