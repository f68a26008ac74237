#include "src/http/api.h"

#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/rpc/local_client.h"
#include "src/http/call.h"
#include "src/http/change_stream.h"
#include "src/http/node_platform.h"
#include "src/http/problem.h"
#include "src/http/serve.h"

namespace dovetail::http {
namespace {

// One identity's client library. The members depend on those above them.
struct Login {
  Login(net::EventLoop& loop, std::unique_ptr<net::LocalClient> its_client)
      : client(std::move(its_client)), platform(loop, *client) {}

  const std::unique_ptr<net::LocalClient> client;
  NodePlatform platform;
  const std::unique_ptr<internal::TurnCaller> caller = platform.NewCaller();
  std::optional<ChangeStream> stream;
};

absl::string_view BearerTokenIn(absl::string_view authorization) {
  constexpr absl::string_view kScheme = "Bearer ";
  if (!absl::StartsWithIgnoreCase(authorization, kScheme)) return "";
  return absl::StripAsciiWhitespace(authorization.substr(kScheme.size()));
}

}  // namespace

// Takes the requests of one connection from their headers to their response.
class Api::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(const Api& api, net::HttpExchange& exchange)
      : api_(api), exchange_(exchange) {}
  // The calls that are in flight fail now, and must not respond.
  ~Connection() { login_.reset(); }

  void Handle(Request request, std::string headers);

 private:
  void OnVerified(absl::StatusOr<net::User> user);
  void LogIn(std::optional<net::User> user);
  absl::Status CheckChannel() const;
  void Admit();
  absl::Status Run(std::string body);
  void Respond(net::HttpResponse response);

  const Api& api_;
  net::HttpExchange& exchange_;
  Request request_;
  std::string headers_;  // for its response
  std::string token_;    // of `login_`; a proxy sends those of many users
  std::unique_ptr<Login> login_;
};

void Api::Connection::Handle(Request request, std::string headers) {
  request_ = std::move(request);
  headers_ = std::move(headers);
  if (const absl::Status may = CheckChannel(); !may.ok())
    return Respond(Problem(may));
  if (request_.path == "/v1/openapi.json" && request_.method == "GET")
    return Respond(
        {200, std::string(OpenApiDescription()), "application/json"});
  if (api_.access_.verify == nullptr) {
    if (login_ == nullptr) LogIn(std::nullopt);
    return Admit();
  }
  const absl::string_view token =
      BearerTokenIn(request_.Header("authorization"));
  if (login_ != nullptr && token == token_) return Admit();
  login_.reset();
  if (token.empty()) {
    return Respond(Problem(absl::UnauthenticatedError(
        "this port needs the header Authorization: Bearer TOKEN")));
  }
  token_ = std::string(token);
  api_.access_.verify(token_, [weak = weak_from_this()](auto user) {
    if (const auto self = weak.lock()) self->OnVerified(std::move(user));
  });
}

void Api::Connection::OnVerified(absl::StatusOr<net::User> user) {
  if (user.ok()) {
    LogIn(*std::move(user));
    return Admit();
  }
  api_.node_.OnLoginRefused(exchange_.channel(), user.status());
  Respond(Problem(user.status()));
}

void Api::Connection::LogIn(std::optional<net::User> user) {
  login_ = std::make_unique<Login>(
      api_.loop_,
      api_.node_.NewLocalClient(exchange_.channel(), std::move(user)));
}

absl::Status Api::Connection::CheckChannel() const {
  const auto& check = api_.access_.check;
  return check == nullptr ? absl::OkStatus() : check(exchange_.channel());
}

// Before any memory is spent on the body.
void Api::Connection::Admit() {
  if (const absl::Status may = login_->client->BeginRequest(); !may.ok())
    return Respond(Problem(may));
  exchange_.ReadBody(kBodyBytesMax, headers_, [this](std::string body) {
    if (const absl::Status begun = Run(std::move(body)); !begun.ok())
      Respond(Problem(begun));
  });
}

absl::Status Api::Connection::Run(std::string body) {
  net::LocalClient& client = *login_->client;
  client.OnReceived(body.size());
  request_.body = std::move(body);
  DOVETAIL_ASSIGN_OR_RETURN(Call call, ParseCall(std::move(request_)));
  const auto context = std::make_shared<Context>(Context{
      CausalSession(*login_->caller), call.options,
      [this] { return login_ == nullptr || exchange_.has_client_left(); },
      [this](net::HttpResponse response) {
        if (login_ != nullptr) Respond(std::move(response));
      },
      [this](size_t bytes) {
        return login_ == nullptr ? absl::CancelledError("the client has left")
                                 : login_->client->HoldResult(bytes);
      }});
  for (const std::string& saved : call.sessions) {
    if (const absl::Status bad = context->session.Restore(saved); !bad.ok())
      return {bad.code(), absl::StrCat("Dovetail-Session: ", bad.message())};
  }
  const auto check = [this, &client] {
    DOVETAIL_RETURN_IF_ERROR(CheckChannel());
    return client.CheckLogin();
  };
  std::visit(
      [&]<class What>(What& what) {
        if constexpr (std::is_same_v<What, ChangesCall>) {
          login_->stream.emplace(
              std::move(what), ChangeStream::Client{exchange_, headers_, check},
              login_->platform, client.partitions());
        } else {
          Serve(std::move(what), context);
        }
      },
      call.what);
  return absl::OkStatus();
}

void Api::Connection::Respond(net::HttpResponse response) {
  if (login_ != nullptr) login_->client->EndRequest();
  response.headers += headers_;
  if (response.status == 401) response.AddHeader("WWW-Authenticate", "Bearer");
  response.keep_alive = true;
  exchange_.Respond(std::move(response));
}

net::HttpServerOptions ServerOptions() {
  // Every call has a deadline of its own, and says what became of a write.
  return {.request_bytes_max = kHeaderBytesMax,
          .collect_timeout = absl::InfiniteDuration(),
          .refusal = Refusal};
}

void Api::Handle(const net::HttpRequest& request, std::string headers) {
  net::HttpExchange& exchange = *request.exchange;
  if (exchange.state == nullptr)
    exchange.state = std::make_shared<Connection>(*this, exchange);
  static_cast<Connection*>(exchange.state.get())
      ->Handle({request.method, request.path, request.query, request.headers},
               std::move(headers));
}

}  // namespace dovetail::http
