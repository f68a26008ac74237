#include "src/js/wasm/client_database.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/c/options.h"
#include "src/client/make_lookup.h"
#include "src/client/queries.h"
#include "src/client/turn_caller.h"
#include "src/client/watch_runner.h"

namespace dovetail::js {
namespace {

using internal::TurnCaller;

// The part of one watch in a connection, which other watches may share.
class WatchCaller final : public internal::Caller {
 public:
  explicit WatchCaller(std::shared_ptr<TurnCaller> shared)
      : shared_(std::move(shared)) {}

  void Follow(std::string ask, absl::Duration timeout, uint8_t watch,
              internal::OnAnswer<std::string> done) {
    shared_->Add(internal::FollowLookup(std::move(ask),
                                        UntilStopped(std::move(done)),
                                        Deadline(timeout), watch));
  }
  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    shared_->Submit(std::move(operation), options,
                    UntilStopped(std::move(done)));
  }
  void CheckMayBlock() const override {}
  internal::Lister& lister() override { return *shared_; }
  bool Post(std::function<void()> task) override {
    return shared_->Post(UntilStopped(std::move(task)));
  }
  void After(absl::Duration pause, std::function<void()> task) override {
    shared_->After(pause, UntilStopped(std::move(task)));
  }
  absl::Duration Deadline(absl::Duration timeout) const override {
    return shared_->Deadline(timeout);
  }
  void Stop() override { running_.reset(); }
  uint64_t connection() const override { return shared_->connection(); }
  void NextNode() override { shared_->NextNode(); }
  absl::Status CheckReachable() const override {
    return shared_->CheckReachable();
  }

 private:
  template <class Callback>
  Callback UntilStopped(Callback callback) {
    return [running = std::weak_ptr(running_),
            callback = std::move(callback)](auto... results) mutable {
      if (!running.expired()) callback(std::move(results)...);
    };
  }

  const std::shared_ptr<TurnCaller> shared_;
  std::shared_ptr<char> running_ = std::make_shared<char>();
};

// Half of what kUserFollowBytesMax allows a user on all devices.
constexpr size_t kUserWatchesMax = 64;

struct WatchFeed final : ChangeFeed {
  using ByNumber = std::map<size_t, const WatchFeed*>;

  explicit WatchFeed(ByNumber& its_all) : all(its_all) {
    while (all.contains(number)) ++number;
    all[number] = this;
  }
  ~WatchFeed() override { all.erase(number); }

  ByNumber& all;
  size_t number = 0;
  std::optional<internal::WatchRunner> runner;
};

class ClientDatabase final : public Database {
 public:
  ClientDatabase(internal::Platform& platform, Output& output,
                 std::vector<net::Endpoint> nodes, ClientOptions options,
                 internal::ConnectionEvents events)
      : platform_(platform),
        output_(output),
        nodes_(std::move(nodes)),
        options_(std::move(options)),
        caller_(platform, nodes_, options_, std::move(events)) {}

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    caller_.Submit(std::move(operation), options, std::move(done));
  }
  internal::Lister& lister() override { return caller_; }

  // Watches share a connection to a web port, of which a user has few. Other
  // ports may be those of a release that holds one call for each connection.
  absl::StatusOr<std::unique_ptr<ChangeFeed>> Follow(
      const replica::Subscription& keys, Tell tell) override {
    const bool is_web = nodes_.front().is_url();
    if (is_web && feeds_.size() >= kUserWatchesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "an end user's client can have ", kUserWatchesMax,
          " live values and queries; an edge can have any number"));
    }
    std::shared_ptr<TurnCaller> shared = is_web ? for_watches_.lock() : nullptr;
    if (shared == nullptr) {
      for_watches_ = shared = std::make_shared<TurnCaller>(
          platform_, nodes_, options_, internal::ConnectionEvents());
    }
    auto feed = std::make_unique<WatchFeed>(feeds_);
    auto caller = std::make_unique<WatchCaller>(std::move(shared));
    const auto ask = [&own = *caller,
                      watch = static_cast<uint8_t>(is_web ? feed->number : 0)](
                         std::string bytes, absl::Duration timeout, auto done) {
      own.Follow(std::move(bytes), timeout, watch, std::move(done));
    };
    feed->runner.emplace(std::move(caller), ask, keys, caller_.partitions(),
                         internal::FeedFromWatch(std::move(tell)),
                         replica::NameWatch::Existing::kSkipped);
    feed->runner->Begin();
    return feed;
  }

  absl::Status Start(uint64_t id, absl::string_view method,
                     Arguments& /*in*/) override {
    if (method != "checkLive")
      return absl::InvalidArgumentError(absl::StrCat(method, " needs an edge"));
    for (const auto& [number, feed] : feeds_)
      DOVETAIL_RETURN_IF_ERROR(feed->runner->trouble());
    output_.Reply(id, Encode({}));
    return absl::OkStatus();
  }
  void Close() override { caller_.Stop(); }

 private:
  internal::Platform& platform_;
  Output& output_;
  const std::vector<net::Endpoint> nodes_;
  const ClientOptions options_;
  TurnCaller caller_;
  std::weak_ptr<TurnCaller> for_watches_;
  WatchFeed::ByNumber feeds_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Database>> ConnectClient(
    internal::Platform& platform, Output& output, uint64_t id, Arguments& in) {
  DOVETAIL_ASSIGN_OR_RETURN(auto nodes, net::ParseNodeAddresses(in.Texts()));
  if (nodes.empty()) return absl::InvalidArgumentError("no node to connect to");
  ClientOptions options;
  options.name = "dovetail-js";
  if (const uint64_t timeout_ms = in.Number(); timeout_ms > 0)
    options.timeout = c_interface::TimeoutOf(timeout_ms);
  internal::ConnectionEvents events;
  events.first = [&output, id](absl::Status status) {
    output.Reply(id, Encode({std::move(status)}));
  };
  return std::make_unique<ClientDatabase>(platform, output, std::move(nodes),
                                          std::move(options),
                                          std::move(events));
}

}  // namespace dovetail::js
