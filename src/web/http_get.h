// One HTTP GET request, by libcurl. It uses the proxy that the environment
// names, except for the loopback, and follows no redirects.
#ifndef DOVETAIL_SRC_WEB_HTTP_GET_H_
#define DOVETAIL_SRC_WEB_HTTP_GET_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "net/io/endpoint.h"

namespace dovetail::web {

// Returns the body of a 200 response. It blocks for up to ten seconds.
// Errors: Unavailable.
absl::StatusOr<std::string> HttpGet(const net::Endpoint& url,
                                    size_t body_bytes_max);

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_HTTP_GET_H_
