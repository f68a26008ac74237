// The order of one large sorted set or list in a database of Redis, as a
// replica keeps it beside the rows: a tree (order_tree.h), and as node 0 its
// head.
//
//   head = version, root:varint, size:varint, next node:varint,
//          swept:varint, first node:varint, (00 | 01, built until:bytes)
//
// It is derived, so no digest covers it and no peer is sent it. Rows can change
// behind its back only by damage. That shows as a key that is missing or there
// twice, or as another size; then the tree is given up, and made anew in steps
// when it is next needed. No write ever fails for it.
#ifndef DOVETAIL_REPLICA_PARTITION_STORED_ORDER_H_
#define DOVETAIL_REPLICA_PARTITION_STORED_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/path.h"
#include "crdt/state_view.h"
#include "crdt/type.h"
#include "replica/ids.h"
#include "replica/options.h"
#include "replica/partition/order_tree.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// For one use: it must not be kept while another one of the object writes.
class StoredOrder final : public TreeNodes {
 public:
  // The references must outlive it. A head that cannot be read is that of a
  // tree that was given up. So is one with nodes numbered below `floor`, which
  // is raised when a lost table may have uncovered old nodes.
  StoredOrder(RowStore& rows, const ShardOptions& options,
              PartitionId partition, const crdt::ObjectId& object,
              uint64_t floor);

  // The leaf at `path` has changed (crdt/types/order.h).
  void Replace(const crdt::Path& path,
               const std::optional<std::string>& old_key,
               const std::optional<std::string>& new_key);
  // The object has no members, or none with rows of their own.
  void Clear();

  // Whether it has all `members` that the object has.
  bool IsWhole(uint64_t members) const {
    return !built_until_ && root_.size == members;
  }
  void GiveUp();
  // One step towards that. Errors: those of `rows`; DataLoss if it is whole by
  // them and they are not so many.
  absl::Status BuildSome(crdt::StateView& rows, uint64_t members);

  const TreeRoot& root() const { return root_; }
  absl::StatusOr<std::string> Get(uint64_t number) override;
  void Put(uint64_t number, std::string node) override;

 private:
  std::string KeyOf(uint64_t number) const;
  // Removes so many nodes of trees that were given up.
  void Sweep(size_t nodes);
  void WriteHead();

  RowStore& rows_;
  const ShardOptions& options_;
  const crdt::ObjectId object_;
  const std::string prefix_;
  TreeRoot root_;
  // Nodes from the one up to the other are of trees that were given up.
  uint64_t swept_;
  uint64_t first_node_;
  std::optional<crdt::Path> built_until_;  // it has the leaves up to this one
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_STORED_ORDER_H_
