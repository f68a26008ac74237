// The inside of a Client (client.h): its thread, and the way onto it.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_CLIENT_IMPL_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_CLIENT_IMPL_H_

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/jwt.h"
#include "net/tls/session_owner.h"
#include "net/tls/tls_context.h"
#include "src/client/changes/watch_runner.h"
#include "src/client/client.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/dispatch/dispatcher.h"
#include "src/client/dispatch/in_flight.h"
#include "src/client/dispatch/make_lookup.h"
#include "src/client/operations/queries.h"
#include "src/client/routing/router.h"

namespace dovetail {

// Everything of the client that other threads touch, and its own thread.
class Client::Impl final : public internal::Caller, public internal::Lister {
 public:
  using Lookup = internal::Lookup;
  using Pending = internal::Pending;
  using Router = internal::Router;
  using Session = internal::Session;

  // `session_secret`: of the exactly-once session that it is for.
  Impl(std::vector<net::Endpoint> nodes, const ClientOptions& options,
       std::string session_secret = "")
      : nodes_(std::move(nodes)), options_(options) {
    who_.session_secret = std::move(session_secret);
  }
  ~Impl() override { Stop(); }

  // Starts the thread and waits for the first connection.
  absl::Status Start() {
    const std::string& file = *options_.identity;
    if (nodes_.front().is_url()) {
      DOVETAIL_ASSIGN_OR_RETURN(identity_, net::UserInJwtFile(file));
      who_.token_file = file;
      who_.user = identity_;
    } else if (!file.empty()) {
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
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  internal::OnAnswer<replica::ListReply> done) override;
  void SubmitIndexes(
      replica::IndexRequest request,
      internal::OnAnswer<std::vector<replica::IndexDefinition>> done) override;
  Lister& lister() override { return *this; }
  // On a connection of its own.
  absl::StatusOr<std::unique_ptr<internal::WatchRunner>> Watch(
      const replica::Subscription& keys, absl::string_view cursor,
      std::function<void(const Changes&)> changed,
      replica::NameWatch::Existing existing) const;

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
  void AskTime(absl::Duration timeout,
               internal::OnAnswer<net::Hello> done) override;
  // A client of the same nodes on one connection, which the calls above refer
  // to.
  std::unique_ptr<Impl> ForSession(std::string secret = "") const {
    ClientOptions options = options_;
    options.route = false;
    std::random_device random;
    while (secret.size() < net::kSessionSecretBytes) {
      secret.push_back(static_cast<char>(random()));
    }
    return std::make_unique<Impl>(KnownNodes(), options, std::move(secret));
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
    auto lookup = internal::MakeLookup<T>(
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
    return internal::SteadyNow() +
           (timeout > absl::ZeroDuration() ? timeout : options_.timeout);
  }

  std::string node() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return node_;
  }

 private:
  void Run(std::promise<absl::Status> first);
  // Those that were given, and the one that it has failed over to.
  std::vector<net::Endpoint> KnownNodes() const;
  // On the client's thread: takes over what was submitted.
  void Drain(Router& router);
  absl::AnyInvocable<void(Result)> Releasing(
      const internal::Weight& weight, absl::AnyInvocable<void(Result)> done);

  const std::vector<net::Endpoint> nodes_;
  const ClientOptions options_;  // with an identity, or an empty one
  internal::Introduction who_;   // of its thread, once that runs
  net::IdentityName identity_;   // empty: none
  std::thread thread_;
  net::EventLoop* thread_loop_ = nullptr;  // for the client's thread
  internal::InFlight in_flight_{options_};

  mutable std::mutex mutex_;
  net::EventLoop* loop_ = nullptr;  // while the thread takes submissions
  Router* router_ = nullptr;        // for the client's thread
  std::vector<Pending> submitted_;
  std::vector<Lookup> submitted_lookups_;
  bool drain_posted_ = false;
  std::string node_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_CLIENT_IMPL_H_
