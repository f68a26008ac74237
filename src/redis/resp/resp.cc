#include "src/redis/resp/resp.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::redis {
namespace {

// Takes a line such as ":7" or "$3" from the front; 0 if there is none.
int64_t TakeNumber(absl::string_view& in) {
  const size_t end = in.find("\r\n");
  int64_t number = 0;
  if (end == absl::string_view::npos || end == 0 ||
      !absl::SimpleAtoi(in.substr(1, end - 1), &number)) {
    in = {};
    return 0;
  }
  in.remove_prefix(end + 2);
  return number;
}

absl::string_view WordFor(const absl::Status& status) {
  if (replica::MayHaveTakenEffect(status)) return "ERR maybe:";
  if (absl::IsUnavailable(status)) return "NOREPLICAS";
  if (replica::RetryAfterOf(status)) return "TRYAGAIN";
  if (absl::IsPermissionDenied(status)) return "NOPERM";
  if (absl::IsDataLoss(status)) return "ERR DATA_LOSS";
  const bool of_disk =
      absl::IsResourceExhausted(status) &&
      (absl::StartsWith(status.message(), "the write could not be committed") ||
       absl::StrContains(status.message(), " but the disk is full on ") ||
       absl::StrContains(status.message(), " exceeds its quota of "));
  return of_disk ? "OOM" : "ERR";
}

}  // namespace

std::string Error(absl::string_view text) {
  std::string line = absl::StrCat("-", text);
  std::ranges::replace_if(
      line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line + "\r\n";
}

std::string ErrorOf(const absl::Status& status) {
  return Error(absl::StrCat(WordFor(status), " ", status.message()));
}

std::string Integer(int64_t number) {
  return absl::StrCat(":", number, "\r\n");
}

std::string Count(uint64_t number) { return absl::StrCat(":", number, "\r\n"); }

std::string Bulk(absl::string_view bytes) {
  return absl::StrCat("$", bytes.size(), "\r\n", bytes, "\r\n");
}

void AppendBulk(std::string& out, absl::string_view bytes) {
  absl::StrAppend(&out, "$", bytes.size(), "\r\n", bytes, "\r\n");
}

std::string Nil(Protocol protocol) {
  return protocol == Protocol::kResp3 ? "_\r\n" : "$-1\r\n";
}

std::string NilArray(Protocol protocol) {
  return protocol == Protocol::kResp3 ? "_\r\n" : "*-1\r\n";
}

bool IsNil(absl::string_view answer) {
  return answer == "_\r\n" || answer == "*-1\r\n" || answer == "$-1\r\n";
}

std::string DoubleText(double number) {
  char text[32];
  return {text, std::to_chars(text, text + sizeof(text), number,
                              std::chars_format::general, 17)
                    .ptr};
}

std::string Double(double number, Protocol protocol) {
  return protocol == Protocol::kResp3
             ? absl::StrCat(",", DoubleText(number), "\r\n")
             : Bulk(DoubleText(number));
}

std::string BulkOrNil(const std::optional<std::string>& bytes,
                      Protocol protocol) {
  return bytes ? Bulk(*bytes) : Nil(protocol);
}

std::string Header(Shape shape, size_t count, Protocol protocol) {
  if (protocol != Protocol::kResp3) {
    return ArrayHeader(shape == Shape::kMap ? 2 * count : count);
  }
  return absl::StrCat(std::string(1, static_cast<char>(shape)), count, "\r\n");
}

std::string ArrayHeader(size_t count) {
  return absl::StrCat("*", count, "\r\n");
}

int64_t NumberIn(absl::string_view integer) { return TakeNumber(integer); }

std::vector<absl::string_view> BulksIn(absl::string_view array) {
  std::vector<absl::string_view> bulks;
  for (int64_t left = TakeNumber(array); left > 0 && !array.empty(); --left) {
    const auto bytes = static_cast<size_t>(TakeNumber(array));
    bulks.push_back(array.substr(0, bytes));
    array.remove_prefix(std::min(array.size(), bulks.back().size() + 2));
  }
  return bulks;
}

}  // namespace dovetail::redis
