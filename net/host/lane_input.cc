#include "net/host/lane_input.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/delta_size.h"
#include "net/host/fair_queue.h"
#include "net/host/prefetch.h"
#include "replica/causality/session_token.h"
#include "replica/commands/command_message.h"
#include "replica/measure/request_window.h"
#include "replica/retry_after.h"

namespace dovetail::net {

using replica::ClientRequest;

namespace {

// What a string takes beside its characters.
constexpr size_t kStringBytes = 32;

size_t BytesOf(const std::string& text) { return kStringBytes + text.size(); }

size_t BytesOf(const crdt::ObjectId& object) {
  return BytesOf(object.bucket) + BytesOf(object.key);
}

size_t BytesOf(const std::vector<crdt::Field>& fields) {
  size_t bytes = 0;
  for (const crdt::Field& field : fields) bytes += BytesOf(field.name);
  return bytes;
}

size_t BytesOf(const crdt::ObservedToken& token) {
  constexpr size_t kLeafBytes = 128;
  size_t bytes = BytesOf(token.object) + BytesOf(token.scope.bytes());
  for (const auto& [path, leaf] : token.leaves) {
    bytes += kLeafBytes + path.bytes().size() +
             leaf.dots.size() * sizeof(leaf.dots.front()) +
             leaf.tallies.size() * sizeof(leaf.tallies.front()) +
             crdt::EntriesBytesMax(leaf.entries);
  }
  return bytes;
}

size_t BytesOf(const crdt::Operation& operation) {
  size_t bytes = kInputBytes + BytesOf(operation.object) +
                 BytesOf(operation.fields) + BytesOf(operation.value) +
                 BytesOf(operation.child.name);
  for (const auto& element : operation.elements) bytes += BytesOf(element);
  if (operation.observed) bytes += BytesOf(*operation.observed);
  return bytes;
}

size_t BytesOf(const std::optional<replica::SessionToken>& session) {
  return session ? replica::BytesOf(*session) : 0;
}

size_t BytesOf(const replica::WriteRequest& write) {
  size_t bytes = BytesOf(write.session);
  for (const auto& operation : write.operations) bytes += BytesOf(operation);
  if (write.offline && write.offline->resent) {
    for (const auto& [object, token] : write.offline->resent->tokens)
      bytes += BytesOf(token);
  }
  return bytes;
}

size_t BytesOf(const replica::ReadRequest& read) {
  const crdt::ReadSpec& spec = read.spec;
  size_t bytes = BytesOf(read.session) + BytesOf(spec.object) +
                 BytesOf(spec.fields) +
                 read.only.size() * sizeof(replica::NodeId);
  if (spec.element) bytes += BytesOf(*spec.element);
  if (spec.after_element) bytes += BytesOf(*spec.after_element);
  if (spec.after_field) bytes += BytesOf(spec.after_field->name);
  return bytes;
}

size_t BytesOf(const replica::ListRequest& list) {
  size_t bytes = replica::BytesOfBounds(list) + BytesOf(list.bucket) +
                 BytesOf(list.prefix);
  if (list.after) bytes += BytesOf(*list.after);
  for (const auto& token : list.session) bytes += replica::BytesOf(token);
  return bytes;
}

// So many bytes count as one more element: a turn then has 4 MiB of them, and
// what a shard has in flight fits the queue to a peer.
constexpr size_t kBytesPerElement = 16 << 10;
// Commands that were passed on are not decoded to be counted.
constexpr size_t kPassedBytesPerElement = 256;

uint64_t CostOfDelta(const std::string& delta) {
  return crdt::LeavesOf(delta) + delta.size() / kBytesPerElement;
}

// Of a request's body, from a client or forwarded.
template <class Body>
uint64_t CostOfBody(const Body& body) {
  const auto* write = std::get_if<replica::WriteRequest>(&body);
  if (write == nullptr) return 1;
  uint64_t elements = BytesOf(*write) / kBytesPerElement;
  for (const auto& operation : write->operations) {
    elements += std::max<uint64_t>(1, operation.elements.size());
  }
  return std::max<uint64_t>(1, elements);
}

}  // namespace

void PrefetchAfter(const std::vector<Boxed>& turn, size_t at) {
  // Each step along the pointers is one input earlier than the next.
  const auto commands = [&](size_t ahead) -> absl::Span<const crdt::Words> {
    if (at + ahead >= turn.size()) return {};
    const auto* it =
        std::get_if<replica::CommandRequest>(&turn[at + ahead]->input);
    if (it == nullptr) return {};
    return absl::MakeConstSpan(it->batch.commands).subspan(0, 4);
  };
  if (at + 4 < turn.size()) Prefetch(turn[at + 4].get(), sizeof(Queued));
  PrefetchItems(commands(3));
  for (const crdt::Words& words : commands(2)) PrefetchItems(words);
  for (const crdt::Words& words : commands(1)) {
    if (words.size() > 1) PrefetchItems(words[1]);
  }
  if (at + 1 >= turn.size()) return;
  const Input& next = turn[at + 1]->input;
  if (const auto* peer = std::get_if<PeerInput>(&next)) {
    const auto* it = std::get_if<replica::Replicate>(&peer->message.body);
    if (it != nullptr) PrefetchItems(it->delta);
  } else if (const auto* request = std::get_if<replica::ClientRequest>(&next)) {
    const auto* it = std::get_if<replica::WriteRequest>(&request->body);
    if (it != nullptr) PrefetchItems(it->operations);
  }
}

absl::Status Overloaded(const HostOptions& options,
                        absl::Duration retry_after) {
  return replica::WithRetryAfter(
      absl::ResourceExhaustedError(absl::StrCat(
          "overloaded: a shard's queue is near its limit of ",
          options.queue_inputs_max, " inputs (queue_inputs_max) or ",
          options.queue_bytes_max, " bytes (queue_bytes_max); try again in ",
          absl::FormatDuration(retry_after))),
      retry_after);
}

const crdt::ObjectId* ObjectOf(const ClientRequest& request) {
  if (const auto* write = std::get_if<replica::WriteRequest>(&request.body)) {
    return write->operations.empty() ? nullptr
                                     : &write->operations.front().object;
  }
  const auto* read = std::get_if<replica::ReadRequest>(&request.body);
  return read == nullptr ? nullptr : &read->spec.object;
}

size_t BytesOf(const ClientRequest& request) {
  return kInputBytes +
         std::visit([](const auto& body) { return BytesOf(body); },
                    request.body);
}

size_t BytesOf(const replica::CommandRequest& request) {
  return kInputBytes + replica::BytesOf(request.batch);
}

uint64_t CostOf(const Input& input) {
  if (const auto* request = std::get_if<ClientRequest>(&input)) {
    return CostOfBody(request->body);
  }
  if (const auto* request = std::get_if<replica::CommandRequest>(&input)) {
    // Most commands have a name and a key, and an element for each other word.
    uint64_t elements = BytesOf(*request) / kBytesPerElement;
    for (const crdt::Words& words : request->batch.commands) {
      elements += std::max<size_t>(3, words.size()) - 2;
    }
    return std::max<uint64_t>(1, elements);
  }
  const auto* peer = std::get_if<PeerInput>(&input);
  if (peer == nullptr) return 1;
  const auto& body = peer->message.body;
  if (const auto* write = std::get_if<replica::Replicate>(&body)) {
    return CostOfDelta(write->delta);
  }
  if (const auto* forward = std::get_if<replica::Forward>(&body)) {
    return CostOfBody(forward->body);
  }
  if (const auto* word = std::get_if<replica::CommandMessage>(&body)) {
    return 1 + word->bytes.size() / kPassedBytesPerElement;
  }
  if (const auto* sync = std::get_if<replica::SyncDeltas>(&body)) {
    uint64_t leaves = 0;
    for (const auto& delta : sync->deltas) leaves += CostOfDelta(delta);
    return std::max<uint64_t>(1, leaves);
  }
  return 1;
}

Input AsInput(const replica::ShardControl::Any& control) {
  return std::visit([](const auto& it) { return Input(it); }, control);
}

bool TryQueueMessage(LaneQueue<Boxed>& queue, Boxed& queued) {
  using Kind = LaneQueue<Boxed>::Kind;
  const Input& input = queued->input;  // it stays in its box
  const size_t bytes = queued->bytes;
  if (IsOfClient(input))
    return queue.TryPushOf(queued->source, queued, bytes, CostOf(input));
  const auto kind = IsSync(input)     ? Kind::kSync
                    : IsAnswer(input) ? Kind::kAnswers
                                      : Kind::kRequests;
  return queue.TryPush(kind, queued, bytes, CostOf(input));
}

void TellShard(Input&& input, replica::Shard& shard, replica::Now now) {
  if (const auto* change = std::get_if<PeerChange>(&input)) {
    if (change->up) {
      shard.HandlePeerUp(change->peer, now, change->incarnation);
    } else {
      shard.HandlePeerDown(change->peer, now);
    }
  } else if (auto* buckets = std::get_if<NewBuckets>(&input)) {
    shard.HandleBuckets(std::move(buckets->buckets));
  } else if (auto* indexes =
                 std::get_if<replica::ShardControl::NewIndexes>(&input)) {
    shard.HandleIndexes(std::move(indexes->indexes), now);
  } else if (const auto* flags = std::get_if<NewFlags>(&input)) {
    shard.HandleFlags(flags->flags);
  } else if (const auto* pause =
                 std::get_if<replica::ShardControl::PauseTransfers>(&input)) {
    shard.PauseTransfers(pause->paused);
  } else if (const auto* restore =
                 std::get_if<replica::ShardControl::Restoring>(&input)) {
    shard.SetRestoring(restore->restoring);
  } else if (const auto* trip =
                 std::get_if<replica::ShardControl::RoundTrip>(&input)) {
    shard.HandleRoundTrip(trip->peer, trip->time);
  } else if (const auto* read = std::get_if<ReadDone>(&input)) {
    shard.HandleReadDone(read->completion, now);
  } else {
    DOVETAIL_CHECK(std::holds_alternative<Fsynced>(input));
    shard.HandleFsynced();
  }
}

bool IsSync(const Input& input) {
  const auto* peer = std::get_if<PeerInput>(&input);
  if (peer == nullptr) return false;
  const auto& body = peer->message.body;
  return std::holds_alternative<replica::Summary>(body) ||
         std::holds_alternative<replica::SyncDeltas>(body) ||
         std::holds_alternative<replica::RangeQuery>(body) ||
         std::holds_alternative<replica::RangeAnswer>(body) ||
         // They have to stay behind what came for catching up before.
         std::holds_alternative<replica::RollQuestion>(body) ||
         std::holds_alternative<replica::RollAnswer>(body);
}

bool IsAnswer(const Input& input) {
  const auto* peer = std::get_if<PeerInput>(&input);
  if (peer == nullptr) return false;
  const auto* word = std::get_if<replica::CommandMessage>(&peer->message.body);
  return word != nullptr ? replica::IsAnswer(*word)
                         : replica::IsAnswer(peer->message);
}

bool IsQuick(const Input& input, const replica::Shard& shard) {
  if (const auto* request = std::get_if<ClientRequest>(&input)) {
    return shard.IsQuick(*request);
  }
  const auto* peer = std::get_if<PeerInput>(&input);
  return peer != nullptr && shard.IsQuick(peer->message);
}

bool IsOfClient(const Input& input) {
  if (const auto* peer = std::get_if<PeerInput>(&input)) {
    return peer->message.client != replica::ClientTag::kNone;
  }
  return std::holds_alternative<ClientRequest>(input) ||
         std::holds_alternative<replica::CommandRequest>(input);
}

uint64_t SourceOfPassed(replica::NodeId from, replica::ClientTag client) {
  // Clients of this node count from 1, and so do their connections.
  constexpr uint32_t kOfPeer = uint32_t{1} << 31;
  const auto node = static_cast<uint32_t>(static_cast<uint64_t>(from) << 16);
  return SourceOf(kOfPeer | node | static_cast<uint16_t>(client), 0);
}

void TagClient(Queued& queued) {
  const replica::ClientTag tag{
      static_cast<uint16_t>(1 + ClientOf(queued.source) % UINT16_MAX)};
  if (auto* request = std::get_if<ClientRequest>(&queued.input)) {
    request->options.client = tag;
  } else if (auto* peer = std::get_if<PeerInput>(&queued.input)) {
    peer->message.client = tag;
  } else {
    std::get<replica::CommandRequest>(queued.input).client = tag;
  }
}

}  // namespace dovetail::net
