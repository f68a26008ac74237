#include "src/client/client.h"

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <random>
#include <thread>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/tls/session_owner.h"
#include "net/tls/tls_context.h"
#include "net/wire/client_codec.h"
#include "net/wire/dovetail.capnp.h"
#include "net/wire/frame.h"
#include "src/client/answers.h"
#include "src/client/dispatcher.h"
#include "src/client/make_lookup.h"
#include "src/client/router.h"
#include "src/client/watch_runner.h"

namespace dovetail {
namespace {

using internal::Lookup;
using internal::MakeLookup;
using internal::Pending;
using internal::Router;
using internal::Session;
using internal::SteadyNow;
using internal::Unshared;

// What RPC puts around an operation in its frame, with room to spare.
constexpr size_t kFrameOverhead = 4 << 10;
// Nodes heed Operation.id since 2.
static_assert(net::wire::OLDEST_PROTOCOL_VERSION >= 2);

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

// Everything of the client that other threads touch, and its own thread.
class Client::Impl final : public internal::Caller, public internal::Lister {
 public:
  // `session_secret`: of the exactly-once session that it is for.
  Impl(std::vector<net::Endpoint> nodes, const ClientOptions& options,
       std::string session_secret = "")
      : nodes_(std::move(nodes)), options_(options) {
    who_.session_secret = std::move(session_secret);
  }
  ~Impl() override { Stop(); }

  // Starts the thread and waits for the first connection.
  absl::Status Start() {
    if (const std::string& file = *options_.identity; !file.empty()) {
      DOVETAIL_ASSIGN_OR_RETURN(who_.trust, net::Trust::Open(file));
      identity_ = who_.trust->context()->name();
    }
    std::promise<absl::Status> first;
    auto outcome = first.get_future();
    thread_ = std::thread(
        [this, first = std::move(first)]() mutable { Run(std::move(first)); });
    return outcome.get();
  }

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  void Submit(Lookup lookup);
  void SubmitList(
      replica::ListRequest request, const CallOptions& options,
      absl::AnyInvocable<void(absl::StatusOr<Listing>)> done) override;

  // --- For an exactly-once session ---
  bool Post(std::function<void()> task) override;
  void Stop() override;
  void After(absl::Duration pause, std::function<void()> task) override {
    thread_loop_->After(pause, std::move(task));
  }
  uint64_t connection() const override { return router_->home().epoch(); }
  void NextNode() override { router_->home().NextNode(); }
  absl::Status CheckReachable() const override {
    return router_->home().CheckReachable();
  }
  // A client of the same nodes on one connection, which is what the two above
  // are about.
  std::unique_ptr<Impl> ForSession(std::string secret = "") const {
    ClientOptions options = options_;
    options.route = false;
    std::random_device random;
    while (secret.size() < net::kSessionSecretBytes) {
      secret.push_back(static_cast<char>(random()));
    }
    return std::make_unique<Impl>(nodes_, options, std::move(secret));
  }
  crdt::ActorId session() const {
    return net::SessionOf(identity_, who_.session_secret);
  }

  void CheckMayBlock() const override {
    if (std::this_thread::get_id() != thread_.get_id()) return;
    std::fputs(
        "dovetail: a blocking call inside a client callback would deadlock; "
        "use the asynchronous form\n",
        stderr);
    std::abort();
  }

  // Asks for a T and waits for it.
  template <class T>
  absl::StatusOr<T> Await(
      std::function<void(Session&, std::function<void(absl::StatusOr<T>)>)> ask,
      bool ends_with_node = false, absl::Duration extra_time = {}) {
    CheckMayBlock();
    std::promise<absl::StatusOr<T>> promise;
    auto future = promise.get_future();
    auto lookup = MakeLookup<T>(
        std::move(ask),
        [promise = std::move(promise)](absl::StatusOr<T> answer) mutable {
          promise.set_value(std::move(answer));
        },
        Deadline(absl::ZeroDuration()) + extra_time);
    lookup.ends_with_node = ends_with_node;
    Submit(std::move(lookup));
    return future.get();
  }

  // The same for an admin call. If it `changes` something and a node has left
  // it unanswered, it may have taken effect, whatever became of the retry.
  template <class T, class Request>
  absl::StatusOr<T> AwaitAdmin(void (Session::*call)(const Request&,
                                                     Session::Done<T>),
                               const Request& request, bool changes,
                               absl::Duration extra_time = {}) {
    const auto unanswered = std::make_shared<int>(0);
    const auto ask = [call, request, unanswered](Session& session,
                                                 const Session::Done<T>& then) {
      ++*unanswered;
      (session.*call)(request, [unanswered, then](absl::StatusOr<T> answer) {
        --*unanswered;
        then(std::move(answer));
      });
    };
    auto answer = Await<T>(ask, /*ends_with_node=*/false, extra_time);
    if (answer.ok() || !changes || *unanswered == 0) return answer;
    return net::MarkMaybe(
        {answer.status().code(),
         absl::StrCat(answer.status().message(),
                      "; an unanswered attempt may have taken effect")});
  }

  absl::StatusOr<net::Hello> Hello() {
    return Await<net::Hello>(
        [this](Session& session,
               std::function<void(absl::StatusOr<net::Hello>)> then) {
          session.Hello(options_.name, who_.session_secret, std::move(then));
        });
  }

  absl::StatusOr<NodeStatus> Status() {
    return Await<NodeStatus>(
        [](Session& session,
           std::function<void(absl::StatusOr<NodeStatus>)> then) {
          session.Status(std::move(then));
        });
  }

  absl::Duration Deadline(absl::Duration timeout) const override {
    return SteadyNow() +
           (timeout > absl::ZeroDuration() ? timeout : options_.timeout);
  }

  std::string node() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return node_;
  }

 private:
  void Run(std::promise<absl::Status> first);
  // On the client's thread: takes over what was submitted.
  void Drain(Router& router);
  // Reserves room for `weight`, or says why there is none.
  absl::Status Reserve(const internal::Weight& weight);
  absl::AnyInvocable<void(Result)> Releasing(
      const internal::Weight& weight, absl::AnyInvocable<void(Result)> done);

  const std::vector<net::Endpoint> nodes_;
  const ClientOptions options_;  // with an identity, or an empty one
  internal::Introduction who_;   // of its thread, once that runs
  net::IdentityName identity_;   // empty: none
  std::thread thread_;
  net::EventLoop* thread_loop_ = nullptr;  // for the client's thread
  std::atomic<size_t> operations_in_flight_{0};
  std::atomic<size_t> bytes_in_flight_{0};

  mutable std::mutex mutex_;
  net::EventLoop* loop_ = nullptr;  // while the thread takes submissions
  Router* router_ = nullptr;        // for the client's thread
  std::vector<Pending> submitted_;
  std::vector<Lookup> submitted_lookups_;
  bool drain_posted_ = false;
  std::string node_;
};

void Client::Impl::Run(std::promise<absl::Status> first) {
  net::EventLoop loop;
  thread_loop_ = &loop;
  Router router(
      loop, nodes_, options_,
      [&first](absl::Status status) { first.set_value(std::move(status)); },
      [this](const net::Endpoint& node) {
        std::lock_guard<std::mutex> lock(mutex_);
        node_ = net::ToString(node);
      },
      who_);
  {
    std::lock_guard<std::mutex> lock(mutex_);
    loop_ = &loop;
    router_ = &router;
  }
  loop.Run();
  // Stop() has closed the door: what came in before it still gets an answer.
  Drain(router);
  router.Shutdown();
}

void Client::Impl::Stop() {
  if (!thread_.joinable()) return;
  CheckMayBlock();
  net::EventLoop* loop = nullptr;
  while (loop == nullptr) {  // until the thread has come up
    std::lock_guard<std::mutex> lock(mutex_);
    loop = std::exchange(loop_, nullptr);
  }
  loop->Stop();
  thread_.join();
}

void Client::Impl::Drain(Router& router) {
  std::vector<Pending> submitted;
  std::vector<Lookup> lookups;
  {
    std::lock_guard<std::mutex> lock(mutex_);
    submitted.swap(submitted_);
    lookups.swap(submitted_lookups_);
    drain_posted_ = false;
  }
  for (Pending& pending : submitted) router.Add(std::move(pending));
  for (Lookup& lookup : lookups) router.Add(std::move(lookup));
}

bool Client::Impl::Post(std::function<void()> task) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (loop_ == nullptr) return false;
  loop_->Post(std::move(task));
  return true;
}

absl::Status Client::Impl::Reserve(const internal::Weight& weight) {
  if (weight.bytes + kFrameOverhead > net::kClientFrameBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "operation of ", weight.bytes,
        " bytes exceeds client_frame_bytes_max = ", net::kClientFrameBytesMax,
        "; split it"));
  }
  const size_t operations = operations_in_flight_ += weight.operations;
  const size_t bytes = bytes_in_flight_ += weight.bytes;
  if (operations <= options_.operations_in_flight_max &&
      bytes <= options_.bytes_in_flight_max) {
    return absl::OkStatus();
  }
  operations_in_flight_ -= weight.operations;
  bytes_in_flight_ -= weight.bytes;
  return absl::ResourceExhaustedError(absl::StrCat(
      "client has ", operations - weight.operations, " operations and ",
      bytes - weight.bytes, " bytes in flight; its limits are ",
      options_.operations_in_flight_max, " and ",
      options_.bytes_in_flight_max));
}

absl::AnyInvocable<void(Result)> Client::Impl::Releasing(
    const internal::Weight& weight, absl::AnyInvocable<void(Result)> done) {
  return [this, weight, done = std::move(done)](Result result) mutable {
    operations_in_flight_ -= weight.operations;
    bytes_in_flight_ -= weight.bytes;
    if (!result.ok()) result = Unshared(result.status());
    done(std::move(result));
  };
}

void Client::Impl::Submit(Operation operation, const CallOptions& options,
                          absl::AnyInvocable<void(Result)> done) {
  const internal::Weight weight = internal::Weigh(operation);
  const absl::Status room = Reserve(weight);
  std::unique_lock<std::mutex> lock(mutex_);
  if (loop_ == nullptr) {
    lock.unlock();
    if (room.ok()) {
      operations_in_flight_ -= weight.operations;
      bytes_in_flight_ -= weight.bytes;
    }
    return done(absl::UnavailableError("the client was closed"));
  }
  if (!room.ok()) {
    auto shared =
        std::make_shared<absl::AnyInvocable<void(Result)>>(std::move(done));
    return loop_->Post([shared, room] { (*shared)(Unshared(room)); });
  }
  submitted_.push_back({std::move(operation), options, weight,
                        Deadline(options.timeout),
                        Releasing(weight, std::move(done))});
  if (std::exchange(drain_posted_, true)) return;
  loop_->Post([this] {
    Drain(*router_);
    router_->Pump();
  });
}

void Client::Impl::Submit(Lookup lookup) {
  std::unique_lock<std::mutex> lock(mutex_);
  if (loop_ == nullptr) {
    lock.unlock();
    return lookup.fail(absl::UnavailableError("the client was closed"));
  }
  submitted_lookups_.push_back(std::move(lookup));
  if (std::exchange(drain_posted_, true)) return;
  loop_->Post([this] {
    Drain(*router_);
    router_->Pump();
  });
}

void Client::Impl::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Listing>)> done) {
  size_t bytes = 0;
  for (const replica::SessionToken& token : request.session) {
    bytes += token.Encode().size();
  }
  if (absl::Status fits = net::CheckListSession(bytes); !fits.ok()) {
    auto shared = std::make_shared<decltype(done)>(std::move(done));
    auto refuse = [shared, fits] { (*shared)(Unshared(fits)); };
    if (!Post(refuse)) refuse();
    return;
  }
  auto lookup = MakeLookup<replica::ListReply>(
      [request = std::move(request), options](
          Session& session,
          std::function<void(absl::StatusOr<replica::ListReply>)> then) {
        session.List(request, options, std::move(then));
      },
      [done =
           std::move(done)](absl::StatusOr<replica::ListReply> reply) mutable {
        if (!reply.ok()) return done(reply.status());
        done(Listing{std::move(reply->objects), reply->more});
      },
      Deadline(options.timeout));
  lookup.listing = options;
  Submit(std::move(lookup));
}

// --- Client ----------------------------------------------------------------

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(
    const std::vector<std::string>& nodes, const ClientOptions& options) {
  if (nodes.empty()) {
    return absl::InvalidArgumentError("no node to connect to");
  }
  std::vector<net::Endpoint> endpoints;
  for (const std::string& node : nodes) {
    DOVETAIL_ASSIGN_OR_RETURN(net::Endpoint endpoint, net::ParseEndpoint(node));
    endpoints.push_back(std::move(endpoint));
  }
  ClientOptions with_identity = options;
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

CausalSession Client::NewSession() { return CausalSession(*impl_, *impl_); }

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
  impl_->CheckMayBlock();
  const replica::Subscription keys{std::string(bucket), std::string(prefix)};
  DOVETAIL_RETURN_IF_ERROR(replica::Validate(keys));
  if (!changed) return absl::InvalidArgumentError("the watch has no callback");
  std::unique_ptr<Impl> caller = impl_->ForSession();
  DOVETAIL_RETURN_IF_ERROR(caller->Start());
  DOVETAIL_ASSIGN_OR_RETURN(const net::Hello hello, caller->Hello());
  const auto ask = [own = caller.get()](std::string bytes,
                                        absl::Duration timeout, auto done) {
    own->Submit(MakeLookup<std::string>(
        [bytes = std::move(bytes)](Session& session, auto then) {
          session.Follow(bytes, std::move(then));
        },
        std::move(done), own->Deadline(timeout)));
  };
  auto runner = std::make_unique<internal::WatchRunner>(
      std::move(caller), ask, keys, hello.partitions, std::move(changed));
  DOVETAIL_RETURN_IF_ERROR(runner->Start(cursor));
  return std::make_unique<Watcher>(std::move(runner));
}

void Client::SubmitList(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Listing>)> done) {
  impl_->SubmitList(std::move(request), options, std::move(done));
}

absl::StatusOr<Listing> Client::List(absl::string_view bucket,
                                     absl::string_view prefix,
                                     const std::optional<ObjectId>& after,
                                     uint32_t limit,
                                     const CallOptions& options) {
  impl_->CheckMayBlock();
  return impl_->ListNow(bucket, prefix, after, limit, options);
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
  const bool may_vote = std::holds_alternative<net::CommitPlan>(admin) ||
                        std::holds_alternative<net::EnableVotes>(admin) ||
                        std::holds_alternative<replica::SetAutopilot>(admin);
  return impl_->AwaitAdmin(
      &Session::Admin, admin, !std::holds_alternative<net::ShowPlan>(admin),
      may_vote ? replica::kVoteTimeout : absl::ZeroDuration());
}

absl::StatusOr<BucketPage> Client::Buckets(const BucketRequest& request) {
  return impl_->AwaitAdmin(
      &Session::Buckets, request,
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
