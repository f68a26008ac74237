#include "net/io/entrance.h"

#include <algorithm>
#include <list>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/io/local_accounts.h"

namespace dovetail::net {
namespace {

using boost::system::error_code;

// How a record of a handshake begins.
constexpr char kTlsBegins = 0x16;

}  // namespace

class Entrance::Impl : public std::enable_shared_from_this<Entrance::Impl> {
 public:
  Impl(EventLoop& loop, std::shared_ptr<Trust> trust, std::vector<Role> roles,
       OnChannel on_channel, OnRefuse on_refuse, EntranceOptions options)
      : loop_(loop),
        trust_(std::move(trust)),
        roles_(std::move(roles)),
        on_channel_(std::move(on_channel)),
        on_refuse_(std::move(on_refuse)),
        options_(std::move(options)) {}

  void Admit(Socket socket);
  void Shutdown();
  size_t waiting() const { return guests_.size(); }

 private:
  // Somebody who has connected, until it is known who it is.
  struct Guest {
    explicit Guest(Socket accepted) : socket(std::move(accepted)) {}
    Socket socket;                      // until he has spoken
    std::shared_ptr<TlsStream> stream;  // then, if it was TLS
    std::list<std::shared_ptr<Guest>>::iterator place;
    bool refused = false;
    bool gone = false;
  };
  using GuestPtr = std::shared_ptr<Guest>;

  void AdmitPlain(Socket socket);
  void MakeRoom();
  void OnFirstByte(const GuestPtr& guest);
  void Greet(const GuestPtr& guest);
  void OnGreeted(const GuestPtr& guest, const absl::Status& how);
  void Leave(Guest& guest);
  void Close(Guest& guest);
  void Refuse(Guest& guest, absl::string_view why) const;

  EventLoop& loop_;
  const std::shared_ptr<Trust> trust_;
  const std::vector<Role> roles_;
  OnChannel on_channel_;  // empty: shut down
  const OnRefuse on_refuse_;
  const EntranceOptions options_;
  std::list<GuestPtr> guests_;  // the oldest first
};

void Entrance::Impl::Admit(Socket socket) {
  if (trust_ == nullptr) return AdmitPlain(std::move(socket));
  if (guests_.size() >= options_.waiting_max) MakeRoom();
  const auto guest = std::make_shared<Guest>(std::move(socket));
  guest->place = guests_.insert(guests_.end(), guest);
  guest->socket.async_wait(Socket::wait_read, [self = shared_from_this(),
                                               guest](const error_code& error) {
    if (!error && !guest->gone) self->OnFirstByte(guest);
  });
  loop_.After(options_.patience,
              [weak = weak_from_this(), late = std::weak_ptr<Guest>(guest)] {
                const auto self = weak.lock();
                const auto there = late.lock();
                if (self == nullptr || there == nullptr || there->gone) return;
                if (!there->refused)
                  self->Refuse(*there, "handshake timed out");
                self->Close(*there);
              });
}

// Who has gone meanwhile has no address any more.
void Entrance::Impl::Refuse(Guest& guest, absl::string_view why) const {
  if (!on_refuse_) return;
  error_code gone;
  const auto from = (guest.stream ? guest.stream->socket() : guest.socket)
                        .remote_endpoint(gone);
  on_refuse_(
      gone ? std::string(why)
           : absl::StrCat(why, " (from ", from.address().to_string(), ")"));
}

void Entrance::Impl::MakeRoom() {
  const auto silent =
      std::find_if(guests_.begin(), guests_.end(),
                   [](const GuestPtr& guest) { return !guest->stream; });
  const GuestPtr oldest = silent == guests_.end() ? guests_.front() : *silent;
  Refuse(*oldest, "too many pending handshakes");
  Close(*oldest);
}

void Entrance::Impl::OnFirstByte(const GuestPtr& guest) {
  char first = 0;
  error_code error;
  const size_t bytes =
      guest->socket.receive(boost::asio::buffer(&first, 1),
                            boost::asio::socket_base::message_peek, error);
  if (error || bytes == 0) return Close(*guest);  // it has gone
  if (first == kTlsBegins) return Greet(guest);
  if (!options_.or_plaintext &&
      !trust_->MayBePlain(IsFromLoopback(guest->socket))) {
    Refuse(*guest,
           "TLS is required for connections from this address (see the `plain` "
           "setting)");
    return Close(*guest);
  }
  Leave(*guest);
  AdmitPlain(std::move(guest->socket));
}

void Entrance::Impl::AdmitPlain(Socket socket) {
  const absl::Status may =
      options_.local_group.empty()
          ? absl::OkStatus()
          : CheckLocalAccount(socket, options_.local_group);
  if (may.ok()) return on_channel_(std::move(socket));
  if (on_refuse_) on_refuse_(may.message());
}

void Entrance::Impl::Greet(const GuestPtr& guest) {
  guest->stream = std::make_shared<TlsStream>(
      std::move(guest->socket), trust_->context(), TlsStream::Side::kAccepted,
      Expected{roles_, {}, trust_->denied(), options_.or_nobody});
  guest->stream->Handshake(
      [self = shared_from_this(), guest](const absl::Status& how) {
        if (!guest->gone) self->OnGreeted(guest, how);
      });
}

void Entrance::Impl::OnGreeted(const GuestPtr& guest, const absl::Status& how) {
  if (how.ok()) {
    Leave(*guest);
    return on_channel_(Channel(std::move(guest->stream)));
  }
  Refuse(*guest, how.message());
  // It is told why, and keeps its place until it has read that.
  guest->refused = true;
  guest->stream->Linger([self = shared_from_this(), guest] {
    if (!guest->gone) self->Close(*guest);
  });
}

void Entrance::Impl::Leave(Guest& guest) {
  guest.gone = true;
  guests_.erase(guest.place);
}

void Entrance::Impl::Close(Guest& guest) {
  if (guest.stream) {
    guest.stream->Close();
  } else {
    error_code ignored;
    guest.socket.close(ignored);
  }
  Leave(guest);
}

void Entrance::Impl::Shutdown() {
  while (!guests_.empty()) {
    const GuestPtr guest = guests_.front();
    Close(*guest);
  }
  on_channel_ = nullptr;
}

Entrance::Entrance(EventLoop& loop, std::shared_ptr<Trust> trust,
                   std::vector<Role> roles, OnChannel on_channel,
                   OnRefuse on_refuse, EntranceOptions options)
    : impl_(std::make_shared<Impl>(loop, std::move(trust), std::move(roles),
                                   std::move(on_channel), std::move(on_refuse),
                                   options)) {}
Entrance::~Entrance() { impl_->Shutdown(); }
void Entrance::Admit(Socket socket) { impl_->Admit(std::move(socket)); }
size_t Entrance::waiting() const { return impl_->waiting(); }

}  // namespace dovetail::net
