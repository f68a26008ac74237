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
#include "src/client/changes/change_reader.h"
#include "src/client/changes/watch_runner.h"
#include "src/client/dispatch/make_lookup.h"
#include "src/client/dispatch/turn_caller.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/queries.h"

namespace dovetail::js {
namespace {

using internal::ChangeReader;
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
  // One of the two.
  std::optional<internal::WatchRunner> runner;
  std::optional<ChangeReader> reader;
};

// For src/js/src/watch.ts.
c_interface::Outcome OutcomeOfPage(ChangeReader::Page page, uint64_t number) {
  Listing listing;
  for (size_t i = 0; i < page.values.size(); ++i) {
    ObjectId& object = page.changes.objects[i];
    auto value = internal::ToView(std::move(page.values[i]));
    if (value.ok()) {
      listing.objects.push_back(std::move(object));
      listing.values.push_back(*std::move(value));
    } else {
      listing.unreadable.push_back(
          {std::move(object), std::string(value.status().message())});
    }
  }
  listing.more = !page.changes.caught_up;
  c_interface::Outcome outcome = c_interface::OutcomeOf(std::move(listing));
  outcome.changed = page.changes.missed;
  outcome.draft = std::move(page.changes.cursor);
  outcome.candidates = number;
  return outcome;
}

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

  absl::StatusOr<std::unique_ptr<ChangeFeed>> Follow(
      const replica::Subscription& keys, Tell tell) override {
    DOVETAIL_ASSIGN_OR_RETURN(NewFeed it, MakeFeed());
    it.feed->runner.emplace(std::move(it.caller), it.ask, keys,
                            caller_.partitions(),
                            internal::FeedFromWatch(std::move(tell)),
                            replica::NameWatch::Existing::kSkipped);
    DOVETAIL_RETURN_IF_ERROR(it.feed->runner->Begin());
    return std::move(it.feed);
  }

  absl::Status Start(uint64_t id, absl::string_view method,
                     Arguments& in) override {
    if (method == "watch") return StartWatch(id, in);
    if (method == "watchNext") {
      const uint64_t number = in.Number();
      for (const auto& [request, watch] : watches_) {
        if (watch.number == number) watch.feed->reader->Next();
      }
    } else if (method == "checkLive") {
      for (const auto& [number, feed] : feeds_) {
        DOVETAIL_RETURN_IF_ERROR(feed->runner ? feed->runner->trouble()
                                              : feed->reader->trouble());
      }
    } else {
      return absl::InvalidArgumentError(absl::StrCat(method, " needs an edge"));
    }
    output_.Reply(id, Encode({}));
    return absl::OkStatus();
  }
  void Cancel(uint64_t id) override { watches_.erase(id); }
  void Close() override {
    watches_.clear();
    caller_.Stop();
  }

 private:
  struct NewFeed {
    std::unique_ptr<WatchFeed> feed;
    std::unique_ptr<WatchCaller> caller;
    internal::WatchRunner::Ask ask;
  };
  struct Watch {
    uint64_t number = 0;  // JavaScript's
    std::unique_ptr<WatchFeed> feed;
  };

  // Watches share a connection to a web port, of which a user has few. Other
  // ports may be those of a release that holds one call for each connection.
  absl::StatusOr<NewFeed> MakeFeed() {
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
    return NewFeed{std::move(feed), std::move(caller), ask};
  }

  absl::Status StartWatch(uint64_t id, Arguments& in) {
    const uint64_t number = in.Number();
    const replica::Subscription keys{in.Text(), in.Text()};
    DOVETAIL_RETURN_IF_ERROR(replica::Validate(keys));
    DOVETAIL_ASSIGN_OR_RETURN(NewFeed it, MakeFeed());
    const auto reply = [this, id, pages = uint64_t{0}](
                           absl::StatusOr<ChangeReader::Page> page) mutable {
      if (page.ok())
        return output_.Reply(id,
                             Encode(OutcomeOfPage(*std::move(page), pages++)));
      output_.Reply(id, Encode(c_interface::Outcome{page.status()}));
      // JavaScript does not cancel what has failed.
      caller_.Post([this, id] { Cancel(id); });
    };
    it.feed->reader.emplace(std::move(it.caller), it.ask, keys,
                            caller_.partitions(), ChangeReader::Values::kWhole,
                            reply);
    DOVETAIL_RETURN_IF_ERROR(it.feed->reader->Begin(in.View()));
    watches_[id] = {number, std::move(it.feed)};
    return absl::OkStatus();
  }

  internal::Platform& platform_;
  Output& output_;
  const std::vector<net::Endpoint> nodes_;
  const ClientOptions options_;
  TurnCaller caller_;
  std::weak_ptr<TurnCaller> for_watches_;
  WatchFeed::ByNumber feeds_;
  std::map<uint64_t, Watch> watches_;  // by request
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
