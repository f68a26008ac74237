// What mutators and queries may see of one partition's objects. The partition
// implements it over rows, the tests over a plain Store.
#ifndef DOVETAIL_CRDT_STATE_VIEW_H_
#define DOVETAIL_CRDT_STATE_VIEW_H_

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "crdt/type.h"
#include "crdt/write_time.h"

namespace dovetail::crdt {

class StateView {
 public:
  virtual ~StateView() = default;

  // The leaf at `path`, empty if there is none.
  virtual absl::StatusOr<Leaf> Get(const ObjectId& object,
                                   const Path& path) = 0;

  // Visits the non-empty leaves of `object` whose path starts with `prefix`
  // and, if `after` is not empty, is greater than `after` and does not start
  // with it, in path order, until `visit` returns false.
  virtual absl::Status Scan(
      const ObjectId& object, const Path& prefix, const Path& after,
      absl::FunctionRef<bool(const Path&, const Leaf&)> visit) = 0;

  // Get and Scan return the head of a wide leaf (wide_leaf.h). This visits the
  // entries that its Total stands for, within `span` and in order, until
  // `visit` returns false.
  using EntryVisitor = absl::FunctionRef<bool(Dot, const Tally&)>;
  virtual absl::Status ScanEntries(const ObjectId& /*object*/,
                                   const Path& /*path*/,
                                   const DotSpan& /*span*/,
                                   EntryVisitor /*visit*/) {
    return absl::InternalError("this view lacks the entries of a wide counter");
  }

  // How many leaves of `object` show something; nullopt: only a scan can tell.
  virtual absl::StatusOr<std::optional<uint64_t>> CountVisible(
      const ObjectId& /*object*/) {
    return std::nullopt;
  }

  virtual absl::StatusOr<WriteTime> WriteTimeOf(const ObjectId& /*object*/) {
    return WriteTime();
  }
};

// A StateView over one object held in memory; `store` must outlive it.
class StoreView final : public StateView {
 public:
  explicit StoreView(const Store& store, WriteTime written = {})
      : store_(store), written_(written) {}
  absl::StatusOr<Leaf> Get(const ObjectId&, const Path& path) override;
  absl::Status Scan(
      const ObjectId&, const Path& prefix, const Path& after,
      absl::FunctionRef<bool(const Path&, const Leaf&)> visit) override;
  absl::StatusOr<WriteTime> WriteTimeOf(const ObjectId&) override {
    return written_;
  }

 private:
  const Store& store_;
  const WriteTime written_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_STATE_VIEW_H_
