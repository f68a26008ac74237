#include "src/server/system/process.h"

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "src/server/data/node_file.h"

namespace dovetail::server {
namespace {

constexpr size_t kWanted = 10'000;

TEST_CASE("Process: database and nodes have their descriptors before clients") {
  for (const uint64_t descriptors : {256, 1024, 2048, 20'000, 1'000'000}) {
    CAPTURE(descriptors);
    const DescriptorShares shares = ShareDescriptors(descriptors, kWanted);
    const uint64_t taken =
        static_cast<uint64_t>(shares.table_files) + shares.client_connections;
    CHECK(taken + 128 + 16 <= descriptors);
    CHECK(shares.client_connections >=
          descriptors / 8 * (descriptors < 20'000));
    CHECK(shares.client_connections <= kWanted);
  }
  CHECK(ShareDescriptors(1'000'000, kWanted).client_connections == kWanted);
  CHECK(ShareDescriptors(1'000'000, kWanted).table_files > 980'000);
  CHECK(ShareDescriptors(1024, kWanted).client_connections > 400);
  // Existing files stay open, but never at the cost of all clients.
  CHECK(ShareDescriptors(20'000, kWanted, 15'000).table_files > 15'000);
  CHECK(ShareDescriptors(20'000, kWanted, 99'000).client_connections > 1'000);
  CHECK(ShareDescriptors(1024, kWanted, 99'000).client_connections > 400);
  // Too few for anything: it tries nonetheless.
  CHECK(ShareDescriptors(0, kWanted).client_connections > 0);
}

TEST_CASE("Process: a line of the log stays one line") {
  CHECK(OneLine("plain, ünd \"quoted\"") == "plain, ünd \"quoted\"");
  CHECK(OneLine("a\n2026-01-01 info b\r\x1b[2J\x7f") ==
        "a\\n2026-01-01 info b\\x0d\\x1b[2J\\x7f");
}

unsigned ModeOf(const std::string& path) {
  struct stat found{};
  REQUIRE(::stat(path.c_str(), &found) == 0);
  return found.st_mode & 0777U;
}

TEST_CASE("Data directory: nobody else can read what is in it") {
  const mode_t before = ::umask(0);
  const std::string directory =
      std::filesystem::temp_directory_path() /
      ("dovetail-modes-" + std::to_string(::getpid()));
  REQUIRE(ClaimDataDirectory(directory, {"c", "a", 16}).ok());
  CHECK(ModeOf(directory) == 0700);
  CHECK(ModeOf(directory + "/NODE") == 0600);
  // Of a release before; the group may be meant to read it.
  ::chmod(directory.c_str(), 0755);
  CHECK(CloseToOthers(directory).ok());
  CHECK(ModeOf(directory) == 0750);
  CHECK_FALSE(CloseToOthers(directory + "/nowhere").ok());
  std::filesystem::remove_all(directory);
  ::umask(before);
}

}  // namespace
}  // namespace dovetail::server
