// A copy of an issuer's key set on disk, so that a node can restart while the
// issuer is down. The file's modification time is that of the last fetch.
#ifndef DOVETAIL_SRC_WEB_KEY_CACHE_H_
#define DOVETAIL_SRC_WEB_KEY_CACHE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "src/web/key_set.h"

namespace dovetail::web {

struct FetchedKeys {
  KeySet keys;
  absl::Duration fetched_at;  // by net::SteadyNow()
};

// On the thread of its loop, which must outlive it.
class KeyCache : public std::enable_shared_from_this<KeyCache> {
 public:
  using Warn = std::function<void(const std::string&)>;

  // The file names `source`, so that a node with other settings deletes it.
  KeyCache(net::EventLoop& loop, std::string path, const std::string& source,
           Warn warn);

  // Blocks. Nullopt if there are no keys from this source.
  absl::StatusOr<std::optional<FetchedKeys>> Load();
  // In the background. Even if the write fails, another set does not stay.
  void Save(const std::string& json);
  // Of the last write.
  const absl::Status& trouble() const { return trouble_; }

 private:
  void WriteNext();
  void Report(const absl::Status& outcome);

  net::EventLoop& loop_;
  const std::string path_;
  const std::string first_line_;
  const Warn warn_;
  std::string stored_;  // the file's content; empty if that is unknown
  std::optional<std::string> next_;
  bool is_writing_ = false;
  absl::Status trouble_;
};

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_KEY_CACHE_H_
