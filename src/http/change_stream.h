// Sends the events of a watch as a response, as fast as the client reads them.
#ifndef DOVETAIL_SRC_HTTP_CHANGE_STREAM_H_
#define DOVETAIL_SRC_HTTP_CHANGE_STREAM_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "net/io/http_message.h"
#include "src/client/changes/change_reader.h"
#include "src/http/call.h"
#include "src/http/node_platform.h"

namespace dovetail::http {

// It must be destroyed with the state of its exchange.
class ChangeStream {
 public:
  struct Client {
    net::HttpExchange& exchange;
    std::string headers;  // for the response
    // Why the client may not go on.
    std::function<absl::Status()> check;
  };

  ChangeStream(ChangesCall call, Client client, NodePlatform& platform,
               uint32_t partitions);
  ChangeStream(const ChangeStream&) = delete;
  ChangeStream& operator=(const ChangeStream&) = delete;

 private:
  void OnPage(const absl::StatusOr<internal::ChangeReader::Page>& page);
  void Send(absl::string_view events, std::function<void()> sent);
  void Tick();
  void End(const absl::Status& why);

  const ChangesCall call_;
  const Client client_;
  internal::TurnCaller* caller_ = nullptr;  // the reader's
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_sending_ = false;  // a page
  int quiet_ticks_ = 0;
  int troubled_ticks_ = 0;
  std::optional<internal::ChangeReader> reader_;
};

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_CHANGE_STREAM_H_
