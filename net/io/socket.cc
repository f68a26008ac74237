#include "net/io/socket.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/detail/socket_option.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/steady_timer.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "net/io/name_lookup.h"

namespace dovetail::net {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

template <int kName>
using TcpOption = asio::detail::socket_option::integer<IPPROTO_TCP, kName>;

#ifdef TCP_KEEPIDLE
constexpr int kKeepIdle = TCP_KEEPIDLE;
#else
constexpr int kKeepIdle = TCP_KEEPALIVE;  // its name on macOS
#endif

// After accept() failed for want of anything, the next try waits so long,
// instead of spinning.
constexpr absl::Duration kAcceptRetryDelay = absl::Milliseconds(100);

// A connection on which nothing comes is probed after so long, and then so
// often; a machine that is there answers the first. Together two minutes.
constexpr int kProbeAfterSeconds = 60;
constexpr int kProbeEverySeconds = 15;
constexpr int kProbes = 4;

void SetOptions(Socket& socket) {
  error_code ignored;  // slower or later without, not wrong
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  socket.set_option(TcpOption<kKeepIdle>(kProbeAfterSeconds), ignored);
  socket.set_option(TcpOption<TCP_KEEPINTVL>(kProbeEverySeconds), ignored);
  socket.set_option(TcpOption<TCP_KEEPCNT>(kProbes), ignored);
  // No TCP_USER_TIMEOUT: it would also cut off who is there and does not read
  // for a while, such as a program whose output waits in a pager.
}

// One dial: whichever of the timer and the connection comes first decides.
struct Dialing : std::enable_shared_from_this<Dialing> {
  Dialing(EventLoop& event_loop, Endpoint to)
      : loop(event_loop),
        endpoint(std::move(to)),
        socket(event_loop.context()),
        timer(event_loop.context()),
        attempt_timer(event_loop.context()) {}

  void Start(absl::Duration timeout) {
    timer.expires_after(absl::ToChronoNanoseconds(timeout));
    timer.async_wait([self = shared_from_this()](const error_code& error) {
      if (error) return;
      self->Finish(absl::DeadlineExceededError(absl::StrCat(
          "cannot connect to ", ToString(self->endpoint), ": timed out")));
    });
    error_code no_address;
    const auto address = asio::ip::make_address(endpoint.host, no_address);
    if (!no_address) return Connect({address});
    LookUp(loop, endpoint.host,
           [self = shared_from_this()](const absl::StatusOr<Addresses>& found) {
             if (!self->done) return;
             if (!found.ok()) return self->Fail(found.status().message());
             self->Connect(*found);
           });
  }

  // Each address gets a share of the time, because one that drops packets, as
  // with broken IPv6, would otherwise take all of it.
  void Connect(Addresses addresses) {
    if (addresses.empty()) return Fail("the name has no address");
    const tcp::endpoint place(addresses.front(), endpoint.port);
    const auto left = timer.expiry() - asio::steady_timer::clock_type::now();
    attempt_timer.expires_after(left / std::ssize(addresses));
    addresses.erase(addresses.begin());
    const auto self = shared_from_this();
    if (!addresses.empty()) {
      attempt_timer.async_wait([self, own = attempts](const error_code& error) {
        if (error || !self->done || own != self->attempts) return;
        error_code ignored;
        self->socket.close(ignored);
      });
    }
    socket.async_connect(
        place, [self, rest = std::move(addresses)](const error_code& error) {
          if (!self->done) return;
          ++self->attempts;
          if (!error && self->socket.is_open()) {
            SetOptions(self->socket);
            return self->Finish(std::move(self->socket));
          }
          if (rest.empty()) return self->Fail(error.message());
          error_code ignored;
          self->socket.close(ignored);
          self->Connect(rest);
        });
  }

  void Fail(absl::string_view why) {
    Finish(absl::UnavailableError(
        absl::StrCat("cannot connect to ", ToString(endpoint), ": ", why)));
  }

  void Finish(absl::StatusOr<Socket> result) {
    if (!done) return;
    timer.cancel();
    attempt_timer.cancel();
    if (!result.ok()) {
      error_code ignored;
      socket.close(ignored);
    }
    std::exchange(done, nullptr)(std::move(result));
  }

  EventLoop& loop;
  const Endpoint endpoint;
  Socket socket;
  asio::steady_timer timer;
  asio::steady_timer attempt_timer;
  int attempts = 0;  // that have ended
  std::function<void(absl::StatusOr<Socket>)> done;
};

}  // namespace

bool IsFromLoopback(const Socket& socket) {
  error_code gone;
  const tcp::endpoint from = socket.remote_endpoint(gone);
  return !gone && from.address().is_loopback();
}

void Dial(EventLoop& loop, const Endpoint& endpoint, absl::Duration timeout,
          std::function<void(absl::StatusOr<Socket>)> done) {
  auto dialing = std::make_shared<Dialing>(loop, endpoint);
  dialing->done = std::move(done);
  dialing->Start(timeout);
}

struct Listener::State : std::enable_shared_from_this<Listener::State> {
  State(EventLoop& event_loop, OnAccept accept, OnRefuse refuse)
      : acceptor(event_loop.context()),
        retry(event_loop.context()),
        on_accept(std::move(accept)),
        on_refuse(std::move(refuse)) {
    TakeSpare();
  }
  ~State() { GiveSpare(); }

  void TakeSpare() { spare = ::open("/dev/null", O_RDONLY | O_CLOEXEC); }
  void GiveSpare() {
    if (spare >= 0) ::close(std::exchange(spare, -1));
  }

  void Accept() {
    acceptor.async_accept(
        [self = shared_from_this()](const error_code& error, Socket socket) {
          self->OnAccepted(error, std::move(socket));
        });
  }

  void OnAccepted(const error_code& error, Socket socket) {
    if (!acceptor.is_open()) return;
    if (!error) {
      SetOptions(socket);
      on_accept(std::move(socket));
      if (acceptor.is_open()) Accept();
      return;
    }
    const bool turned_away = TurnAway();
    if (on_refuse) on_refuse(error.message());
    if (!acceptor.is_open()) return;
    if (turned_away) return Accept();
    retry.expires_after(absl::ToChronoNanoseconds(kAcceptRetryDelay));
    retry.async_wait([self = shared_from_this()](const error_code& cancelled) {
      if (!cancelled && self->acceptor.is_open()) self->Accept();
    });
  }

  // With the descriptor that is kept for it. False: there was none, or another
  // thread was quicker.
  bool TurnAway() {
    GiveSpare();
    // Asio has made it non-blocking.
    const int waiting = ::accept(acceptor.native_handle(), nullptr, nullptr);
    if (waiting >= 0) ::close(waiting);
    TakeSpare();
    return waiting >= 0;
  }

  tcp::acceptor acceptor;
  asio::steady_timer retry;
  OnAccept on_accept;
  const OnRefuse on_refuse;
  int spare = -1;
};

absl::StatusOr<std::unique_ptr<Listener>> Listener::Open(
    EventLoop& loop, const Endpoint& endpoint, OnAccept on_accept,
    OnRefuse on_refuse) {
  error_code error;
  const std::string host =
      endpoint.host == "localhost" ? "127.0.0.1" : endpoint.host;
  const auto address = asio::ip::make_address(host, error);
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat("cannot listen on ",
                                                   ToString(endpoint),
                                                   ": the host must be an IP "
                                                   "address of this machine"));
  }
  auto state =
      std::make_shared<State>(loop, std::move(on_accept), std::move(on_refuse));
  const tcp::endpoint where(address, endpoint.port);
  tcp::acceptor& acceptor = state->acceptor;
  acceptor.open(where.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor.bind(where, error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat(
        "cannot listen on ", ToString(endpoint), ": ", error.message()));
  }
  Endpoint bound{host, acceptor.local_endpoint(error).port()};
  state->Accept();
  return std::unique_ptr<Listener>(
      new Listener(std::move(state), std::move(bound)));
}

Listener::Listener(std::shared_ptr<State> state, Endpoint endpoint)
    : state_(std::move(state)), endpoint_(std::move(endpoint)) {}

Listener::~Listener() {
  error_code ignored;
  state_->retry.cancel();
  state_->acceptor.close(ignored);
  state_->on_accept = nullptr;
}

}  // namespace dovetail::net
