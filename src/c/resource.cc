#include "src/c/resource.h"

#include <pthread.h>

#include <atomic>
#include <utility>

#include "crdt/check.h"

namespace dovetail::c_interface {

uint64_t ForkCheck::Generation() {
  static std::atomic<uint64_t> generation = 0;
  static const int error =
      pthread_atfork(nullptr, nullptr, [] { ++generation; });
  DOVETAIL_CHECK(error == 0);
  return generation;
}

absl::Status ClosedError() {
  return absl::FailedPreconditionError(
      "the client, edge, session or watch is closed");
}

void Resource::Close() {
  const std::lock_guard closing(close_mutex_);
  std::unique_lock lock(mutex_);
  if (std::exchange(closed_, true)) return;
  const auto children = std::exchange(children_, {});
  lock.unlock();
  for (const auto& weak : children) {
    if (const auto child = weak.lock()) child->Close();
  }
  Shutdown();
}

void Resource::Adopt(const std::shared_ptr<Resource>& child) {
  std::unique_lock lock(mutex_);
  if (closed_) {
    lock.unlock();
    return child->Close();
  }
  if (children_.size() == children_.capacity()) {
    std::erase_if(children_, [](const auto& weak) { return weak.expired(); });
    children_.reserve(2 * children_.size());
  }
  children_.push_back(child);
}

}  // namespace dovetail::c_interface
