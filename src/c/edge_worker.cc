#include "src/c/edge_worker.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::c_interface {
namespace {

constexpr size_t kEdgeTasksMax = 65'536;
constexpr size_t kEdgeSyncsMax = 256;

thread_local const EdgeWorker* running_worker = nullptr;

absl::Status TooMany(size_t limit, const char* what) {
  return absl::ResourceExhaustedError(absl::StrCat(
      "the edge has ", limit, " unfinished ", what, ", which is the limit"));
}

}  // namespace

EdgeWorker::EdgeWorker(std::unique_ptr<Edge> edge)
    : edge_(std::move(edge)), thread_([this] { Run(); }) {}

absl::Status EdgeWorker::Post(absl::AnyInvocable<void(Edge&)> task) {
  std::unique_lock lock(mutex_);
  if (running_worker == this) {
    tasks_.push_front(std::move(task));
    return absl::OkStatus();
  }
  if (stopping_) return ClosedError();
  if (tasks_.size() >= kEdgeTasksMax) return TooMany(kEdgeTasksMax, "calls");
  tasks_.push_back(std::move(task));
  lock.unlock();
  posted_.notify_one();
  return absl::OkStatus();
}

absl::Status EdgeWorker::PostSync(CallPtr call,
                                  std::function<Outcome(Edge&)> work) {
  return Post(
      [this, call = std::move(call), work = std::move(work)](Edge& edge) {
        std::erase_if(syncs_, [](const std::future<void>& sync) {
          return sync.wait_for(std::chrono::seconds(0)) ==
                 std::future_status::ready;
        });
        if (syncs_.size() >= kEdgeSyncsMax)
          return call->Complete({TooMany(kEdgeSyncsMax, "syncs")});
        try {
          syncs_.push_back(std::async(std::launch::async, [&edge, call, work] {
            CompleteWith(*call, [&] { return work(edge); });
          }));
        } catch (...) {
          call->Complete({CurrentException()});
        }
      });
}

void EdgeWorker::Run() {
  running_worker = this;
  while (true) {
    std::unique_lock lock(mutex_);
    posted_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
    if (tasks_.empty()) return;
    auto task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task(*edge_);
  }
}

void EdgeWorker::Stop() {
  if (const std::lock_guard lock(mutex_); std::exchange(stopping_, true))
    return;
  posted_.notify_one();
  thread_.join();
  edge_->CancelSyncs();
  syncs_.clear();
  edge_.reset();
}

}  // namespace dovetail::c_interface
