#include "src/cli/json/text_input.h"

#include <cerrno>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/byte_order_mark.h"
#include "src/cli/input.h"

namespace dovetail::cli {

absl::Status TextInput::ChooseEncoding() {
  const absl::string_view start = unconverted_;
  if (absl::StartsWith(start, net::kByteOrderMark)) {
    unconverted_.erase(0, net::kByteOrderMark.size());
    return absl::OkStatus();
  }
  if (absl::StartsWith(start, absl::string_view("\xff\xfe\0\0", 4))) {
    encoding_ = "UTF-32";
  } else if (absl::StartsWith(start, "\xff\xfe") ||
             absl::StartsWith(start, "\xfe\xff")) {
    encoding_ = "UTF-16";
  } else if (encoding_.empty() &&
             absl::StrContains(start.substr(0, 64), '\0')) {
    return absl::InvalidArgumentError(
        absl::StrCat(name_,
                     " is not UTF-8 text. Save a spreadsheet as CSV first; for "
                     "UTF-16, pass --encoding UTF-16LE"));
  }
  if (encoding_.empty()) return absl::OkStatus();
  const iconv_t opened = iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<intptr_t>(opened) == -1)
    return absl::InvalidArgumentError(
        absl::StrCat("unknown encoding ", encoding_));
  converter_.reset(opened);
  return absl::OkStatus();
}

absl::StatusOr<std::string> TextInput::Convert() {
  if (converter_ == nullptr) return std::exchange(unconverted_, {});
  std::string text(4 * unconverted_.size(), '\0');
  char* from = unconverted_.data();
  char* to = text.data();
  size_t left = unconverted_.size();
  size_t room = text.size();
  // The last character of a piece may continue in the next one.
  if (iconv(converter_.get(), &from, &left, &to, &room) == SIZE_MAX &&
      (errno != EINVAL || in_.eof())) {
    return absl::InvalidArgumentError(absl::StrCat(
        name_, " is not valid ", encoding_, " at byte ", bytes_read_ - left));
  }
  unconverted_.erase(0, unconverted_.size() - left);
  text.resize(text.size() - room);
  return text;
}

absl::StatusOr<std::string> TextInput::Next() {
  constexpr size_t kPieceBytes = 256 << 10;
  const size_t kept = unconverted_.size();
  unconverted_.resize(kept + kPieceBytes);
  errno = 0;
  in_.read(unconverted_.data() + kept, kPieceBytes);
  DOVETAIL_RETURN_IF_ERROR(EndOf(in_, name_));
  const auto count = static_cast<size_t>(in_.gcount());
  unconverted_.resize(kept + count);
  if (std::exchange(bytes_read_, bytes_read_ + count) == 0 && count > 0)
    DOVETAIL_RETURN_IF_ERROR(ChooseEncoding());
  return Convert();
}

}  // namespace dovetail::cli
