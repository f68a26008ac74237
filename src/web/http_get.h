// One HTTP GET request on the event loop. It uses no proxy, and follows no
// redirects.
#ifndef DOVETAIL_SRC_WEB_HTTP_GET_H_
#define DOVETAIL_SRC_WEB_HTTP_GET_H_

#include <cstddef>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"

namespace dovetail::web {

// `done` gets the body of a 200 response, once, and never inside the call. It
// is destroyed unrun if the loop is. Errors: Unavailable.
void HttpGet(net::EventLoop& loop, const net::Endpoint& url,
             size_t body_bytes_max,
             std::function<void(absl::StatusOr<std::string>)> done);

// Whether OpenSSL's default file or directory of trusted CAs has any content.
bool HasSystemCas();

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_HTTP_GET_H_
