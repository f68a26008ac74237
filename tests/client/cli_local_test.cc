// `dovetail cluster start-local` where a port is taken, and `stop-local` where
// processes end and nobody collects them.
#include <doctest/doctest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <string>

#include "tests/client/scratch_folder.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

// A process that was called dovetaild and has ended: its parent, which is this
// one, has not asked how.
class EndedNode {
 public:
  EndedNode() : pid_(fork()) {
    if (pid_ == 0) {
      prctl(PR_SET_NAME, "dovetaild");
      _exit(0);
    }
    REQUIRE(pid_ > 0);
    siginfo_t how{};
    REQUIRE(waitid(P_PID, static_cast<id_t>(pid_), &how, WEXITED | WNOWAIT) ==
            0);
  }
  ~EndedNode() { waitpid(pid_, nullptr, 0); }
  std::string pid() const { return std::to_string(pid_); }

 private:
  const pid_t pid_;
};

TEST_CASE("dovetail cluster stop-local: who has ended is not waited for" *
          doctest::test_suite("full")) {
  const ScratchFolder folder;
  const EndedNode ended;
  const std::string file = folder.Put("n1.pid", ended.pid() + "\n");
  const auto start = std::chrono::steady_clock::now();
  const Ran ran = Run({"cluster", "stop-local", "--dir", folder.path()});
  CHECK(std::chrono::steady_clock::now() - start < std::chrono::seconds(10));
  CHECK(ran.exit == 0);
  CHECK(ran.out == "no node is running in " + folder.path() + "\n");
  CHECK_FALSE(std::filesystem::exists(file));
}

// Somebody else's node, which got the number of one that was in `n1.pid`.
class OtherNode {
 public:
  OtherNode() : pid_(fork()) {
    if (pid_ == 0) {
      std::signal(SIGTERM, SIG_DFL);
      prctl(PR_SET_NAME, "dovetaild");
      while (true) pause();
    }
    REQUIRE(pid_ > 0);
    std::string name;
    const auto end =
        std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (name != "dovetaild" && std::chrono::steady_clock::now() < end) {
      std::ifstream("/proc/" + pid() + "/comm") >> name;
    }
    REQUIRE(name == "dovetaild");
  }
  ~OtherNode() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  std::string pid() const { return std::to_string(pid_); }
  bool was_signalled() const {
    // A signal to a process that waits ends it, or is pending: give it time.
    siginfo_t how{};
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
    while (how.si_pid == 0 && std::chrono::steady_clock::now() < end) {
      waitid(P_PID, static_cast<id_t>(pid_), &how, WEXITED | WNOWAIT | WNOHANG);
    }
    return how.si_pid != 0;
  }

 private:
  const pid_t pid_;
};

TEST_CASE("dovetail cluster stop-local: a node of somebody else goes on") {
  const ScratchFolder folder;
  const OtherNode other;
  folder.Put("n1.pid", other.pid() + "\n");
  CHECK(Run({"cluster", "stop-local", "--dir", folder.path()}).exit == 0);
  CHECK_FALSE(other.was_signalled());
}

TEST_CASE("dovetail cluster start-local: a port in use names who has it") {
  const ScratchFolder folder;
  const FakeNode service;
  const Ran ran = Run({"cluster", "start-local", "1", "--dir", folder.path(),
                       "--base-port", std::to_string(service.port())});
  CHECK(ran.exit == 1);
  CHECK(ran.error.find(service.address() + " is in use by node ") !=
        std::string::npos);
  CHECK(ran.error.find("--base-port") != std::string::npos);
  CHECK(std::filesystem::is_empty(folder.path()));
}

}  // namespace
}  // namespace dovetail::cli
