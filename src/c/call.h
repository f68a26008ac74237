// The futures of the C API, and their completion queues.
#ifndef DOVETAIL_SRC_C_CALL_H_
#define DOVETAIL_SRC_C_CALL_H_

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "dovetail.h"
#include "src/c/outcome.h"
#include "src/c/resource.h"

namespace dovetail::c_interface {

// Requires: a catch block.
absl::Status CurrentException();

class CompletionQueue {
 public:
  // Owns both ends of a non-blocking pipe, which holds one byte while the queue
  // is not empty.
  CompletionQueue(int read_fd, int write_fd)
      : read_fd_(read_fd), write_fd_(write_fd) {}
  ~CompletionQueue();

  void Add(uint64_t tag);
  size_t Take(absl::Span<uint64_t> tags);
  int fd() const { return read_fd_; }

 private:
  const int read_fd_;
  const int write_fd_;
  std::mutex mutex_;
  std::deque<uint64_t> tags_;
};

class Call {
 public:
  // From any thread.
  void Complete(Outcome outcome);

  void Notify(std::shared_ptr<CompletionQueue> queue, uint64_t tag);
  bool Wait(absl::Duration timeout);
  // Waits for the outcome.
  Outcome Take();
  void Abandon() { abandoned_ = true; }
  bool abandoned() const { return abandoned_; }

 private:
  std::mutex mutex_;
  std::condition_variable completed_;
  std::optional<Outcome> outcome_;
  std::shared_ptr<CompletionQueue> queue_;
  uint64_t tag_ = 0;
  std::atomic<bool> abandoned_ = false;
};

using CallPtr = std::shared_ptr<Call>;

// `start` either arranges for the call to complete or returns an error. Null
// stands for a call that ran out of memory.
dovetail_call* StartCall(
    absl::FunctionRef<absl::Status(const CallPtr&)> start) noexcept;

// Completes `call` with the result of `work`, or with its exception.
void CompleteWith(Call& call, absl::FunctionRef<Outcome()> work);
// The same on a new thread, for connecting and opening.
void CompleteOnThread(CallPtr call, std::function<Outcome()> work);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_CALL_H_
