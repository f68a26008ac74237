// Timers and connections, by messages to and from JavaScript.
#ifndef DOVETAIL_SRC_JS_WASM_JS_PLATFORM_H_
#define DOVETAIL_SRC_JS_WASM_JS_PLATFORM_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "src/client/connection/login.h"
#include "src/client/connection/platform.h"
#include "src/js/wasm/protocol.h"
#include "src/js/wasm/rpc_connection.h"

namespace dovetail::js {

class JsPlatform final : public internal::Platform {
 public:
  // `output` must outlive it.
  explicit JsPlatform(Output& output) : output_(output) { LogInAs({}); }

  // Before the first dial; as for the constructor of Login.
  void LogInAs(const net::IdentityName& user);

  replica::Now Now() override;
  void After(absl::Duration delay, std::function<void()> task) override;
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override;

  void OnConnected(uint64_t id);
  void OnReceived(uint64_t id, absl::string_view bytes);
  void OnClosed(uint64_t id, absl::string_view reason);
  void OnToken(uint64_t id, absl::StatusOr<std::string> token);

  // Runs those that are due now, and none that they set.
  void RunTimers();
  absl::Duration next_timer() const;
  // Emits what the connections have to send.
  void Flush();

 private:
  void EmitClose(uint64_t id) { output_.Add(Event::kClose).Varint(id); }

  Output& output_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, OnDialed> dialing_;
  std::map<uint64_t, RpcConnection*> connections_;
  std::multimap<absl::Duration, std::function<void()>> timers_;
  std::map<uint64_t, internal::Login::OnToken> awaiting_token_;
  std::optional<internal::Login> login_;
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_JS_PLATFORM_H_
