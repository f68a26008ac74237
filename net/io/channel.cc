#include "net/io/channel.h"

#include <sys/socket.h>

#include <boost/asio/steady_timer.hpp>

#include "absl/strings/str_cat.h"

namespace dovetail::net {
namespace {

using boost::system::error_code;

// From a connected socket to a channel: whichever of the timer and the
// handshake comes first decides.
struct Greeting : std::enable_shared_from_this<Greeting> {
  Greeting(EventLoop& loop, Endpoint to, std::shared_ptr<TlsStream> over)
      : endpoint(std::move(to)),
        stream(std::move(over)),
        timer(loop.context()) {}

  void Start(absl::Duration timeout) {
    timer.expires_after(absl::ToChronoNanoseconds(timeout));
    timer.async_wait([self = shared_from_this()](const error_code& error) {
      if (error) return;
      self->Finish(absl::DeadlineExceededError("TLS handshake timed out"));
    });
    // Only the timer's wait owns this, so that a loop that is destroyed frees
    // the stream, which holds this callback.
    stream->Handshake([weak = weak_from_this()](const absl::Status& how) {
      if (const auto self = weak.lock()) self->Finish(how);
    });
  }

  void Finish(const absl::Status& how) {
    if (!done) return;
    timer.cancel();
    const auto report = std::exchange(done, nullptr);
    if (how.ok()) return report(Channel(std::move(stream)));
    stream->Close();
    report(absl::Status(
        how.code(), absl::StrCat("cannot connect to ", ToString(endpoint), ": ",
                                 how.message())));
  }

  const Endpoint endpoint;
  std::shared_ptr<TlsStream> stream;
  boost::asio::steady_timer timer;
  std::function<void(absl::StatusOr<Channel>)> done;
};

}  // namespace

void Channel::Offload(EventLoop& loop) {
  if (is_websocket()) return;  // the channel below it is
  boost::asio::io_context* const io = loop.NextIoContext();
  if (io == nullptr) return;
  from_ = from();
  from_loopback_ = IsFromLoopback(socket());
  TlsStream* const tls = Tls();
  offloaded_ = std::make_shared<OffloadedChannel>(
      loop, *io,
      tls != nullptr ? Channel(tls->shared_from_this())
                     : Channel(std::move(socket())));
  if (tls == nullptr) return offloaded_->Start();
  // The end of the handshake may still be running.
  tls->Flush([&loop, channel = offloaded_](const error_code&, size_t) {
    loop.Post([channel] { channel->Start(); });
  });
}

void Channel::Write(EventLoop& loop, boost::asio::const_buffer from,
                    std::function<void(const error_code&)> done) {
  auto handler = [done = std::move(done)](const error_code& error, size_t) {
    done(error);
  };
  if (offloaded() || is_websocket()) return Write(from, std::move(handler));
  if (TlsStream* const tls = Tls()) {
    if (!tls->TryWrite(from)) return Write(from, std::move(handler));
    return loop.Defer([stream = tls->shared_from_this(),
                       handler = std::move(handler)]() mutable {
      stream->Flush(std::move(handler));
    });
  }
  const ssize_t sent = ::send(socket().native_handle(), from.data(),
                              from.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent > 0) from += static_cast<size_t>(sent);
  // After an error, this meets it again.
  if (from.size() > 0) return Write(from, std::move(handler));
  loop.Defer([handler = std::move(handler)] { handler({}, 0); });
}

void Channel::EndWriting() {
  if (offloaded()) return offloaded_->EndWriting();
  if (WebSocket* const web = Web()) return web->EndWriting();
  if (TlsStream* const tls = Tls()) return tls->EndWriting();
  error_code ignored;  // then it is gone already
  socket().shutdown(Socket::shutdown_send, ignored);
}

std::string Channel::from() {
  if (offloaded()) return from_;
  if (const WebSocket* const web = Web()) return web->from();
  boost::system::error_code gone;
  const auto endpoint = socket().remote_endpoint(gone);
  return gone ? "" : endpoint.address().to_string();
}

std::string Channel::Objection(const Trust& trust, absl::Time now) {
  if (TlsStream* const tls = Tls()) {
    if (peer() == nullptr) return "";
    if (IsDenied(*trust.denied(), *peer())) return "denied by an admin";
    return tls->Objection(trust.context(), now);
  }
  return trust.MayBePlain(offloaded() ? from_loopback_
                                      : IsFromLoopback(socket()))
             ? ""
             : "this node no longer accepts plaintext from this address (see "
               "the `plain` setting)";
}

void Channel::Close() {
  if (offloaded()) return offloaded_->Close();
  if (WebSocket* const web = Web()) return web->Close();
  if (TlsStream* const tls = Tls()) return tls->Close();
  error_code ignored;
  socket().close(ignored);
}

void DialChannel(EventLoop& loop, const Endpoint& endpoint,
                 std::shared_ptr<const TlsContext> context, Expected whom,
                 absl::Duration timeout,
                 std::function<void(absl::StatusOr<Channel>)> done) {
  // One limit for both steps would need a clock: each has its own.
  Dial(
      loop, endpoint, timeout,
      [&loop, endpoint, context = std::move(context), whom = std::move(whom),
       timeout, done = std::move(done)](absl::StatusOr<Socket> socket) mutable {
        if (!socket.ok()) return done(socket.status());
        if (context == nullptr) return done(Channel(*std::move(socket)));
        const auto greeting = std::make_shared<Greeting>(
            loop, endpoint,
            std::make_shared<TlsStream>(*std::move(socket), context,
                                        TlsStream::Side::kDialled, whom));
        greeting->done = std::move(done);
        greeting->Start(timeout);
      });
}

void DialUrl(EventLoop& loop, const Endpoint& url,
             std::shared_ptr<const TlsContext> context, absl::Duration timeout,
             std::function<void(absl::StatusOr<Channel>)> done) {
  DialChannel(loop, url, url.needs_tls() ? std::move(context) : nullptr,
              {{}, url.host}, timeout,
              [done = std::move(done)](absl::StatusOr<Channel> channel) {
                if (channel.ok()) return done(std::move(channel));
                done(absl::UnavailableError(channel.status().message()));
              });
}

}  // namespace dovetail::net
