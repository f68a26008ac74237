// One shard, its queue and its thread. Private to host.cc.
#ifndef DOVETAIL_NET_HOST_LANE_H_
#define DOVETAIL_NET_HOST_LANE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "net/host/disk_scheduler.h"
#include "net/host/host.h"
#include "net/host/lane_input.h"
#include "net/host/lane_queue.h"
#include "net/host/reader_pool.h"
#include "net/host/slow_request_log.h"
#include "net/host/syncer.h"
#include "net/host/turn_shares.h"
#include "net/host/waiting_deltas.h"
#include "net/host/wakeup.h"
#include "net/wire/cut_frames.h"
#include "replica/measure/request_window.h"
#include "replica/retry_after.h"

namespace dovetail::net {

class Host::Lane {
  using ClientReply = replica::ClientReply;
  using ClientRequest = replica::ClientRequest;
  using Message = replica::Message;
  using NodeId = replica::NodeId;
  using Now = replica::Now;
  using Shard = replica::Shard;

 public:
  // The longest sleep of a shard thread; it wakes for inputs at once.
  static constexpr absl::Duration kSleepMax = absl::Minutes(1);
  // When who was refused is to try again: below, it only comes back too early;
  // beyond, the estimate is worth little.
  static constexpr absl::Duration kRetryAfterMin = absl::Milliseconds(5);
  static constexpr absl::Duration kRetryAfterMax = absl::Seconds(1);
  static_assert(kRetryAfterMax <= replica::kRetryAfterMax);

  static Now ReadClocks() { return {SteadyNow(), WallMs()}; }

  Lane(Host& host, uint32_t index, replica::Storage& storage)
      : host_(host),
        index_(index),
        shard_(host.config_.shard, host.config_.placement,
               {host.config_.self, host.config_.actor, index,
                host.config_.options.shards, host.config_.region,
                host.unlisted_, host.moving_, host.config_.disk},
               storage),
        disk_(shard_, host.config_.shard.commands,
              std::bind_front(&Lane::StartPrefetch, this)),
        ring_(host.config_.ring),
        slow_(host.config_.options.slow_request, host.config_.self,
              host.config_.placement),
        queue_(
            {.turn_inputs_max = host.config_.options.turn_inputs_max,
             .sync_bytes = host.config_.options.turn_sync_bytes,
             .inputs_max = host.config_.options.queue_inputs_max,
             .bytes_max = host.config_.options.queue_bytes_max,
             .in_flight_max = host.config_.options.operations_in_flight_max}) {}

  absl::Status Open() {
    shard_.HandleFlags(host_.config_.flags);
    return shard_.Open(ReadClocks());
  }
  void Start() {
    thread_ = std::thread([this] { Run(); });
  }

  // Queues the messages for which there is room, and returns their number. One
  // lock and one wake for all, so that they can share a turn.
  size_t TryPush(std::vector<Boxed>& inputs) {
    size_t taken = 0;
    {
      std::lock_guard lock(mutex_);
      for (Boxed& queued : inputs) taken += TryPushMessage(queued) ? 1 : 0;
    }
    if (taken > 0 && !RunQuickTurn()) wake_.Notify();
    return taken;
  }
  // A client's requests, until one finds no room; the others stay as they were.
  size_t TryPushOf(uint64_t source, std::vector<Boxed>& inputs) {
    size_t taken = 0;
    {
      std::lock_guard lock(mutex_);
      while (taken < inputs.size() &&
             queue_.TryPushOf(source, inputs[taken], inputs[taken]->bytes,
                              CostOf(inputs[taken]->input))) {
        ++taken;
      }
    }
    if (taken > 0 && !RunQuickTurn()) wake_.Notify();
    return taken;
  }
  // When there will be room again, about: what waits, at the pace of late.
  absl::Duration RetryAfter() {
    std::lock_guard lock(mutex_);
    return std::clamp(static_cast<int64_t>(queue_.clients()) * input_takes_,
                      kRetryAfterMin, kRetryAfterMax);
  }
  void Push(Input&& input) {
    {
      std::lock_guard lock(mutex_);
      queue_.Push(Box(std::move(input), kInputBytes, {}), kInputBytes);
    }
    wake_.Notify();
  }
  void ReadQueue(ShardMeasures& measures) {
    std::lock_guard lock(mutex_);
    measures.queued_inputs = queue_.size();
    measures.queued_bytes = queue_.bytes();
  }
  // On the lane's thread, between two turns.
  void ReadShard(ShardMeasures& measures) const {
    measures.stats = shard_.stats();
    measures.requests = requests_.counts();
    measures.requests_in_flight = requests_.in_flight();
    measures.sync_lags = shard_.SyncLags();
    measures.copies = shard_.Copies();
    measures.in_doubt = shard_.PartitionsInDoubt();
    measures.stuck_follows = shard_.PartitionsWithStuckFollows();
    measures.epoch = shard_.PlacementEpoch();
    measures.peer_times = shard_.PeerAnswerTimes();
    measures.prefetches = disk_.prefetches();
    measures.writes_delayed = disk_.writes_delayed();
  }

  absl::Status Stop() {
    {
      std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.Notify();
    if (thread_.joinable()) thread_.join();
    return status_;
  }

 private:
  // Waits for inputs, the next deadline or the stop, and takes the inputs of a
  // turn. False: stopping, and nothing is queued any more.
  bool Take() {
    std::unique_lock lock(mutex_);
    EndSenders();
    turn_left_ = shares_.keeps_any();
    while (true) {
      wakes_at_ = lent_
                      ? absl::InfiniteDuration()
                      : std::min(shard_.next_deadline(), disk_.next_deadline());
      const absl::Duration sleep = std::min(wakes_at_ - SteadyNow(), kSleepMax);
      if (!lent_ && (HasWork() || sleep <= absl::ZeroDuration())) break;
      asleep_ = true;
      lock.unlock();
      wake_.WaitFor(sleep);
      lock.lock();
      asleep_ = false;
    }
    turn_left_ = false;
    queue_.Take(turn_);
    finishing_ = stopping_;
    return !turn_.empty() || shares_.keeps_any() || disk_.size() > 0 ||
           !stopping_;
  }
  // These three with the lock.
  bool TryPushMessage(Boxed& queued) {
    const Input& input = queued->input;  // it stays in its box
    const bool taken = TryQueueMessage(queue_, queued);
    if (taken) deltas_.OnQueued(input);
    return taken;
  }
  bool HasWork() { return stopping_ || turn_left_ || queue_.ready(); }
  void EndSenders() {
    for (const auto& sender : ended_) {
      queue_.EndOf(sender.source, sender.operations);
    }
    ended_.clear();
  }

  // On the thread that has brought inputs. False: the lane's has to be woken.
  bool RunQuickTurn() {
    Now now;
    {
      std::lock_guard lock(mutex_);
      now = ReadClocks();  // in here, or the shard's time could go back
      if (!asleep_ || lent_ || turn_left_ || stopping_ || disk_.size() > 0 ||
          queue_.size() > host_.config_.options.quick_inputs_max ||
          now.steady < next_quick_turn_ || now.steady >= wakes_at_) {
        return false;
      }
      lent_ = true;
      queue_.Take(turn_);
    }
    bool done = std::ranges::all_of(turn_, [this](const Boxed& queued) {
      return IsQuick(queued->input, shard_);
    });
    if (done) HandleTurn(now);
    done = done && shard_.EndsQuickly() && EndTurn();
    if (done) Watch();
    const absl::Duration end = SteadyNow();
    std::lock_guard lock(mutex_);
    // The caller has sockets to serve: half of its time is the most.
    next_quick_turn_ = end + (end - now.steady);
    lent_ = false;
    turn_left_ = !done || shares_.keeps_any();
    EndSenders();
    return !HasWork() && shard_.next_deadline() >= wakes_at_;
  }
  void Pace(absl::Duration turn_took, size_t inputs) {
    if (inputs == 0) return;
    const absl::Duration each = turn_took / static_cast<int64_t>(inputs);
    std::lock_guard lock(mutex_);
    input_takes_ += (each - input_takes_) / 8;
  }

  void Run() {
    while (Take()) {
      const Now now = ReadClocks();
      const bool slow_disk =
          !finishing_ && host_.monitor_.IsDiskSlow(now.steady);
      shard_.SetBackgroundReads(slow_disk);
      for (const Boxed& queued : turn_) queued->held_at = now.steady;
      host_.messages_dropped_ += disk_.Schedule(
          turn_,
          {now.steady, slow_disk, host_.storage_->WritePressure(), finishing_});
      for (const Boxed& queued : turn_) queued->released_at = now.steady;
      const size_t inputs = HandleTurn(now);
      const bool due = now.steady >= shard_.next_deadline();
      if (due) shard_.HandleTimers(now);
      if (!EndTurn()) return;
      // Clients that ask right after a start need it as soon as it is known.
      if (index_ == 0 && (due || host_.ClusterTimeMs() == 0))
        host_.NoteTime(shard_.ClusterTimeMs(now), now);
      const absl::Duration end = SteadyNow();
      disk_.OnTurnEnded(end);
      Pace(end - now.steady, inputs);
      Watch();
      for (const ShardTask& query : std::exchange(queries_, {})) query(shard_);
    }
    shard_.PrepareToStop();
    if (!EndTurn()) return;
    status_ = shard_.SyncToDisk();
    if (status_.ok()) EndTurn();  // for the writes that waited for an fsync
  }

  // Returns how many inputs it has handled.
  size_t HandleTurn(Now now) {
    turn_began_ = now.steady;
    size_t handled = 0;
    const auto run = [&](Boxed& queued) {
      Note(*queued);
      Handle(std::move(*queued), now);
      ++handled;
    };
    for (size_t at = 0; Boxed& queued : turn_) {
      PrefetchAfter(turn_, at++);
      if (IsOfClient(queued->input)) {
        TagClient(*queued);
        const uint32_t client = ClientOf(queued->source);
        shares_.RunOrKeep(client, std::move(queued), run);
      } else {
        run(queued);
      }
    }
    shares_.EndTurn(run);
    turn_.clear();
    return handled;
  }
  replica::RequestWatch::Wait WaitOf(const Queued& queued) const {
    return {queued.at, turn_began_, queued.released_at - queued.held_at};
  }
  void Note(const Queued& queued) {
    if (const auto* request = std::get_if<ClientRequest>(&queued.input)) {
      requests_.Begin(*request, WaitOf(queued),
                      {queued.source, CostOf(queued.input)});
    } else if (const auto* peer = std::get_if<PeerInput>(&queued.input);
               peer != nullptr && replica::IsPartOfRequest(peer->message)) {
      asked_at_.push_back(queued.at);
    }
  }
  // What the turn was asked has been answered. Transfers heed how long it took.
  void Watch() {
    const absl::Duration now = SteadyNow();
    for (const absl::Duration at : asked_at_) window_.Add(now - at);
    asked_at_.clear();
    if (const auto times = window_.Look(now)) {
      shard_.HandleRequestTimes(*times);
    }
  }

  void Handle(Queued&& queued, Now now) {
    Input& input = queued.input;
    if (auto* request = std::get_if<ClientRequest>(&input)) {
      shard_.HandleRequest(std::move(*request), now, now.steady - queued.at);
    } else if (auto* peer = std::get_if<PeerInput>(&input)) {
      if (IsSync(input)) {
        std::lock_guard lock(mutex_);
        deltas_.OnTaken(input);
      }
      // From here on it is in flight at its sender alone.
      if (IsOfClient(input)) ended_.push_back({queued.source, CostOf(input)});
      shard_.HandleMessage(peer->from, std::move(peer->message), now,
                           now.steady - queued.at);
    } else if (auto* placement = std::get_if<NewPlacement>(&input)) {
      shard_.HandlePlacement(*placement->placement, now);
      ring_ = placement->ring;
      slow_.SetPlacement(*placement->placement);
    } else if (auto* follow = std::get_if<replica::FollowRequest>(&input)) {
      // It may be held for long, and must not take a place of requests.
      ended_.push_back({queued.source, CostOf(input)});
      shard_.HandleFollow(std::move(*follow), now);
    } else if (auto* commands = std::get_if<replica::CommandRequest>(&input)) {
      const replica::RequestWatch::Sender sender{queued.source, CostOf(input)};
      if (commands->waits) {
        ended_.push_back(sender);
      } else {
        commands_[commands->id] = {
            {}, sender, {}, WaitOf(queued), commands->batch.bucket};
      }
      shard_.HandleCommands(std::move(*commands), now, now.steady - queued.at);
    } else if (auto* query = std::get_if<ShardTask>(&input)) {
      queries_.push_back(std::move(*query));
    } else {
      TellShard(std::move(input), shard_, now);
    }
  }

  bool EndTurn() {
    replica::Output output = shard_.EndTurn(ReadClocks());
    if (!output.fatal.ok()) {
      status_ = output.fatal;
      host_.TellFatal(output.fatal);
      return false;
    }
    if (output.fsync_due) host_.syncer_->Request(index_, output.fsync_urgent);
    for (replica::BackgroundRead& read : output.reads) {
      host_.background_readers_->Run([this, read = std::move(read)] {
        Push(ReadDone{read(*host_.storage_)});
      });
    }
    NoteReplies(output);
    {
      std::lock_guard lock(mutex_);
      deltas_.DropEarlySummaries(output.messages);
    }
    DeliverOwn(output.messages);
    HostOutput out;
    uint64_t unsent = 0;
    out.frames = CutFrames(output.messages, ring_, unsent);
    host_.messages_unsent_ += unsent;
    shard_.Recycle(std::move(output.messages));
    if (out.frames.empty() && output.replies.empty() &&
        output.notices.empty() && output.follows.empty() &&
        output.commands.empty()) {
      return true;
    }
    out.notices = std::move(output.notices);
    out.replies = std::move(output.replies);
    out.follows = std::move(output.follows);
    out.commands = std::move(output.commands);
    host_.on_output_(std::move(out));
    return true;
  }

  void NoteReplies(replica::Output& output) {
    const absl::Duration left = SteadyNow();  // the commit took its time
    slow_.OnTurnEnded(turn_began_, left);
    for (const ClientReply& reply : output.replies) {
      const auto ended = requests_.End(reply, left);
      if (!ended) continue;
      window_.Add(ended->took);
      ended_.push_back(ended->sender);
      if (slow_.IsSlow(*ended)) slow_.Add(*ended, reply, output.notices);
    }
    for (const replica::CommandReply& reply : output.commands) {
      auto one = commands_.extract(reply.id);
      if (!one) continue;
      replica::RequestWatch::Ended& ended = one.mapped();
      ended.took = left - ended.wait.arrived;
      ended_.push_back(ended.sender);
      if (slow_.IsSlow(ended)) slow_.AddCommands(ended, output.notices);
    }
  }

  void StartPrefetch(replica::Prefetch prefetch, Prefetched done) {
    host_.readers_->Run([this, prefetch = std::move(prefetch), done] {
      prefetch(*host_.storage_);
      Push(done);
    });
  }

  // What one shard of this node says to another takes no wire.
  void DeliverOwn(std::vector<replica::Envelope>& messages) {
    const NodeId self = host_.config_.self;
    std::vector<Message> own;
    std::erase_if(messages, [&](replica::Envelope& envelope) {
      if (envelope.to != self) return false;
      own.push_back(std::move(envelope.message));
      return true;
    });
    if (!own.empty()) host_.Deliver(self, std::move(own));
  }

  Host& host_;
  const uint32_t index_;
  // Down to the mutex: of the lane's thread, or of the one that it is lent to.
  Shard shard_;
  DiskScheduler disk_;
  bool finishing_ = false;  // stopping_, as of this turn
  std::vector<Boxed> turn_;
  TurnShares<Boxed> shares_{SteadyNow};
  std::vector<ShardTask> queries_;  // for the end of the turn
  replica::RingStamp ring_;         // of the shard's placement
  SlowRequestLog slow_;
  absl::Duration turn_began_;
  replica::RequestWatch requests_;
  replica::RequestWindow window_;
  absl::flat_hash_map<replica::RequestId, replica::RequestWatch::Ended>
      commands_;                          // in flight
  std::vector<absl::Duration> asked_at_;  // by peers, in this turn
  // In the last turn; the queue is to hear of them.
  std::vector<replica::RequestWatch::Sender> ended_;
  absl::Status status_;

  std::mutex mutex_;
  Wakeup wake_;
  LaneQueue<Boxed> queue_;
  WaitingDeltas deltas_;
  absl::Duration input_takes_ = absl::Microseconds(20);  // of late
  bool stopping_ = false;
  bool asleep_ = false;
  absl::Duration wakes_at_;  // by itself
  bool lent_ = false;        // another thread runs a turn
  bool turn_left_ = false;   // which it could not end; or shares_ keeps some
  absl::Duration next_quick_turn_;

  std::thread thread_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_LANE_H_
