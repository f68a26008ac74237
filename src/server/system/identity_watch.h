// A node's identity while it runs: read again when its file changes, and people
// are told in time when it ends.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_WATCH_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_WATCH_H_

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "net/io/file_watch.h"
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
                absl::Duration period = absl::Seconds(5),
                net::FileWatch::Stat stat = net::FileWatch::VersionsOf);
  IdentityWatch(const IdentityWatch&) = delete;
  IdentityWatch& operator=(const IdentityWatch&) = delete;

  // Reads the setting and the file now. What is no good leaves things as they
  // are.
  void Reload();

 private:
  void OnPoll(net::FileWatch::Files files);
  void ReloadIdentity();
  void WarnOfEnd();

  const std::shared_ptr<net::Trust> trust_;
  const ReadPlain read_plain_;
  const Log log_;
  absl::Time warned_ = absl::InfinitePast();
  bool is_stalled_ = false;
  net::FileWatch files_;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_WATCH_H_
