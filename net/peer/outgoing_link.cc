#include "net/peer/outgoing_link.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "net/io/repeated_log.h"
#include "net/peer/peer_greeting.h"

namespace dovetail::net {
namespace {

absl::Status OtherNodeListens(absl::string_view name) {
  return absl::FailedPreconditionError(absl::StrCat(
      "a different node is listening at this address: ", Shown(name)));
}

}  // namespace

void OutgoingLink::SetPeer(const std::string& name, const Endpoint& endpoint) {
  name_ = name;
  const bool moved = endpoint_ != endpoint;
  endpoint_ = endpoint;
  if (greeted() || !moved) return;
  backoff_ = shared_.config.options.backoff_min;
  Dial();
}

void OutgoingLink::DialNow(absl::Time identity_ends) {
  ++retry_;
  backoff_ = shared_.config.options.backoff_min;
  const bool renewed = greeted() && identity_ends != absl::InfiniteFuture() &&
                       now_->channel().ends() != identity_ends;
  if (!greeted() || renewed) Dial();
}

bool OutgoingLink::IsOutdated() {
  const std::shared_ptr<Trust>& trust = shared_.config.trust;
  if (trust == nullptr) return false;
  if (now_->channel().Objection(*trust, absl::Now()).empty()) {
    objected_since_ = 0;
    return identity_now_ != trust->context();
  }
  if (objected_since_ == 0) objected_since_ = shared_.ticks;
  return true;
}

void OutgoingLink::Tick(const std::string& keepalive) {
  if (next_ != nullptr && shared_.ticks - dialled_at_ > shared_.silence_ticks) {
    const Connection silent = next_;
    silent->Close();
    OnClosed(silent.get(),
             absl::DeadlineExceededError("peer handshake timed out"));
  }
  if (now_ == nullptr) return;
  now_->Send(keepalive);
  if (!IsOutdated()) return;
  if (objected_since_ != 0 &&
      shared_.ticks - objected_since_ > kObjectedTicksMax) {
    const Connection over = now_;
    over->Close();
    return OnClosed(over.get(), absl::PermissionDeniedError(
                                    "peer certificate is no longer valid"));
  }
  Dial();
}

void OutgoingLink::Dial() {
  if (endpoint_.port == 0 || dialling_ || next_ != nullptr ||
      !events_.on_greeted) {
    return;
  }
  if (!greeted() && !speaks_plain_) {
    // A node that has taken over the address would treat each attempt as the
    // successor of our connection to it, and close that.
    const std::string other = events_.connected_at(endpoint_);
    if (!other.empty()) return RetryLater(OtherNodeListens(other));
  }
  dialling_ = true;
  const std::shared_ptr<Trust>& trust = shared_.config.trust;
  identity_next_ = trust == nullptr ? nullptr : trust->context();
  DialChannel(shared_.loop, endpoint_, speaks_plain_ ? nullptr : identity_next_,
              {{Role::kNode}, name_, trust ? trust->denied() : nullptr},
              shared_.config.options.dial_timeout,
              [weak = weak_from_this()](absl::StatusOr<Channel> channel) {
                if (const auto self = weak.lock()) {
                  self->OnDialled(std::move(channel));
                }
              });
}

void OutgoingLink::OnDialled(absl::StatusOr<Channel> channel) {
  dialling_ = false;
  if (!events_.on_greeted) return;
  const std::shared_ptr<Trust>& trust = shared_.config.trust;
  const bool asked_plain = std::exchange(speaks_plain_, false);
  if (absl::IsFailedPrecondition(channel.status()) && !asked_plain &&
      trust != nullptr && trust->MayBePlain(IsLoopback(endpoint_))) {
    speaks_plain_ = true;
    return Dial();
  }
  if (!channel.ok()) return RetryLater(channel.status());
  const PeerLinkOptions& options = shared_.config.options;
  next_ = std::make_shared<PeerConnection>(shared_.loop, *std::move(channel),
                                           options.queue_bytes_max);
  dialled_at_ = shared_.ticks;
  const PeerConnection* const key = next_.get();
  const auto weak = weak_from_this();
  next_->Start(kHelloFrameBytesMax, options.silence_max,
               {.on_frame =
                    [weak, key](const FrameWords& frame) {
                      const auto self = weak.lock();
                      return self == nullptr ? absl::OkStatus()
                                             : self->OnFrame(key, frame);
                    },
                .on_closed =
                    [weak, key](const absl::Status& why) {
                      if (const auto self = weak.lock()) {
                        self->OnClosed(key, why);
                      }
                    },
                .on_drained =
                    [weak] {
                      const auto self = weak.lock();
                      if (self != nullptr && std::exchange(self->gap_, false)) {
                        self->events_.on_gap();
                      }
                    }});
  PeerHello hello = shared_.config.self;
  hello.replaces = greeted();
  next_->Send(EncodeHello(hello));
}

absl::Status OutgoingLink::OnFrame(const PeerConnection* from,
                                   const FrameWords& frame) {
  const PeerHello& self = shared_.config.self;
  auto decoded = DecodePeerFrame(frame, self.partitions);
  if (!decoded.ok()) return decoded.status();
  if (const auto* refusal = std::get_if<PeerRefusal>(&*decoded)) {
    return absl::FailedPreconditionError(
        absl::StrCat("peer rejected this node: ", Shown(refusal->reason)));
  }
  const auto* hello = std::get_if<PeerHello>(&*decoded);
  if (hello == nullptr || from != next_.get()) {
    return absl::InvalidArgumentError("peer sent an unexpected frame");
  }
  const absl::Status fits =
      CheckGreeting(*hello, self, shared_.config.required);
  if (!fits.ok()) return fits;
  if (hello->node != peer_) return OtherNodeListens(hello->name);
  Replace(*hello);
  return absl::OkStatus();
}

void OutgoingLink::Replace(const PeerHello& hello) {
  if (now_ != nullptr) {
    Count(*now_);
    now_->CloseAfterSending();
  }
  now_ = std::move(next_);
  identity_now_ = std::move(identity_next_);
  objected_since_ = 0;
  if (hello.region != shared_.config.self.region) {
    now_->CompressFromNow(shared_.config.options.region_batch_delay);
  }
  backoff_ = shared_.config.options.backoff_min;
  last_failure_.clear();
  untrusted_ = false;
  events_.on_greeted(hello);
}

void OutgoingLink::OnClosed(const PeerConnection* which,
                            const absl::Status& why) {
  if (!events_.on_greeted) return;
  if (which == next_.get()) {
    Count(*next_);
    next_.reset();
    return RetryLater(why);
  }
  // It was to send what it had.
  if (which != now_.get()) return events_.on_gap();
  Count(*now_);
  now_.reset();
  gap_ = false;
  events_.on_lost(why.message());
  RetryLater(why);
}

void OutgoingLink::RetryLater(const absl::Status& why) {
  // The peer's objection arrives as a TLS alert.
  untrusted_ = absl::IsPermissionDenied(why) ||
               absl::StrContains(why.message(), "certificate") ||
               absl::StrContains(why.message(), "unknown ca");
  if (last_failure_ != why.message()) {
    last_failure_ = std::string(why.message());
    events_.on_failed(last_failure_);
  }
  const double part =
      std::uniform_real_distribution<double>(0.5, 1.0)(shared_.random);
  const absl::Duration delay = backoff_ * part;
  backoff_ = std::min(2 * backoff_, shared_.config.options.backoff_max);
  shared_.loop.After(delay, [weak = weak_from_this(), retry = ++retry_] {
    const auto self = weak.lock();
    if (self != nullptr && self->retry_ == retry && !self->greeted()) {
      self->Dial();
    }
  });
}

bool OutgoingLink::Send(absl::string_view frame, Place place) {
  if (now_ == nullptr) return false;
  if (place == Place::kFirst) return now_->SendFirst(frame);
  if (place == Place::kIfRoom)
    return !now_->is_half_full() && now_->Send(frame);
  if (now_->Send(frame)) return true;
  gap_ = true;
  return false;
}

void OutgoingLink::Close() {
  events_ = {};
  if (now_ != nullptr) now_->Close();
  if (next_ != nullptr) next_->Close();
}

void OutgoingLink::Count(const PeerConnection& gone) {
  bytes_queued_ += gone.bytes_queued();
  bytes_sent_ += gone.bytes_sent();
}

uint64_t OutgoingLink::bytes_queued() const {
  return bytes_queued_ + (now_ == nullptr ? 0 : now_->bytes_queued());
}
uint64_t OutgoingLink::bytes_sent() const {
  return bytes_sent_ + (now_ == nullptr ? 0 : now_->bytes_sent());
}
absl::Time OutgoingLink::identity_ends() const {
  return now_ == nullptr ? absl::InfiniteFuture() : now_->channel().ends();
}

}  // namespace dovetail::net
