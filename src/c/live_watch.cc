#include "src/c/live_watch.h"

#include <utility>

namespace dovetail::c_interface {

Outcome LiveWatch::Open(Database& parent, Start start) {
  const auto watch = std::make_shared<LiveWatch>();
  auto query = start([&it = *watch](const auto& found) { it.OnResult(found); });
  if (!query.ok()) return {query.status()};
  watch->query_ = *std::move(query);
  parent.Adopt(watch);
  return OutcomeOf(watch);
}

void LiveWatch::OnResult(const absl::StatusOr<FoundDocuments>& found) {
  const std::lock_guard lock(mutex_);
  ended_ = found.status();
  if (next_ != nullptr) return Deliver(OutcomeOfQuery(found));
  if (found.ok()) undelivered_ = *found;
}

absl::Status LiveWatch::OnNext() {
  if (ended_.ok() && undelivered_)
    Deliver(OutcomeOfQuery(*std::exchange(undelivered_, std::nullopt)));
  return ended_;
}

absl::Status LiveWatch::Trouble(const CallPtr& call) {
  const std::lock_guard lock(mutex_);
  if (closed()) return ClosedError();
  call->Complete(TroubleOutcome(ended_.ok() ? query_->trouble() : ended_));
  return absl::OkStatus();
}

void LiveWatch::Shutdown() {
  query_.reset();
  const std::lock_guard lock(mutex_);
  Deliver({ClosedError()});
}

}  // namespace dovetail::c_interface
