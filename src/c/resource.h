// What the handles of the C API have in common.
#ifndef DOVETAIL_SRC_C_RESOURCE_H_
#define DOVETAIL_SRC_C_RESOURCE_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/status.h"

namespace dovetail::c_interface {

// Threads do not survive fork(), so a child must not use or destroy what it has
// inherited.
class ForkCheck {
 public:
  bool inherited() const { return generation_ != Generation(); }

 private:
  static uint64_t Generation();
  uint64_t generation_ = Generation();
};

inline constexpr char kInheritedMessage[] =
    "this object was opened before fork(); open a new one in the child process";

absl::Status ClosedError();

// A database or a watch. Close() joins its threads, so the last reference may
// be dropped on any thread.
class Resource {
 public:
  virtual ~Resource() = default;

  // Idempotent, and safe while other threads use the resource.
  void Close();
  // `child` will be closed before this resource, or at once if that is closed.
  void Adopt(const std::shared_ptr<Resource>& child);

 protected:
  // Runs once, after closed() has become true.
  virtual void Shutdown() = 0;
  // Requires: `mutex_`.
  bool closed() const { return closed_; }

  std::mutex mutex_;

 private:
  std::mutex close_mutex_;
  bool closed_ = false;
  std::vector<std::weak_ptr<Resource>> children_;
};

template <class T>
struct OpaqueHandle {
  std::shared_ptr<T> target;
  ForkCheck fork = {};
};

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_RESOURCE_H_
