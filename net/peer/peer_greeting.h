// Is whoever introduces itself a node of this cluster that can work with us?
#ifndef DOVETAIL_NET_PEER_PEER_GREETING_H_
#define DOVETAIL_NET_PEER_PEER_GREETING_H_

#include "absl/status/status.h"
#include "net/tls/identity.h"
#include "net/wire/peer_codec.h"
#include "replica/features.h"

namespace dovetail::net {

// What is wrong with `hello`, for the other end and for people:
// FailedPrecondition. `self` is how this node introduces itself; `required` is
// as in PeerLinks::Config.
absl::Status CheckGreeting(const PeerHello& hello, const PeerHello& self,
                           replica::FeatureSet required);
// Whether `hello` is of whom the certificate of its connection names; null:
// there is none. Errors: FailedPrecondition.
absl::Status CheckIdentity(const PeerHello& hello, const IdentityName* proved);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_PEER_GREETING_H_
