#include "tests/sim/world/driver.h"

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp.h"

namespace dovetail::sim {

Driver::Driver(uint64_t seed, SimCluster& sim, Scheduler& scheduler,
               dovetail::sim::Trace& trace, Observer& observer)
    : sim_(sim),
      scheduler_(scheduler),
      trace_(trace),
      observer_(observer),
      random_(seed) {
  sim_.Listen({.on_reply =
                   [this](const replica::ClientReply& reply) {
                     if (const auto open = requests_.extract(reply.id))
                       open.mapped()(reply);
                   },
               .on_follow =
                   [this](const replica::FollowReply& reply) {
                     if (const auto open = follows_.extract(reply.id))
                       open.mapped()(reply.answer);
                   },
               .on_commands = std::bind_front(&Driver::OnCommands, this),
               .on_stopped = std::bind_front(&Driver::OnStopped, this)});
}

absl::Duration Driver::Between(int64_t least_ms, int64_t most_ms) {
  const auto span_us = static_cast<size_t>(most_ms - least_ms) * 1000;
  return absl::Milliseconds(least_ms) +
         absl::Microseconds(random_.Below(span_us + 1));
}

bool Driver::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  for (const absl::Duration end = now() + limit; !done();
       RunFor(absl::Milliseconds(50))) {
    if (now() >= end) return false;
  }
  return true;
}

replica::Cluster& Driver::Touch(size_t id) {
  SimControl& control = *node(id).process->control;
  control.Wake(sim_.now_us());
  replica::Cluster* touched = nullptr;
  control
      .Do([&touched](replica::Cluster& it, absl::Duration) {
        touched = &it;
        return absl::OkStatus();
      })
      .IgnoreError();  // the save is retried
  return *touched;
}

bool Driver::IsSettled() const {
  for (size_t id = 0; id < size(); ++id) {
    if (!runs(id)) continue;
    const replica::Cluster& its = cluster(id);
    if (its.ring_stamp() != sim_.newest_ring() || !its.settled() ||
        !its.voting().IsDiskAdmitted())
      return false;
  }
  return true;
}

bool Driver::IsVotedEverywhere() const {
  for (size_t id = 0; id < size(); ++id) {
    if (!runs(id)) return false;
  }
  return cluster(0).config().ring->voted() && IsSettled();
}

void Driver::After(absl::Duration delay, std::function<void()> task) {
  scheduler_.After(absl::ToInt64Microseconds(delay), std::move(task));
}

void Driver::RunFor(absl::Duration time) {
  const int64_t end_us = absl::ToInt64Microseconds(now() + time);
  while (scheduler_.RunOne(end_us)) {
  }
}

void Driver::Trace(const std::string& line) const {
  trace_.Add(sim_.now_us(), "client", HashOf(line), 0, 0, [&] { return line; });
}

void Driver::Send(size_t id, replica::CommandBatch batch, OnAnswers done) {
  batch.bucket = replica::RedisBucket(0);
  batch.dialect = static_cast<uint8_t>(redis::Protocol::kResp2);
  batch.chance = random_.Next();
  const replica::PartitionId partition = replica::PartitionOf(
      batch.bucket, redis::Commands().KeysOf(batch.commands.front()).at(0),
      partitions(), /*by_slot=*/true);
  SubmitCommands(partition, std::move(batch),
                 {id, [done = std::move(done)](auto reply) {
                    reply ? done(std::move(reply->answers))
                          : done(std::nullopt);
                  }});
}

void Driver::Send(size_t id, replica::PartitionId partition,
                  replica::CommandBatch batch,
                  std::function<void(replica::CommandReply)> done) {
  SubmitCommands(partition, std::move(batch),
                 {id, [done = std::move(done)](auto reply) {
                    if (reply) done(*std::move(reply));
                  }});
}

void Driver::SubmitCommands(replica::PartitionId partition,
                            replica::CommandBatch batch, OpenCommands open) {
  const replica::RequestId id{next_request_++};
  sim_.SubmitCommands(static_cast<uint32_t>(open.node),
                      {id, partition, std::move(batch)});
  commands_.emplace(id, std::move(open));
}

void Driver::OnCommands(const replica::CommandReply& reply) {
  const auto open = commands_.extract(reply.id);
  if (!open) return Violate("a command is answered twice");
  for (const absl::StatusOr<std::string>& answer : reply.answers) {
    if (answer.ok()) ++commands_answered_;
    if (absl::StrContains(answer.status().message(), "has no leaseholder"))
      homeless_at_ = now();
  }
  open.mapped().done(reply);
}

void Driver::OnStopped(size_t id) {
  for (auto it = commands_.begin(); it != commands_.end();) {
    const auto one = it++;
    if (one->second.node == id)
      commands_.extract(one).mapped().done(std::nullopt);
  }
}

void Driver::Begin(size_t id, replica::ClientRequest request, OnReply done) {
  request.id = replica::RequestId{next_request_++};
  requests_.emplace(request.id, std::move(done));
  sim_.Submit(static_cast<uint32_t>(id), std::move(request));
}

void Driver::Follow(size_t id, uint64_t connection, replica::FollowAsk ask,
                    OnFollowed done) {
  const replica::RequestId request{next_request_++};
  follows_.emplace(request, std::move(done));
  sim_.Follow(static_cast<uint32_t>(id), {request, connection, std::move(ask)});
}

replica::ClientReply Driver::Ask(size_t id, replica::ClientRequest request) {
  std::optional<replica::ClientReply> reply;
  Begin(id, std::move(request),
        [&](replica::ClientReply it) { reply = std::move(it); });
  for (const absl::Duration end = now() + absl::Minutes(2); !reply;
       RunFor(absl::Milliseconds(1)))
    DOVETAIL_CHECK(now() < end);  // it is never answered
  return *std::move(reply);
}

}  // namespace dovetail::sim
