// The connection that this node dials to one peer, and sends on.
//
// It is dialled again when it breaks: after 50 ms at first, doubling up to 2 s,
// each time less a random part of half. It is replaced by a new one when an
// identity has changed, here or there: the old one first sends what it has, so
// that nothing is lost, and the peer is never down.
//
// On the thread of the event loop.
#ifndef DOVETAIL_NET_PEER_OUTGOING_LINK_H_
#define DOVETAIL_NET_PEER_OUTGOING_LINK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/channel.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/peer/peer_connection.h"
#include "net/peer/peer_link.h"
#include "net/tls/tls_context.h"
#include "net/wire/peer_codec.h"
#include "replica/ids.h"

namespace dovetail::net {

// Of frames, until both ends know each other.
inline constexpr size_t kHelloFrameBytesMax = 8 << 10;
// How many ticks a connection may go on that an identity speaks against, while
// it is being replaced.
inline constexpr uint64_t kObjectedTicksMax = 3;

// What all links of a node share; must outlive them.
struct LinkShared {
  EventLoop& loop;
  const PeerLinks::Config& config;
  std::minstd_rand random;
  uint64_t ticks = 0;  // keepalive periods since the start
  uint64_t silence_ticks = 1;
};

class OutgoingLink : public std::enable_shared_from_this<OutgoingLink> {
 public:
  // kIfRoom: in order, unless half of the queue is taken.
  enum class Place { kFirst, kInOrder, kIfRoom };
  struct Events {
    // The peer has said who it is, and takes frames from now on; again whenever
    // the connection was replaced.
    std::function<void(const PeerHello&)> on_greeted;
    // It takes none any more: why.
    std::function<void(absl::string_view why)> on_lost;
    // Frames may have been lost although it takes them.
    std::function<void()> on_gap;
    // There is no connection: why. Not called again for the same reason.
    std::function<void(absl::string_view why)> on_failed;
    // The name of the peer that is connected at an address; empty if none is.
    std::function<std::string(const Endpoint&)> connected_at;
  };

  OutgoingLink(LinkShared& shared, replica::NodeId peer, Events events)
      : shared_(shared), peer_(peer), events_(std::move(events)) {}

  // Where the peer is, and what it is called. Dials if that is news, unless it
  // takes frames: then it lives.
  void SetPeer(const std::string& name, const Endpoint& endpoint);
  // It is there: no need to wait. `identity_ends`: when the certificate does
  // that it has shown, never if none. If it is another one than here, this
  // connection is replaced.
  void DialNow(absl::Time identity_ends);
  // Replaces a connection that still leads to the peer's previous process.
  void Redial() {
    if (greeted()) Dial();
  }
  // Once in each keepalive period.
  void Tick(const std::string& keepalive);
  // False: it is dropped.
  bool Send(absl::string_view frame, Place place);
  // No event comes afterwards.
  void Close();

  bool greeted() const { return now_ != nullptr; }
  const Endpoint& endpoint() const { return endpoint_; }
  uint64_t bytes_queued() const;
  uint64_t bytes_sent() const;
  // When the certificate of the peer does; never, if it is plain or not there.
  absl::Time identity_ends() const;
  bool untrusted() const { return untrusted_; }

 private:
  using Connection = std::shared_ptr<PeerConnection>;

  void Dial();
  void OnDialled(absl::StatusOr<Channel> channel);
  absl::Status OnFrame(const PeerConnection* from, const FrameWords& frame);
  void OnClosed(const PeerConnection* which, const absl::Status& why);
  // `next_` takes the place of `now_`.
  void Replace(const PeerHello& hello);
  void Count(const PeerConnection& gone);
  void RetryLater(const absl::Status& why);
  // Whether an identity has changed since the connection was made.
  bool IsOutdated();

  LinkShared& shared_;
  const replica::NodeId peer_;
  Events events_;  // empty: closed
  std::string name_;
  Endpoint endpoint_;

  Connection now_;   // the one that takes frames
  Connection next_;  // not greeted yet
  bool dialling_ = false;
  bool speaks_plain_ = false;  // as far as is known; asked anew each time
  uint64_t dialled_at_ = 0;    // in ticks
  // This node's identity, when each of the two was dialled.
  std::shared_ptr<const TlsContext> identity_now_;
  std::shared_ptr<const TlsContext> identity_next_;
  uint64_t objected_since_ = 0;  // in ticks; 0: it is not

  absl::Duration backoff_;
  // Counts retries, so that a retry that was overtaken does nothing.
  uint64_t retry_ = 0;
  std::string last_failure_;
  bool untrusted_ = false;
  bool gap_ = false;  // frames were dropped
  // Of connections that are gone.
  uint64_t bytes_queued_ = 0;
  uint64_t bytes_sent_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_OUTGOING_LINK_H_
