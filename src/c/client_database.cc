#include "src/c/client_database.h"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "src/c/database.h"
#include "src/c/live_watch.h"
#include "src/client/operations/queries.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {
namespace {

// The watcher's thread waits for the consumer, so changes never pile up here.
class ClientWatch final : public Watch {
 public:
  absl::Status Start(Client& client, const replica::Subscription& keys,
                     const std::string& cursor) {
    DOVETAIL_ASSIGN_OR_RETURN(
        watcher_,
        client.Watch(keys.bucket, keys.prefix, cursor,
                     [this](const Changes& changes) { OnChanges(changes); }));
    return absl::OkStatus();
  }

 private:
  void OnChanges(Changes changes) {
    std::unique_lock lock(mutex_);
    wanted_.wait(lock, [this] { return next_ != nullptr || closed(); });
    Outcome outcome = OutcomeOf(NamesOf(std::exchange(changes.objects, {})));
    outcome.status = ended_ = changes.status;
    outcome.changes = std::move(changes);
    Deliver(std::move(outcome));
  }

  absl::Status Trouble(const CallPtr& call) override {
    const std::lock_guard lock(mutex_);
    if (closed()) return ClosedError();
    call->Complete(TroubleOutcome(ended_.ok() ? watcher_->trouble() : ended_));
    return absl::OkStatus();
  }

  absl::Status OnNext() override {
    wanted_.notify_one();
    return ended_;
  }

  void Shutdown() override {
    wanted_.notify_one();
    watcher_.reset();
    const std::lock_guard lock(mutex_);
    Deliver({ClosedError()});
  }

  std::condition_variable wanted_;
  absl::Status ended_;
  std::unique_ptr<Watcher> watcher_;
};

class ClientDatabase final
    : public Database,
      public std::enable_shared_from_this<ClientDatabase> {
 public:
  explicit ClientDatabase(std::shared_ptr<Client> client)
      : client_(std::move(client)) {}

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    const std::lock_guard lock(mutex_);
    if (closed()) {
      done(ClosedError());
    } else if (causal_) {
      causal_->Submit(std::move(operation), options, std::move(done));
    } else if (once_ != nullptr) {
      once_->Submit(std::move(operation), options, std::move(done));
    } else {
      client_->Submit(std::move(operation), options, std::move(done));
    }
  }

  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  internal::OnAnswer<replica::ListReply> done) override {
    const std::lock_guard lock(mutex_);
    if (closed()) return done(ClosedError());
    Inner().SubmitList(std::move(request), options, std::move(done));
  }

  void SubmitIndexes(
      replica::IndexRequest request,
      internal::OnAnswer<std::vector<replica::IndexDefinition>> done) override {
    const std::lock_guard lock(mutex_);
    if (closed()) return done(ClosedError());
    Inner().SubmitIndexes(std::move(request), std::move(done));
  }

  absl::Status OpenLive(const std::string& bucket, const DocumentQuery& query,
                        const ReadOptions& options,
                        const CallPtr& call) override {
    DOVETAIL_ASSIGN_OR_RETURN(const auto client, ShareClient());
    CompleteOnThread(call, [=, self = shared_from_this()] {
      return LiveWatch::Open(*self, [&](OnLiveResult changed) {
        return client->Live(bucket, query, std::move(changed), options);
      });
    });
    return absl::OkStatus();
  }

  absl::Status OpenWatch(const replica::Subscription& keys,
                         const std::string& cursor,
                         const CallPtr& call) override {
    DOVETAIL_ASSIGN_OR_RETURN(const auto client, ShareClient());
    CompleteOnThread(
        call, [self = shared_from_this(), client, keys, cursor]() -> Outcome {
          const auto watch = std::make_shared<ClientWatch>();
          if (auto started = watch->Start(*client, keys, cursor); !started.ok())
            return {started};
          self->Adopt(watch);
          return OutcomeOf(watch);
        });
    return absl::OkStatus();
  }

  absl::Status OpenSession(const std::string& saved, absl::Duration /*timeout*/,
                           const CallPtr& call) override {
    DOVETAIL_ASSIGN_OR_RETURN(const auto session, NewSession());
    session->causal_ = session->client_->NewSession();
    if (!saved.empty())
      DOVETAIL_RETURN_IF_ERROR(session->causal_->Restore(saved));
    Adopt(session);
    call->Complete(OutcomeOf(session));
    return absl::OkStatus();
  }

  // This also works after Close().
  absl::Status SaveSession(const CallPtr& call) override {
    if (!causal_)
      return absl::InvalidArgumentError("this is not a causal session");
    Outcome outcome;
    outcome.changes.session = causal_->Save();
    call->Complete(std::move(outcome));
    return absl::OkStatus();
  }

  absl::Status OpenExactlyOnce(const CallPtr& call) override {
    DOVETAIL_ASSIGN_OR_RETURN(const auto session, NewSession());
    CompleteOnThread(call, [self = shared_from_this(), session]() -> Outcome {
      auto once = session->client_->ExactlyOnceSession();
      if (!once.ok()) return {once.status()};
      session->once_ = *std::move(once);
      self->Adopt(session);
      return OutcomeOf(session);
    });
    return absl::OkStatus();
  }

  absl::Status Resolve(absl::Duration timeout, const CallPtr& call) override {
    const std::lock_guard lock(mutex_);
    if (closed()) return ClosedError();
    if (once_ == nullptr)
      return absl::InvalidArgumentError("this is not an exactly-once session");
    once_->ResolveAsync(timeout, [call](absl::Status status) {
      call->Complete({.status = std::move(status), .is_write = true});
    });
    return absl::OkStatus();
  }

 private:
  // Requires: `mutex_`.
  Lister& Inner() {
    const Bucket any = causal_ ? causal_->bucket("") : client_->bucket("");
    return any.place().submitter->lister();
  }

  absl::StatusOr<std::shared_ptr<Client>> ShareClient() {
    const std::lock_guard lock(mutex_);
    if (closed()) return ClosedError();
    return client_;
  }

  absl::StatusOr<std::shared_ptr<ClientDatabase>> NewSession() {
    const std::lock_guard lock(mutex_);
    if (closed()) return ClosedError();
    if (causal_ || once_ != nullptr)
      return absl::InvalidArgumentError("sessions cannot be nested");
    return std::make_shared<ClientDatabase>(client_);
  }

  void Shutdown() override {
    once_.reset();
    client_.reset();
  }

  std::shared_ptr<Client> client_;
  // A session has one of these.
  std::optional<CausalSession> causal_;
  std::unique_ptr<OnceSession> once_;
};

}  // namespace

Outcome ConnectClient(const std::vector<std::string>& nodes,
                      const ClientOptions& options) {
  auto client = Client::Connect(nodes, options);
  if (!client.ok()) return {client.status()};
  return OutcomeOf(std::make_shared<ClientDatabase>(*std::move(client)));
}

}  // namespace dovetail::c_interface
