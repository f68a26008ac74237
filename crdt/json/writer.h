// What a session or an edge needs beyond crdt/session.h to edit documents.
#ifndef DOVETAIL_CRDT_JSON_WRITER_H_
#define DOVETAIL_CRDT_JSON_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/json/edit.h"
#include "crdt/operation.h"

namespace dovetail::crdt {

struct OperationId;

// The increment entries of one writer in one partition that it has not
// superseded. What it reads may be stale, and continuing an older sum would
// lose an increment. Forgetting one costs only another entry.
class OwnIncrements {
 public:
  static constexpr size_t kCountMax = 4096;

  void Note(const Delta& delta);
  bool Contains(Dot dot) const { return dots_.contains(dot); }

 private:
  std::set<Dot> dots_;
};

// A change that arrived after the removal of its target.
struct LostStep {
  ObjectId object;
  JsonStep step;
  Dot target = {};  // a parent of its first entry
  friend bool operator==(const LostStep&, const LostStep&) = default;
};

// `lost` are the events that a coordinator has reported, as offsets from
// id.first. Changes below an entry that the writer has removed itself, in these
// operations or as `removed_later` says, are left out.
// Errors: as of BuildSessionDelta.
absl::StatusOr<std::vector<LostStep>> DescribeLostSteps(
    absl::Span<const Operation> operations, const OperationId& id,
    absl::Span<const uint32_t> lost,
    absl::FunctionRef<bool(Dot)> removed_later);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_WRITER_H_
