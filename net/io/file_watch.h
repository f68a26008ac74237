// Polls files for changes, without blocking the event loop on their disk.
#ifndef DOVETAIL_NET_IO_FILE_WATCH_H_
#define DOVETAIL_NET_IO_FILE_WATCH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

// On the thread of its loop, which must outlive it.
class FileWatch {
 public:
  enum class Files : uint8_t {
    kUnchanged,
    kChanged,
    kMissing,
    kStalled,  // the last poll still waits for the disk
  };
  // The inode and change time of each file. Empty if one is missing.
  using Versions = std::vector<std::pair<uint64_t, int64_t>>;
  using Stat = std::function<Versions(const std::vector<std::string>& paths)>;
  static Versions VersionsOf(const std::vector<std::string>& paths);

  // Calls `on_poll` about every `period`, even while the disk hangs.
  FileWatch(EventLoop& loop, std::vector<std::string> paths,
            absl::Duration period, std::function<void(Files)> on_poll,
            Stat stat = VersionsOf);
  FileWatch(const FileWatch&) = delete;
  FileWatch& operator=(const FileWatch&) = delete;

  // Takes the files as they are now to be unchanged. Blocks.
  void Reset();

 private:
  void PollLater();
  void Poll();
  Files Compare(const Versions& now);

  EventLoop& loop_;
  const std::vector<std::string> paths_;
  const absl::Duration period_;
  const std::function<void(Files)> on_poll_;
  const Stat stat_;
  Versions seen_;
  bool is_polling_ = false;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_FILE_WATCH_H_
