// The secondary indexes of one partition replica, or of an edge: which it
// maintains, and how far each is built. Entries and state commit with the rows,
// so after a crash an index is exactly as complete as it says.
//
// A build first deletes the entries that are there, and then indexes the
// documents in the order of the key index. Meanwhile each change of a document
// writes all its entries.
//
//   state = version, count:varint, (definition, built:8, [next:bytes])...
#ifndef DOVETAIL_REPLICA_PARTITION_SECONDARY_INDEXES_H_
#define DOVETAIL_REPLICA_PARTITION_SECONDARY_INDEXES_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/leaf.h"
#include "crdt/type.h"
#include "replica/ids.h"
#include "replica/store/field_index.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Appends the entries of the document in a row, if it holds one that decodes.
void AppendEntriesOfRow(const FieldIndexes& indexes, absl::string_view row_key,
                        absl::string_view row,
                        std::vector<std::string>& entries);

// Changes become part of the turn.
class SecondaryIndexes {
 public:
  struct State {
    std::shared_ptr<const FieldIndex> index;
    // Where in the key index its build goes on. Empty: it has to start over.
    // Nullopt: it is built.
    std::optional<std::string> next;
  };

  // `rows` must outlive it.
  SecondaryIndexes(RowStore& rows, PartitionId partition);
  absl::Status Load(Storage& storage);

  // Drops all others. New ones need a build if there are rows. Returns whether
  // anything has changed.
  enum class Rows : uint8_t { kNone, kSome };
  bool Define(const FieldIndexes& indexes, Rows rows);
  // Rows, or the entries in `damaged`, may have changed unnoticed.
  void Restart(const KeyRange& damaged = {});
  // The builds in `bucket` have come that far.
  void Advance(absl::string_view bucket,
               const std::optional<std::string>& next);
  // Whether a build was begun or set back, or an index dropped, since the last
  // call.
  bool TakeChanged() { return std::exchange(changed_, false); }

  void OnChange(const crdt::ObjectId& object, const crdt::Leaf& before,
                const crdt::Leaf& after);
  // Writes its entries in the indexes that are being built.
  void Build(const crdt::ObjectId& object, const crdt::Leaf& document);
  void Put(std::string entry);

  const std::vector<State>& all() const { return all_; }
  // Those that are built.
  FieldIndexes Built() const;
  bool Covers(const crdt::ObjectId& object) const;
  // False for an entry of an index that was dropped, or has to start over.
  bool Keeps(absl::string_view entry) const;

 private:
  void Save();

  RowStore& rows_;
  const PartitionId partition_;
  std::string entry_value_;
  std::vector<State> all_;
  bool changed_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_SECONDARY_INDEXES_H_
