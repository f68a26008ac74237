// What an edge needs of the program that runs it, beside storage.
#ifndef DOVETAIL_SRC_EDGE_CORE_EDGE_HOST_H_
#define DOVETAIL_SRC_EDGE_CORE_EDGE_HOST_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "net/identity_name.h"
#include "replica/edge/mirror.h"
#include "src/client/connection/platform.h"
#include "src/client/types.h"

namespace dovetail::internal {

// The core runs timers and connections on one thread. A host that lets other
// threads use it provides the lock, and lets them call all but After and Dial.
class EdgeHost : public Platform {
 public:
  // The core releases it between the steps of long work.
  virtual void lock() {}
  virtual void unlock() {}
  // Runs `task` soon, on the thread of the timers.
  virtual void Post(std::function<void()> task) {
    After(absl::ZeroDuration(), std::move(task));
  }

  // A session that nobody has used, and that nodes accept from `who`.
  virtual replica::EdgeWriter DrawWriter(const net::IdentityName& who) = 0;
  // Differs between devices.
  virtual uint32_t DrawSeed() = 0;
  // After rows were dropped.
  virtual absl::Status CompactStorage() { return absl::OkStatus(); }

  // Never under the lock, so these may use the core.
  virtual bool is_watched() const = 0;
  virtual void OnChanged(const ObjectId& object) = 0;
  virtual void OnDownloaded() = 0;  // EdgeCore::Holds may have changed
  // Under the lock: a SyncWait may have got further, and wants to be polled.
  virtual void OnProgress() = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_EDGE_HOST_H_
