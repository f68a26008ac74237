#include "src/client/operations/handle_calls.h"

#include <optional>
#include <string>
#include <utility>

namespace dovetail {

void internal::AddCondition(const Place& place, crdt::Verb verb, int64_t amount,
                            std::optional<Token> token) {
  Mutation condition = NewMutation(place, verb);
  condition.amount = amount;
  condition.observed = std::move(token);
  place.batch->Add(std::move(condition));
}

internal::Place internal::PlaceOfBucket(Submitter& submitter,
                                        absl::string_view name) {
  Place place;
  place.submitter = &submitter;
  place.object.bucket = std::string(name);
  return place;
}

BatchBucket Batch::bucket(absl::string_view name) {
  internal::Place place;
  place.batch = this;
  place.object.bucket = std::string(name);
  return BatchBucket(std::move(place));
}

}  // namespace dovetail
