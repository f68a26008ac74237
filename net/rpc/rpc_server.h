// What clients talk to: net/wire/dovetail.capnp served over
// SocketMessageStream. Bytes become requests here, and bad input ends here.
//
// A call's operations become one ClientRequest each, all submitted at once; the
// call is answered when the last of them is, results in the order of the
// operations. An operation that does not decode is answered with its error and
// leaves its neighbours alone.
//
// The requests of one connection wait in one line of the shards' queues
// (net/host/fair_queue.h): who sends a lot on one connection holds up nobody
// else.
//
// Limits: a connection with too much in flight is not read from, nor is one
// that does not read its answers; both are back-pressure, not errors. A frame
// that is too long ends the connection with a reason.
//
// Places are limited, too. Who connects and says nothing loses its own soon;
// who has spoken may be silent for as long as there is room. When all places
// are taken, a new client gets that of the one that has been silent longest, if
// that is long; else it is closed at once, so that it goes on to another node.
#ifndef DOVETAIL_NET_RPC_RPC_SERVER_H_
#define DOVETAIL_NET_RPC_RPC_SERVER_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/access/client_rates.h"
#include "net/access/gate.h"
#include "net/access/memory_budget.h"
#include "net/client_types.h"
#include "net/io/channel.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/tls/tls_context.h"
#include "replica/request.h"

namespace dovetail::net {

class LocalClient;

// The limits of end users, who connect to the web port.
struct UserOptions {
  size_t connections_max = 20'000;  // beside those of other clients
  size_t user_connections_max = 16;
  Usage rate = {1'000, 4 << 20};
  int64_t upload_bytes_per_day = 256 << 20;
  // It may include fetching a token, and the issuer's keys.
  absl::Duration login_timeout = absl::Seconds(15);
};

struct RpcServerOptions {
  // An idle one costs some 20 KiB. The program lowers it to what is left of its
  // descriptors.
  size_t connections_max = 10'000;
  // Of one identity: of all processes that use it together.
  size_t identity_connections_max = 2'000;
  // From a connection to its first whole frame: many times a round trip.
  absl::Duration first_frame_timeout = absl::Seconds(5);
  // Who has been silent for less keeps its place when all are taken.
  absl::Duration silence_min = absl::Minutes(1);
  // Bytes of calls that a connection may have unanswered before it is no longer
  // read from: several frames at their limit.
  size_t connection_in_flight_bytes_max = 16 << 20;
  // Bytes of answers that a client may leave unread before its connection is no
  // longer read from.
  size_t connection_unsent_bytes_pause = 8 << 20;
  // The same of all clients together, with frames that are slow to end and
  // calls that are not finished (rpc_screen.h). Beyond it the client with most
  // loses connections. Not sooner: a program whose output waits in a pager does
  // no harm.
  size_t unsent_bytes_max = 256 << 20;
  // What the process may have allocated before clients are turned away
  // (memory_budget.h); 0: they never are.
  uint64_t memory_budget_bytes = 0;
  std::string local_group = {};  // as in EntranceOptions
  // Objects in one page of a listing: what is asked for is cut to this, and 0
  // stands for the default.
  uint32_t list_objects_default = 1'000;
  uint32_t list_objects_max = 10'000;
  // For the rest of a frame that has begun. Each KiB that has come adds a
  // second, so that a slow link can carry a large frame.
  absl::Duration frame_timeout = absl::Seconds(10);
  // What each identity may use in a second (client_rates.h).
  Usage identity_rate = {};
  UserOptions users = {};
};

class RpcServer {
 public:
  // How calls are answered; all are called on the loop's thread, with what the
  // gate of the connection has let through.
  struct Backend {
    Hello hello;  // but its epoch and time
    // May be left out: it says none.
    std::function<uint64_t()> time_ms;
    // The same object for as long as nothing in it changes. May be left out.
    std::function<std::shared_ptr<const EdgeInfo>()> edge_info;
    std::function<replica::RingStamp()> ring;
    // Calls `go` when this node goes by `ring` or a newer one, or has asked for
    // it in vain for kRingPatience (node.cc). A request does not fail for it:
    // by an older ring a write may be misplaced, but is not lost.
    std::function<void(const replica::RingStamp& ring,
                       std::function<void()> go)>
        catch_up;
    // `source`: their line in the queues (fair_queue.h). Returns the answers to
    // those it refuses; the others come to OnReplies.
    std::function<std::vector<replica::ClientReply>(
        std::vector<replica::ClientRequest>, uint64_t source)>
        submit;
    // Likewise, to OnFollowReplies. May be left out: nobody can follow.
    std::function<absl::Status(replica::FollowRequest)> follow;
    // Call `done` on the loop's thread, once.
    std::function<void(Allowed<AskStatus>,
                       std::function<void(const NodeStatus&)> done)>
        status;
    std::function<void(Allowed<AskDigests>,
                       std::function<void(const NodeDigests&)> done)>
        digests;
    std::function<void(Allowed<AskCluster>,
                       std::function<void(const ClusterView&)> done)>
        cluster;
    std::function<void(
        Allowed<ClusterAdmin>,
        std::function<void(const absl::StatusOr<PlanView>&)> done)>
        admin;
    std::function<void(
        Allowed<BucketRequest>,
        std::function<void(const absl::StatusOr<BucketPage>&)> done)>
        buckets;
    std::function<void(
        Allowed<MakeBackup>,
        std::function<void(const absl::StatusOr<BackupMade>&)> done)>
        backup;
    std::function<absl::StatusOr<RightsRules>(Allowed<RightsRequest>)> rights;
    std::function<void(
        Allowed<AskInspect>,
        std::function<void(const absl::StatusOr<replica::ObjectCopy>&)> done)>
        inspect;
    std::function<void(
        Allowed<MaintenanceRequest>,
        std::function<void(const absl::StatusOr<MaintenanceReply>&)> done)>
        maintain;
    // What the gates go by.
    std::shared_ptr<const Rulebook> rules = std::make_shared<Rulebook>();
    // May be left out: requests are neither sampled nor audited.
    std::shared_ptr<RequestRecords> records;
    // What the process has allocated, in bytes. May be left out: no budget.
    std::function<uint64_t()> memory_used;
    // One line for people.
    std::function<void(absl::string_view)> log;
  };

  // `loop` must outlive it. Errors: of Listener::Open.
  static absl::StatusOr<std::unique_ptr<RpcServer>> Open(
      EventLoop& loop, const Endpoint& endpoint,
      const RpcServerOptions& options, Backend backend,
      std::shared_ptr<Trust> trust = nullptr);
  // Closes all connections; their calls stay unanswered.
  ~RpcServer();
  RpcServer(const RpcServer&) = delete;
  RpcServer& operator=(const RpcServer&) = delete;

  // Takes no more connections, refuses new calls (Unavailable: without effect),
  // and ends each connection once its calls are answered and the answers sent.
  // Calls `done` once, on the loop's thread: when all clients have gone, or
  // after `max`. Status and digests are answered until then. At most once.
  void Drain(absl::Duration max, std::function<void()> done);

  // What the shards answered, on the loop's thread.
  void OnReplies(std::vector<replica::ClientReply> replies);
  void OnFollowReplies(std::vector<replica::FollowReply> replies);

  // Serves a WebSocket, which can do nothing until `verify` has accepted a
  // token.
  void AdmitWebSocket(Channel channel, VerifyToken verify);

  // For HTTP. Without `user`, it has the identity of the channel. It must not
  // outlive the server.
  std::unique_ptr<LocalClient> NewLocalClient(Channel& channel,
                                              std::optional<User> user);
  // Counts and logs it.
  void OnLoginRefused(Channel& channel, const absl::Status& why);

  // For clients of another protocol (src/redis/): an identity has the same
  // rights, share and limits there as here.
  // `who`: null for a plain connection.
  Gate GateOf(Channel& channel, const IdentityName* who);
  std::shared_ptr<ClientShare> ShareOf(const IdentityName* who);
  // Counts what `client` is about to send to the shards. Errors:
  // ResourceExhausted, with a hint when to ask again; then it is not counted.
  absl::Status Admit(const ClientShare& client, Usage usage);

  // Where it listens: port 0 has become a number.
  const Endpoint& endpoint() const;
  size_t connections() const;
  bool draining() const;
  const MemoryNumbers& memory() const;
  const RateNumbers& rates() const;
  UserNumbers users() const;
  // Who is there without an identity though this node has one: addresses and
  // names, `max` at the most.
  std::vector<std::string> PlainClients(size_t max) const;

 private:
  class Impl;
  explicit RpcServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_RPC_SERVER_H_
