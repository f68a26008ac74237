// A file that a command writes: it has its name when it is complete, and not
// before, so that nobody takes a part for the whole.
#ifndef DOVETAIL_SRC_CLI_BULK_OUTPUT_FILE_H_
#define DOVETAIL_SRC_CLI_BULK_OUTPUT_FILE_H_

#include <fstream>
#include <memory>
#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/io/terminal_text.h"

namespace dovetail::cli {

class OutputFile {
 public:
  // Opens a file beside `path`, to be put in the place of one that may be
  // there. A device or pipe is written to directly. Errors: InvalidArgument (a
  // folder, or it cannot be made).
  static absl::StatusOr<std::unique_ptr<OutputFile>> Open(
      const std::string& path);
  // Removes what was not committed.
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  std::ostream& stream() { return stream_; }
  // For JSON that is framed by lines.
  std::ostream& lines() { return lines_; }
  // Makes it durable, and gives it its name. Errors: those of files.h.
  absl::Status Commit();

 private:
  OutputFile(std::string path, std::string aside);

  const std::string path_;
  const std::string aside_;  // the same as `path_`: written to directly
  std::ofstream stream_;
  net::EscapingStream lines_{stream_};
  bool committed_ = false;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_OUTPUT_FILE_H_
