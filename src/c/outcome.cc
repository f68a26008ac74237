#include "src/c/outcome.h"

#include <utility>

#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

View ViewOfUnreadable(std::vector<UnreadableObject> objects) {
  View all;
  for (auto& [object, why] : objects) {
    View reason;
    reason.present = true;
    reason.values.push_back(std::move(why));
    all.fields.emplace_back(Field{std::move(object.key), object.type},
                            std::move(reason));
  }
  return all;
}

}  // namespace

Outcome OutcomeOf(View view) {
  Outcome outcome;
  outcome.read.value = std::move(view);
  return outcome;
}

Outcome OutcomeOf(absl::StatusOr<Listing> listing) {
  if (!listing.ok()) return {listing.status()};
  Outcome outcome = OutcomeOf(NamesOf(std::move(listing->objects)));
  for (size_t i = 0; i < listing->values.size(); ++i)
    outcome.read.value.fields[i].second = std::move(listing->values[i].value);
  outcome.read.more = listing->more;
  outcome.read.receipt.held = listing->held;
  outcome.unreadable = ViewOfUnreadable(std::move(listing->unreadable));
  return outcome;
}

Outcome OutcomeOfQuery(absl::StatusOr<FoundDocuments> found) {
  if (!found.ok()) return {found.status()};
  Outcome outcome;
  for (FoundDocument& document : found->documents) {
    View text{.type = Type::kJson, .present = true, .values = {}, .fields = {}};
    text.values.push_back(std::move(document.text));
    if (!document.draft.empty())
      text.values.push_back(std::move(document.draft));
    for (std::string& pointer : document.atomic)
      text.values.push_back(std::move(pointer));
    outcome.read.value.fields.emplace_back(
        Field{std::move(document.key), Type::kJson}, std::move(text));
  }
  if (!found->sum.empty()) {
    outcome.read.value.number = static_cast<int64_t>(found->count);
    outcome.read.value.values.push_back(std::move(found->sum));
  }
  outcome.unreadable = ViewOfUnreadable(std::move(found->unreadable));
  outcome.candidates = found->candidates;
  outcome.read.more = !found->cursor.empty();
  outcome.read.receipt.held = found->held;
  outcome.changes.cursor = std::move(found->cursor);
  return outcome;
}

Outcome WriteOutcome(absl::StatusOr<Written> written) {
  Outcome outcome{.status = written.status(), .is_write = true};
  if (!written.ok()) return outcome;
  outcome.read.receipt = std::move(written->receipt);
  outcome.changed = written->deltas > 0;
  return outcome;
}

}  // namespace dovetail::c_interface
