// The bytes of CausalSession::Save(), as a program brings them back:
//
//   saved session = version, tokens:varint, token:bytes..., by partition
#ifndef DOVETAIL_SRC_CLIENT_SESSIONS_SAVED_SESSION_H_
#define DOVETAIL_SRC_CLIENT_SESSIONS_SAVED_SESSION_H_

#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/causality/session_token.h"

namespace dovetail::internal {

// Errors: InvalidArgument.
absl::StatusOr<std::vector<replica::SessionToken>> ReadSavedSession(
    absl::string_view bytes);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_SESSIONS_SAVED_SESSION_H_
