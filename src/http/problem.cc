#include "src/http/problem.h"

#include <boost/beast/http/status.hpp>
#include <optional>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "src/forms/json_tree.h"

namespace dovetail::http {
namespace {

constexpr absl::string_view kCodePayload = "dovetail/http-status";
constexpr absl::string_view kHeaderPayload = "dovetail/http-header";

// Proxies and client libraries repeat requests after 408, 409, 429 or a 5xx.
constexpr unsigned kOutcomeUnknown = 424;

unsigned CodeOf(const absl::Status& error) {
  if (const auto code = error.GetPayload(kCodePayload))
    return static_cast<unsigned>(std::stoul(std::string(*code)));
  if (SchemaViolationOf(error)) return 422;
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kFailedPrecondition:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return RetryAfterOf(error) ? 429 : 422;
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

}  // namespace

absl::Status WithHttpStatus(unsigned code, absl::Status error,
                            absl::string_view header) {
  // No temporary: Clang 19 and GCC 14 mangle Cord(std::string&&) differently.
  const std::string text = absl::StrCat(code);
  error.SetPayload(kCodePayload, absl::Cord(text));
  if (!header.empty()) error.SetPayload(kHeaderPayload, absl::Cord(header));
  return error;
}

net::HttpResponse Problem(const absl::Status& error,
                          forms::OperationKind kind) {
  forms::Json members = forms::ErrorTree(kind, error);
  const unsigned code = members["maybe"] ? kOutcomeUnknown : CodeOf(error);
  const auto title = obsolete_reason(boost::beast::http::int_to_status(code));
  forms::Json problem = {{"title", std::string(title)},
                         {"status", code},
                         {"detail", std::move(members["message"])}};
  members.erase("ok");
  members.erase("message");
  problem.update(members);
  net::HttpResponse response{
      code, forms::Dump(problem) + "\n", "application/problem+json",
      std::string(error.GetPayload(kHeaderPayload).value_or(absl::Cord()))};
  if (code == 429 || code == 503) {
    const absl::Duration wait = RetryAfterOf(error).value_or(absl::Seconds(1));
    response.AddHeader(
        "Retry-After",
        absl::StrCat(absl::ToInt64Seconds(absl::Ceil(wait, absl::Seconds(1)))));
  }
  return response;
}

net::HttpResponse Refusal(unsigned code, absl::string_view why) {
  return Problem(WithHttpStatus(code, code == 400 || code == 501
                                          ? absl::InvalidArgumentError(why)
                                          : absl::ResourceExhaustedError(why)));
}

}  // namespace dovetail::http
