#include "src/server/system/log_output.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace dovetail::server {
namespace {

TEST_CASE("Log output: each line is written or counted, if nobody reads too") {
  constexpr uint64_t kLines = 3'000;
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  REQUIRE(::fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0);
  LogOutput output(ends[1]);
  const std::string line(1'000, 'x');
  for (uint64_t i = 0; i < kLines; ++i)
    output.log({"", spdlog::level::info, line});
  const uint64_t dropped = output.dropped_lines();
  CHECK(dropped > 0);
  std::string text;
  std::array<char, 8192> piece{};
  for (ssize_t got = 0;
       (got = ::read(ends[0], piece.data(), piece.size())) > 0;) {
    text.append(piece.data(), static_cast<size_t>(got));
    output.flush();
  }
  CHECK(text.size() > kQueuedLogBytesMax);
  CHECK(static_cast<uint64_t>(std::ranges::count(text, '\n')) ==
        kLines - dropped + 1);
  CHECK(absl::StrContains(text, absl::StrCat("dropped ", dropped, " log")));
  for (const int end : ends) ::close(end);
}

}  // namespace
}  // namespace dovetail::server
