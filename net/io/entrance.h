// What stands behind a listener: does who connects speak TLS, or plain, and may
// he? Only channels whose handshake is done come out of it.
//
// One port takes both: TLS begins with a byte that no frame of ours begins
// with. Who says nothing is let go after a while, and earlier if many wait.
#ifndef DOVETAIL_NET_IO_ENTRANCE_H_
#define DOVETAIL_NET_IO_ENTRANCE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/channel.h"
#include "net/io/event_loop.h"
#include "net/io/socket.h"
#include "net/tls/identity.h"
#include "net/tls/tls_context.h"

namespace dovetail::net {

struct EntranceOptions {
  // From a connection to its first byte, and to the end of its handshake.
  absl::Duration patience = absl::Seconds(5);
  // Handshakes at once: many times those of a second within a round trip. For
  // one more the oldest that has said nothing goes, else the oldest.
  size_t waiting_max = 256;
  // It takes TLS without a certificate, too. Such a channel has no peer, like a
  // plain one: who gets it has to find out who is there.
  bool or_nobody = false;
  // It takes plaintext from anywhere, whatever the Trust allows.
  bool or_plaintext = false;
  // If not empty, plaintext from this machine is only for the members of this
  // group (local_accounts.h).
  std::string local_group = {};
};

class Entrance {
 public:
  using OnChannel = std::function<void(Channel)>;
  // Why a connection was not taken.
  using OnRefuse = std::function<void(absl::string_view why)>;

  // `trust`: who this node is; null: nobody knows, and everybody speaks plain.
  // `roles`: who may come in, of those with an identity; empty: all. `loop`
  // must outlive it.
  Entrance(EventLoop& loop, std::shared_ptr<Trust> trust,
           std::vector<Role> roles, OnChannel on_channel, OnRefuse on_refuse,
           EntranceOptions options = {});
  // Closes whoever waits.
  ~Entrance();
  Entrance(const Entrance&) = delete;
  Entrance& operator=(const Entrance&) = delete;

  // What a listener has accepted.
  void Admit(Socket socket);
  size_t waiting() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_ENTRANCE_H_
