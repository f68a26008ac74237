#include "net/rpc/web_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/io/promised.h"
#include "net/io/steady_now.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

// Ordinals of dovetail.capnp.
enum WebMethod : uint16_t {
  kHelloMethod = 0,
  kExecuteMethod = 1,
  kListMethod = 2,
  kBucketsMethod = 7,  // lists indexes; the gate lets no user change a bucket
  kFarewellMethod = 9,
  kFollowMethod = 11,
  kLoginMethod = 15,
};
// Verifying a signature costs about as much as so many operations.
constexpr int64_t kOperationsPerLogin = 10;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"

class WebService final : public wire::Dovetail::Server {
 public:
  WebService(Serving& serving, std::shared_ptr<Owed> owed, VerifyToken verify,
             AdmitUser admit)
      : serving_(serving),
        owed_(std::move(owed)),
        verify_(std::move(verify)),
        admit_(std::move(admit)) {}

  DispatchCallResult dispatchCall(
      uint64_t interface, uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context)
      override {
    if (method == kLoginMethod)
      return wire::Dovetail::Server::dispatchCall(interface, method, context);
    if (service_.get() == nullptr) return Refuse("log in first");
    switch (method) {
      case kExecuteMethod:  // these are charged by what they cost
      case kListMethod:
      case kFollowMethod:
      case kFarewellMethod:
        break;
      case kHelloMethod:
      case kBucketsMethod:
        if (const absl::Status within = Charge(1); !within.ok())
          return Refuse(within.message(), kj::Exception::Type::OVERLOADED);
        break;
      default:
        return Refuse("the web port serves only data requests");
    }
    return service_->dispatchCall(interface, method, context);
  }

 private:
  kj::Promise<void> login(LoginContext context) override {
    const absl::Status may_try = BeginLogin();
    if (!may_try.ok()) {
      RefuseLogin(may_try, context);
      return kj::READY_NOW;
    }
    return Promised<absl::StatusOr<User>>([&](auto done) {
             verify_(AsString(context.getParams().getToken()), std::move(done));
           })
        .then([this, context](absl::StatusOr<User>&& user) mutable {
          is_verifying_ = false;
          const absl::Status accepted =
              user.ok() ? Accept(*user) : user.status();
          if (!accepted.ok()) return RefuseLogin(accepted, context);
          context.getResults().setUser(AsText(user->name.name));
          context.getResults().setLifetimeMs(
              static_cast<uint64_t>(std::max<int64_t>(
                  0, absl::ToInt64Milliseconds(user->expires - absl::Now()))));
        });
  }

  static DispatchCallResult Refuse(
      absl::string_view why,
      kj::Exception::Type type = kj::Exception::Type::UNIMPLEMENTED) {
    kj::Exception error(type, "", 0, kj::heapString(why.data(), why.size()));
    return {kj::mv(error), /*isStreaming=*/false};
  }

  absl::Status Charge(int64_t operations) {
    ClientRates& rates = serving_.user_rates;
    if (!rates.Limits(*access_.share)) return absl::OkStatus();
    DOVETAIL_RETURN_IF_ERROR(rates.Admit(access_.share->who(), SteadyNow()));
    rates.Charge(access_.share->who(), {.operations = operations}, SteadyNow());
    return absl::OkStatus();
  }

  absl::Status BeginLogin() {
    if (serving_.drains) return Stopping();
    if (is_verifying_ || (has_tried_ && service_.get() == nullptr))
      return absl::UnauthenticatedError(
          "one login at a time, and after a failed one, reconnect");
    if (service_.get() != nullptr)
      DOVETAIL_RETURN_IF_ERROR(Charge(kOperationsPerLogin));
    has_tried_ = is_verifying_ = true;
    return absl::OkStatus();
  }

  absl::Status Accept(User user) {
    if (owed_->closed)
      return absl::UnavailableError("the connection is closed");
    if (service_.get() != nullptr)
      return access_.gate->RenewLogin(std::move(user));
    DOVETAIL_ASSIGN_OR_RETURN(access_, admit_(std::move(user)));
    service_ = MakeService(serving_, owed_, access_.share, access_.gate);
    return absl::OkStatus();
  }

  void RefuseLogin(const absl::Status& why, LoginContext context) {
    serving_.OnLoginRefused(owed_->address, why);
    EncodeError(why, context.getResults().initError());
  }

  Serving& serving_;
  const std::shared_ptr<Owed> owed_;
  const VerifyToken verify_;
  const AdmitUser admit_;
  bool has_tried_ = false;
  bool is_verifying_ = false;
  UserAccess access_;
  kj::Own<wire::Dovetail::Server> service_;  // null until the login
};

#pragma GCC diagnostic pop

}  // namespace

void Serving::OnLoginRefused(const std::string& address,
                             const absl::Status& why) {
  ++users.logins_refused;
  log.Say("login",
          absl::StrCat("refused a login from ", address, ": ", why.message()));
}

kj::Own<wire::Dovetail::Server> MakeWebService(Serving& serving,
                                               std::shared_ptr<Owed> owed,
                                               VerifyToken verify,
                                               AdmitUser admit) {
  return kj::heap<WebService>(serving, std::move(owed), std::move(verify),
                              std::move(admit));
}

}  // namespace dovetail::net
