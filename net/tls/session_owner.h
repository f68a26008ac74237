// Whose an exactly-once session is.
//
// The number of a session shows in tokens, to everybody who reads what it
// wrote. So it is made of who owns it and of a secret that only the owner has;
// the owner says the secret when it connects, and the node makes the same
// number of it. That needs no register, and holds at nodes that have never
// heard of the session.
#ifndef DOVETAIL_NET_TLS_SESSION_OWNER_H_
#define DOVETAIL_NET_TLS_SESSION_OWNER_H_

#include <cstddef>

#include "absl/strings/string_view.h"
#include "crdt/dot.h"
#include "net/identity_name.h"

namespace dovetail::net {

// Random ones.
inline constexpr size_t kSessionSecretBytes = 16;

crdt::ActorId SessionOf(const IdentityName& owner, absl::string_view secret);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_TLS_SESSION_OWNER_H_
