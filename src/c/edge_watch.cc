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
          [this](const ObjectId& object) { OnChanged(object); },
          [this] { OnDownloaded(); })) {}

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

absl::Status EdgeWatch::Trouble(const CallPtr& call) {
  const std::lock_guard lock(mutex_);
  if (closed()) return ClosedError();
  return worker_.Post([call](Edge& edge) {
    call->Complete(TroubleOutcome(edge.Status().trouble));
  });
}

bool EdgeWatch::IsDownloaded() const {
  return worker_.edge().Holds(keys_.bucket, keys_.prefix) != Held::kNotReadYet;
}

void EdgeWatch::OnDownloaded() {
  const bool downloaded = IsDownloaded();
  const std::lock_guard lock(mutex_);
  downloaded_ |= downloaded;
  if (!listing_) DeliverChanged();
}

void EdgeWatch::DeliverChanged() {
  const bool has_caught_up = downloaded_ && !told_caught_up_;
  if (next_ == nullptr || (changed_.empty() && !has_caught_up)) return;
  Outcome outcome = OutcomeOf(NamesOf({changed_.begin(), changed_.end()}));
  changed_.clear();
  listing_ = std::exchange(missed_, false);
  outcome.changes.missed = listing_;
  outcome.changes.caught_up = told_caught_up_ = !listing_ && downloaded_;
  Deliver(std::move(outcome));
}

void EdgeWatch::ListExisting(Edge& edge) {
  // Before the first page, so that it claims no more than the listing has.
  const bool was_downloaded = !listed_to_ && IsDownloaded();
  absl::StatusOr<Listing> page =
      edge.List(keys_.bucket, keys_.prefix, listed_to_);
  const std::lock_guard lock(mutex_);
  downloaded_ |= was_downloaded;
  if (page.ok()) {
    listing_ = page->more;
    if (!page->objects.empty()) listed_to_ = page->objects.back();
    if (!listing_) listed_to_.reset();
  }
  Outcome outcome = OutcomeOf(std::move(page));
  // A download that ended during the listing has put its objects in `changed_`.
  listed_download_ |= was_downloaded;
  outcome.changes.caught_up = told_caught_up_ = !listing_ && listed_download_;
  Deliver(std::move(outcome));
}

void EdgeWatch::Shutdown() {
  worker_.edge().Unwatch(id_);
  const std::lock_guard lock(mutex_);
  Deliver({ClosedError()});
}

}  // namespace dovetail::c_interface
