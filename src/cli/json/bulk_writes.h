// Bounds the writes that an import or a conversion has in flight, counts their
// outcomes and reports the failures.
#ifndef DOVETAIL_SRC_CLI_JSON_BULK_WRITES_H_
#define DOVETAIL_SRC_CLI_JSON_BULK_WRITES_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/commands.h"
#include "src/cli/progress.h"

namespace dovetail::cli {

class BulkWrites {
 public:
  // Whether the document was written, or skipped. From any thread.
  using Done = std::function<void(const absl::StatusOr<bool>&)>;

  // `verb`: "imported". `progress` may be null. The streams must outlive it.
  BulkWrites(const Output& output, std::ostream* progress, std::string verb)
      : output_(output), progress_(progress), verb_(std::move(verb)) {}

  // Waits for room. `name` says in an error which record it is.
  Done Begin(std::string name, size_t bytes);
  // Errors: so many writes in a row have failed for want of a node or of space
  // that the rest would too. That is final.
  absl::Status CheckIsWorthGoingOn();
  void ShowProgress(uint64_t done, std::optional<uint64_t> all);
  // Waits for all, and prints the summary. `stopped`: why the rest was not
  // read.
  Exit Finish(const absl::Status& stopped);

 private:
  void PrintFailures();

  const Output& output_;
  Progress progress_;
  const std::string verb_;
  std::mutex mutex_;
  std::condition_variable ended_;
  size_t in_flight_ = 0;
  size_t bytes_in_flight_ = 0;
  uint64_t written_ = 0;
  uint64_t skipped_ = 0;
  uint64_t failed_ = 0;
  uint64_t in_doubt_ = 0;
  size_t failed_in_a_row_ = 0;
  std::vector<std::string> unprinted_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_BULK_WRITES_H_
