#include "replica/commands/command_writes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/mutate.h"
#include "replica/commands/intent.h"
#include "replica/commands/working_state.h"

namespace dovetail::replica {
namespace {

using crdt::Operation;

// Of a write that need not be one delta: a turn stays some milliseconds.
constexpr size_t kWriteLeavesMax = 2'000;

size_t PathBytes(const std::string& name) {
  return name.size() + static_cast<size_t>(std::ranges::count(name, '\0'));
}

// nullopt: it takes several deltas.
absl::StatusOr<std::optional<size_t>> BytesOfDelete(const Operation& gone,
                                                    ObjectRows& rows) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring object,
                            rows.ExpiryOf(gone.object));
  if (!object.large) return BytesOf(gone) + object.leaves * kLeafBytes;
  if (object.visible > crdt::kDotsPerClearDelta) return std::nullopt;
  const auto no_stamp = [](crdt::Timestamp observed) { return observed; };
  crdt::DeltaBuilder builder(rows, {kSupposingActor, 1}, no_stamp);
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::MutationOutcome outcome,
                            builder.Add(gone));
  if (outcome.more) return std::nullopt;
  const std::optional<crdt::Delta> delta = builder.Finish();
  return delta ? delta->Encode().size() + delta->leaves.size() * kLeafBytes : 0;
}

void DropWhatIsDeletedLater(std::vector<Operation>& operations) {
  std::map<crdt::ObjectId, size_t> last_delete;
  for (size_t i = 1; i < operations.size(); ++i) {
    if (operations[i].verb == crdt::Verb::kDelete) {
      last_delete[operations[i].object] = i;
    }
  }
  if (last_delete.empty()) return;
  std::vector<Operation> kept;
  for (size_t i = 0; i < operations.size(); ++i) {
    const auto deleted = last_delete.find(operations[i].object);
    if (deleted != last_delete.end() && i < deleted->second) continue;
    kept.push_back(std::move(operations[i]));
  }
  operations = std::move(kept);
}

// Of a transaction, which it cannot be part of. It goes last where it can: what
// comes before it may be the copy that a RENAME has made.
bool GoesFirst(const std::vector<Operation>& operations, size_t index) {
  const crdt::ObjectId& object = operations[index].object;
  return std::any_of(
      operations.begin() + static_cast<ptrdiff_t>(index) + 1, operations.end(),
      [&](const Operation& later) { return later.object.key == object.key; });
}

}  // namespace

size_t BytesOf(const Operation& operation) {
  size_t bytes = operation.object.key.size() + operation.value.size() +
                 PathBytes(operation.child.name) + kLeafBytes;
  for (const crdt::Field& field : operation.fields) {
    bytes += PathBytes(field.name);
  }
  for (const std::string& element : operation.elements) {
    bytes += PathBytes(element) + kLeafBytes;
  }
  return bytes;
}

size_t BytesOf(absl::Span<const Operation> operations) {
  size_t bytes = 0;
  for (const Operation& operation : operations) bytes += BytesOf(operation);
  return bytes;
}

absl::StatusOr<bool> IsTooLargeForIntent(absl::Span<const Operation> operations,
                                         ObjectRows& rows) {
  for (const Operation& operation : operations) {
    if (operation.verb != crdt::Verb::kDelete) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring object,
                              rows.ExpiryOf(operation.object));
    if (object.visible > crdt::kDotsPerClearDelta) return true;
  }
  return BytesOf(operations) > kIntentDeltaBytesMax;
}

absl::StatusOr<std::list<WriteRequest>> CutIntoWrites(
    std::vector<Operation> operations, ObjectRows& rows, bool one_delta) {
  DropWhatIsDeletedLater(operations);
  std::list<WriteRequest> writes;
  WriteRequest* open = nullptr;
  size_t bytes = 0;
  size_t leaves = 0;
  for (size_t i = 0; i < operations.size(); ++i) {
    Operation& operation = operations[i];
    std::optional<size_t> its_bytes = BytesOf(operation);
    if (operation.verb == crdt::Verb::kDelete) {
      DOVETAIL_ASSIGN_OR_RETURN(its_bytes, BytesOfDelete(operation, rows));
    }
    if (!its_bytes) {
      const bool first = one_delta && GoesFirst(operations, i);
      (first ? writes.emplace_front() : writes.emplace_back())
          .operations.push_back(std::move(operation));
      if (!one_delta) open = nullptr;
      continue;
    }
    const size_t its_leaves = std::max<size_t>(1, operation.elements.size());
    bytes += *its_bytes;
    leaves += its_leaves;
    if (open != nullptr && one_delta && bytes > kWriteBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the transaction writes too much to one partition; the limit is ",
          kWriteBytesMax, " bytes, including an overhead of ", kLeafBytes,
          " bytes per value"));
    }
    if (open == nullptr || bytes > kWriteBytesMax ||
        (!one_delta && leaves > kWriteLeavesMax)) {
      open = &writes.emplace_back();
      bytes = *its_bytes;
      leaves = its_leaves;
    }
    open->operations.push_back(std::move(operation));
  }
  return writes;
}

}  // namespace dovetail::replica
