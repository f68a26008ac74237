// What may be requested with the features that are enabled
// (ShardCore::features).
//
// No request may name a type that a member might not know. With Redis enabled,
// nothing in its databases may rest on the client's own idea of a key's
// partition, because clients do not place keys by slot.
#ifndef DOVETAIL_REPLICA_REQUESTS_REDIS_OPENING_H_
#define DOVETAIL_REPLICA_REQUESTS_REDIS_OPENING_H_

#include <string>

#include "absl/status/status.h"
#include "replica/protocol/follow_message.h"
#include "replica/request.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Errors: InvalidArgument.
absl::Status CheckOpening(const ShardCore& core, const ClientRequest& request);
absl::Status CheckOpening(const ShardCore& core, const FollowAsk& ask);

// For a request that was given to a shard by the placement of a moment ago.
absl::Status JustOpened(const std::string& bucket);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_REDIS_OPENING_H_
