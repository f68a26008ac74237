#include "src/js/wasm/rpc_connection.h"

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include <algorithm>
#include <vector>

#include "crdt/check.h"
#include "net/wire/dovetail.capnp.h"
#include "src/client/connection/session.h"

namespace dovetail::js {

using capnp::rpc::Message;

// Without its RPC library, Cap'n Proto does not generate it.
constexpr uint64_t kDovetailInterfaceId = 0x8b9af984977133d1;
#if !CAPNP_LITE
static_assert(kDovetailInterfaceId == capnp::typeId<net::wire::Dovetail>());
#endif

RpcConnection::RpcConnection(internal::Platform& platform,
                             std::function<void()> closed)
    : platform_(platform), closed_(std::move(closed)) {
  Append(0, [](capnp::AnyPointer::Builder root) {
    root.initAs<Message>().initBootstrap().setQuestionId(0);
  });
}

bool RpcConnection::Close() {
  if (std::exchange(open_, nullptr) == nullptr) return false;
  closed_();
  return true;
}

void RpcConnection::Drop(absl::Status reason) {
  if (Close()) events_.lost(std::move(reason));
}

void RpcConnection::Defer(std::function<void()> task) {
  platform_.After(absl::ZeroDuration(),
                  [open = std::weak_ptr(open_), task = std::move(task)] {
                    if (!open.expired()) task();
                  });
}

void RpcConnection::Append(size_t bytes, Fill fill) {
  constexpr size_t kEnvelopeWords = 48;
  capnp::MallocMessageBuilder message(static_cast<unsigned>(
      std::min(bytes, net::kClientFrameBytesMax) / 8 + kEnvelopeWords));
  fill(message.getRoot<capnp::AnyPointer>());
  const auto segments = message.getSegmentsForOutput();
  std::vector<size_t> sizes;
  for (const auto& segment : segments) sizes.push_back(segment.size());
  net::AppendFrameTable(output_, sizes);
  for (const auto& segment : segments)
    output_.append(segment.asChars().begin(), segment.asChars().size());
}

void RpcConnection::Call(Method method, size_t bytes, Fill fill, OnReply done) {
  DOVETAIL_CHECK(method != Method::kRendezvous);
  do {
    ++last_question_;
  } while (last_question_ == 0 || questions_.contains(last_question_));
  questions_[last_question_] = std::move(done);
  Append(bytes, [&](capnp::AnyPointer::Builder root) {
    auto call = root.initAs<Message>().initCall();
    call.setQuestionId(last_question_);
    call.initTarget().initPromisedAnswer().setQuestionId(0);
    call.setInterfaceId(kDovetailInterfaceId);
    call.setMethodId(static_cast<uint16_t>(method));
    fill(call.initParams().getContent());
  });
}

void RpcConnection::Receive(absl::string_view bytes) {
  while (open_ != nullptr && !bytes.empty()) {
    const auto frame = parser_.Next(bytes);
    absl::Status status = frame.status();
    if (frame.ok() && frame->has_value()) status = OnFrame(**frame);
    if (!status.ok()) Drop(absl::UnavailableError(status.message()));
  }
}

absl::Status RpcConnection::OnFrame(const net::FrameWords& frame) {
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = 2 * net::kClientFrameBytesMax / 8;
  capnp::FlatArrayMessageReader reader(
      {reinterpret_cast<const capnp::word*>(frame.data()), frame.size()},
      limits);
  if (reader.getRoot<capnp::AnyPointer>().isNull()) {
    events_.heartbeat();
    return absl::OkStatus();
  }
  const Message::Reader message = reader.getRoot<Message>();
  if (message.isAbort())
    return absl::UnavailableError(message.getAbort().getReason().cStr());
  if (!message.isReturn())
    return absl::UnavailableError("the node sent an unexpected message");
  const capnp::rpc::Return::Reader answer = message.getReturn();
  if (!answer.isResults() && !answer.isException())
    return absl::UnavailableError("the node cancelled a call");
  const auto question = questions_.extract(answer.getAnswerId());
  if (question.empty()) return absl::OkStatus();
  Append(0, [&question](capnp::AnyPointer::Builder root) {
    root.initAs<Message>().initFinish().setQuestionId(question.key());
  });
  if (answer.isResults()) {
    question.mapped()(answer.getResults().getContent());
    return absl::OkStatus();
  }
  const capnp::rpc::Exception::Reader error = answer.getException();
  if (error.getType() == capnp::rpc::Exception::Type::DISCONNECTED)
    return absl::UnavailableError("the node closed the connection");
  question.mapped()(internal::StatusOfException(
      static_cast<kj::Exception::Type>(error.getType()),
      error.getReason().cStr()));
  return absl::OkStatus();
}

}  // namespace dovetail::js
