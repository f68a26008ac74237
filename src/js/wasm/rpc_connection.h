// The client's side of Cap'n Proto RPC, as bytes. Calls go to the bootstrap
// capability and carry no capabilities, so Bootstrap, Call, Return, Finish and
// Abort are all the messages that it needs.
#ifndef DOVETAIL_SRC_JS_WASM_RPC_CONNECTION_H_
#define DOVETAIL_SRC_JS_WASM_RPC_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "net/wire/frame.h"
#include "src/client/connection/platform.h"

namespace dovetail::js {

class RpcConnection final : public internal::Connection {
 public:
  // `closed` runs once, when it is dropped or destroyed.
  RpcConnection(internal::Platform& platform, std::function<void()> closed);
  ~RpcConnection() override { Close(); }

  void Receive(absl::string_view bytes);
  std::string TakeOutput() { return std::exchange(output_, {}); }

  void Start(Events events) override { events_ = std::move(events); }
  void Call(Method method, size_t bytes, Fill fill, OnReply done) override;
  void Defer(std::function<void()> task) override;
  size_t unfinished_bytes() const override { return parser_.begun_bytes(); }
  void Drop(absl::Status reason) override;

 private:
  // Returns false if it was closed already.
  bool Close();
  void Append(size_t bytes, Fill fill);
  absl::Status OnFrame(const net::FrameWords& frame);

  internal::Platform& platform_;
  const std::function<void()> closed_;
  Events events_;
  net::FrameParser parser_{net::kClientFrameBytesMax};
  std::string output_;
  // The bootstrap question is 0, and stays open as the target of all calls.
  uint32_t last_question_ = 0;
  std::map<uint32_t, OnReply> questions_;
  std::shared_ptr<char> open_ = std::make_shared<char>();  // null once closed
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_RPC_CONNECTION_H_
