#include "src/redis/state/passwords.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/client/scratch_folder.h"

namespace dovetail::redis {
namespace {

constexpr char kOfWeb[] = "0123456789abcdef";
constexpr char kOfJobs[] = "with blanks # and more";

TEST_CASE("Passwords: a file is read as editors save it") {
  for (const char* end : {"\n", "\r\n", "\r"}) {
    const ScratchFolder folder;
    const std::string file = folder.Put(
        "passwords", absl::StrCat("\xef\xbb\xbf# the shop", end, end, " web\t",
                                  kOfWeb, " ", end, "jobs  ", kOfJobs));
    REQUIRE(::chmod(file.c_str(), 0600) == 0);
    const auto passwords = Passwords::Read(file);
    REQUIRE(passwords.ok());
    CHECK(passwords->Find("web", kOfWeb).value().name == "web");
    CHECK(passwords->Find("default", kOfJobs).value().name == "jobs");
    CHECK_FALSE(passwords->Find("web", kOfJobs));
    CHECK_FALSE(passwords->Find("default", ""));
  }
}

TEST_CASE("Passwords: what is wrong is said by its line, and not quoted") {
  const std::pair<std::string, const char*> rows[] = {
      {"0123456789abcdeg", "line 2: expected a client name"},
      {"client/jobs 0123456789abcdeg", "line 2: expected a client name"},
      {"jobs 0123456789", "line 2: a password must be at least 16"},
      {"jobs 0123456789abcdef", "line 2: an earlier line"},
      {std::string("j\0o\0", 4), "not a UTF-8 text file"}};
  for (const auto& [line, said] : rows) {
    const absl::Status read =
        Passwords::Parse(absl::StrCat("web ", kOfWeb, "\n", line)).status();
    CHECK(absl::StrContains(read.message(), said));
    CHECK_FALSE(absl::StrContains(read.message(), "0123"));
  }
}

}  // namespace
}  // namespace dovetail::redis
