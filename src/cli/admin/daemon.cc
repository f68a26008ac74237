#include "src/cli/admin/daemon.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::cli {

namespace fs = std::filesystem;

constexpr int kCannotExecute = 126;  // as in a shell

absl::StatusOr<std::string> FindDaemon() {
  std::error_code error;
  const fs::path self = fs::read_symlink("/proc/self/exe", error);
  const fs::path daemon = self.parent_path() / "dovetaild";
  if (error || !fs::exists(daemon, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot find dovetaild in the same directory as ",
                     self.string(), "; install the dovetail-server package"));
  }
  return daemon.string();
}

absl::StatusOr<int> RunDaemon(const std::vector<std::string>& arguments) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string daemon, FindDaemon());
  std::vector<char*> argv = {const_cast<char*>(daemon.c_str())};
  for (const std::string& word : arguments) {
    argv.push_back(const_cast<char*>(word.c_str()));
  }
  argv.push_back(nullptr);
  const std::vector<char*> environment = DaemonEnvironment();
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot start ", daemon, ": ", std::strerror(errno)));
  }
  if (pid == 0) {
    // Left alone, it would hold its ports and directory against a new attempt.
    if (::prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && ::getppid() == parent)
      ::execve(daemon.c_str(), argv.data(), environment.data());
    ::_exit(kCannotExecute);
  }
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0) {
    if (errno == EINTR) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("cannot wait for ", daemon, ": ", std::strerror(errno)));
  }
  if (!WIFEXITED(status)) {
    return absl::AbortedError(
        absl::StrCat(daemon, " was terminated by signal ", WTERMSIG(status)));
  }
  if (WEXITSTATUS(status) == kCannotExecute)
    return absl::FailedPreconditionError("cannot execute " + daemon);
  return WEXITSTATUS(status);
}

std::vector<char*> DaemonEnvironment() {
  std::vector<char*> kept;
  for (char** it = environ; *it != nullptr; ++it) {
    if (!absl::StartsWith(*it, "DOVETAILD_")) kept.push_back(*it);
  }
  kept.push_back(nullptr);
  return kept;
}

}  // namespace dovetail::cli
