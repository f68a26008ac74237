#include "net/host/host.h"

#include <algorithm>
#include <future>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/host/lane.h"
#include "net/host/lane_input.h"
#include "net/host/syncer.h"
#include "net/wire/peer_codec.h"
#include "replica/hash.h"

namespace dovetail::net {
namespace {

using replica::ClientReply;
using replica::ClientRequest;
using replica::Message;
using replica::NodeId;
using replica::Shard;

Host::Config WithBackgroundFsync(Host::Config config) {
  config.shard.background_fsync = true;
  config.shard.deferred_acks = true;
  return config;
}

}  // namespace

Host::Host(const Config& config, OnOutput on_output, OnFatal on_fatal)
    : config_(WithBackgroundFsync(config)),
      unlisted_(std::make_shared<replica::UnlistedBoard>(
          config.placement.partitions(),
          static_cast<uint32_t>(config.options.shards))),
      moving_(std::make_shared<replica::MovingShards>(config.options.shards)),
      on_output_(std::move(on_output)),
      on_fatal_(std::move(on_fatal)),
      redis_(config.flags.redis) {
  DOVETAIL_CHECK(config.options.shards > 0);
}

// A disk that fails for one shard fails for the others too.
void Host::TellFatal(const absl::Status& why) {
  if (!fatal_told_.exchange(true)) on_fatal_(why);
}

absl::StatusOr<std::unique_ptr<Host>> Host::Start(const Config& config,
                                                  replica::Storage& storage,
                                                  OnOutput on_output,
                                                  OnFatal on_fatal) {
  std::unique_ptr<Host> host(
      new Host(config, std::move(on_output), std::move(on_fatal)));
  host->storage_ = host->monitor_.Wrap(storage);
  std::vector<std::future<absl::Status>> opening;
  for (uint32_t i = 0; i < config.options.shards; ++i) {
    host->lanes_.push_back(std::make_unique<Lane>(*host, i, *host->storage_));
    opening.push_back(
        std::async(std::launch::async, &Lane::Open, host->lanes_.back().get()));
  }
  absl::Status opened;
  for (auto& lane : opening) opened.Update(lane.get());
  if (!opened.ok()) {
    host->stopped_ = true;  // nothing runs yet, so nothing is written
    return opened;
  }
  const size_t readers =
      config.options.shards * config.options.readers_per_shard;
  host->readers_ = std::make_unique<ReaderPool>(readers);
  host->background_readers_ = std::make_unique<ReaderPool>((readers + 1) / 2);
  host->syncer_ = std::make_unique<Syncer>(
      storage,
      [self = host.get()](uint32_t lane) {
        self->lanes_[lane]->Push(Fsynced{});
      },
      std::bind_front(&Host::TellFatal, host.get()));
  for (const auto& lane : host->lanes_) lane->Start();
  return host;
}

Host::~Host() { Stop().IgnoreError(); }

uint32_t Host::LaneOf(const ClientRequest& request) const {
  const crdt::ObjectId* const object = ObjectOf(request);
  // The index of objects is the node's: any shard can list it.
  if (object == nullptr) return 0;
  return replica::Index(replica::PartitionOf(object->bucket, object->key,
                                             config_.placement.partitions(),
                                             redis())) %
         shards();
}

uint32_t Host::LaneOf(const replica::CommandRequest& request) const {
  return replica::Index(request.partition) % shards();
}

template <class Request, class Refuse>
void Host::Queue(std::vector<Request> requests, uint64_t source,
                 Refuse refuse) {
  auto by_lane = std::vector<std::vector<Boxed>>(lanes_.size());
  const absl::Duration now = SteadyNow();
  for (Request& request : requests) {
    std::vector<Boxed>& lane = by_lane[LaneOf(request)];
    const size_t bytes = BytesOf(request);
    lane.push_back(Box(std::move(request), bytes, now, source));
  }
  for (size_t i = 0; i < lanes_.size(); ++i) {
    size_t j = lanes_[i]->TryPushOf(source, by_lane[i]);
    if (j == by_lane[i].size()) continue;
    const absl::Status why =
        Overloaded(config_.options,
                   absl::Ceil(lanes_[i]->RetryAfter(), absl::Milliseconds(1)));
    requests_refused_ += by_lane[i].size() - j;
    for (; j < by_lane[i].size(); ++j) {
      refuse(std::get<Request>(by_lane[i][j]->input), why);
    }
  }
}

std::vector<ClientReply> Host::Submit(std::vector<ClientRequest> requests,
                                      uint64_t source) {
  std::vector<ClientReply> refused;
  Queue(std::move(requests), source,
        [&](const ClientRequest& request, const absl::Status& why) {
          refused.push_back({request.id, why});
        });
  return refused;
}

std::vector<replica::CommandReply> Host::SubmitCommands(
    std::vector<replica::CommandRequest> requests, uint64_t source) {
  std::vector<replica::CommandReply> refused;
  Queue(std::move(requests), source,
        [&](const replica::CommandRequest& request, const absl::Status& why) {
          refused.push_back(
              {request.id,
               replica::CommandAnswers(request.batch.commands.size(), why)});
        });
  return refused;
}

absl::Status Host::Follow(replica::FollowRequest request) {
  Lane& lane = *lanes_[replica::Index(request.ask.lead) % shards()];
  const uint64_t source = request.follower;
  const size_t bytes = replica::MemoryOf(request.ask);
  std::vector<Boxed> one;
  one.push_back(Box(std::move(request), bytes, SteadyNow(), source));
  if (lane.TryPushOf(source, one) == 1) return absl::OkStatus();
  ++requests_refused_;
  return Overloaded(config_.options, Lane::kRetryAfterMax);
}

void Host::Deliver(NodeId from, std::vector<Message> messages) {
  auto by_lane = std::vector<std::vector<Boxed>>(lanes_.size());
  const absl::Duration now = SteadyNow();
  for (Message& message : messages) {
    std::vector<Boxed>& lane =
        by_lane[replica::Index(message.partition) % shards()];
    const size_t bytes = EstimateBytes(message);
    const uint64_t source = SourceOfPassed(from, message.client);
    lane.push_back(
        Box(PeerInput{from, std::move(message)}, bytes, now, source));
  }
  for (size_t i = 0; i < lanes_.size(); ++i) {
    messages_dropped_ += by_lane[i].size() - lanes_[i]->TryPush(by_lane[i]);
  }
}

void Host::Post(const replica::ShardControl::Any& input) {
  for (const auto& lane : lanes_) lane->Push(AsInput(input));
  if (const auto* it = std::get_if<NewFlags>(&input)) redis_ = it->flags.redis;
}

void Host::Query(uint32_t shard, std::function<void(Shard&)> query) {
  DOVETAIL_CHECK(shard < lanes_.size());
  lanes_[shard]->Push(std::move(query));
}

void Host::Measure(std::function<void(std::vector<ShardMeasures>)> done) {
  struct Measuring {
    std::vector<ShardMeasures> shards;
    std::atomic<size_t> missing;
    std::function<void(std::vector<ShardMeasures>)> done;
  };
  const auto measuring = std::make_shared<Measuring>();
  measuring->shards.resize(lanes_.size());
  measuring->missing = lanes_.size();
  measuring->done = std::move(done);
  for (size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = *lanes_[i];
    lane.ReadQueue(measuring->shards[i]);
    lane.Push(ShardTask([measuring, i, &lane](Shard&) {
      lane.ReadShard(measuring->shards[i]);
      if (--measuring->missing == 0) {
        measuring->done(std::move(measuring->shards));
      }
    }));
  }
}

HostStats Host::stats() const {
  return {requests_refused_, messages_dropped_, messages_unsent_};
}

absl::Status Host::Stop() {
  if (stopped_) return stop_status_;
  stopped_ = true;
  for (const auto& lane : lanes_) stop_status_.Update(lane->Stop());
  readers_.reset();
  background_readers_.reset();
  stop_status_.Update(syncer_->Stop());
  return stop_status_;
}

}  // namespace dovetail::net
