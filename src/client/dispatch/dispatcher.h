// Which node, which call, and again or not: the client's policy, on the thread
// of its event loop.
//
//  - Operations wait in one queue, in order. While fewer than
//    calls_in_flight_max calls are unanswered, all that fit go out as one call;
//    while any are, call_spacing lets some gather for it first.
//  - A connection that breaks, or owes an answer for too long, is given up:
//    the reads it owed go back to the front of the queue, the mutations fail
//    as ones that may have taken effect. Then the next node is dialled; after
//    a round without success there is a pause, doubling up to pause_max.
//  - With a router above (router.h) what waits when a connection breaks is its
//    to place again.
//  - A node that is stopping says so, and that a call had no effect: the call
//    goes to the next node, and so does all that waits. What that node still
//    owes arrives by the old connection, as the stopping node sees to.
//  - What an overloaded node has refused, with a hint, is sent again after that
//    time and a random part of half of it, overload_retries times at the most.
//  - An operation that would overtake an earlier write to its key is held back
//    (write_order.h), and a read that may have missed one is repeated
//    (own_writes.h).
//  - Nothing waits longer than its deadline, except that a read gets one more
//    second at the next node if the first stayed silent.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_DISPATCHER_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_DISPATCHER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "src/client/client.h"
#include "src/client/connection/session.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/dispatch/delayed_retries.h"
#include "src/client/dispatch/own_writes.h"
#include "src/client/dispatch/packing.h"
#include "src/client/dispatch/pending.h"
#include "src/client/dispatch/write_order.h"

namespace dovetail::internal {

// A listing, an inspection or a call of an admin. If its node is lost it is
// asked again, unless it ends with that one.
struct Lookup {
  // Told how it went. True: the answer is not to be delivered, for another node
  // is asked.
  using Answered = std::function<bool(const absl::Status&)>;
  // Asks `session`; calls `answered` before it delivers the answer.
  // `timeout_max` is as in CallOptions.
  std::function<void(Session& session, absl::Duration timeout_max,
                     Answered answered)>
      ask;
  absl::Duration deadline;
  std::function<void(absl::Status)> fail;
  uint32_t refused = 0;  // by nodes that were stopping
  // It is work for the node that it was sent to, and may take minutes. If that
  // one is lost, nobody is to wait so long for its return.
  bool ends_with_node = false;
  // Of a listing that may still fail over.
  std::optional<CallOptions> listing = std::nullopt;
  uint32_t lost = 0;  // connections, while it was unanswered
};

Lookup ViewLookup(
    absl::Duration timeout,
    const std::function<void(const absl::StatusOr<net::ClusterView>&)>& done);

// What has not been sent, or may be sent again.
struct Waiting {
  std::deque<Pending> operations;
  std::deque<Lookup> lookups;
};

// What a dispatcher tells of its connection. Each may be left out.
struct ConnectionEvents {
  // Once: OK when a node has said hello, or what each of them failed with.
  std::function<void(absl::Status)> first;
  // At each hello.
  std::function<void(const net::Endpoint&)> connected;
  // A node that had said hello is gone, or stopping; takes over all that waits.
  // Left out: that waits for the next node.
  std::function<void(Waiting)> lost;
  // Of execute calls, by a number that no other of this dispatcher has. Those
  // on a connection that is lost are not answered.
  std::function<void(uint64_t call)> sent;
  std::function<void(uint64_t call)> answered;
  // Before an operation is told the result that a node has given.
  std::function<void(const Pending&, const Result&)> result;
  // By which ring operations and listings come here; epoch 0, or left out: by
  // none.
  std::function<replica::RingStamp()> ring;
  // The node goes by a newer one than that.
  std::function<void(const replica::RingStamp&)> newer_ring;
  // Take over what failed at that node as Unavailable, without effect.
  std::function<void(Pending, replica::NodeId, const absl::Status&)>
      unavailable;
  // It is beside the client's main connection, which alone may follow a cluster
  // that has been replaced.
  bool is_secondary = false;
  std::function<void(Lookup, replica::NodeId, const absl::Status&)>
      lookup_unavailable;
};

// What all connections of one client know of its writes.
struct ClientWrites {
  ClientWrites(Platform& platform, const ClientOptions& options,
               WriteOrder::Resume resume)
      : order(platform, options.operations_per_call_max,
              [this, resume = std::move(resume)](std::vector<Pending> held) {
                for (Pending& pending : held) own.Prepare(pending, SteadyNow());
                resume(std::move(held));
              }) {}

  // Once for each operation, in order of submission.
  void Add(Pending& pending) {
    order.Add(pending);
    own.Prepare(pending, SteadyNow());
  }

  WriteOrder order;
  OwnWrites own;
  replica::OriginIds origin;  // of the cluster that has them; empty: unknown
};

class Dispatcher {
 public:
  static constexpr absl::Duration kPauseMax = absl::Seconds(1);

  // Starts to dial. Not to be destroyed inside a callback of its own. The
  // references must outlive it.
  Dispatcher(Platform& platform, ClientWrites& writes,
             std::vector<net::Endpoint> nodes, const ClientOptions& options,
             ConnectionEvents events, absl::Duration pause_max = kPauseMax,
             std::string session_secret = "");
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  void Add(Pending pending) {
    pending.sequence = next_sequence_++;
    queue_.push_back(std::move(pending));
  }
  void Add(Lookup lookup) { lookups_.push_back(std::move(lookup)); }
  // Sends what may be sent; call it after some Add().
  void Pump();
  // A node has said hello(), and its connection is not known to be broken.
  bool ready() const { return greeted_; }
  const net::Hello& hello() const { return hello_; }
  // That the node said last it goes by.
  const replica::RingStamp& node_ring() const { return node_ring_; }
  // Not ready, and the last attempt at that has failed.
  bool failing() const { return failing_; }
  // An error if every node has failed since the last hello.
  absl::Status CheckReachable() const {
    return all_failed_ ? EveryNodeFailed() : absl::OkStatus();
  }
  // Operations wait for the next call.
  bool has_queued() const { return !queue_.empty(); }
  // Nothing waits or is unanswered.
  bool idle() const {
    return queue_.empty() && lookups_.empty() && delayed_.empty() &&
           leaving_.empty() && (link_ == nullptr || link_->idle());
  }
  // Includes the retries, whose delays end here.
  Waiting TakeWaiting();
  // To be tried after the nodes it was made with, in place of such nodes of
  // before. The connection of now stays.
  void SetFallbacks(const std::vector<net::Endpoint>& nodes);
  // Raised with every change of connection.
  uint64_t epoch() const { return epoch_; }
  // Gives up the connection for one to the next node, if there is another. What
  // is on its way goes as if the connection had broken.
  void NextNode();
  // Connects to `node`. The old connection stays until it has no calls left.
  void MoveTo(const net::Endpoint& node);
  // Fails everything that is unanswered. Nothing else may be called after it.
  void Shutdown();

 private:
  // An execute call on its way.
  struct Call {
    std::vector<Pending> operations;
    absl::Duration overdue;  // when the connection is taken for dead
  };
  // A connection, and what is unanswered on it.
  struct Link {
    bool idle() const { return calls.empty() && asked.empty(); }
    bool IsOverdue(absl::Duration now) const;

    std::string node;  // HOST:PORT
    replica::NodeId id{};
    std::unique_ptr<Session> session;
    std::map<uint64_t, Call> calls;
    std::map<uint64_t, Lookup> asked;
  };

  void Dial();
  void OnDialed(absl::StatusOr<std::unique_ptr<Connection>> connection);
  void OnHello(absl::StatusOr<net::Hello> hello);
  absl::Status CheckOrigin(const replica::OriginIds& origin);
  void OnNodeFailed(absl::Status why);
  absl::Status EveryNodeFailed() const;

  // Whether the queue is to fill some more before its next call; if so, Pump()
  // runs again by itself.
  bool Gathering();
  bool HasRoomForCall() const;
  void SendCall();
  void SendLookup();
  void OnAnswer(Link& link, uint64_t call,
                absl::StatusOr<std::vector<Result>> results);
  // Whether the lookup goes to another node.
  bool OnLookupAnswer(Link& link, uint64_t id, const absl::Status& status);
  void ScheduleRetry(const DelayedRetries::Group& group);
  // Takes from the front of the queue what may not join the next call, and
  // brings the token of the next operation up to date.
  void HoldBlocked();
  // Returns `operations` to the queue, ahead of those that were added later.
  void Requeue(std::vector<Pending> operations);
  // Has what a stopping node refused done by the next one; what has been
  // refused too often is failed.
  void PutBack(std::vector<Pending> operations, const absl::Status& why);
  // Gives up the node of now, for `why`, and dials the next one.
  void NextFrom(absl::Status why);
  // The node of `link` takes no more calls: what waits goes to the next one.
  void Leave(Link& link, const absl::Status& why);
  void EndIfIdle(Link& link);
  // Takes `link` out of use; it is destroyed later, since this may be running
  // inside of it.
  std::shared_ptr<Link> Retire(Link& link);
  void OnLost(Link& link, absl::Status why);
  // Has done again what `lost` owes and may be done twice; returns the rest, in
  // order of submission.
  std::vector<Pending> TakeBack(Link& lost);

  // Runs while anything has a deadline.
  void ArmTimer();
  void OnTimer();
  void FailExpired(absl::Duration now);

  // Runs `task` after `delay`, unless this is gone by then.
  void After(absl::Duration delay, std::function<void()> task);

  Platform& platform_;
  ClientWrites& writes_;
  std::vector<net::Endpoint> nodes_;
  const size_t nodes_given_;  // the others are fallbacks
  const ClientOptions options_;
  ConnectionEvents events_;  // `first` is empty once it ran
  const absl::Duration pause_max_;
  const std::string session_secret_;

  // The node that is dialled or connected, and what each last failed with.
  size_t node_ = 0;
  std::vector<absl::Status> failures_;
  size_t failed_in_row_ = 0;
  absl::Duration pause_;
  // Callbacks of older ones are void.
  uint64_t epoch_ = 0;
  std::unique_ptr<Link> link_;
  bool greeted_ = false;  // the link may be used
  // To nodes that are stopping, while they owe answers.
  std::vector<std::unique_ptr<Link>> leaving_;
  bool failing_ = false;
  bool all_failed_ = false;
  net::Hello hello_;
  replica::RingStamp node_ring_;
  absl::Duration greet_deadline_;

  std::deque<Pending> queue_;
  uint64_t next_sequence_ = 0;
  std::deque<Lookup> lookups_;
  uint64_t next_id_ = 0;
  uint64_t next_call_ = writes_.order.NewCall();
  DelayedRetries delayed_;
  absl::Duration last_call_ = -absl::InfiniteDuration();
  bool gathering_ = false;  // a Pump() is scheduled
  bool timer_armed_ = false;
  std::minstd_rand random_{std::random_device{}()};
  // What callbacks look at that may come after the end of this.
  std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_DISPATCHER_H_
