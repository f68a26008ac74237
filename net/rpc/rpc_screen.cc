#include "net/rpc/rpc_screen.h"

#include <capnp/rpc.capnp.h>

#include "absl/strings/str_cat.h"
#include "net/wire/guarded.h"

namespace dovetail::net {
namespace {

absl::Status NotServed(absl::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat("client sent ", what, ", which Dovetail does not support"));
}

absl::Status CheckCall(capnp::rpc::Call::Reader call) {
  if (!call.getSendResultsTo().isCaller()) {
    return NotServed("a call with redirected results");
  }
  if (call.getParams().getCapTable().size() > 0) {
    return NotServed("a capability");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RpcScreen::Admit(capnp::MessageReader& message) {
  using capnp::rpc::Message;
  return Guarded([&] {
    const Message::Reader root = message.getRoot<Message>();
    switch (root.which()) {
      case Message::BOOTSTRAP:
        questions_.insert(root.getBootstrap().getQuestionId());
        return absl::OkStatus();
      case Message::CALL:
        questions_.insert(root.getCall().getQuestionId());
        return CheckCall(root.getCall());
      case Message::FINISH:
        questions_.erase(root.getFinish().getQuestionId());
        return absl::OkStatus();
      case Message::RELEASE:
      case Message::ABORT:
        return absl::OkStatus();
      default:
        return NotServed(absl::StrCat("an RPC message of kind ",
                                      static_cast<int>(root.which())));
    }
  });
}

void RpcScreen::OnSend(
    [[maybe_unused]] kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>
        segments) {
#if CAPNP_VERSION_MAJOR >= 1
  capnp::SegmentArrayMessageReader message(segments);
  const auto root = message.getRoot<capnp::rpc::Message>();
  if (root.isReturn() && root.getReturn().getNoFinishNeeded())
    questions_.erase(root.getReturn().getAnswerId());
#endif
}

}  // namespace dovetail::net
