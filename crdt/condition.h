// The conditions of a batch (docs/conditions.md). They are checked against the
// state before the batch, wherever they stand in it. What has expired is
// absent. Lower bounds on one counter add up.
#ifndef DOVETAIL_CRDT_CONDITION_H_
#define DOVETAIL_CRDT_CONDITION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"

namespace dovetail::crdt {

bool HasConditions(absl::Span<const Operation> operations);

// Errors: one that IsConditionFailed; InvalidArgument (a string that is no
// integer, a token without its document, a negative bound beside another);
// ResourceExhausted (more than one page to compare); those of `state`.
absl::Status CheckConditions(StateView& state,
                             absl::Span<const Operation> operations,
                             uint64_t now_ms);

// The same bytes for the tokens of two reads of a whole object exactly if
// kRequireUnchanged finds no change between them. Nullopt for a document that
// is too large to compare.
std::optional<std::string> VersionOf(const ObservedToken& token);

// The mark is a payload of a FailedPrecondition, and travels with it.
absl::Status MarkConditionFailed(absl::Status status,
                                 std::optional<uint32_t> index = std::nullopt);
// Whether a batch had no effect because a condition did not hold.
bool IsConditionFailed(const absl::Status& status);
// The first such condition, counted from 0 among the batch's conditions.
std::optional<uint32_t> FailedConditionOf(const absl::Status& status);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_CONDITION_H_
