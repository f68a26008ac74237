#include "net/io/http_server.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "net/io/entrance.h"
#include "net/io/http_session.h"
#include "net/io/socket.h"
#include "net/io/steady_now.h"

namespace dovetail::net {

class HttpServer::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(EventLoop& loop, const HttpServerOptions& options, Handler handler)
      : all_(new HttpSessions{loop, options, std::move(handler)}) {}

  absl::Status Listen(const Endpoint& endpoint, std::shared_ptr<Trust> trust);
  void Drain(absl::Duration deadline, const std::function<void()>& done);
  void Close();
  const Endpoint& endpoint() const { return endpoint_; }

 private:
  void OnChannel(Channel channel);
  void CheckDeadlines();
  // A copy, because sessions move between the lists.
  std::vector<std::shared_ptr<HttpSession>> OpenSessions() const;

  const std::shared_ptr<HttpSessions> all_;
  Endpoint endpoint_;
  std::unique_ptr<Entrance> entrance_;
  std::unique_ptr<Listener> listener_;
  bool will_check_ = false;
};

absl::Status HttpServer::Impl::Listen(const Endpoint& endpoint,
                                      std::shared_ptr<Trust> trust) {
  // What scrapers do wrong they are told, and nobody else needs to know.
  entrance_ = std::make_unique<Entrance>(
      all_->loop, trust, std::vector<Role>(),
      [this](Channel channel) { OnChannel(std::move(channel)); }, nullptr,
      EntranceOptions{.or_nobody = true,
                      .or_plaintext = true,
                      .local_group = all_->options.local_group});
  all_->trust = std::move(trust);
  auto listener = Listener::Open(all_->loop, endpoint, [this](Socket socket) {
    entrance_->Admit(std::move(socket));
  });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  endpoint_ = listener_->endpoint();
  return absl::OkStatus();
}

void HttpServer::Impl::OnChannel(Channel channel) {
  const HttpServerOptions& options = all_->options;
  HttpSessions::List& idle = all_->idle;
  while (idle.size() + all_->busy.size() >= options.connections_max ||
         idle.size() >= options.idle_max) {
    if (idle.empty()) return;
    idle.front()->Close();
  }
  HttpSession::Start(all_, std::move(channel));
  if (!will_check_) CheckDeadlines();
}

std::vector<std::shared_ptr<HttpSession>> HttpServer::Impl::OpenSessions()
    const {
  std::vector<std::shared_ptr<HttpSession>> open(all_->idle.begin(),
                                                 all_->idle.end());
  open.insert(open.end(), all_->busy.begin(), all_->busy.end());
  return open;
}

// One timer for all costs less than setting one several times per request.
void HttpServer::Impl::CheckDeadlines() {
  const auto open = OpenSessions();
  const absl::Duration now = SteadyNow();
  for (const auto& session : open) session->CheckDeadline(now);
  will_check_ = !open.empty();
  if (!will_check_) return;
  const HttpServerOptions& options = all_->options;
  all_->loop.After(std::min(options.io_timeout, options.collect_timeout) / 10,
                   [weak = weak_from_this()] {
                     if (const auto self = weak.lock()) self->CheckDeadlines();
                   });
}

void HttpServer::Impl::Drain(absl::Duration deadline,
                             const std::function<void()>& done) {
  listener_.reset();
  entrance_.reset();
  all_->drains = true;
  for (const auto& session : OpenSessions()) session->Drain();
  if (all_->busy.empty() || SteadyNow() >= deadline) return done();
  all_->loop.After(absl::Milliseconds(5),
                   [weak = weak_from_this(), deadline, done] {
                     if (const auto self = weak.lock())
                       self->Drain(deadline, done);
                   });
}

void HttpServer::Impl::Close() {
  listener_.reset();
  entrance_.reset();
  all_->handler = nullptr;
  for (const auto& session : OpenSessions()) session->Close();
  // What the handler keeps must not outlive the handler.
  for (const auto& session : std::exchange(all_->closed, {}))
    session->state.reset();
}

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Open(
    EventLoop& loop, const Endpoint& endpoint, const HttpServerOptions& options,
    Handler handler, std::shared_ptr<Trust> trust) {
  auto impl = std::make_shared<Impl>(loop, options, std::move(handler));
  const absl::Status listening = impl->Listen(endpoint, std::move(trust));
  if (!listening.ok()) return listening;
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::HttpServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
HttpServer::~HttpServer() { impl_->Close(); }
void HttpServer::Drain(absl::Duration max, std::function<void()> done) {
  impl_->Drain(SteadyNow() + max, done);
}
const Endpoint& HttpServer::endpoint() const { return impl_->endpoint(); }

}  // namespace dovetail::net
