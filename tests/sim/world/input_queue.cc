#include "tests/sim/world/input_queue.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "crdt/check.h"

namespace dovetail::sim {

replica::ClientTag ClientOf(const replica::ClientRequest& request) {
  const auto* const write = std::get_if<replica::WriteRequest>(&request.body);
  const uint64_t call = write != nullptr && write->pipeline != 0
                            ? write->pipeline
                            : static_cast<uint64_t>(request.id);
  return replica::ClientTag{static_cast<uint16_t>(1 + call % 3)};
}

InputQueue::InputQueue(const PlanOptions& options, replica::Shard& shard,
                       const crdt::CommandSet* commands,
                       net::DiskScheduler::StartPrefetch start_prefetch)
    : options_(options),
      // In a shorter turn, the shares that are kept for others starve answers.
      queue_({.turn_inputs_max = std::max<size_t>(8, options.turn_inputs_max),
              .inputs_max = SIZE_MAX / 4,
              .bytes_max = SIZE_MAX / 4}),
      disk_(shard, commands, std::move(start_prefetch)) {}

void InputQueue::Push(net::Input input, absl::Duration now) {
  net::Boxed queued = net::Box(std::move(input), net::kInputBytes, now);
  const auto* const peer = std::get_if<net::PeerInput>(&queued->input);
  if (options_.real_queues == 0) {
    const bool first =
        options_.answers_first != 0 && net::IsAnswer(queued->input);
    (first ? answers_ : others_).push_back(std::move(queued));
  } else if (peer != nullptr) {
    queued->source = net::SourceOfPassed(peer->from, peer->message.client);
    DOVETAIL_CHECK(net::TryQueueMessage(queue_, queued));
  } else if (net::IsOfClient(queued->input)) {
    queued->source = net::SourceOf(1, 0);
    DOVETAIL_CHECK(queue_.TryPushOf(queued->source, queued, net::kInputBytes,
                                    net::CostOf(queued->input)));
  } else {
    queue_.Push(std::move(queued), net::kInputBytes);
  }
}

std::vector<net::Boxed> InputQueue::Take(
    const net::DiskScheduler::Conditions& conditions) {
  std::vector<net::Boxed> turn;
  if (options_.real_queues != 0) {
    queue_.Take(turn);
    for (const net::Boxed& queued : turn) {
      if (net::IsOfClient(queued->input))
        queue_.EndOf(queued->source, net::CostOf(queued->input));
    }
    disk_.Schedule(turn, conditions);
  }
  for (auto* line : {&answers_, &others_}) {
    for (; !line->empty() && std::ssize(turn) < options_.turn_inputs_max;
         line->pop_front())
      turn.push_back(std::move(line->front()));
  }
  return turn;
}

absl::Duration InputQueue::next_deadline() {
  return queue_.ready() || !answers_.empty() || !others_.empty()
             ? absl::ZeroDuration()
             : disk_.next_deadline();
}

}  // namespace dovetail::sim
