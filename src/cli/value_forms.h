// How a value comes in and goes out beside the words of the command line: from
// a file or standard input, as bytes and nothing else, or as an exit status.
//
// `redis-cli -x` and `kubectl -f -` were the models. `register write b k -`
// stores a dash, and has to go on doing so, so that what is read is an option;
// and without a VALUE nothing is read, as `etcdctl put` does: in a script whose
// variable is empty that would take the input of somebody else. None has a
// letter of its own: -x and -f are data that somebody forgot to put behind --.
#ifndef DOVETAIL_SRC_CLI_VALUE_FORMS_H_
#define DOVETAIL_SRC_CLI_VALUE_FORMS_H_

#include <istream>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/client/types.h"

namespace CLI {
class App;
}

namespace dovetail::cli {

// Whether values of the type are strings of bytes.
bool HoldsBytes(Type type);
bool IsWrite(absl::string_view verb);

struct ValueForms {
  std::optional<std::string> file;  // "-": standard input
  bool raw = false;
  bool exit_status = false;

  // It must live as long as `command`.
  void AddFileTo(CLI::App* command);
  void AddRawTo(CLI::App* command);
  void AddExitStatusTo(CLI::App* command);

  // Whether they go with that verb of that type. Errors: InvalidArgument.
  absl::Status Check(Type type, absl::string_view verb) const;
  // What the file holds, byte for byte. Requires: there is a `file`. Errors: as
  // of ReadToEnd(); the limit is that of values.
  absl::StatusOr<std::string> Read(std::istream& standard_input) const;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_VALUE_FORMS_H_
