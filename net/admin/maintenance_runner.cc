#include "net/admin/maintenance_runner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/event_set.h"
#include "net/io/steady_now.h"
#include "replica/shard/shard.h"
#include "replica/store/bucket_size.h"

namespace dovetail::net {
namespace {

using WantedEvents = std::map<replica::PartitionId, crdt::EventSet>;

struct ShardCopies {
  uint64_t epoch = 0;
  replica::CopyStates states;
  EventsByPartition events;  // at least one page of them
};

ShardCopies ReadShardCopies(const replica::Shard& shard, uint32_t events_from,
                            const WantedEvents& wanted) {
  ShardCopies copies{shard.PlacementEpoch(), shard.Copies(), {}};
  for (const auto& [partition, events] : wanted) {
    replica::CopyState& state = copies.states[Index(partition)];
    if (state != replica::CopyState::kNone &&
        !shard.HasApplied(partition, events))
      state = replica::CopyState::kNone;
  }
  size_t bytes = 0;
  for (const replica::PartitionId partition : shard.Partitions()) {
    if (Index(partition) < events_from || bytes > kEventsPageBytes) continue;
    bytes +=
        (copies.events[partition] = shard.ContextOf(partition).applied.Encode())
            .size();
  }
  return copies;
}

void MergeShardCopies(std::vector<ShardCopies>& shards, NodeCopies& node) {
  replica::CopyStates states;
  EventsByPartition events;
  for (ShardCopies& shard : shards) {
    node.epoch = std::min(node.epoch, shard.epoch);
    AddShardCopies(shard.states, states);
    events.merge(shard.events);
  }
  node.states = EncodeCopyStates(states);
  size_t bytes = 0;
  for (auto it = events.begin();
       it != events.end() && bytes <= kEventsPageBytes; ++it) {
    bytes += it->second.size();
    node.events.insert(*it);
    node.events_end = static_cast<uint32_t>(it->first) + 1;
  }
}

}  // namespace

void MaintenanceRunner::Start() {
  if (!node_.housekeeping) return;
  node_.loop.After(absl::Seconds(1), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->worker_.Run([weak, &node = self->node_] {
      node.housekeeping();
      node.loop.Post([weak] {
        if (const auto runner = weak.lock()) runner->Start();
      });
    });
  });
}

void MaintenanceRunner::Run(MaintenanceRequest request, Done done) {
  constexpr size_t kWaitingMax = 64;
  if (const auto* ask = std::get_if<AskCopies>(&request))
    return ReportCopies(*ask, done);
  if (const auto* ask = std::get_if<AskBucketSizes>(&request))
    return done(ReportSizes(*ask));
  if (std::holds_alternative<AskTraffic>(request))
    return done(
        MaintenanceReply{.traffic = node_.traffic.Busiest(SteadyNow())});
  // The gate has logged it.
  if (std::holds_alternative<NoteBulkChange>(request))
    return done(MaintenanceReply());
  if (waiting_.size() >= kWaitingMax)
    return done(absl::ResourceExhaustedError(
        "too many maintenance requests are waiting; try again"));
  waiting_.push_back(std::move(done));
  worker_.Run([this, weak = weak_from_this(), request = std::move(request)] {
    node_.loop.Post([weak, reply = RunOnDisk(request)] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      const Done first = std::move(self->waiting_.front());
      self->waiting_.pop_front();
      first(reply);
    });
  });
}

absl::StatusOr<MaintenanceReply> MaintenanceRunner::RunOnDisk(
    const MaintenanceRequest& request) const {
  if (const auto* list = std::get_if<ListHidden>(&request)) {
    MaintenanceReply reply;
    DOVETAIL_ASSIGN_OR_RETURN(
        reply.hidden,
        replica::ListHidden(node_.storage, list->bucket, list->prefix,
                            list->after, kHiddenPerCall));
    return reply;
  }
  if (node_.maintain) return node_.maintain(request);
  return absl::FailedPreconditionError("this node has no data directory");
}

void MaintenanceRunner::ReportCopies(const AskCopies& ask, const Done& done) {
  const replica::Cluster& cluster = node_.cluster.cluster();
  const auto wanted = std::make_shared<WantedEvents>();
  for (const auto& [partition, bytes] : ask.wanted) {
    if (Index(partition) >= cluster.ring().partitions())
      return done(absl::InvalidArgumentError(
          absl::StrCat("there is no partition ", Index(partition))));
    auto events = crdt::EventSet::Decode(bytes);
    if (!events.ok()) return done(events.status());
    wanted->emplace(partition, *std::move(events));
  }
  MaintenanceReply reply;
  reply.copies.process = node_.process;
  reply.copies.epoch = cluster.ring().epoch();
  reply.copies.moving = !cluster.settled();
  answers_.Gather<ShardCopies>(
      node_.host, node_.host.shards(),
      [wanted, from = ask.events_from](replica::Shard& shard) {
        return ReadShardCopies(shard, from, *wanted);
      },
      [done, reply](std::vector<ShardCopies> shards) mutable {
        MergeShardCopies(shards, reply.copies);
        done(reply);
      });
}

absl::StatusOr<MaintenanceReply> MaintenanceRunner::ReportSizes(
    const AskBucketSizes& ask) {
  MaintenanceReply reply;
  for (const std::string& bucket : ask.buckets) {
    DOVETAIL_ASSIGN_OR_RETURN(
        reply.bucket_sizes.emplace_back(),
        node_.buckets.SizeOf(bucket, absl::Milliseconds(ask.age_ms_max)));
  }
  return reply;
}

}  // namespace dovetail::net
