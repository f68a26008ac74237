// What a shard's thread is handed: requests, messages, and what this node has
// to tell it. Private to host.cc, its tests and the simulator.
#ifndef DOVETAIL_NET_HOST_LANE_INPUT_H_
#define DOVETAIL_NET_HOST_LANE_INPUT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "net/host/host.h"
#include "net/host/lane_queue.h"
#include "replica/bucket_properties.h"
#include "replica/ids.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "replica/shard/control_input.h"
#include "replica/shard/shard.h"

namespace dovetail::net {

struct PeerInput {
  replica::NodeId from{};
  replica::Message message;
};
using PeerChange = replica::ShardControl::PeerChange;
using NewPlacement = replica::ShardControl::NewPlacement;
using NewBuckets = replica::ShardControl::NewBuckets;
using NewFlags = replica::ShardControl::NewFlags;
struct Fsynced {};
// For the DiskScheduler.
struct Prefetched {
  uint64_t id = 0;
  size_t bytes = 0;
};
struct ReadDone {
  replica::ReadCompletion completion;
};
using ShardTask = std::function<void(replica::Shard&)>;
using Input = std::variant<
    replica::ClientRequest, PeerInput, PeerChange, NewPlacement, NewBuckets,
    Fsynced, ShardTask, replica::FollowRequest, replica::CommandRequest,
    NewFlags, Prefetched, ReadDone, replica::ShardControl::PauseTransfers,
    replica::ShardControl::RoundTrip, replica::ShardControl::NewIndexes,
    replica::ShardControl::Restoring>;
Input AsInput(const replica::ShardControl::Any& control);
struct Queued {
  Input input;
  size_t bytes = 0;
  absl::Duration at;    // of requests and peers' messages: when it was queued
  uint64_t source = 0;  // if IsOfClient: whose it is
  // From when until when the DiskScheduler has held it.
  absl::Duration held_at = {};
  absl::Duration released_at = {};
};

// An input has hundreds of bytes, and goes through several lines.
using Boxed = std::unique_ptr<Queued>;
template <class Body>
Boxed Box(Body&& body, size_t bytes, absl::Duration at, uint64_t source = 0) {
  return Boxed(new Queued{std::forward<Body>(body), bytes, at, source});
}

// Another core has written them. Fetches those that follow `turn[at]` into the
// cache of this one.
void PrefetchAfter(const std::vector<Boxed>& turn, size_t at);

// For a request that finds no room in the queue.
absl::Status Overloaded(const HostOptions& options, absl::Duration retry_after);
// By which it finds its shard; null for a listing. A batch over several
// partitions is refused by whichever shard gets it.
const crdt::ObjectId* ObjectOf(const replica::ClientRequest& request);

// What a queued input takes beside what it carries.
inline constexpr size_t kInputBytes = 256;
// About what a request takes in memory, with all that its client sent: the
// queue's bound is one of bytes, whatever they are.
size_t BytesOf(const replica::ClientRequest& request);
size_t BytesOf(const replica::CommandRequest& request);
// In elements that it changes, or reads and other small things; at least 1.
// A large value counts as many.
uint64_t CostOf(const Input& input);
// Whether a peer sent it so that somebody catches up; nobody's request waits
// for that.
bool IsSync(const Input& input);
// Whether a request of this node waits for it.
bool IsAnswer(const Input& input);
// As Shard::IsQuick.
bool IsQuick(const Input& input, const replica::Shard& shard);
// Whether its time counts as a client's, of this node or of another.
bool IsOfClient(const Input& input);
// The line of another node's client; no client of this node has it.
uint64_t SourceOfPassed(replica::NodeId from, replica::ClientTag client);
// Says whose it is, for the nodes that get a part of it. Requires: IsOfClient.
void TagClient(Queued& queued);

// Puts a message of a peer into its line. False: there is no room.
bool TryQueueMessage(LaneQueue<Boxed>& queue, Boxed& queued);
// For what this node tells its shards, and of which the lane keeps nothing.
void TellShard(Input&& input, replica::Shard& shard, replica::Now now);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_LANE_INPUT_H_
