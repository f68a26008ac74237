// One connection to one node: calls go out, answers come back, and if it breaks
// everybody is told once. What to do then is the dispatcher's to decide.
//
// All of it on the thread of the event loop.
#ifndef DOVETAIL_SRC_CLIENT_SESSION_H_
#define DOVETAIL_SRC_CLIENT_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "net/client_types.h"
#include "net/io/channel.h"
#include "net/io/event_loop.h"
#include "net/tls/tls_context.h"
#include "replica/request.h"
#include "replica/ring_stamp.h"

namespace dovetail::internal {

// How a program presents itself to nodes.
struct Introduction {
  std::shared_ptr<net::Trust> trust;  // null: connections are plain
  // Of its exactly-once session (net/tls/session_owner.h), if it is for one.
  std::string session_secret;
};

// In the error of a plaintext connection that was closed before any reply.
inline constexpr char kMayRequireTls[] =
    "the node probably requires TLS, and no identity was given";

class Session {
 public:
  template <class T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  // `lost` runs at most once, with the reason, when the connection is of no
  // more use; the session must not be destroyed inside of it. From then on no
  // callback of a call runs any more.
  Session(net::EventLoop& loop, net::Channel channel,
          std::function<void(absl::Status)> lost);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Each calls `done` when the answer is there, never inside the call. A
  // failure that leaves open whether the node did it is marked (MarkMaybe).
  // `session_secret`: as above.
  void Hello(const std::string& client_name, const std::string& session_secret,
             Done<net::Hello> done, bool edge = false);
  // After a hello with `edge`. `heard` must not use the session.
  void OnHeartbeat(std::function<void()> heard);
  // `leave` runs when the node tells this client to leave it, if it ever does:
  // it is stopping, and answers until the connection is given up. Older nodes
  // never do.
  void AwaitFarewell(std::function<void()> leave);
  // What comes of an answer by a newer ring than the one that was named.
  void OnNewerRing(std::function<void(const replica::RingStamp&)> newer);
  // By which ring nodes are chosen, for operations and listings to name; epoch
  // 0 for none.
  void NameRing(std::function<replica::RingStamp()> ring);
  // `operations` is read within the call only.
  void Execute(absl::Span<const net::ClientOperation* const> operations,
               const replica::RequestOptions& options, size_t bytes,
               Done<std::vector<net::ClientResult>> done);
  // FailedPrecondition for one with a session, at a node that does not know of
  // these.
  void List(const replica::ListRequest& request,
            const replica::RequestOptions& options,
            Done<replica::ListReply> done);
  // Bytes of replica/protocol/follow_message.h.
  void Follow(const std::string& ask, Done<std::string> done);
  void Status(Done<net::NodeStatus> done);
  // Bytes of replica/cluster/rendezvous.h. InvalidArgument from a node that is
  // in a cluster.
  void Rendezvous(const std::string& message, Done<std::string> done);
  void Digest(uint32_t first, Done<net::NodeDigests> done);
  void Cluster(Done<net::ClusterView> done);
  void Admin(const net::ClusterAdmin& admin, Done<net::PlanView> done);
  void Buckets(const net::BucketRequest& request, Done<net::BucketPage> done);
  void Rights(const net::RightsRequest& request, Done<net::RightsRules> done);
  void Backup(const std::string& name, Done<net::BackupMade> done);
  void Edges(const std::string& filter, Done<net::EdgePage> done);
  void Inspect(const crdt::ObservedToken& token,
               Done<replica::ObjectCopy> done);
  void Maintain(const net::MaintenanceRequest& request,
                Done<net::MaintenanceReply> done);

  // Of an answer that is on its way in: it grows while a slow link works.
  size_t unfinished_bytes() const;

  // Gives the connection up for `reason`, as if it had broken.
  void Drop(absl::Status reason);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_SESSION_H_
