#include "src/client/dispatch/client_impl.h"

#include "net/wire/client_codec.h"
#include "src/client/dispatch/packing.h"

namespace dovetail {
namespace {

using internal::Unshared;

}  // namespace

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

std::vector<net::Endpoint> Client::Impl::KnownNodes() const {
  std::vector<net::Endpoint> known = nodes_;
  const auto current = net::ParseNodeAddress(node());
  if (current.ok() && std::ranges::count(known, *current) == 0)
    known.push_back(*current);
  return known;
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

absl::AnyInvocable<void(Result)> Client::Impl::Releasing(
    const internal::Weight& weight, absl::AnyInvocable<void(Result)> done) {
  return [this, weight, done = std::move(done)](Result result) mutable {
    in_flight_.Release(weight);
    if (!result.ok()) result = Unshared(result.status());
    done(std::move(result));
  };
}

void Client::Impl::Submit(Operation operation, const CallOptions& options,
                          absl::AnyInvocable<void(Result)> done) {
  const internal::Weight weight = internal::Weigh(operation);
  const absl::Status room = in_flight_.Reserve(weight);
  std::unique_lock<std::mutex> lock(mutex_);
  if (loop_ == nullptr) {
    lock.unlock();
    if (room.ok()) in_flight_.Release(weight);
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

void Client::Impl::SubmitList(replica::ListRequest request,
                              const CallOptions& options,
                              internal::OnAnswer<replica::ListReply> done) {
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
  Submit(internal::ListLookup(std::move(request), options, std::move(done),
                              Deadline(options.timeout)));
}

void Client::Impl::SubmitIndexes(
    replica::IndexRequest request,
    internal::OnAnswer<std::vector<replica::IndexDefinition>> done) {
  Submit(internal::IndexLookup(std::move(request), std::move(done),
                               Deadline(absl::ZeroDuration())));
}

void Client::Impl::AskTime(absl::Duration timeout,
                           internal::OnAnswer<net::Hello> done) {
  Submit(internal::MakeLookup<net::Hello>(
      [this](Session& session, Session::Done<net::Hello> then) {
        session.Hello(options_.name, who_.session_secret, std::move(then));
      },
      std::move(done), Deadline(timeout)));
}

absl::StatusOr<std::unique_ptr<internal::WatchRunner>> Client::Impl::Watch(
    const replica::Subscription& keys, absl::string_view cursor,
    std::function<void(const Changes&)> changed,
    replica::NameWatch::Existing existing) const {
  CheckMayBlock();
  DOVETAIL_RETURN_IF_ERROR(replica::Validate(keys));
  auto caller = std::make_unique<Impl>(KnownNodes(), options_);
  DOVETAIL_RETURN_IF_ERROR(caller->Start());
  DOVETAIL_ASSIGN_OR_RETURN(const net::Hello hello, caller->Hello());
  const auto ask = [own = caller.get()](std::string bytes,
                                        absl::Duration timeout, auto done) {
    own->Submit(internal::FollowLookup(std::move(bytes), std::move(done),
                                       own->Deadline(timeout)));
  };
  auto runner = std::make_unique<internal::WatchRunner>(
      std::move(caller), ask, keys, hello.partitions, std::move(changed),
      existing);
  DOVETAIL_RETURN_IF_ERROR(runner->Start(cursor));
  return runner;
}

}  // namespace dovetail
