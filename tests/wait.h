// Deadlines for tests that wait on the real clock. A wait that times out fails
// the test at the file and line of its caller.
#ifndef DOVETAIL_TESTS_WAIT_H_
#define DOVETAIL_TESTS_WAIT_H_

#include <doctest/doctest.h>

#include <chrono>
#include <cstdio>
#include <functional>
#include <future>
#include <thread>

namespace dovetail {

// Only meant to catch hangs, so far above what a loaded machine needs.
#if defined(DOVETAIL_ASAN) || defined(DOVETAIL_TSAN)
inline constexpr std::chrono::seconds kWaitLimit{360};
#else
inline constexpr std::chrono::seconds kWaitLimit{60};
#endif
// For a wait that spans a whole test body; still below ctest's timeout.
inline constexpr std::chrono::seconds kTestBodyLimit = 4 * kWaitLimit;

class WaitDeadline {
 public:
  // The builtins replace std::source_location, which clang 14 lacks.
  explicit WaitDeadline(const char* file = __builtin_FILE(),
                        int line = __builtin_LINE(),
                        std::chrono::seconds limit = kWaitLimit)
      : file_(file),
        line_(line),
        end_(std::chrono::steady_clock::now() + limit) {}

  bool expired() const { return std::chrono::steady_clock::now() >= end_; }

  // Ends the test if the deadline has passed. Throws, so it must not be called
  // from an event loop handler.
  void Check() const {
    if (!expired()) return;
    // Unbuffered, because unwinding may block on a thread that is stuck too.
    std::fprintf(stderr, "%s:%d: wait timed out\n", file_, line_);
    ADD_FAIL_AT(file_, line_, "wait timed out");
  }

 private:
  const char* file_;
  int line_;
  std::chrono::steady_clock::time_point end_;
};

// Polls `done` once a millisecond until it returns true.
inline void Await(const std::function<bool()>& done,
                  const char* file = __builtin_FILE(),
                  int line = __builtin_LINE()) {
  const WaitDeadline deadline(file, line);
  while (!done()) {
    deadline.Check();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

// Returns the value of `promise` once another thread has set it.
template <typename T>
T AwaitPromise(std::promise<T>& promise, const char* file = __builtin_FILE(),
               int line = __builtin_LINE()) {
  const WaitDeadline deadline(file, line);
  std::future<T> future = promise.get_future();
  while (future.wait_for(kWaitLimit) != std::future_status::ready) {
    deadline.Check();
  }
  return future.get();
}

}  // namespace dovetail

#endif  // DOVETAIL_TESTS_WAIT_H_
