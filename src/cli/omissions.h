// The objects that a command with --partial leaves out.
#ifndef DOVETAIL_SRC_CLI_OMISSIONS_H_
#define DOVETAIL_SRC_CLI_OMISSIONS_H_

#include <cstddef>
#include <ostream>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "src/cli/commands.h"
#include "src/client/types.h"

namespace dovetail::cli {

inline constexpr char kPartialHelp[] =
    "go on after an object that cannot be read, and name it;\n"
    "the exit code is then 1";

class Omissions {
 public:
  // `errors` must outlive it.
  explicit Omissions(std::ostream& errors) : errors_(errors) {}

  // Names each object once.
  void Add(const std::vector<UnreadableObject>& objects);
  // Returns false, and does not name it, if the command has to fail instead.
  bool TryAdd(const ObjectId& object, const absl::Status& why);
  bool empty() const { return named_.empty(); }
  // Says if the output is incomplete.
  Exit Finish() const;

 private:
  std::ostream& errors_;
  std::set<ObjectId> named_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_OMISSIONS_H_
