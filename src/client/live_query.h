// A query whose result is delivered again whenever it changes
// (docs/queries.md):
//
//   auto live = db->Live("shop", {.where = {{"/status", "==", "\"open\""}}},
//                        [](const absl::StatusOr<FoundDocuments>& found)
//                        {...});
//
// The callback runs on a thread of the live query. Changes that follow quickly
// are delivered together. An error is final.
#ifndef DOVETAIL_SRC_CLIENT_LIVE_QUERY_H_
#define DOVETAIL_SRC_CLIENT_LIVE_QUERY_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/client/types.h"

namespace dovetail {

namespace internal {
class LiveRunner;
}

using OnLiveResult = std::function<void(const absl::StatusOr<FoundDocuments>&)>;

// Runs until it is destroyed, which must not happen in its callback.
class LiveQuery {
 public:
  explicit LiveQuery(std::unique_ptr<internal::LiveRunner> runner);
  // Waits for a callback that runs; none begins afterwards.
  ~LiveQuery();
  LiveQuery(const LiveQuery&) = delete;
  LiveQuery& operator=(const LiveQuery&) = delete;

  // Why the last result may be out of date at the moment; it keeps trying.
  absl::Status trouble() const;

 private:
  std::unique_ptr<internal::LiveRunner> runner_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_LIVE_QUERY_H_
