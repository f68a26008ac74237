#include "src/client/operations/answers.h"

#include <set>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "crdt/check.h"
#include "crdt/types/score.h"
#include "net/new_position.h"

namespace dovetail::internal {
namespace {

template <class Reply>
absl::StatusOr<Reply> Take(Result result) {
  if (!result.ok()) return result.status();
  if (Reply* reply = std::get_if<Reply>(&*result)) return std::move(*reply);
  return absl::InvalidArgumentError(
      "the node sent a write response to a read, or a read response to a "
      "write");
}

// All of a Reading but its value.
template <class T>
Reading<T> About(replica::ReadReply& reply) {
  Reading<T> out;
  out.present = reply.result.view.present;
  out.more = reply.result.more;
  if (reply.result.expires_ms > 0) {
    out.expires =
        absl::FromUnixMillis(static_cast<int64_t>(reply.result.expires_ms));
  }
  out.token = std::move(reply.result.token);
  out.receipt = std::move(reply.receipt);
  return out;
}

std::optional<double> ScoreIn(const View& view) {
  return view.values.empty() ? std::nullopt
                             : crdt::ParseScore(view.values.front());
}

}  // namespace

absl::StatusOr<replica::ReadReply> ToReadReply(Result result) {
  return Take<replica::ReadReply>(std::move(result));
}

absl::StatusOr<Written> ToWritten(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::WriteReply>(std::move(result)));
  Written out;
  out.receipt = std::move(reply.receipt);
  out.not_observed = !reply.not_observed.empty() && reply.not_observed.front();
  out.deltas = reply.deltas;
  return out;
}

absl::StatusOr<BatchWritten> ToBatchWritten(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::WriteReply>(std::move(result)));
  BatchWritten out;
  out.receipt = std::move(reply.receipt);
  out.not_observed = std::move(reply.not_observed);
  return out;
}

absl::StatusOr<Reading<std::optional<std::string>>> ToRegister(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<std::optional<std::string>>(reply);
  std::vector<std::string>& values = reply.result.view.values;
  if (!values.empty()) out.value = std::move(values.front());
  return out;
}

absl::StatusOr<Reading<std::vector<std::string>>> ToValues(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<std::vector<std::string>>(reply);
  out.value = std::move(reply.result.view.values);
  return out;
}

absl::StatusOr<Reading<bool>> ToFlag(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<bool>(reply);
  out.value = reply.result.view.flag;
  return out;
}

absl::StatusOr<Reading<int64_t>> ToNumber(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<int64_t>(reply);
  out.value = reply.result.view.number;
  return out;
}

absl::StatusOr<Reading<View>> ToView(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<View>(reply);
  out.value = std::move(reply.result.view);
  return out;
}

absl::StatusOr<Reading<std::optional<double>>> ToScore(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<std::optional<double>>(reply);
  out.value = ScoreIn(reply.result.view);
  return out;
}

absl::StatusOr<Reading<std::vector<ScoredMember>>> ToScoredMembers(
    Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<std::vector<ScoredMember>>(reply);
  for (auto& [field, view] : reply.result.view.fields) {
    out.value.push_back({std::move(field.name), ScoreIn(view).value_or(0)});
  }
  return out;
}

absl::StatusOr<Reading<std::vector<ListItem>>> ToListItems(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto reply,
                            Take<replica::ReadReply>(std::move(result)));
  auto out = About<std::vector<ListItem>>(reply);
  for (auto& [field, view] : reply.result.view.fields) {
    view.values.resize(1);
    out.value.push_back(
        {std::move(field.name), std::move(view.values.front())});
  }
  return out;
}

std::future<absl::StatusOr<BatchWritten>> RunBatch(
    Submitter& submitter, const Batch& batch, const WriteOptions& options) {
  std::promise<absl::StatusOr<BatchWritten>> promise;
  auto future = promise.get_future();
  if (!batch.status().ok()) {
    promise.set_value(batch.status());
    return future;
  }
  if (batch.empty()) {
    promise.set_value(
        absl::InvalidArgumentError("the batch has no operations"));
    return future;
  }
  if (options.token.has_value()) {
    promise.set_value(absl::InvalidArgumentError(
        "set tokens on the individual operations, not on the batch"));
    return future;
  }
  replica::WriteRequest request{batch.mutations()};
  for (Mutation& one : request.operations)
    net::SeedPositions(one, submitter.source());
  AppendExpiries(options.ttl, request.operations);
  submitter.Submit(std::move(request), AsCallOptions(options),
                   [promise = std::move(promise),
                    size = batch.size()](Result result) mutable {
                     auto written = ToBatchWritten(std::move(result));
                     if (written.ok()) written->not_observed.resize(size);
                     promise.set_value(std::move(written));
                   });
  return future;
}

CallOptions AsCallOptions(const WriteOptions& options) {
  CallOptions out;
  out.read = options.r;
  out.write = options.w;
  out.durability = options.durability;
  out.quorums = options.quorums;
  out.timeout = options.timeout;
  return out;
}

CallOptions AsCallOptions(const ReadOptions& options) {
  CallOptions out;
  out.read = options.r;
  out.quorums = options.quorums;
  out.here = options.here;
  out.timeout = options.timeout;
  return out;
}

Mutation NewExpiry(const ObjectId& object, absl::Duration ttl) {
  Mutation out;
  out.object = object;
  out.verb = crdt::Verb::kExpireIn;
  // Rounded up, so that a short TTL does not become 0.
  out.amount =
      absl::ToInt64Milliseconds(absl::Ceil(ttl, absl::Milliseconds(1)));
  return out;
}

void AppendExpiries(absl::Duration ttl, std::vector<Mutation>& mutations) {
  if (ttl == absl::ZeroDuration()) return;
  std::set<ObjectId> objects;
  for (const Mutation& mutation : mutations) {
    if (!crdt::IsCondition(mutation.verb)) objects.insert(mutation.object);
  }
  for (const ObjectId& object : objects)
    mutations.push_back(NewExpiry(object, ttl));
}

}  // namespace dovetail::internal
