// Whether a JWT is one that this cluster accepts, as RFC 8725 recommends.
#ifndef DOVETAIL_SRC_WEB_TOKEN_CHECK_H_
#define DOVETAIL_SRC_WEB_TOKEN_CHECK_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/access/user.h"
#include "src/web/key_set.h"

namespace dovetail::web {

struct TokenPolicy {
  std::string issuer;
  std::vector<std::string> audiences;  // a token needs one of them
  std::string audience_claim = "aud";
  // Further values of `iss`, whose tokens are signed with the same keys.
  std::vector<std::string> other_issuers = {};

  bool HasIssuer(const std::string& name) const;
};

struct AcceptedToken {
  net::User user;
  UsedKey key;
};

// It checks the signature last, so that only a token that would otherwise be
// valid makes a node look for new keys. Errors: as of KeySet::Verify.
absl::StatusOr<AcceptedToken> CheckToken(absl::string_view token,
                                         const TokenPolicy& policy,
                                         const KeySet& keys, absl::Time now);

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_TOKEN_CHECK_H_
