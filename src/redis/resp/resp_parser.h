// Bytes from a client → commands. A command is an array of bulk strings, or a
// line of words as people type them. Each byte is looked at once, however the
// bytes come, and lengths are checked before memory is spent.
#ifndef DOVETAIL_SRC_REDIS_RESP_RESP_PARSER_H_
#define DOVETAIL_SRC_REDIS_RESP_RESP_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/command_set.h"

namespace dovetail::redis {

inline constexpr size_t kCommandWordsMax = 64 << 10;
inline constexpr size_t kCommandBytesMax = 4 << 20;
inline constexpr size_t kLineBytesMax = 64 << 10;

class RespParser {
 public:
  void Feed(absl::string_view bytes);

  // nullopt: more has to come. A command has at least one word. Errors:
  // ResourceExhausted, a command over a limit, which has been passed over;
  // InvalidArgument, this is not RESP, and nothing can be made of the rest.
  std::optional<absl::StatusOr<crdt::Words>> Next();
  // Does the work of the next calls of that now, on another thread for example.
  void ParseAhead();

  // In memory.
  size_t bytes() const {
    return buffer_.capacity() + command_bytes_ + ahead_bytes_ +
           words_.capacity() * sizeof(std::string);
  }
  // Of what it was fed; parsed commands count with their size in memory.
  size_t unread() const { return buffer_.size() - at_ + ahead_bytes_; }

 private:
  using Result = std::optional<absl::StatusOr<crdt::Words>>;

  Result Parse();
  // Without its end; nullopt if that has not come.
  std::optional<absl::string_view> TakeLine();
  Result TakeFirstLine(absl::string_view line);
  absl::Status TakeLength(absl::string_view line);
  // Whether all of the word has come.
  absl::StatusOr<bool> TakeWord();

  std::vector<absl::StatusOr<crdt::Words>> ahead_;  // the next one is last
  size_t ahead_bytes_ = 0;
  std::string buffer_;
  size_t at_ = 0;
  size_t searched_ = 0;  // bytes from there on in which no line ends
  // Of the array that is being read.
  crdt::Words words_;
  size_t command_bytes_ = 0;
  int64_t words_left_ = 0;
  std::optional<size_t> bytes_left_;  // of its word
  bool too_large_ = false;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_RESP_RESP_PARSER_H_
