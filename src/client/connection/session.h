// One connection to one node: calls go out, answers come back, and if it breaks
// everybody is told once. What to do then is the dispatcher's to decide.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_SESSION_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_SESSION_H_

#include <kj/exception.h>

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
#include "replica/ownership/ring_stamp.h"
#include "replica/request.h"
#include "src/client/connection/platform.h"

namespace dovetail::internal {

// Why a hello is no good, if it is not.
absl::Status CheckVersions(const net::Hello& hello);

// The error of a call that the node has answered with an exception.
absl::Status StatusOfException(kj::Exception::Type type,
                               absl::string_view what);

class Session {
 public:
  template <class T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  // `lost` runs at most once, with the reason, when the connection is of no
  // more use; the session must not be destroyed inside of it. From then on no
  // callback of a call runs any more.
  Session(std::unique_ptr<Connection> connection,
          std::function<void(absl::Status)> lost);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Each calls `done` when the answer is there, never inside the call. A
  // failure that leaves open whether the node did it is marked (MarkMaybe).
  // `session_secret`: see net/tls/session_owner.h.
  void Hello(const std::string& client_name, const std::string& session_secret,
             Done<net::Hello> done, bool edge = false);
  // After a hello with `edge`. `heard` must not use the session.
  void OnHeartbeat(std::function<void()> heard);
  // As Connection::Events::new_login. `then` must not use the session.
  void OnNewLogin(std::function<void()> then) { new_login_ = std::move(then); }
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
  // `watch`: as in dovetail.capnp.
  void Follow(const std::string& ask, Done<std::string> done,
              uint8_t watch = 0);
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
  using Method = Connection::Method;

  // `encode` fills the Params, and `decode` turns the Results into a T.
  template <class Params, class Results, class T, class Encode, class Decode>
  void Call(Method method, Encode encode, Decode decode, Done<T> done,
            size_t bytes = 0);
  // The ring by which the node was chosen, if by any.
  template <class Request>
  void EncodeRing(Request& request) const;
  void OnAnswerBy(const replica::RingStamp& newer) const;

  std::function<void(const replica::RingStamp&)> newer_ring_;
  std::function<replica::RingStamp()> ring_;
  std::function<void()> heartbeat_;
  std::function<void()> new_login_ = [] {};
  // Last, because its callbacks use the above.
  const std::unique_ptr<Connection> connection_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_SESSION_H_
