// One tick's keepalive, in the form that each peer has announced.
#ifndef DOVETAIL_NET_PEER_KEEPALIVES_H_
#define DOVETAIL_NET_PEER_KEEPALIVES_H_

#include <string>

#include "net/wire/peer_codec.h"
#include "replica/features.h"

namespace dovetail::net {

class Keepalives {
 public:
  explicit Keepalives(PeerKeepalive keepalive) {
    whole_ = EncodeKeepalive(keepalive);
    if (keepalive.health && keepalive.health->safety) {
      keepalive.health->safety->in_doubt.clear();
      keepalive.health->safety->stuck_follows = 0;
    }
    with_copies_ = EncodeKeepalive(keepalive);
    if (keepalive.health) keepalive.health->safety.reset();
    with_health_ = EncodeKeepalive(keepalive);
    keepalive.health.reset();
    with_load_ = EncodeKeepalive(keepalive);
  }

  const std::string& For(replica::FeatureSet peer) const {
    using enum replica::Feature;
    if (peer.Has(kAttestations)) return whole_;
    if (peer.Has(kCopyReports)) return with_copies_;
    return peer.Has(kHealthReports) ? with_health_ : with_load_;
  }

 private:
  std::string whole_;
  std::string with_copies_;
  std::string with_health_;
  std::string with_load_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_KEEPALIVES_H_
