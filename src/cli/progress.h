// One line on a terminal, rewritten in place, a few times a second.
#ifndef DOVETAIL_SRC_CLI_PROGRESS_H_
#define DOVETAIL_SRC_CLI_PROGRESS_H_

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "net/io/progress_log.h"

namespace dovetail::cli {

class Progress {
 public:
  // Shows nothing if `out` is null; else it must outlive this.
  explicit Progress(std::ostream* out);

  // Whether the line is so old that it should be shown anew.
  bool IsDue();
  // `done` of `all` as a bar, if `all` is known, and `text` behind it.
  void Show(uint64_t done, std::optional<uint64_t> all, absl::string_view text);
  // Leaves the line as it is. Nothing is shown afterwards.
  void Finish();

  // Since the start.
  double PerSecond(uint64_t count) const;

 private:
  std::ostream* out_;
  const absl::Time start_;
  absl::Time shown_ = absl::InfinitePast();
};

using net::ProgressLog;

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_PROGRESS_H_
