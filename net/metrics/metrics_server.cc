#include "net/metrics/metrics_server.h"

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <list>
#include <sstream>
#include <utility>

#include "net/io/channel.h"
#include "net/io/entrance.h"
#include "net/io/socket.h"

namespace dovetail::net {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

// Text format 0.0.4, which prometheus-cpp writes.
constexpr char kMetricsType[] = "text/plain; version=0.0.4; charset=utf-8";
constexpr char kPlainType[] = "text/plain; charset=utf-8";

}  // namespace

class MetricsServer::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(EventLoop& loop, const MetricsServerOptions& options, Collect collect)
      : loop_(loop), options_(options), collect_(std::move(collect)) {}

  absl::Status Listen(const Endpoint& endpoint, std::shared_ptr<Trust> trust);
  void Close();
  const Endpoint& endpoint() const { return listener_->endpoint(); }

 private:
  // One connection, which is one request.
  class Session;
  void OnChannel(Channel channel);
  // Closes the oldest connection that has asked for nothing yet, if any.
  bool MakeRoom();

  EventLoop& loop_;
  const MetricsServerOptions options_;
  Collect collect_;  // empty: closed
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<Listener> listener_;
  std::list<Session*> open_;  // the oldest first
};

class MetricsServer::Impl::Session
    : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<Impl> server, EventLoop& loop, Channel channel)
      : server_(std::move(server)),
        channel_(std::move(channel)),
        io_timer_(loop.context()),
        collect_timer_(loop.context()) {
    server_->open_.push_back(this);
  }
  ~Session() { Leave(); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  void Start() {
    parser_.header_limit(
        static_cast<uint32_t>(server_->options_.request_bytes_max));
    SetIoDeadline();
    Read();
  }

  bool has_asked() const { return has_asked_; }

  // Its place is free from now on.
  void Leave() { server_->open_.remove(this); }

  void Close() {
    io_timer_.cancel();
    collect_timer_.cancel();
    channel_.Close();
  }

 private:
  void SetIoDeadline() {
    io_timer_.expires_after(
        absl::ToChronoNanoseconds(server_->options_.io_timeout));
    io_timer_.async_wait([weak = weak_from_this()](const error_code& error) {
      const auto self = weak.lock();
      if (!error && self != nullptr) self->Close();
    });
  }

  void Read() {
    channel_.ReadSome(
        asio::buffer(chunk_),
        [self = shared_from_this()](const error_code& error, size_t bytes) {
          if (!error) self->OnRead(bytes);
        });
  }

  // What is no HTTP, too long or too late gets no answer.
  void OnRead(size_t bytes) {
    request_.append(chunk_.data(), bytes);
    error_code error;
    request_.erase(0, parser_.put(asio::buffer(request_), error));
    if (parser_.is_header_done()) return OnRequest();
    if (error && error != http::error::need_more) return;
    if (request_.size() <= server_->options_.request_bytes_max) Read();
  }

  void OnRequest() {
    has_asked_ = true;
    if (!server_->collect_) return;
    const auto& request = parser_.get();
    const auto target = request.target();
    if (target.substr(0, target.find('?')) != "/metrics") {
      return Answer(http::status::not_found, kPlainType,
                    "this port serves only /metrics\n");
    }
    if (request.method() != http::verb::get) {
      response_.set(http::field::allow, "GET");
      return Answer(http::status::method_not_allowed, kPlainType,
                    "/metrics accepts only GET\n");
    }
    collect_timer_.expires_after(
        absl::ToChronoNanoseconds(server_->options_.collect_timeout));
    collect_timer_.async_wait(
        [self = shared_from_this()](const error_code& error) {
          if (error) return;
          self->Answer(http::status::service_unavailable, kPlainType,
                       "the shards are too busy to report their metrics\n");
        });
    // Who collects must not keep the connection.
    server_->collect_([weak = weak_from_this()](std::string text) {
      if (const auto self = weak.lock()) {
        self->Answer(http::status::ok, kMetricsType, std::move(text));
      }
    });
  }

  // The first answer counts.
  void Answer(http::status status, const char* type, std::string body) {
    if (!answer_.empty()) return;
    collect_timer_.cancel();
    response_.result(status);
    response_.version(11);
    response_.set(http::field::content_type, type);
    response_.keep_alive(false);
    response_.body() = std::move(body);
    response_.prepare_payload();
    std::ostringstream text;
    text << response_;
    answer_ = std::move(text).str();
    SetIoDeadline();
    channel_.Write(asio::buffer(answer_),
                   [self = shared_from_this()](const error_code&, size_t) {
                     self->io_timer_.cancel();
                     self->channel_.EndWriting();
                   });
  }

  const std::shared_ptr<Impl> server_;
  Channel channel_;
  asio::steady_timer io_timer_;
  asio::steady_timer collect_timer_;
  std::array<char, 4096> chunk_;
  std::string request_;  // what the parser has not taken yet
  http::request_parser<http::empty_body> parser_;
  http::response<http::string_body> response_;
  std::string answer_;
  bool has_asked_ = false;
};

absl::Status MetricsServer::Impl::Listen(const Endpoint& endpoint,
                                         std::shared_ptr<Trust> trust) {
  // What scrapers do wrong they are told, and nobody else needs to know.
  entrance_ = std::make_unique<Entrance>(
      loop_, std::move(trust), std::vector<Role>(),
      [this](Channel channel) { OnChannel(std::move(channel)); }, nullptr);
  auto listener = Listener::Open(loop_, endpoint, [this](Socket socket) {
    entrance_->Admit(std::move(socket));
  });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  return absl::OkStatus();
}

void MetricsServer::Impl::OnChannel(Channel channel) {
  if (open_.size() >= options_.connections_max && !MakeRoom()) return;
  std::make_shared<Session>(shared_from_this(), loop_, std::move(channel))
      ->Start();
}

bool MetricsServer::Impl::MakeRoom() {
  for (Session* session : open_) {
    if (session->has_asked()) continue;
    session->Leave();
    session->Close();
    return true;
  }
  return false;
}

void MetricsServer::Impl::Close() {
  listener_.reset();
  entrance_.reset();
  collect_ = nullptr;
  for (Session* session : open_) session->Close();
}

absl::StatusOr<std::unique_ptr<MetricsServer>> MetricsServer::Open(
    EventLoop& loop, const Endpoint& endpoint,
    const MetricsServerOptions& options, Collect collect,
    std::shared_ptr<Trust> trust) {
  auto impl = std::make_shared<Impl>(loop, options, std::move(collect));
  const absl::Status listening = impl->Listen(endpoint, std::move(trust));
  if (!listening.ok()) return listening;
  return std::unique_ptr<MetricsServer>(new MetricsServer(std::move(impl)));
}

MetricsServer::MetricsServer(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}
MetricsServer::~MetricsServer() { impl_->Close(); }
const Endpoint& MetricsServer::endpoint() const { return impl_->endpoint(); }

}  // namespace dovetail::net
