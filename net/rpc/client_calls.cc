#include "net/rpc/client_calls.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/json/schema_violation.h"
#include "net/io/steady_now.h"
#include "net/rpc/read_window.h"

namespace dovetail::net {
namespace {

using replica::ClientReply;
using replica::ClientRequest;
using replica::ReadRequest;
using replica::RequestId;

// If none of a call's reads is answered for so long, they are waiting for
// somebody: far above what one takes that only needs the disk, far below what a
// client waits.
constexpr absl::Duration kSlowReads = absl::Milliseconds(100);

// About what a view takes in a reply.
size_t ViewBytes(const crdt::View& view) {
  size_t bytes = 64;
  for (const std::string& value : view.values) bytes += 16 + value.size();
  for (const auto& [field, child] : view.fields) {
    bytes += 32 + field.name.size() + ViewBytes(child);
  }
  return bytes;
}

void HideObserved(ClientResult& result) {
  if (const auto violation = crdt::SchemaViolationOf(result.status())) {
    result = crdt::SchemaViolation{std::nullopt, violation->keyword,
                                   "the details need the permission `read`"}
                 .ToStatus();
  }
  if (!result.ok()) return;
  auto& reply = std::get<replica::WriteReply>(*result);
  std::fill(reply.not_observed.begin(), reply.not_observed.end(), false);
  reply.too_late.clear();
  reply.events = {};
}

// Sets WriteRequest::pipeline. A write with an id acts only on what it carries,
// so its order does not matter, unless it is guarded: "add Carl, then leave"
// fails in the other order.
void MarkPipeline(ExecuteCall& call, uint64_t number) {
  if (call.operations.size() < 2) return;
  using Key = std::pair<absl::string_view, absl::string_view>;
  absl::flat_hash_map<Key, replica::WriteRequest*> first_writes;
  for (auto& one : call.operations) {
    auto* const write =
        one.ok() ? std::get_if<replica::WriteRequest>(&*one) : nullptr;
    if (write == nullptr) continue;
    if (!write->guards.empty()) write->pipeline = number;
    if (write->id) continue;
    if (first_writes.empty()) first_writes.reserve(call.operations.size());
    for (const crdt::Operation& mutation : write->operations) {
      const Key key(mutation.object.bucket, mutation.object.key);
      replica::WriteRequest* const first =
          first_writes.try_emplace(key, write).first->second;
      if (first != write) first->pipeline = write->pipeline = number;
    }
  }
}

}  // namespace

// One execute call, or one list call.
struct ClientCalls::Call {
  Call(const replica::RequestOptions& request_options, const CallSource& source)
      : options(request_options),
        source_number(source.number),
        window(kReplyWireBytesMax, source.read_bytes_expected) {}

  struct LaterRead {
    size_t index = 0;  // in `results`
    ReadRequest request;
  };

  const replica::RequestOptions options;
  const uint64_t source_number;
  std::vector<ClientResult> results;
  std::optional<absl::StatusOr<replica::ListReply>> list;  // of a list call
  size_t missing = 0;  // requests that are under way
  ReadWindow window;
  // Those from `next_later` on have not begun.
  std::vector<LaterRead> later;
  size_t next_later = 0;
  absl::Duration began;  // if there are any
  // If so, also the bucket of each read. Only the shards know a bucket's
  // timeout, but once one read has exceeded it, so have those that wait.
  std::vector<std::string> buckets;
  absl::flat_hash_map<std::string, absl::Status> timed_out;  // by bucket
  // Doubles, so that a node that is slow with all does not begin ever more.
  absl::Duration patience = kSlowReads;
  bool watched = false;
  bool heard = false;  // an answer, since it is watched
  kj::Own<kj::PromiseFulfiller<void>> done;
};

ClientCalls::ClientCalls(EventLoop& loop, Submit submit)
    : loop_(loop), submit_(std::move(submit)) {}
ClientCalls::~ClientCalls() = default;

template <class Body>
ClientRequest ClientCalls::NewRequest(const std::shared_ptr<Call>& call,
                                      size_t index, Body body) {
  const RequestId id{next_id_++};
  waiting_[id] = {call, index, std::is_same_v<Body, ReadRequest>};
  return {id, call->options, std::move(body)};
}

kj::Promise<std::vector<ClientResult>> ClientCalls::Execute(
    Allowed<ExecuteCall> allowed, std::shared_ptr<CallSource> source) {
  ExecuteCall call = *std::move(allowed);
  MarkPipeline(call, next_id_++);
  auto begun = std::make_shared<Call>(call.options, *source);
  const size_t count = call.operations.size();
  begun->results.resize(count);
  std::vector<ClientRequest> requests;
  requests.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    auto& operation = call.operations[i];
    if (!operation.ok()) {
      begun->results[i] = operation.status();
    } else if (auto* write = std::get_if<replica::WriteRequest>(&*operation)) {
      requests.push_back(NewRequest(begun, i, std::move(*write)));
    } else if (auto& read = std::get<ReadRequest>(*operation);
               begun->later.empty() && begun->window.HasRoom()) {
      begun->window.Begin();
      requests.push_back(NewRequest(begun, i, std::move(read)));
    } else {
      begun->later.push_back({i, std::move(read)});
    }
  }
  if (!begun->later.empty()) {
    begun->began = SteadyNow();
    begun->buckets.resize(count);
    for (const ClientRequest& request : requests) {
      if (const auto* read = std::get_if<ReadRequest>(&request.body))
        begun->buckets[waiting_.at(request.id).index] =
            read->spec.object.bucket;
    }
    for (const Call::LaterRead& read : begun->later)
      begun->buckets[read.index] = read.request.spec.object.bucket;
  }
  auto paf = kj::newPromiseAndFulfiller<void>();
  begun->done = kj::mv(paf.fulfiller);
  Send(begun, std::move(requests));
  GoOn(begun);
  return paf.promise.then([begun, source, blind = std::move(call.blind)] {
    source->read_bytes_expected = begun->window.expected();
    for (const size_t i : blind) HideObserved(begun->results[i]);
    return std::move(begun->results);
  });
}

kj::Promise<absl::StatusOr<replica::ListReply>> ClientCalls::List(
    Allowed<ListCall> allowed, const CallSource& source) {
  ListCall call = *std::move(allowed);
  auto begun = std::make_shared<Call>(call.options, source);
  begun->list.emplace();
  auto paf = kj::newPromiseAndFulfiller<void>();
  begun->done = kj::mv(paf.fulfiller);
  std::vector<ClientRequest> requests;
  requests.push_back(NewRequest(begun, 0, std::move(call.request)));
  Send(begun, std::move(requests));
  GoOn(begun);
  return paf.promise.then([begun] { return *std::move(begun->list); });
}

void ClientCalls::Send(const std::shared_ptr<Call>& call,
                       std::vector<ClientRequest> requests) {
  if (requests.empty()) return;
  call->missing += requests.size();
  for (ClientReply& refused :
       submit_(std::move(requests), call->source_number)) {
    Take(std::move(refused));
  }
}

void ClientCalls::GoOn(const std::shared_ptr<Call>& call) {
  while (call->next_later < call->later.size()) {
    std::vector<ClientRequest> reads = NextReads(call);
    if (reads.empty()) break;
    Send(call, std::move(reads));
  }
  if (call->missing > 0) return WatchSlowReads(call);
  // The reply is full.
  for (; call->next_later < call->later.size(); ++call->next_later) {
    call->results[call->later[call->next_later].index] = DeferredRead();
  }
  call->done->fulfill();
}

std::vector<ClientRequest> ClientCalls::NextReads(
    const std::shared_ptr<Call>& call) {
  std::vector<ClientRequest> requests;
  // Its client has gone: for nobody.
  if (!call->done->isWaiting()) return requests;
  // The client's limit covers the whole call. The default timeout of a bucket
  // or node covers each read, so that a slow disk does not fail a large call.
  const absl::Duration left =
      TimeLimitOf(call->options) - (SteadyNow() - call->began);
  for (; call->next_later < call->later.size(); ++call->next_later) {
    Call::LaterRead& read = call->later[call->next_later];
    const auto earlier = call->timed_out.find(call->buckets[read.index]);
    if (earlier != call->timed_out.end()) {
      call->results[read.index] = absl::DeadlineExceededError(
          absl::StrCat("not read in time, behind a read of the same call: ",
                       earlier->second.message()));
      continue;
    }
    if (left <= absl::ZeroDuration()) {
      call->results[read.index] = absl::DeadlineExceededError(
          "not read in time: the other reads of the same call took too long");
      continue;
    }
    if (!call->window.HasRoom()) break;
    call->window.Begin();
    requests.push_back(NewRequest(call, read.index, std::move(read.request)));
    requests.back().options.timeout_max = left;
  }
  return requests;
}

void ClientCalls::WatchSlowReads(const std::shared_ptr<Call>& call) {
  if (call->next_later == call->later.size()) return;
  if (std::exchange(call->watched, true)) return;
  call->heard = false;
  loop_.After(call->patience, [weak = std::weak_ptr<ClientCalls*>(self_),
                               weak_call = std::weak_ptr<Call>(call)] {
    const auto self = weak.lock();
    const auto slow = weak_call.lock();
    if (self == nullptr || slow == nullptr || slow->missing == 0) return;
    slow->watched = false;
    if (!slow->heard) {
      slow->window.Overtake();
      slow->patience *= 2;
    }
    (*self)->GoOn(slow);
  });
}

void ClientCalls::OnReplies(std::vector<ClientReply> replies) {
  // Once for each call: its next reads go out together.
  std::vector<std::shared_ptr<Call>> calls;
  for (ClientReply& reply : replies) {
    std::shared_ptr<Call> call = Take(std::move(reply));
    if (call == nullptr) continue;
    const bool waits = call->next_later < call->later.size();
    if (call->missing > 0 && !waits) continue;
    if (calls.empty() || calls.back() != call) calls.push_back(std::move(call));
  }
  for (const auto& call : calls) {
    if (call->done->isWaiting() || call->missing > 0) GoOn(call);
  }
}

std::shared_ptr<ClientCalls::Call> ClientCalls::Take(ClientReply reply) {
  const auto it = waiting_.find(reply.id);
  if (it == waiting_.end()) return nullptr;
  const Waiting waiting = std::move(it->second);
  waiting_.erase(it);
  Call& call = *waiting.call;
  --call.missing;
  call.heard = true;
  if (call.list.has_value()) {
    if (reply.body.ok()) {
      *call.list = std::get<replica::ListReply>(*std::move(reply.body));
    } else {
      *call.list = reply.body.status();
    }
    return waiting.call;
  }
  ClientResult& result = call.results[waiting.index];
  if (!reply.body.ok()) {
    result = reply.body.status();
    if (!waiting.is_read) return waiting.call;
    call.window.Leave();
    if (!call.later.empty() && absl::IsDeadlineExceeded(result.status()))
      call.timed_out.try_emplace(call.buckets[waiting.index], result.status());
  } else if (auto* write = std::get_if<replica::WriteReply>(&*reply.body)) {
    result = std::move(*write);
  } else {
    auto& read = std::get<replica::ReadReply>(*reply.body);
    // What the reply has no room for is not kept either.
    if (call.window.Keep(ViewBytes(read.result.view))) {
      result = std::move(read);
    } else {
      result = DeferredRead();
    }
  }
  return waiting.call;
}

}  // namespace dovetail::net
