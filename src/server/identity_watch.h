// A node's identity while it runs: read again when its file changes, and people
// are told in time when it ends.
#ifndef DOVETAIL_SRC_SERVER_IDENTITY_WATCH_H_
#define DOVETAIL_SRC_SERVER_IDENTITY_WATCH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "net/tls/tls_context.h"

namespace dovetail::server {

class IdentityWatch {
 public:
  using Log = std::function<void(absl::string_view)>;

  // Reads the setting `plain` again.
  using ReadPlain = std::function<absl::StatusOr<net::PlainFrom>()>;

  // Looks at the file every `period`. `loop` must outlive it.
  IdentityWatch(net::EventLoop& loop, std::shared_ptr<net::Trust> trust,
                ReadPlain read_plain, Log log,
                absl::Duration period = absl::Seconds(5));
  IdentityWatch(const IdentityWatch&) = delete;
  IdentityWatch& operator=(const IdentityWatch&) = delete;

  // Reads the setting and the file now. What is no good leaves things as they
  // are.
  void Reload();

 private:
  // The inode and change time of each file. Empty if one is missing.
  using Print = std::vector<std::pair<uint64_t, int64_t>>;

  Print Look() const;
  void Tick();
  void ReloadIdentity();
  void WarnOfEnd();

  net::EventLoop& loop_;
  const std::shared_ptr<net::Trust> trust_;
  const ReadPlain read_plain_;
  const Log log_;
  const absl::Duration period_;
  Print seen_;
  absl::Time warned_ = absl::InfinitePast();
  // What timers look at that may come after the end of this.
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_IDENTITY_WATCH_H_
