// A client without a thread of its own, on one connection. It sends together
// what one turn of its platform has submitted.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_TURN_CALLER_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_TURN_CALLER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "src/client/dispatch/dispatcher.h"
#include "src/client/dispatch/in_flight.h"
#include "src/client/dispatch/make_lookup.h"
#include "src/client/once_session.h"
#include "src/client/operations/queries.h"

namespace dovetail::internal {

// Not to be destroyed inside one of its callbacks.
class TurnCaller final : public Caller, public Lister {
 public:
  TurnCaller(Platform& platform, std::vector<net::Endpoint> nodes,
             const ClientOptions& options, ConnectionEvents events)
      : platform_(platform),
        timeout_(options.timeout),
        in_flight_(options),
        writes_(platform, options,
                [this](std::vector<Pending> ready) {
                  for (Pending& one : ready) dispatcher_.Add(std::move(one));
                  dispatcher_.Pump();
                }),
        dispatcher_(platform, writes_, std::move(nodes), options,
                    std::move(events)) {}

  ~TurnCaller() override { Stop(); }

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
    const Weight weight = Weigh(operation);
    if (absl::Status room = in_flight_.Reserve(weight); !room.ok())
      return done(std::move(room));
    Pending pending{
        std::move(operation), options, weight, Deadline(options.timeout),
        [this, weight, done = std::move(done)](Result result) mutable {
          in_flight_.Release(weight);
          done(std::move(result));
        }};
    writes_.Add(pending);
    Add(std::move(pending));
  }
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  OnAnswer<replica::ListReply> done) override {
    if (running_ == nullptr) return done(Closed());
    Add(ListLookup(std::move(request), options, std::move(done),
                   Deadline(options.timeout)));
  }
  void SubmitIndexes(
      replica::IndexRequest request,
      OnAnswer<std::vector<replica::IndexDefinition>> done) override {
    if (running_ == nullptr) return done(Closed());
    Add(IndexLookup(std::move(request), std::move(done), Deadline({})));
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
    if (std::exchange(running_, nullptr) == nullptr) return;
    writes_.order.Shutdown();
    dispatcher_.Shutdown();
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

  Platform& platform_;
  const absl::Duration timeout_;
  InFlight in_flight_;
  ClientWrites writes_;
  Dispatcher dispatcher_;
  bool will_pump_ = false;
  std::shared_ptr<char> running_ = std::make_shared<char>();
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_TURN_CALLER_H_
