#include "src/cli/input.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::cli {
namespace {

absl::Status CannotRead(absl::string_view name, int error) {
  return absl::InvalidArgumentError(
      absl::StrCat("cannot read ", name, error == 0 ? "" : ": ",
                   error == 0 ? "" : std::strerror(error)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<std::istream>> OpenInput(
    const std::string& file) {
  // A folder can be opened; only reading it fails.
  std::error_code ignored;  // what cannot be looked at cannot be opened either
  if (std::filesystem::is_directory(file, ignored)) {
    return CannotRead(file, EISDIR);
  }
  errno = 0;
  auto in = std::make_unique<std::ifstream>(file, std::ios::binary);
  if (!in->is_open()) return CannotRead(file, errno);
  return in;
}

absl::Status EndOf(const std::istream& in, absl::string_view name) {
  // The stream does not say why; nothing was called since that would have
  // changed what the system said.
  return in.bad() ? CannotRead(name, errno) : absl::OkStatus();
}

absl::StatusOr<std::string> ReadToEnd(std::istream& in, absl::string_view name,
                                      const BytesLimit& limit) {
  constexpr size_t kPiece = size_t{64} << 10;
  std::string bytes;
  while (in.good()) {
    const size_t had = bytes.size();
    // One more than is allowed, to see that there is more.
    bytes.resize(had + std::min(kPiece, limit.bytes_max + 1 - had));
    errno = 0;
    in.read(bytes.data() + had,
            static_cast<std::streamsize>(bytes.size() - had));
    const absl::Status end = EndOf(in, name);
    if (!end.ok()) return end;
    bytes.resize(had + static_cast<size_t>(in.gcount()));
    if (bytes.size() > limit.bytes_max) {
      return absl::ResourceExhaustedError(
          absl::StrCat(name, " is too large: more than ", limit.bytes_max,
                       " bytes (", limit.name, ")"));
    }
  }
  return bytes;
}

}  // namespace dovetail::cli
