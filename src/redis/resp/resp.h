// Answers in RESP, the protocol of Redis, in its versions 2 and 3.
#ifndef DOVETAIL_SRC_REDIS_RESP_RESP_H_
#define DOVETAIL_SRC_REDIS_RESP_RESP_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace dovetail::redis {

// The number is the dialect of a command (crdt/command_set.h).
enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };

// In RESP2 all are arrays, a map one of keys and values in turn.
enum class Shape : char { kArray = '*', kSet = '~', kMap = '%', kPush = '>' };

inline constexpr char kOk[] = "+OK\r\n";

// `text` begins with a word in capitals, such as ERR. It stays one line,
// whatever it quotes.
std::string Error(absl::string_view text);
// What a client is told of a failure in the cluster.
std::string ErrorOf(const absl::Status& status);
inline bool IsError(absl::string_view answer) {
  return answer.substr(0, 1) == "-";
}

std::string Integer(int64_t number);
std::string Count(uint64_t number);
std::string Bulk(absl::string_view bytes);
void AppendBulk(std::string& out, absl::string_view bytes);
std::string Nil(Protocol protocol);
std::string NilArray(Protocol protocol);
bool IsNil(absl::string_view answer);
// With 17 digits, as Redis 7.0 prints them.
std::string DoubleText(double number);
std::string Double(double number, Protocol protocol);
std::string BulkOrNil(const std::optional<std::string>& bytes,
                      Protocol protocol);
// Before so many items, or pairs of a map.
std::string Header(Shape shape, size_t count, Protocol protocol);
std::string ArrayHeader(size_t count);
// Of bulk strings.
template <class Items = std::initializer_list<absl::string_view>>
std::string ArrayOf(const Items& items) {
  std::string answer = ArrayHeader(items.size());
  for (const auto& item : items) AppendBulk(answer, item);
  return answer;
}

// Of answers that this code has made, which they require.
int64_t NumberIn(absl::string_view integer);  // or the length of an array
std::vector<absl::string_view> BulksIn(absl::string_view array);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_RESP_RESP_H_
