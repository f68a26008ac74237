#include "src/c/edge_watch.h"

#include <cstddef>
#include <mutex>
#include <utility>

#include "absl/status/statusor.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

constexpr size_t kUnreportedObjectsMax = 100'000;

}  // namespace

EdgeWatch::EdgeWatch(EdgeWorker& worker, replica::Subscription keys)
    : worker_(worker),
      keys_(std::move(keys)),
      id_(worker.edge().Watch(
          keys_.bucket, keys_.prefix,
          [this](const ObjectId& object) { OnChanged(object); })) {}

absl::Status EdgeWatch::OnNext() {
  if (listing_)
    return worker_.Post(
        [self = shared_from_this()](Edge& edge) { self->ListExisting(edge); });
  DeliverChanged();
  return absl::OkStatus();
}

void EdgeWatch::OnChanged(const ObjectId& object) {
  const std::lock_guard lock(mutex_);
  if (changed_.size() < kUnreportedObjectsMax) {
    changed_.insert(object);
  } else {
    missed_ = true;
  }
  if (!listing_) DeliverChanged();
}

void EdgeWatch::DeliverChanged() {
  if (next_ == nullptr || changed_.empty()) return;
  Outcome outcome = OutcomeOf(NamesOf({changed_.begin(), changed_.end()}));
  changed_.clear();
  listing_ = std::exchange(missed_, false);
  outcome.changes.missed = listing_;
  outcome.changes.caught_up = !listing_;
  Deliver(std::move(outcome));
}

void EdgeWatch::ListExisting(Edge& edge) {
  absl::StatusOr<Listing> page =
      edge.List(keys_.bucket, keys_.prefix, listed_to_);
  const std::lock_guard lock(mutex_);
  if (page.ok()) {
    listing_ = page->more;
    if (!page->objects.empty()) listed_to_ = page->objects.back();
    if (!listing_) listed_to_.reset();
  }
  Outcome outcome = OutcomeOf(std::move(page));
  outcome.changes.caught_up = !listing_;
  Deliver(std::move(outcome));
}

void EdgeWatch::Shutdown() {
  worker_.edge().Unwatch(id_);
  const std::lock_guard lock(mutex_);
  Deliver({ClosedError()});
}

}  // namespace dovetail::c_interface
