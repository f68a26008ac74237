// Hearing of changes in a cluster (docs/semantics.md, "Watching"):
//
//   auto watch = client->Watch("shop", "cart/", saved_cursor,
//                              [](const dovetail::Changes& changes) {
//     for (const dovetail::ObjectId& object : changes.objects) { ... }
//     save(changes.cursor);
//   });
//
// Each change is named at least once: also when the node that serves the watch
// is lost, and when another process goes on from the cursor. Names come in no
// order, and changes of one object that follow quickly are named together.
#ifndef DOVETAIL_SRC_CLIENT_WATCH_H_
#define DOVETAIL_SRC_CLIENT_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/client/types.h"

namespace dovetail {

namespace internal {
class WatchRunner;
}

struct Changes {
  // Written, removed, or there when the watch began without a cursor.
  std::vector<ObjectId> objects;
  // For CausalSession::Restore: reads of that session show these changes.
  std::string session;
  // For a later Watch of the same keys, which goes on after these changes.
  std::string cursor;
  // Changes were too old to be told. All objects that exist are named from here
  // on, until `caught_up`. The others were removed.
  bool missed = false;
  // All that happened before the watch began, or last `missed`, has been named.
  bool caught_up = false;
  // Not OK: the watch has ended, since its rights were taken away.
  absl::Status status;
};

// Watches until it is destroyed, which must not happen in its callback.
class Watcher {
 public:
  explicit Watcher(std::unique_ptr<internal::WatchRunner> runner);
  // Waits for a callback that runs; none begins afterwards.
  ~Watcher();
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // Why it hears nothing of some keys at the moment; it keeps trying.
  absl::Status trouble() const;

 private:
  std::unique_ptr<internal::WatchRunner> runner_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_WATCH_H_
