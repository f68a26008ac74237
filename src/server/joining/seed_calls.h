// One round of calls to the client ports of other nodes. Names are looked up
// anew. Destroying it cancels the calls; do not do so from one of their
// callbacks.
#ifndef DOVETAIL_SRC_SERVER_JOINING_SEED_CALLS_H_
#define DOVETAIL_SRC_SERVER_JOINING_SEED_CALLS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "net/io/channel.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "src/client/connection/session.h"

namespace dovetail::server {

class SeedCalls : public std::enable_shared_from_this<SeedCalls> {
 public:
  // For connecting, and again for the TLS handshake.
  static constexpr absl::Duration kDialTimeout = absl::Seconds(2);

  // The last callback of a call reports how it ended.
  using Done = std::function<void(const absl::Status&)>;
  using Call = std::function<void(internal::Session&, const Done&)>;

  // `loop` must outlive it.
  SeedCalls(net::EventLoop& loop, std::shared_ptr<net::Trust> trust)
      : loop_(loop), trust_(std::move(trust)) {}

  // Runs `call` at up to `addresses_max` random addresses of that HOST:PORT.
  void Start(const std::string& node, size_t addresses_max, const Call& call);

  bool is_done() const { return open_.empty(); }
  // Why a call has failed or not ended, other than that nothing listens there.
  absl::Status trouble() const;

 private:
  void StartLookups();
  void Dial(const net::Endpoint& node, const Call& call);
  Done Open(const std::string& node);

  net::EventLoop& loop_;
  const std::shared_ptr<net::Trust> trust_;
  std::map<uint64_t, std::string> open_;
  uint64_t opened_ = 0;
  std::queue<std::function<void()>> lookups_;
  int lookups_running_ = 0;
  absl::Status trouble_;
  std::vector<std::unique_ptr<internal::Session>> sessions_;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_SEED_CALLS_H_
