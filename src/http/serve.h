// Runs the calls that have one response, with the client library.
#ifndef DOVETAIL_SRC_HTTP_SERVE_H_
#define DOVETAIL_SRC_HTTP_SERVE_H_

#include <functional>
#include <memory>

#include "net/io/http_message.h"
#include "src/client/causal_session.h"
#include "src/http/call.h"

namespace dovetail::http {

// What a call runs with. Its steps share it.
struct Context {
  CausalSession session;
  CallOptions options;
  std::function<bool()> has_client_left;
  std::function<void(net::HttpResponse)> respond;  // once
  // As net::LocalClient::HoldResult.
  std::function<absl::Status(size_t)> hold_result;
};

void Serve(ObjectCall call, const std::shared_ptr<Context>& context);
void Serve(ExecCall call, const std::shared_ptr<Context>& context);
void Serve(const KeysCall& call, const std::shared_ptr<Context>& context);
void Serve(QueryCall call, const std::shared_ptr<Context>& context);

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_SERVE_H_
