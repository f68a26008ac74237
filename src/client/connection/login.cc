#include "src/client/connection/login.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "net/jwt.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::internal {
namespace {

// For getting a token and for the node's reply; a node waits 15 s.
constexpr absl::Duration kLoginTimeout = absl::Seconds(12);

// Applications often return the same token until it is about to expire, so the
// attempts get more frequent then. A long-lived one may have gained claims.
absl::Duration RenewalPause(absl::Duration lifetime) {
  return std::clamp(std::max(lifetime / 2, lifetime - absl::Minutes(1)),
                    absl::Milliseconds(500), absl::Hours(1));
}

}  // namespace

class Login::UserConnection final : public Connection {
 public:
  using Done = std::function<void(absl::Status)>;

  UserConnection(Login& login, std::unique_ptr<Connection> below)
      : login_(login), below_(std::move(below)) {
    below_->Start({[this](absl::Status why) {
                     lost_ = why;
                     events_.lost(std::move(why));
                   },
                   [this] { events_.heartbeat(); }});
  }

  // `done` may never run.
  void LogIn(const Done& done) {
    login_.get_token_([this, done, alive = std::weak_ptr(alive_)](
                          const absl::StatusOr<std::string>& token) {
      if (alive.expired() || !lost_.ok()) return;
      token.ok() ? Send(*token, done) : done(token.status());
    });
  }

  // If the renewals fail, the node closes the connection when the token
  // expires, and the next login reports why.
  void RenewLater() {
    const absl::Duration left = expires_ - login_.platform_.Now().steady;
    login_.platform_.After(RenewalPause(left),
                           [this, alive = std::weak_ptr(alive_)] {
                             if (alive.expired() || !lost_.ok()) return;
                             LogIn([this](const absl::Status& outcome) {
                               if (outcome.ok()) events_.new_login();
                               RenewLater();
                             });
                           });
  }

  const absl::Status& lost() const { return lost_; }

  void Start(Events events) override { events_ = std::move(events); }
  void Call(Method method, size_t bytes, Fill fill, OnReply done) override {
    below_->Call(method, bytes, fill, std::move(done));
  }
  void Defer(std::function<void()> task) override {
    below_->Defer(std::move(task));
  }
  size_t unfinished_bytes() const override {
    return below_->unfinished_bytes();
  }
  void Drop(absl::Status reason) override { below_->Drop(std::move(reason)); }

 private:
  using Calls = net::wire::Dovetail;

  void Send(const std::string& token, const Done& done) {
    // A node would close the connection.
    if (absl::Status fits = net::CheckJwtSize(token); !fits.ok())
      return done(std::move(fits));
    below_->Call(
        Method::kLogin, token.size(),
        [&token](capnp::AnyPointer::Builder out) {
          out.initAs<Calls::LoginParams>().setToken(net::AsText(token));
        },
        [this, done](const absl::StatusOr<capnp::AnyPointer::Reader>& reply) {
          if (!reply.ok())
            return done(absl::UnavailableError(reply.status().message()));
          done(net::Guarded(
              [&] { return TakeReply(reply->getAs<Calls::LoginResults>()); }));
        });
  }

  absl::Status TakeReply(Calls::LoginResults::Reader reply) {
    if (reply.hasError()) return net::DecodeError(reply.getError());
    const net::IdentityName user{"", net::Role::kUser,
                                 net::AsString(reply.getUser())};
    if (login_.user_.name.empty()) login_.user_ = user;
    // Under other rules, an edge would drop its data and have its writes
    // refused.
    if (user != login_.user_) {
      return absl::UnauthenticatedError(
          absl::StrCat("the token is for ", net::ToString(user), ", not for ",
                       net::ToString(login_.user_)));
    }
    expires_ = login_.platform_.Now().steady +
               absl::Milliseconds(reply.getLifetimeMs());
    return absl::OkStatus();
  }

  Login& login_;
  Events events_;
  absl::Status lost_;
  absl::Duration expires_;
  const std::unique_ptr<Connection> below_;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

Platform::OnDialed Login::Before(Platform::OnDialed done) {
  return [this, done = std::move(done)](
             absl::StatusOr<std::unique_ptr<Connection>> dialed) {
    if (!dialed.ok()) return done(dialed.status());
    // The timeout owns the connection until the first outcome takes it.
    const auto waiting = std::make_shared<std::unique_ptr<UserConnection>>(
        std::make_unique<UserConnection>(*this, *std::move(dialed)));
    const auto conclude = [done](std::unique_ptr<UserConnection> connection,
                                 absl::Status outcome) {
      if (connection == nullptr) return;
      outcome.Update(connection->lost());
      if (!outcome.ok()) return done(outcome);
      connection->RenewLater();
      done(std::move(connection));
    };
    platform_.After(kLoginTimeout, [conclude, waiting] {
      conclude(std::move(*waiting),
               absl::UnavailableError("timed out logging in"));
    });
    // A connection must not be destroyed inside its callbacks.
    const auto report = [this, conclude, weak = std::weak_ptr(waiting)](
                            const absl::Status& outcome) {
      platform_.After(absl::ZeroDuration(), [conclude, weak, outcome] {
        if (const auto its = weak.lock()) conclude(std::move(*its), outcome);
      });
    };
    (*waiting)->Start({report, [] {}});
    (*waiting)->LogIn(report);
  };
}

}  // namespace dovetail::internal
