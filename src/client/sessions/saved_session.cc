#include "src/client/sessions/saved_session.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::internal {

using replica::SessionToken;

absl::StatusOr<std::vector<SessionToken>> ReadSavedSession(
    absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  const size_t count = in.Count(1);
  std::vector<SessionToken> tokens;
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const absl::string_view encoded = in.Bytes(replica::kSessionTokenBytesMax);
    if (!in.ok()) break;
    DOVETAIL_ASSIGN_OR_RETURN(SessionToken token,
                              SessionToken::Decode(encoded));
    if (token.partitions == 0 ||
        (i > 0 && token.partition <= tokens.back().partition)) {
      in.Fail("partitions are not in ascending order");
    }
    tokens.push_back(std::move(token));
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return tokens;
}

}  // namespace dovetail::internal
