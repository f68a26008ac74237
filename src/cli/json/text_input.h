// Reads a text file in pieces, as UTF-8 without a byte-order mark.
#ifndef DOVETAIL_SRC_CLI_JSON_TEXT_INPUT_H_
#define DOVETAIL_SRC_CLI_JSON_TEXT_INPUT_H_

#include <iconv.h>

#include <cstdint>
#include <istream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace dovetail::cli {

class TextInput {
 public:
  // `in` must outlive it. A byte-order mark overrules `encoding`, which is a
  // name that iconv knows, or empty for UTF-8. UTF-8 is not validated here.
  TextInput(std::istream& in, std::string name, std::string encoding)
      : in_(in), name_(std::move(name)), encoding_(std::move(encoding)) {}

  // Empty at the end. Errors: InvalidArgument.
  absl::StatusOr<std::string> Next();
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  absl::Status ChooseEncoding();
  absl::StatusOr<std::string> Convert();

  std::istream& in_;
  const std::string name_;
  std::string encoding_;
  std::unique_ptr<void, int (*)(iconv_t)> converter_{nullptr, iconv_close};
  std::string unconverted_;
  uint64_t bytes_read_ = 0;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_JSON_TEXT_INPUT_H_
