#include "net/io/offloaded_channel.h"

#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "net/io/channel.h"

namespace dovetail::net {
namespace {

// If this fails the socket is closed, which its next operation reports.
void Rebind(Socket& socket, boost::asio::io_context& to) {
  boost::system::error_code error;
  Socket moved(to);
  const auto protocol = socket.local_endpoint(error).protocol();
  const int descriptor = error ? -1 : socket.release(error);
  if (!error) moved.assign(protocol, descriptor, error);
  if (error && descriptor >= 0) ::close(descriptor);
  if (!error) moved.non_blocking(true, error);
  if (error) moved.close(error);
  socket = std::move(moved);
}

}  // namespace

// Takes a handler back to the loop, even if its operation is dropped.
class OffloadedChannel::Completion {
 public:
  Completion(OffloadedChannel& channel, Done done)
      : channel_(channel.shared_from_this()), done_(std::move(done)) {}
  Completion(const Completion&) = delete;
  Completion& operator=(const Completion&) = delete;
  ~Completion() {
    if (done_) Finish(boost::asio::error::operation_aborted, 0);
  }

  void Finish(TlsStream::ErrorCode error, size_t bytes) {
    channel_->loop_.Post([channel = channel_,
                          done = std::exchange(done_, nullptr), error, bytes] {
      if (!channel->closed_) done(error, bytes);
    });
  }

 private:
  const std::shared_ptr<OffloadedChannel> channel_;
  Done done_;
};

OffloadedChannel::OffloadedChannel(EventLoop& loop, boost::asio::io_context& io,
                                   Channel channel)
    : loop_(loop),
      io_(io),
      channel_(std::make_unique<Channel>(std::move(channel))) {}

OffloadedChannel::~OffloadedChannel() = default;

void OffloadedChannel::Start() {
  if (closed_) return;
  Rebind(channel_->socket(), io_);
  started_ = true;
  for (auto& operation : std::exchange(early_, {})) Run(std::move(operation));
}

void OffloadedChannel::Run(std::function<void()> operation) {
  if (closed_) return;
  if (!started_) return early_.push_back(std::move(operation));
  boost::asio::post(io_, [self = shared_from_this(),
                          operation = std::move(operation)] { operation(); });
}

void OffloadedChannel::ReadSome(boost::asio::mutable_buffer into, Done done,
                                Decode decode) {
  Run([this, into, decode = std::move(decode),
       completion = std::make_shared<Completion>(*this, std::move(done))] {
    channel_->ReadSome(
        into,
        [decode, completion](const TlsStream::ErrorCode& error, size_t bytes) {
          if (decode && !error) decode(bytes);
          completion->Finish(error, bytes);
        });
  });
}

void OffloadedChannel::Write(boost::asio::const_buffer from, Done done) {
  Run([this, from,
       completion = std::make_shared<Completion>(*this, std::move(done))] {
    channel_->Write(from, std::bind_front(&Completion::Finish, completion));
  });
}

void OffloadedChannel::EndWriting() {
  Run([this] { channel_->EndWriting(); });
}

void OffloadedChannel::Close() {
  if (started_) {
    Run([this] { channel_->Close(); });
  } else {
    channel_->Close();
    early_.clear();
  }
  closed_ = true;
}

}  // namespace dovetail::net
