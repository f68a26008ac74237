#include "src/client/client.h"

#include <atomic>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/io/endpoint.h"
#include "net/wire/dovetail.capnp.h"
#include "src/client/changes/live_runner.h"
#include "src/client/dispatch/client_impl.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/queries.h"

namespace dovetail {
namespace {

using internal::Session;

// Collects the pages of one node's digests.
void AskDigests(Session& session, NodeDigests so_far,
                std::function<void(absl::StatusOr<NodeDigests>)> done) {
  const uint32_t first =
      so_far.partitions.empty()
          ? 0
          : uint32_t{replica::Index(so_far.partitions.back().partition)} + 1;
  session.Digest(first, [&session, so_far = std::move(so_far),
                         done = std::move(done)](
                            absl::StatusOr<NodeDigests> page) mutable {
    if (!page.ok()) return done(page.status());
    const bool more = page->more && !page->partitions.empty();
    page->partitions.insert(page->partitions.begin(), so_far.partitions.begin(),
                            so_far.partitions.end());
    if (!more) return done(std::move(page));
    AskDigests(session, *std::move(page), std::move(done));
  });
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(
    const std::vector<std::string>& nodes, const ClientOptions& options) {
  if (nodes.empty()) {
    return absl::InvalidArgumentError("no node to connect to");
  }
  DOVETAIL_ASSIGN_OR_RETURN(std::vector<net::Endpoint> endpoints,
                            net::ParseNodeAddresses(nodes));
  ClientOptions with_identity = options;
  // A web port does not reveal the members.
  if (endpoints.front().is_url()) with_identity.route = false;
  if (!options.identity) {
    const char* const file = std::getenv("DOVETAIL_IDENTITY");
    with_identity.identity = file == nullptr ? "" : file;
  }
  auto impl = std::make_unique<Impl>(std::move(endpoints), with_identity);
  DOVETAIL_RETURN_IF_ERROR(impl->Start());
  return std::unique_ptr<Client>(new Client(std::move(impl)));
}

Client::Client(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::~Client() = default;

Bucket Client::bucket(absl::string_view name) {
  return Bucket(internal::PlaceOfBucket(*impl_, name));
}

AsyncBucket Client::async_bucket(absl::string_view name) {
  return AsyncBucket(internal::PlaceOfBucket(*impl_, name));
}

CausalSession Client::NewSession() { return CausalSession(*impl_); }

std::future<absl::StatusOr<BatchWritten>> Client::RunAsync(
    const Batch& batch, const WriteOptions& options) {
  return internal::RunBatch(*impl_, batch, options);
}

absl::StatusOr<BatchWritten> Client::Run(const Batch& batch,
                                         const WriteOptions& options) {
  impl_->CheckMayBlock();
  return RunAsync(batch, options).get();
}

absl::StatusOr<std::unique_ptr<OnceSession>> Client::ExactlyOnceSession() {
  impl_->CheckMayBlock();
  std::unique_ptr<Impl> caller = impl_->ForSession();
  DOVETAIL_RETURN_IF_ERROR(caller->Start());
  DOVETAIL_ASSIGN_OR_RETURN(const net::Hello hello, caller->Hello());
  const crdt::ActorId session = caller->session();
  return std::make_unique<OnceSession>(std::move(caller), session,
                                       hello.partitions);
}

absl::StatusOr<Client::Numbered> Client::ForOperationIds(
    const std::string& secret) {
  impl_->CheckMayBlock();
  if (secret.size() != net::kSessionSecretBytes)
    return absl::InvalidArgumentError(absl::StrCat(
        "a session secret has ", net::kSessionSecretBytes, " bytes"));
  std::unique_ptr<Impl> impl = impl_->ForSession(secret);
  DOVETAIL_RETURN_IF_ERROR(impl->Start());
  const crdt::ActorId session = impl->session();
  return Numbered{std::unique_ptr<Client>(new Client(std::move(impl))),
                  session};
}

absl::StatusOr<std::unique_ptr<Watcher>> Client::Watch(
    absl::string_view bucket, absl::string_view prefix,
    absl::string_view cursor, std::function<void(const Changes&)> changed) {
  if (!changed) return absl::InvalidArgumentError("the watch has no callback");
  DOVETAIL_ASSIGN_OR_RETURN(
      auto runner,
      impl_->Watch({std::string(bucket), std::string(prefix)}, cursor,
                   std::move(changed), replica::NameWatch::Existing::kNamed));
  return std::make_unique<Watcher>(std::move(runner));
}

absl::StatusOr<std::unique_ptr<LiveQuery>> Client::Live(
    absl::string_view bucket, const DocumentQuery& query, OnLiveResult changed,
    const ReadOptions& options) {
  DOVETAIL_ASSIGN_OR_RETURN(
      auto runner,
      internal::LiveRunner::Create(bucket, query, options, std::move(changed)));
  return internal::StartLiveQuery(std::move(runner), [&](auto tell) {
    return impl_->Watch({std::string(bucket), query.prefix}, "",
                        std::move(tell),
                        replica::NameWatch::Existing::kSkipped);
  });
}

void Client::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Listing>)> done) {
  impl_->SubmitList(std::move(request), options,
                    internal::AsListing(std::move(done)));
}

absl::StatusOr<Listing> Client::List(absl::string_view bucket,
                                     absl::string_view prefix,
                                     const std::optional<ObjectId>& after,
                                     uint32_t limit,
                                     const CallOptions& options) {
  impl_->CheckMayBlock();
  return internal::ListNow(
      *impl_, {std::string(bucket), std::string(prefix), after, limit},
      options);
}

absl::StatusOr<NodeStatus> Client::Status() { return impl_->Status(); }

absl::StatusOr<NodeDigests> Client::Digests() {
  return impl_->Await<NodeDigests>(
      [](Session& session,
         std::function<void(absl::StatusOr<NodeDigests>)> then) {
        AskDigests(session, {}, std::move(then));
      });
}

absl::StatusOr<net::EdgePage> Client::Edges(const std::string& filter) {
  return impl_->Await<net::EdgePage>([filter](Session& session, auto then) {
    session.Edges(filter, std::move(then));
  });
}

absl::StatusOr<replica::ObjectCopy> Client::Inspect(const Token& token) {
  return impl_->Await<replica::ObjectCopy>(
      [token](Session& session, auto then) {
        session.Inspect(token, std::move(then));
      });
}

absl::StatusOr<ClusterView> Client::Cluster() {
  return impl_->Await<ClusterView>(
      [](Session& session,
         std::function<void(absl::StatusOr<ClusterView>)> then) {
        session.Cluster(std::move(then));
      });
}

absl::StatusOr<PlanView> Client::Administer(const ClusterAdmin& admin) {
  const bool may_wait = std::holds_alternative<net::CommitPlan>(admin) ||
                        std::holds_alternative<net::EnableVotes>(admin) ||
                        std::holds_alternative<net::EnableRedis>(admin) ||
                        std::holds_alternative<net::FinishUpgrade>(admin);
  return impl_->AwaitAdmin(
      &Session::Admin, admin, !std::holds_alternative<net::ShowPlan>(admin),
      may_wait ? replica::kVoteTimeout : absl::ZeroDuration());
}

absl::StatusOr<BucketPage> Client::Buckets(const BucketRequest& request) {
  const auto* const schema = std::get_if<replica::SchemaRequest>(&request);
  return impl_->AwaitAdmin(
      &Session::Buckets, request,
      (schema != nullptr && schema->change != replica::SchemaChange::kNone) ||
          std::holds_alternative<replica::BucketChange>(request) ||
          std::holds_alternative<net::DeleteBucket>(request));
}

absl::StatusOr<RightsRules> Client::Rights(const RightsRequest& request) {
  return impl_->AwaitAdmin(
      &Session::Rights, request,
      std::holds_alternative<replica::RightsChange>(request));
}

absl::StatusOr<BackupMade> Client::MakeBackup(const std::string& name) {
  return impl_->Await<BackupMade>(
      [name](Session& session,
             std::function<void(absl::StatusOr<BackupMade>)> then) {
        session.Backup(name, std::move(then));
      },
      /*ends_with_node=*/true);
}

absl::StatusOr<net::MaintenanceReply> Client::Maintain(
    const net::MaintenanceRequest& request) {
  return impl_->Await<net::MaintenanceReply>(
      [request](Session& session, auto then) {
        session.Maintain(request, std::move(then));
      },
      /*ends_with_node=*/true);
}

absl::StatusOr<net::Hello> Client::Identify() { return impl_->Hello(); }

std::string Client::node() const { return impl_->node(); }

void Client::Submit(Operation operation, const CallOptions& options,
                    absl::AnyInvocable<void(Result)> done) {
  impl_->Submit(std::move(operation), options, std::move(done));
}

std::vector<Result> Client::Execute(std::vector<Operation> operations,
                                    const CallOptions& options) {
  impl_->CheckMayBlock();
  std::vector<Result> results(operations.size(),
                              Result(absl::UnavailableError("no response")));
  if (operations.empty()) return results;
  // Shared: set_value() may still be at work in it when the wait is over.
  const auto all = std::make_shared<std::promise<void>>();
  std::atomic<size_t> left{operations.size()};
  for (size_t i = 0; i < operations.size(); ++i) {
    impl_->Submit(std::move(operations[i]), options,
                  [&results, &left, all, i](Result result) {
                    results[i] = std::move(result);
                    if (--left == 0) all->set_value();
                  });
  }
  all->get_future().wait();
  return results;
}

}  // namespace dovetail
