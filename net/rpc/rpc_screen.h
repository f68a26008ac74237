// Which messages of Cap'n Proto RPC a client may send, and what they make this
// node remember.
//
// The library's flow limit counts a call until it is answered. Beyond that
// (capnp/rpc.c++ of 0.9.2, handleCall and cleanupAnswerTable) it keeps an entry
// for each question until the client sends Finish, the whole answer if the
// client asks for that, and an object for each capability in a call. Our schema
// needs neither kept answers nor capabilities, so they are refused. Questions
// are counted.
#ifndef DOVETAIL_NET_RPC_RPC_SCREEN_H_
#define DOVETAIL_NET_RPC_RPC_SCREEN_H_

#include <capnp/message.h>

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"

namespace dovetail::net {

// One for each connection.
class RpcScreen {
 public:
  // Call it before the library sees the message. Errors: InvalidArgument; the
  // connection must end.
  absl::Status Admit(capnp::MessageReader& message);
  // Since Cap'n Proto 1.0, an answer can finish its question.
  void OnSend(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);

  // About what the library keeps of questions that are not finished.
  size_t kept_bytes() const { return questions_.size() * kQuestionBytes; }

 private:
  // An entry of a hash table, and an exception if the call failed.
  static constexpr size_t kQuestionBytes = 1 << 10;

  // By id: the library takes any number of Finish for a call that still runs.
  absl::flat_hash_set<uint32_t> questions_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_RPC_SCREEN_H_
