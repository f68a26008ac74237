// The result of a call of the C API.
#ifndef DOVETAIL_SRC_C_OUTCOME_H_
#define DOVETAIL_SRC_C_OUTCOME_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "dovetail.h"
#include "src/client/types.h"
#include "src/client/watch.h"

namespace dovetail::c_interface {

// The C++ form of a dovetail_reply.
struct Outcome {
  absl::Status status = {};
  bool is_write = false;
  // Freed if the call was abandoned.
  std::unique_ptr<dovetail_db, void (*)(dovetail_db*)> db{nullptr, nullptr};
  std::unique_ptr<dovetail_watch, void (*)(dovetail_watch*)> watch{nullptr,
                                                                   nullptr};
  Reading<View> read = {};  // also has the receipt of a write
  bool changed = false;
  std::vector<bool> not_observed = {};
  Changes changes = {};
  std::string draft = {};  // instead of the token of `read`
  View unreadable = {};
  uint64_t candidates = 0;
};

Outcome OutcomeOf(View view);
Outcome OutcomeOf(absl::StatusOr<Listing> listing);
Outcome OutcomeOfQuery(absl::StatusOr<FoundDocuments> found);
Outcome WriteOutcome(absl::StatusOr<Written> written);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_OUTCOME_H_
