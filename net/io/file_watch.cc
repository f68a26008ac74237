#include "net/io/file_watch.h"

#include <sys/stat.h>

#include "absl/status/statusor.h"
#include "net/io/blocking_call.h"

namespace dovetail::net {
namespace {

timespec ChangeTimeOf(const struct stat& file) {
#ifdef __APPLE__
  return file.st_ctimespec;
#else
  return file.st_ctim;
#endif
}

}  // namespace

FileWatch::FileWatch(EventLoop& loop, std::vector<std::string> paths,
                     absl::Duration period, std::function<void(Files)> on_poll,
                     Stat stat)
    : loop_(loop),
      paths_(std::move(paths)),
      period_(period),
      on_poll_(std::move(on_poll)),
      stat_(std::move(stat)) {
  Reset();
  PollLater();
}

void FileWatch::Reset() { seen_ = stat_(paths_); }

FileWatch::Versions FileWatch::VersionsOf(
    const std::vector<std::string>& paths) {
  Versions versions;
  for (const std::string& path : paths) {
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0) return {};
    versions.emplace_back(
        file.st_ino,
        absl::ToUnixNanos(absl::TimeFromTimespec(ChangeTimeOf(file))));
  }
  return versions;
}

void FileWatch::PollLater() {
  loop_.After(period_, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) Poll();
  });
}

void FileWatch::Poll() {
  PollLater();
  // A poll cannot be cancelled, so no other one starts.
  if (std::exchange(is_polling_, true)) return on_poll_(Files::kStalled);
  CallBlocking(
      loop_,
      [paths = paths_, stat = stat_] {
        return absl::StatusOr<Versions>(stat(paths));
      },
      [this, alive = std::weak_ptr(alive_),
       before = seen_](const absl::StatusOr<Versions>& now) {
        if (alive.expired()) return;
        is_polling_ = false;
        // If it found no thread or Reset() overtook it, the next poll decides.
        const bool is_current = now.ok() && seen_ == before;
        on_poll_(is_current ? Compare(*now) : Files::kUnchanged);
      });
}

FileWatch::Files FileWatch::Compare(const Versions& now) {
  if (now.empty()) return Files::kMissing;
  return std::exchange(seen_, now) == now ? Files::kUnchanged : Files::kChanged;
}

}  // namespace dovetail::net
