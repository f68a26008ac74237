#include "src/redis/resp/resp_parser.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "crdt/types/string_value.h"

namespace dovetail::redis {
namespace {

// Beyond these Redis takes a length for garbage, too.
constexpr int64_t kArrayLengthMax = std::numeric_limits<int32_t>::max();
constexpr int64_t kBulkLengthMax = 512 << 20;
// An idle connection keeps no larger buffer.
constexpr size_t kKeptBytesMax = 4 << 10;
constexpr size_t kAheadBytesMax = 64 << 10;

size_t MemoryOfParsed(const absl::StatusOr<crdt::Words>& command) {
  size_t bytes = sizeof command;
  if (!command.ok()) return bytes;
  for (const std::string& word : *command)
    bytes += sizeof(std::string) + word.size();
  return bytes;
}

absl::Status NotResp(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("Protocol error: ", why));
}

bool IsSpace(char c) {
  return absl::ascii_isspace(static_cast<unsigned char>(c));
}

bool IsHex(char c) {
  return absl::ascii_isxdigit(static_cast<unsigned char>(c));
}

// After a backslash in double quotes. Requires: `line` is not empty.
char TakeEscaped(absl::string_view& line) {
  if (line.size() >= 3 && line[0] == 'x' && IsHex(line[1]) && IsHex(line[2])) {
    const char byte = crdt::FromHex(line.substr(1, 2))->front();
    line.remove_prefix(3);
    return byte;
  }
  const char letter = line.front();
  line.remove_prefix(1);
  const size_t known = absl::string_view("nrtba").find(letter);
  return known == absl::string_view::npos ? letter : "\n\r\t\b\a"[known];
}

// nullopt: its quotes are not closed, or something follows them.
std::optional<std::string> TakeTypedWord(absl::string_view& line) {
  std::string word;
  char quote = '\0';
  while (!line.empty() && (quote != '\0' || !IsSpace(line.front()))) {
    const char c = line.front();
    line.remove_prefix(1);
    if (quote == '\0' && (c == '"' || c == '\'')) {
      quote = c;
    } else if (quote != '\0' && c == quote) {
      if (line.empty() || IsSpace(line.front())) return word;
      return std::nullopt;
    } else if (c == '\\' && quote == '"' && !line.empty()) {
      word += TakeEscaped(line);
    } else if (c == '\\' && quote == '\'' && absl::ConsumePrefix(&line, "'")) {
      word += '\'';
    } else {
      word += c;
    }
  }
  return quote == '\0' ? std::optional(word) : std::nullopt;
}

}  // namespace

void RespParser::Feed(absl::string_view bytes) {
  buffer_.erase(0, std::exchange(at_, 0));
  buffer_.append(bytes.data(), bytes.size());
}

std::optional<absl::string_view> RespParser::TakeLine() {
  const size_t end = buffer_.find('\n', at_ + searched_);
  if (end == std::string::npos || end - at_ > kLineBytesMax) {
    searched_ = std::min(end, buffer_.size()) - at_;
    return std::nullopt;
  }
  absl::string_view line = absl::string_view(buffer_).substr(at_, end - at_);
  at_ = end + 1;
  searched_ = 0;
  absl::ConsumeSuffix(&line, "\r");
  return line;
}

RespParser::Result RespParser::TakeFirstLine(absl::string_view line) {
  if (absl::ConsumePrefix(&line, "*")) {
    const std::optional<int64_t> count = crdt::IntegerOf(line);
    if (!count || *count > kArrayLengthMax) {
      return NotResp("invalid multibulk length");
    }
    words_left_ = std::max<int64_t>(0, *count);
    too_large_ = static_cast<size_t>(words_left_) > kCommandWordsMax;
    // For most commands; the count is only a claim.
    words_.reserve(std::min<size_t>(static_cast<size_t>(words_left_), 8));
    return std::nullopt;
  }
  crdt::Words words;
  while (!(line = absl::StripLeadingAsciiWhitespace(line)).empty()) {
    std::optional<std::string> word = TakeTypedWord(line);
    if (!word) return NotResp("unbalanced quotes in request");
    words.push_back(*std::move(word));
  }
  return words.empty() ? Result() : Result(std::move(words));
}

absl::Status RespParser::TakeLength(absl::string_view line) {
  if (!absl::ConsumePrefix(&line, "$")) {
    return NotResp(absl::StrCat("expected '$', got '", line.substr(0, 1), "'"));
  }
  const std::optional<int64_t> length = crdt::IntegerOf(line);
  if (!length || *length < 0 || *length > kBulkLengthMax) {
    return NotResp("invalid bulk length");
  }
  bytes_left_ = static_cast<size_t>(*length);
  too_large_ = too_large_ || command_bytes_ + *bytes_left_ > kCommandBytesMax;
  if (too_large_) {
    words_ = crdt::Words();  // frees the array too
    command_bytes_ = 0;
  } else {
    words_.emplace_back();
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> RespParser::TakeWord() {
  const size_t come = std::min(*bytes_left_, buffer_.size() - at_);
  if (!too_large_) {
    words_.back().append(buffer_, at_, come);
    command_bytes_ += come;
  }
  at_ += come;
  *bytes_left_ -= come;
  if (*bytes_left_ > 0 || buffer_.size() - at_ < 2) return false;
  if (buffer_.compare(at_, 2, "\r\n") != 0) {
    return NotResp("bulk string exceeds its declared length");
  }
  at_ += 2;
  bytes_left_.reset();
  --words_left_;
  return true;
}

void RespParser::ParseAhead() {
  if (!ahead_.empty()) return;
  while (ahead_bytes_ < kAheadBytesMax &&
         (ahead_.empty() || ahead_.back().ok())) {
    Result next = Parse();
    if (!next) break;
    ahead_bytes_ += MemoryOfParsed(ahead_.emplace_back(*std::move(next)));
  }
  std::ranges::reverse(ahead_);
}

RespParser::Result RespParser::Next() {
  if (ahead_.empty()) return Parse();
  Result next = std::move(ahead_.back());
  ahead_bytes_ -= MemoryOfParsed(*next);
  ahead_.pop_back();
  if (ahead_.empty()) ahead_.shrink_to_fit();
  return next;
}

RespParser::Result RespParser::Parse() {
  while (true) {
    if (bytes_left_) {
      DOVETAIL_ASSIGN_OR_RETURN(const bool whole, TakeWord());
      if (!whole) break;
      if (words_left_ > 0) continue;
      command_bytes_ = 0;
      if (!std::exchange(too_large_, false)) return std::exchange(words_, {});
      return absl::ResourceExhaustedError(
          absl::StrCat("the command is too large; the limit is ",
                       kCommandWordsMax, " arguments (kCommandWordsMax) and ",
                       kCommandBytesMax, " bytes (kCommandBytesMax)"));
    }
    const std::optional<absl::string_view> line = TakeLine();
    if (!line && searched_ > kLineBytesMax)
      return NotResp("too big inline request");
    if (!line) break;
    if (words_left_ > 0) {
      DOVETAIL_RETURN_IF_ERROR(TakeLength(*line));
    } else if (Result typed = TakeFirstLine(*line)) {
      return typed;
    }
  }
  if (at_ == buffer_.size() && buffer_.capacity() > kKeptBytesMax) {
    std::string().swap(buffer_);
    at_ = 0;
  }
  return std::nullopt;
}

}  // namespace dovetail::redis
