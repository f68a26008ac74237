// Live values and queries: requests that get a reply after each change.
#ifndef DOVETAIL_SRC_JS_WASM_LIVE_REQUESTS_H_
#define DOVETAIL_SRC_JS_WASM_LIVE_REQUESTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "absl/time/time.h"
#include "src/client/changes/live_refresher.h"
#include "src/js/wasm/database.h"
#include "src/js/wasm/protocol.h"

namespace dovetail::js {

class LiveRequests {
 public:
  // The references must outlive it.
  LiveRequests(Database& db, Output& output) : db_(db), output_(output) {}

  absl::Status StartQuery(uint64_t id, Arguments& in);
  // Repeats a request that reads one object.
  absl::Status StartValue(uint64_t id, Arguments& in);
  void Cancel(uint64_t id);
  void CancelAll();
  // Refreshes what is due, and returns when that is next.
  absl::Time Poll();

 private:
  struct Live {
    std::unique_ptr<internal::LiveRefresher> refresher;
    std::optional<internal::LiveWork> news = {};
    bool is_refreshing = false;
    bool has_ended = false;
    std::unique_ptr<ChangeFeed> feed = {};
  };

  absl::Status Add(uint64_t id, const replica::Subscription& keys,
                   std::unique_ptr<internal::LiveRefresher> refresher);

  Database& db_;
  Output& output_;
  std::map<uint64_t, std::shared_ptr<Live>> all_;
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_LIVE_REQUESTS_H_
