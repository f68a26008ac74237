// An LD_PRELOAD library that adds DOVETAIL_DISK_US microseconds to each random
// read of an SST or blob file, so that a small data set behaves like one far
// larger than the page cache. Reads on different threads overlap, as on an SSD.
#undef _FORTIFY_SOURCE  // it would define the same functions
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace {

bool HoldsRows(int descriptor) {
  std::error_code error;
  const std::string path = std::filesystem::read_symlink(
      "/proc/self/fd/" + std::to_string(descriptor), error);
  return path.ends_with(".sst") || path.ends_with(".blob");
}

}  // namespace

extern "C" ssize_t pread64(int descriptor, void* to, size_t bytes, off64_t at) {
  static const char* const delay = std::getenv("DOVETAIL_DISK_US");
  // Readahead serves a read that begins where the last one ended.
  thread_local std::array<off64_t, 1024> ends = {};
  off64_t& end = ends[static_cast<size_t>(descriptor) % ends.size()];
  if (delay != nullptr && at != end && HoldsRows(descriptor)) {
    ::usleep(static_cast<useconds_t>(std::atoi(delay)));
  }
  end = at + static_cast<off64_t>(bytes);
  return ::syscall(SYS_pread64, descriptor, to, bytes, at);
}

extern "C" ssize_t pread(int descriptor, void* to, size_t bytes, off_t at) {
  return pread64(descriptor, to, bytes, at);
}
