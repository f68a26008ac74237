// A request of the HTTP API as data (docs/http.md). Parsing does no I/O.
#ifndef DOVETAIL_SRC_HTTP_CALL_H_
#define DOVETAIL_SRC_HTTP_CALL_H_

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/protocol/subscription.h"
#include "src/client/types.h"

namespace dovetail::http {

inline constexpr size_t kBodyBytesMax = 4 << 20;

struct Request {
  std::string method;                          // a HEAD is a GET
  std::string path;                            // percent-encoded
  std::string query;                           // likewise
  std::map<std::string, std::string> headers;  // by lowercase name
  std::string body = {};

  // Empty if there is none.
  absl::string_view Header(const std::string& name) const;
};

// A document or a register.
struct ObjectCall {
  ObjectId object;
  std::optional<replica::WriteRequest> write = std::nullopt;  // else a GET
  // Entity tags with their quotes, or "*".
  std::vector<std::string> if_match = {};
  std::vector<std::string> if_none_match = {};
};
struct ExecCall {
  Operation operation;
};
struct KeysCall {
  std::string bucket;
  ListOptions range = {};
};
struct QueryCall {
  std::string bucket;
  DocumentQuery query = {};
};
struct ChangesCall {
  replica::Subscription keys;
  std::string cursor = {};
  bool values = false;
  bool follow = true;  // or end once it has caught up
};

struct Call {
  std::variant<ObjectCall, ExecCall, KeysCall, QueryCall, ChangesCall> what;
  CallOptions options = {};
  std::vector<std::string> sessions = {};  // for CausalSession::Restore
};

// Errors: for Problem().
absl::StatusOr<Call> ParseCall(Request request);

// The cursor of a listing that goes on after `last`.
std::string KeysCursor(const ObjectId& last);

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_CALL_H_
