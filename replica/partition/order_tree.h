// A sorted set of byte strings that knows the rank of each: a B+-tree with
// counts, whose nodes are rows. It is read by single rows only, so what RocksDB
// keeps of removed ones is never passed over, which would be most of a queue.
//
//   node  = version, 00, count:varint, key:bytes...                 a leaf
//         | version, 01, count:varint, { least:bytes, node:varint,
//                                        keys:varint }...           above
//
// `least` of the first child is not looked at. A node that is full is split,
// one that is empty goes, and none are merged: there are never more leaves than
// keys.
#ifndef DOVETAIL_REPLICA_PARTITION_ORDER_TREE_H_
#define DOVETAIL_REPLICA_PARTITION_ORDER_TREE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::replica {

// Where the nodes of one tree are kept, by their numbers.
class TreeNodes {
 public:
  virtual ~TreeNodes() = default;
  // Empty if there is none.
  virtual absl::StatusOr<std::string> Get(uint64_t number) = 0;
  // An empty one is removed.
  virtual void Put(uint64_t number, std::string node) = 0;
};

struct TreeRoot {
  uint64_t node = 0;  // 0: there are no keys
  uint64_t size = 0;
  uint64_t next_node = 1;
};

// Errors of all: those of `nodes`; DataLoss, if the tree is not sound or not
// what the call takes it for. It is of no use after an error of Insert or
// Erase.
class OrderTree {
 public:
  // The references must outlive it.
  OrderTree(TreeNodes& nodes, TreeRoot& root, size_t node_entries_max)
      : nodes_(nodes), root_(root), entries_max_(node_entries_max) {}

  // Requires: the first is there and the second is not, unless they are one.
  absl::Status Replace(const std::optional<std::string>& old_key,
                       const std::optional<std::string>& new_key);

  // How many keys are less.
  absl::StatusOr<uint64_t> RankOf(absl::string_view key);
  // From that rank on, until `visit` returns false. It must not change the
  // tree.
  absl::Status Walk(uint64_t rank, bool down,
                    absl::FunctionRef<bool(absl::string_view)> visit);

 private:
  struct Entry {
    absl::string_view key;
    uint64_t child = 0;
    uint64_t keys = 1;
  };
  struct Node {
    uint64_t number = 0;
    bool leaf = true;
    std::vector<Entry> entries;
    size_t at = 0;  // the entry that the way down takes
  };
  // From the root to a leaf, and the bytes that their entries lie in.
  struct Way {
    std::vector<Node> nodes;
    std::vector<std::string> rows;
  };

  absl::Status Insert(absl::string_view key);
  absl::Status Erase(absl::string_view key);
  // `choose` sets `at` of each node.
  absl::StatusOr<Way> Descend(absl::FunctionRef<void(Node&)> choose);
  absl::StatusOr<Way> WayTo(absl::string_view key);
  bool IsFull(const Node& node) const;
  // Writes its second half as a new node, and returns the entry for that.
  Entry Split(Node& node);
  void Write(const Node& node);

  TreeNodes& nodes_;
  TreeRoot& root_;
  const size_t entries_max_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_ORDER_TREE_H_
