#include "src/server/system/process.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <csignal>
#include <initializer_list>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "replica/ids.h"

namespace dovetail::server {
namespace {

// Beside clients, nodes and table files: the event loop, listeners, scrapes,
// backups, the small files.
constexpr uint64_t kOwnDescriptors = 64;
// Of the database beside the tables it keeps open: logs, manifests, what
// compactions read and write.
constexpr uint64_t kDatabaseDescriptors = 64;
constexpr uint64_t kTableFilesMax = 1 << 22;
// For connections, however many files the database has.
constexpr uint64_t kKeptFromDataFiles = 2048;
// Two connections to each, and strangers.
constexpr uint64_t kNodeDescriptorsMax = 2 * replica::kMembersMax + 64;
// However few descriptors there are: a node that nobody can ask is of no use.
constexpr uint64_t kTableFilesMin = 32;
constexpr uint64_t kConnectionsMin = 16;

}  // namespace

void OpenStandardStreams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) >= 0) continue;
    // Gets the lowest number that is free: this one.
    if (::open("/dev/null", O_RDWR) != stream) ::_exit(1);
  }
}

void IgnoreSignals() {
  for (const int number : {SIGPIPE, SIGHUP, SIGXFSZ}) {
    std::signal(number, SIG_IGN);
  }
}

void KeepFilesPrivate() { ::umask(S_IRWXG | S_IRWXO); }

std::string HostName() {
  char name[HOST_NAME_MAX + 1] = {};
  return ::gethostname(name, sizeof(name)) == 0 ? name : "";
}

uint64_t RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = limit.rlim_max;
  return ::setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

DescriptorShares ShareDescriptors(uint64_t descriptors, size_t connections_max,
                                  uint64_t data_files) {
  // With room to grow, and because RocksDB divides the limit among cache
  // shards.
  const uint64_t for_existing =
      std::min(data_files + data_files / 4,
               descriptors - std::min(descriptors, kKeptFromDataFiles));
  const uint64_t table_files = std::clamp(
      std::max(descriptors / 4, for_existing), kTableFilesMin, kTableFilesMax);
  const uint64_t taken = kOwnDescriptors + kDatabaseDescriptors + table_files;
  const uint64_t left = descriptors - std::min(descriptors, taken);
  const uint64_t for_clients = left - std::min(left / 4, kNodeDescriptorsMax);
  const uint64_t clients = std::min<uint64_t>(
      std::max(for_clients, kConnectionsMin), connections_max);
  // Reopening a table loads its whole index and filter, so tables get the rest.
  const uint64_t rest = for_clients - std::min(for_clients, clients);
  return {.table_files =
              static_cast<int>(std::min(table_files + rest, kTableFilesMax)),
          .client_connections = clients};
}

std::string OneLine(absl::string_view text) {
  std::string line;
  for (const char c : text) {
    if (c == '\n') {
      line += "\\n";
    } else if (absl::ascii_iscntrl(static_cast<unsigned char>(c))) {
      absl::StrAppendFormat(&line, "\\x%02x", static_cast<unsigned char>(c));
    } else {
      line += c;
    }
  }
  return line;
}

}  // namespace dovetail::server
