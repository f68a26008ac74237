// The routes and bodies of the HTTP API. The input is a request as it is sent,
// but with any bytes in its parts, which Beast would not always let through.
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/http/call.h"
#include "src/http/problem.h"

namespace dovetail::fuzz {
namespace {

using Pair = std::pair<std::string, std::string>;

Pair Cut(absl::string_view text, absl::string_view at) {
  return absl::StrSplit(text, absl::MaxSplits(at, 1));
}

http::Request RequestIn(absl::string_view input) {
  const auto [head, body] = Cut(input, "\n\n");
  const auto [line, headers] = Cut(head, "\n");
  const auto [method, target] = Cut(line, " ");
  const auto [path, query] = Cut(target, "?");
  http::Request request{method, path, query, {}, body};
  if (method == "HEAD") request.method = "GET";  // as the server does
  for (const absl::string_view header : absl::StrSplit(headers, '\n'))
    request.headers.insert(Cut(header, ": "));
  return request;
}

void CheckRefusal(const absl::Status& why) {
  const net::HttpResponse response = http::Problem(why);
  DOVETAIL_CHECK(response.status >= 400 && response.status < 500);
  const auto problem = nlohmann::json::parse(response.body);
  DOVETAIL_CHECK(problem["status"] == response.status);
  DOVETAIL_CHECK(problem["maybe"] == false);
  for (const absl::string_view header :
       absl::StrSplit(response.headers, "\r\n", absl::SkipEmpty())) {
    DOVETAIL_CHECK(absl::StartsWith(header, "Allow: ") ||
                   absl::StartsWith(header, "Accept-Patch: "));
  }
}

void CheckCall(const http::Request& request, const http::Call& call) {
  const auto* const object = std::get_if<http::ObjectCall>(&call.what);
  const bool is_get = request.method == "GET";
  if (object == nullptr) {
    DOVETAIL_CHECK(std::holds_alternative<http::KeysCall>(call.what)
                       ? is_get
                       : request.method == "POST");
    return;
  }
  DOVETAIL_CHECK(object->write.has_value() == !is_get);
  if (is_get) return;
  for (const auto& mutation : object->write->operations)
    DOVETAIL_CHECK(mutation.object == object->object);
}

// Any bytes are a key, which percent-encoding names exactly.
void CheckKey(absl::string_view key) {
  std::string path = "/v1/buckets/b/register/";
  for (const char& byte : key)
    absl::StrAppend(&path, "%", absl::BytesToHexString({&byte, 1}));
  const auto call = http::ParseCall({"GET", path, "", {}});
  DOVETAIL_CHECK(call.ok() == !key.empty());
  DOVETAIL_CHECK(!call.ok() ||
                 std::get<http::ObjectCall>(call->what).object.key == key);
}

}  // namespace
}  // namespace dovetail::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view input(reinterpret_cast<const char*>(data), size);
  const dovetail::http::Request request = dovetail::fuzz::RequestIn(input);
  const auto call = dovetail::http::ParseCall(request);
  call.ok() ? dovetail::fuzz::CheckCall(request, *call)
            : dovetail::fuzz::CheckRefusal(call.status());
  dovetail::fuzz::CheckKey(input.substr(0, 16));
  return 0;
}
