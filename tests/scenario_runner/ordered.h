// Sorted sets and lists in the scenario language: their verbs, and their
// literals `[ann 1, bob 2.5]` and `["a", "b"]`.
#ifndef DOVETAIL_TESTS_SCENARIO_RUNNER_ORDERED_H_
#define DOVETAIL_TESTS_SCENARIO_RUNNER_ORDERED_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/operation.h"
#include "crdt/query.h"
#include "tests/scenario_runner/lexer.h"
#include "tests/scenario_runner/statement.h"

namespace dovetail::scenario {

// Fills in `step`, whose operation has its object. Errors: CannotParse.
absl::Status ParseOrderedVerb(const Word& verb, const std::vector<Word>& args,
                              OperationStep& step);

// Gives `operation` the position that `item` has in `list`, as its writer sees
// that. `tag` is of no other insertion. Errors: OutOfRange.
absl::Status PlaceItem(const crdt::View& list, ListItem item, uint64_t tag,
                       crdt::Operation& operation);

// The rest of a literal after its opening bracket.
absl::StatusOr<crdt::View> ParseOrderedView(Cursor& cursor, crdt::Type type);
// Members count by score and then by name, items in their order.
bool MatchesOrdered(const crdt::View& literal, const crdt::View& actual);

}  // namespace dovetail::scenario

#endif  // DOVETAIL_TESTS_SCENARIO_RUNNER_ORDERED_H_
