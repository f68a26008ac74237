#include "src/client/causal_session.h"

#include <algorithm>
#include <future>
#include <map>
#include <mutex>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/causality/seal.h"
#include "replica/causality/session_token.h"
#include "replica/cluster/ring.h"
#include "replica/hash.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/queries.h"
#include "src/client/sessions/saved_session.h"

namespace dovetail {
namespace {

using replica::PartitionId;
using replica::SessionToken;

// A batch without operations is refused before anybody asks.
const ObjectId& ObjectOf(const Operation& operation) {
  if (const auto* read = std::get_if<replica::ReadRequest>(&operation)) {
    return read->spec.object;
  }
  return std::get<replica::WriteRequest>(operation).operations.front().object;
}

// What the reply adds to a session, if it does.
std::optional<SessionToken> TokenOf(const Result& result) {
  if (!result.ok()) return std::nullopt;
  return std::visit([](const auto& reply) { return reply.session; }, *result);
}

// What has been seen: one token for each partition.
class Seen {
 public:
  SessionToken For(const ObjectId& object) const {
    std::lock_guard<std::mutex> lock(mutex_);
    SessionToken out;
    if (partitions_ == 0) return out;  // nothing, of no partition
    out.partitions = partitions_;
    out.partition =
        replica::PartitionOf(object.bucket, object.key, partitions_);
    const auto it = events_.find(out.partition);
    if (it != events_.end()) out.events = it->second;
    out.stamp = stamp_;
    return out;
  }

  // All or nothing. `sent`: with the request that has brought the one token.
  absl::Status Add(const std::vector<SessionToken>& tokens,
                   const crdt::EventSet& sent = {}) {
    std::lock_guard<std::mutex> lock(mutex_);
    uint32_t partitions = partitions_;
    for (const SessionToken& token : tokens) {
      if (token.partitions == 0) continue;
      if (partitions == 0) partitions = token.partitions;
      if (partitions != token.partitions) {
        return absl::InvalidArgumentError(
            absl::StrCat("a session for a cluster with ", partitions,
                         " partitions received a ",
                         "token from a cluster with ", token.partitions));
      }
    }
    partitions_ = partitions;
    for (const SessionToken& token : tokens) {
      if (token.partitions == 0) continue;
      replica::AddToken(events_[token.partition], sent, token.events);
      stamp_ = std::max(stamp_, token.stamp);
    }
    return absl::OkStatus();
  }

  std::vector<SessionToken> All() const {
    std::lock_guard<std::mutex> lock(mutex_);
    std::vector<SessionToken> out;
    for (const auto& [partition, events] : events_) {
      out.push_back({partitions_, partition, events, stamp_});
    }
    return out;
  }

 private:
  mutable std::mutex mutex_;
  uint32_t partitions_ = 0;  // Q, from the first answer
  std::map<PartitionId, crdt::EventSet> events_;
  crdt::Timestamp stamp_;  // over all partitions
};

}  // namespace

// Stands between handles and the client: gives each operation its token, and
// takes from each answer what it adds.
class CausalSession::Impl final : public internal::Submitter,
                                  public internal::Lister {
 public:
  explicit Impl(internal::Submitter& client) : client_(client) {}

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    SessionToken token = seen_->For(ObjectOf(operation));
    crdt::EventSet sent = token.events;
    std::visit([&](auto& request) { request.session = std::move(token); },
               operation);
    client_.Submit(std::move(operation), options,
                   [seen = seen_, sent = std::move(sent),
                    done = std::move(done)](Result result) mutable {
                     if (auto added = TokenOf(result)) {
                       const absl::Status status = seen->Add({*added}, sent);
                       if (!status.ok()) result = net::MarkMaybe(status);
                     }
                     done(std::move(result));
                   });
  }
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  internal::OnAnswer<replica::ListReply> done) override {
    if (!request.index || !request.index->progress)
      request.session = seen_->All();
    client_.lister().SubmitList(std::move(request), options, std::move(done));
  }
  void SubmitIndexes(
      replica::IndexRequest request,
      internal::OnAnswer<std::vector<replica::IndexDefinition>> done) override {
    client_.lister().SubmitIndexes(std::move(request), std::move(done));
  }
  Lister& lister() override { return *this; }
  void CheckMayBlock() const override { client_.CheckMayBlock(); }
  Seen& seen() { return *seen_; }

 private:
  internal::Submitter& client_;
  // Shared with what is in flight, which may outlive the session.
  const std::shared_ptr<Seen> seen_ = std::make_shared<Seen>();
};

CausalSession::CausalSession(internal::Submitter& client)
    : impl_(std::make_shared<Impl>(client)) {}

internal::Submitter& CausalSession::submitter() { return *impl_; }

Bucket CausalSession::bucket(absl::string_view name) {
  return Bucket(internal::PlaceOfBucket(*impl_, name));
}

AsyncBucket CausalSession::async_bucket(absl::string_view name) {
  return AsyncBucket(internal::PlaceOfBucket(*impl_, name));
}

absl::StatusOr<BatchWritten> CausalSession::Run(const Batch& batch,
                                                const WriteOptions& options) {
  impl_->CheckMayBlock();
  return RunAsync(batch, options).get();
}

std::future<absl::StatusOr<BatchWritten>> CausalSession::RunAsync(
    const Batch& batch, const WriteOptions& options) {
  return internal::RunBatch(*impl_, batch, options);
}

void CausalSession::Submit(Operation operation, const CallOptions& options,
                           absl::AnyInvocable<void(Result)> done) {
  impl_->Submit(std::move(operation), options, std::move(done));
}

absl::StatusOr<Listing> CausalSession::List(
    absl::string_view bucket, absl::string_view prefix,
    const std::optional<ObjectId>& after, uint32_t limit,
    const CallOptions& options) {
  impl_->CheckMayBlock();
  return internal::ListNow(
      *impl_, {std::string(bucket), std::string(prefix), after, limit},
      options);
}

void CausalSession::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Listing>)> done) {
  impl_->SubmitList(std::move(request), options,
                    internal::AsListing(std::move(done)));
}

std::string CausalSession::Save() const {
  return replica::EncodeSession(impl_->seen().All());
}

absl::Status CausalSession::Restore(absl::string_view saved) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<SessionToken> tokens,
                            internal::ReadSavedSession(saved));
  return impl_->seen().Add(tokens);
}

}  // namespace dovetail
