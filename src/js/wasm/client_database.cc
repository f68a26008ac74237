#include "src/js/wasm/client_database.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/c/options.h"
#include "src/client/dispatcher.h"
#include "src/client/in_flight.h"
#include "src/client/make_lookup.h"
#include "src/client/queries.h"
#include "src/client/watch_runner.h"

namespace dovetail::js {
namespace {

// A dispatcher that sends what one turn has submitted together.
class TurnCaller final : public internal::Caller, public internal::Lister {
 public:
  TurnCaller(internal::Platform& platform, std::vector<net::Endpoint> nodes,
             const ClientOptions& options, internal::ConnectionEvents events)
      : platform_(platform),
        timeout_(options.timeout),
        in_flight_(options),
        dispatcher_(platform, std::move(nodes), options, std::move(events)) {}

  uint32_t partitions() const { return dispatcher_.hello().partitions; }

  template <class Request>
  void Add(Request request) {
    dispatcher_.Add(std::move(request));
    if (std::exchange(will_pump_, true)) return;
    Post([this] {
      will_pump_ = false;
      dispatcher_.Pump();
    });
  }

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    if (running_ == nullptr) return done(Closed());
    const internal::Weight weight = internal::Weigh(operation);
    if (absl::Status room = in_flight_.Reserve(weight); !room.ok())
      return done(std::move(room));
    Add(internal::Pending{
        std::move(operation), options, weight, Deadline(options.timeout),
        [this, weight, done = std::move(done)](Result result) mutable {
          in_flight_.Release(weight);
          done(std::move(result));
        }});
  }
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  internal::OnAnswer<replica::ListReply> done) override {
    if (running_ == nullptr) return done(Closed());
    Add(internal::ListLookup(std::move(request), options, std::move(done),
                             Deadline(options.timeout)));
  }
  void SubmitIndexes(
      replica::IndexRequest request,
      internal::OnAnswer<std::vector<replica::IndexDefinition>> done) override {
    if (running_ == nullptr) return done(Closed());
    Add(internal::IndexLookup(std::move(request), std::move(done),
                              Deadline({})));
  }
  void CheckMayBlock() const override {}
  Lister& lister() override { return *this; }

  bool Post(std::function<void()> task) override {
    After(absl::ZeroDuration(), std::move(task));
    return running_ != nullptr;
  }
  void After(absl::Duration pause, std::function<void()> task) override {
    platform_.After(
        pause, [running = std::weak_ptr(running_), task = std::move(task)] {
          if (!running.expired()) task();
        });
  }
  absl::Duration Deadline(absl::Duration timeout) const override {
    return platform_.Now().steady +
           (timeout > absl::ZeroDuration() ? timeout : timeout_);
  }
  void Stop() override {
    if (std::exchange(running_, nullptr) != nullptr) dispatcher_.Shutdown();
  }
  uint64_t connection() const override { return dispatcher_.epoch(); }
  void NextNode() override { dispatcher_.NextNode(); }
  absl::Status CheckReachable() const override {
    return dispatcher_.CheckReachable();
  }

 private:
  static absl::Status Closed() {
    return absl::FailedPreconditionError("the client is closed");
  }

  internal::Platform& platform_;
  const absl::Duration timeout_;
  internal::InFlight in_flight_;
  internal::Dispatcher dispatcher_;
  bool will_pump_ = false;
  std::shared_ptr<char> running_ = std::make_shared<char>();
};

struct WatchFeed final : ChangeFeed {
  std::optional<internal::WatchRunner> runner;
};

class ClientDatabase final : public Database {
 public:
  ClientDatabase(internal::Platform& platform, std::vector<net::Endpoint> nodes,
                 ClientOptions options, internal::ConnectionEvents events)
      : platform_(platform),
        nodes_(std::move(nodes)),
        options_(std::move(options)),
        caller_(platform, nodes_, options_, std::move(events)) {}

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    caller_.Submit(std::move(operation), options, std::move(done));
  }
  internal::Lister& lister() override { return caller_; }

  // A node holds one follow call for each connection.
  absl::StatusOr<std::unique_ptr<ChangeFeed>> Follow(
      const replica::Subscription& keys, Tell tell) override {
    auto caller = std::make_unique<TurnCaller>(platform_, nodes_, options_,
                                               internal::ConnectionEvents());
    const auto ask = [&own = *caller](std::string bytes, absl::Duration timeout,
                                      auto done) {
      own.Add(internal::FollowLookup(std::move(bytes), std::move(done),
                                     own.Deadline(timeout)));
    };
    auto feed = std::make_unique<WatchFeed>();
    feed->runner.emplace(std::move(caller), ask, keys, caller_.partitions(),
                         internal::FeedFromWatch(std::move(tell)),
                         replica::NameWatch::Existing::kSkipped);
    feed->runner->Begin();
    return feed;
  }

  absl::Status Start(uint64_t /*id*/, absl::string_view method,
                     Arguments& /*in*/) override {
    return absl::InvalidArgumentError(absl::StrCat(method, " needs an edge"));
  }
  void Close() override { caller_.Stop(); }

 private:
  internal::Platform& platform_;
  const std::vector<net::Endpoint> nodes_;
  const ClientOptions options_;
  TurnCaller caller_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Database>> ConnectClient(
    internal::Platform& platform, Output& output, uint64_t id, Arguments& in) {
  std::vector<net::Endpoint> nodes;
  for (const std::string& node : in.Texts()) {
    DOVETAIL_ASSIGN_OR_RETURN(nodes.emplace_back(), net::ParseEndpoint(node));
  }
  if (nodes.empty()) return absl::InvalidArgumentError("no node to connect to");
  ClientOptions options;
  options.name = "dovetail-js";
  if (const uint64_t timeout_ms = in.Number(); timeout_ms > 0)
    options.timeout = c_interface::TimeoutOf(timeout_ms);
  internal::ConnectionEvents events;
  events.first = [&output, id](absl::Status status) {
    output.Reply(id, Encode({std::move(status)}));
  };
  return std::make_unique<ClientDatabase>(
      platform, std::move(nodes), std::move(options), std::move(events));
}

}  // namespace dovetail::js
