#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "net/io/terminal_text.h"
#include "src/cli/command_line.h"

namespace {

// Where a standard stream is closed, the next file or socket that is opened
// gets its number, and what is printed would go there. Opened the wrong way
// round, so that reading and writing fail instead of finding nothing.
void OccupyStandardStreams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(stream, F_GETFD) >= 0) continue;
    const int flags = stream == STDIN_FILENO ? O_WRONLY : O_RDONLY;
    if (open("/dev/null", flags) != stream) std::abort();
  }
}

}  // namespace

int main(int argc, char** argv) {
  OccupyStandardStreams();
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);
  dovetail::net::EscapingStream out(std::cout);
  dovetail::net::EscapingStream error(std::cerr);
  error.tie(&out);
  return dovetail::cli::RunCommandLine(
      std::vector<std::string>(argv + 1, argv + argc),
      {std::cin, out, error,
       isatty(STDERR_FILENO) != 0 && isatty(STDOUT_FILENO) == 0,
       isatty(STDERR_FILENO) != 0});
}
