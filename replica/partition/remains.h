// What is left of an object, to be held against its header
// (partition_repair.cc, partition_pieces.cc).
#ifndef DOVETAIL_REPLICA_PARTITION_REMAINS_H_
#define DOVETAIL_REPLICA_PARTITION_REMAINS_H_

#include <utility>

#include "crdt/expiry.h"
#include "crdt/leaf.h"
#include "crdt/type.h"
#include "replica/partition/object_rows.h"

namespace dovetail::replica {

// What the rows that are there make of one object.
struct Remains {
  crdt::ObjectId object;
  bool header = false;
  bool inline_rows = false;  // its leaves stand in its header
  bool hidden = false;       // and yet there are rows of leaves
  ObjectHeader there;        // what its rows come to, without leaves
  ObjectHeader decoded;      // what its header says, without leaves

  explicit Remains(crdt::ObjectId of = {}) : object(std::move(of)) {}
  void Add(const FoundRow& row) {
    header |= row.header;
    inline_rows |= row.header && !row.exploded;
    hidden |= !row.header && inline_rows;
    if (row.header) {
      decoded.visible = row.decoded.visible;
      decoded.count = row.decoded.count;
      decoded.times = row.decoded.times;
      there.recorded = row.decoded.recorded;
    }
    for (const auto& [path, leaf] : row.leaves) {
      there.visible += row.IsVisible(path, leaf) ? 1 : 0;
      ++there.count;
    }
    NoteExpiry(row);
  }

  // In key order: a string's setting overrides the time of its text.
  void NoteExpiry(const FoundRow& row) {
    for (const auto& [path, leaf] : row.leaves) {
      if (path.IsExpiry()) {
        there.times = crdt::ExpiryTimes::Of(object.type, leaf, {});
      } else if (object.type == crdt::Type::kString && !row.entry) {
        there.times = crdt::ExpiryTimes::Of(object.type, {}, leaf);
      }
    }
  }

  // Whether readers, who begin at the header, see all of it.
  bool Fits() const {
    return inline_rows ? !hidden
                       : header && decoded.count == there.count &&
                             decoded.visible == there.visible && HasSameTime();
  }

 private:
  // A header without a write time omits a string's "never".
  bool HasSameTime() const {
    return decoded.times.latest_ms == there.times.latest_ms ||
           (object.type == crdt::Type::kString && there.times.is_never() &&
            decoded.times.latest_ms == 0);
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_REMAINS_H_
