// Which inputs a shard can handle from its memory alone. A driver may hand
// these in on a thread that must never wait for the disk.
#include <variant>

#include "crdt/type.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/message.h"
#include "replica/request.h"
#include "replica/requests/digest_read.h"
#include "replica/shard/shard.h"
#include "replica/shard/shard_state.h"

namespace dovetail::replica {

namespace {

bool IsInCache(const ShardCore& core, const crdt::ObjectId& object) {
  // For most buckets the partition makes no difference to the key.
  const PartitionId partition =
      IsRedisBucket(object.bucket) ? core.PartitionOf(object.bucket, object.key)
                                   : PartitionId{0};
  return IsWholeInCache(core.rows, core.KeyOf(partition, object));
}

}  // namespace

bool Shard::IsQuick(const ClientRequest& request) const {
  const auto* read = std::get_if<ReadRequest>(&request.body);
  // With a session it may make a seal.
  return read != nullptr && !read->session &&
         IsInCache(state_->core, read->spec.object);
}

bool Shard::IsQuick(const Message& message) const {
  const auto& body = message.body;
  // The last one of a synced write may have this node fsync, and conflicts make
  // it write again.
  if (const auto* ack = std::get_if<Ack>(&body)) {
    return (!ack->synced || state_->acks.HasRoom()) && ack->conflicts.empty() &&
           !state_->writes.has_conflicts();
  }
  if (const auto* query = std::get_if<ReadQuery>(&body)) {
    const ShardCore& core = state_->core;
    // It is read in the partition that the peer names, right or wrong.
    return core.Owns(message.partition) &&
           (AgreesByDigest(core, message.partition, *query) ||
            IsWholeInCache(core.rows,
                           core.KeyOf(message.partition, query->spec.object)));
  }
  const auto* answer = std::get_if<ReadAnswer>(&body);
  if (answer == nullptr || !answer->same) return false;
  if (state_->reads.MayEndOnDisk(answer->ticket)) return false;
  const crdt::ObjectId* object = state_->reads.ObjectOf(answer->ticket);
  return object == nullptr || IsInCache(state_->core, *object);
}

bool Shard::EndsQuickly() const {
  const State& s = *state_;
  return !s.core.rows.dirty() && !s.core.turn_synced &&
         s.core.touched.empty() && s.core.to_self.empty() &&
         !s.follows.HasCallsInLine() && !s.commands.HasWork() &&
         !s.conditions.HasWork();
}

Prefetch Shard::PrefetchFor(const ClientRequest& request) {
  return state_->prefetch.Plan(request);
}

Prefetch Shard::PrefetchFor(const CommandRequest& request) {
  return state_->prefetch.Plan(request);
}

Prefetch Shard::PrefetchFor(const FollowRequest& request) {
  return state_->prefetch.Plan(request.ask);
}

Prefetch Shard::PrefetchFor(const Message& message) {
  return state_->prefetch.Plan(message);
}

}  // namespace dovetail::replica
