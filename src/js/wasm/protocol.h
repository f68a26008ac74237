// What JavaScript and the module exchange in a turn: a sequence of messages in
// each direction, of a kind and its fields as in crdt/codec.h. The other side
// is src/js/src/protocol.ts. Both ship together, so there is no version. But
// a closing page stores its writes as requests (src/js/src/browser/outbox.ts),
// so later releases must still read those.
#ifndef DOVETAIL_SRC_JS_WASM_PROTOCOL_H_
#define DOVETAIL_SRC_JS_WASM_PROTOCOL_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "src/c/outcome.h"

namespace dovetail::js {

enum class Input : uint8_t {
  kRecord,     // bytes; of the stored log, before the edge is opened
  kRequest,    // id, bytes: the method's name and its arguments
  kCancel,     // id
  kConnected,  // connection
  kReceived,   // connection, bytes
  kClosed,     // connection, reason
  kRoom,       // LoggedStorage::Room
  kToken,      // id, 1 and the token or 0 and the reason
};

enum class Event : uint8_t {
  kCommit,          // 0 or 1: with an fsync; bytes
  kSnapshotBegins,  // the records from here on will contain all data
  kSnapshotEnds,    // the records before its beginning can go
  kReply,           // id, bytes; a live request gets many
  kDial,            // connection, host, port, URL or nothing
  kSend,            // connection, bytes
  kClose,           // connection
  kWakeIn,          // milliseconds
  kNeedToken,       // id; each gets a kToken
};

class Output {
 public:
  // Returns the writer of its fields.
  crdt::Writer Add(Event event) {
    crdt::Writer out(&bytes_);
    out.Byte(static_cast<uint8_t>(event));
    return out;
  }
  void Reply(uint64_t id, absl::string_view encoded);
  std::string& bytes() { return bytes_; }

 private:
  std::string bytes_;
};

std::string Encode(const c_interface::Outcome& outcome);

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_PROTOCOL_H_
