// What the module runs: an edge or a client.
#ifndef DOVETAIL_SRC_JS_WASM_DATABASE_H_
#define DOVETAIL_SRC_JS_WASM_DATABASE_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "replica/protocol/subscription.h"
#include "src/client/changes/live_refresher.h"
#include "src/client/handles.h"
#include "src/js/wasm/arguments.h"

namespace dovetail::js {

// Reports changes for as long as it lives.
class ChangeFeed {
 public:
  virtual ~ChangeFeed() = default;
};

class Database : public internal::Submitter {
 public:
  using Tell = std::function<void(internal::LiveWork)>;

  void CheckMayBlock() const final {}

  // `tell` gets a rerun first.
  virtual absl::StatusOr<std::unique_ptr<ChangeFeed>> Follow(
      const replica::Subscription& keys, Tell tell) = 0;
  // A request that only this kind has. It returns an error, or replies.
  virtual absl::Status Start(uint64_t id, absl::string_view method,
                             Arguments& in) = 0;
  virtual void Cancel(uint64_t /*id*/) {}
  // In each turn. Returns when it wants the next one, on the steady clock.
  virtual absl::Duration Poll() { return absl::InfiniteDuration(); }
  // FailedPrecondition if it has the only copy of something.
  virtual absl::Status CheckMayWipe() { return absl::OkStatus(); }
  // No timer may run afterwards.
  virtual void Close() = 0;
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_DATABASE_H_
