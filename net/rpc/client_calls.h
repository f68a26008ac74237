// Clients' calls while the shards work on them: which answer belongs to which
// operation of which call, and when is a call answered?
//
// A call's operations become one request each. Mutations begin at once. Reads
// begin as the reply has room for them (read_window.h): to read what does not
// fit would cost the disk, the peers and the memory, and be thrown away. What
// did not begin is answered as deferred, has cost nothing, and is asked for
// again by the client.
#ifndef DOVETAIL_NET_RPC_CLIENT_CALLS_H_
#define DOVETAIL_NET_RPC_CLIENT_CALLS_H_

#include <kj/async.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "net/access/gate.h"
#include "net/client_types.h"
#include "net/io/event_loop.h"
#include "net/wire/client_codec.h"
#include "replica/request.h"

namespace dovetail::net {

// What a connection's calls have in common.
struct CallSource {
  uint64_t number = 0;  // its line in the queues (fair_queue.h)
  // Of an answer to a read of the next call. Of an unknown client 16 begin: a
  // small loss where they are large, and where they are small the answers to
  // these let all others begin.
  size_t read_bytes_expected = kReplyWireBytesMax / 16;
};

// On the loop's thread.
class ClientCalls {
 public:
  // Returns the answers to those it refuses; the others come to OnReplies.
  using Submit = std::function<std::vector<replica::ClientReply>(
      std::vector<replica::ClientRequest>, uint64_t source)>;

  // `loop` must outlive it, and it the promises that it returns.
  ClientCalls(EventLoop& loop, Submit submit);
  ~ClientCalls();
  ClientCalls(const ClientCalls&) = delete;
  ClientCalls& operator=(const ClientCalls&) = delete;

  // Results in the order of the operations. `source` learns from them.
  kj::Promise<std::vector<ClientResult>> Execute(
      Allowed<ExecuteCall> call, std::shared_ptr<CallSource> source);
  kj::Promise<absl::StatusOr<replica::ListReply>> List(
      Allowed<ListCall> call, const CallSource& source);

  void OnReplies(std::vector<replica::ClientReply> replies);

 private:
  struct Call;
  // Which call and operation a request belongs to.
  struct Waiting {
    std::shared_ptr<Call> call;
    size_t index = 0;
    bool is_read = false;
  };

  template <class Body>
  replica::ClientRequest NewRequest(const std::shared_ptr<Call>& call,
                                    size_t index, Body body);
  void Send(const std::shared_ptr<Call>& call,
            std::vector<replica::ClientRequest> requests);
  // Begins what can begin; answers the call if nothing is left of it.
  void GoOn(const std::shared_ptr<Call>& call);
  std::vector<replica::ClientRequest> NextReads(
      const std::shared_ptr<Call>& call);
  void WatchSlowReads(const std::shared_ptr<Call>& call);
  // Returns whose it was; null: nobody waits for it.
  std::shared_ptr<Call> Take(replica::ClientReply reply);

  EventLoop& loop_;
  const Submit submit_;
  uint64_t next_id_ = 1;
  absl::flat_hash_map<replica::RequestId, Waiting> waiting_;
  // Last, so first to go: what a timer holds on to.
  const std::shared_ptr<ClientCalls*> self_ =
      std::make_shared<ClientCalls*>(this);
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_CLIENT_CALLS_H_
