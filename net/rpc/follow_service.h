// The follow calls of one connection. Each passes the gate twice, because the
// permission may end while a shard holds the call.
#ifndef DOVETAIL_NET_RPC_FOLLOW_SERVICE_H_
#define DOVETAIL_NET_RPC_FOLLOW_SERVICE_H_

#include <kj/async.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/access/client_share.h"
#include "net/access/gate.h"
#include "net/rpc/member_lookups.h"
#include "net/rpc/rpc_service.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::net {

// On the loop's thread. It must outlive the promises that it returns.
class FollowService {
 public:
  using Answer = absl::StatusOr<std::string>;  // an encoded FollowAnswer

  // The references must outlive it. `line`: the connection's, in the queues.
  FollowService(Serving& serving, const Owed& connection,
                std::shared_ptr<ClientShare> share, Gate& gate,
                MemberLookups& lookups, uint64_t line)
      : serving_(serving),
        connection_(connection),
        share_(std::move(share)),
        gate_(gate),
        lookups_(lookups),
        followers_({line}) {}

  kj::Promise<Answer> Follow(replica::FollowAsk ask, uint8_t watch);

 private:
  // By their place in the call, which is how a refusal names them.
  using Subscriptions = std::map<size_t, replica::Subscription>;
  using Errors = std::map<size_t, absl::Status>;

  Errors Check(const Subscriptions& subscriptions, const Memberships& known);
  Answer AnswerInquiry(Errors errors) const;
  kj::Promise<Answer> Begin(replica::FollowAsk ask, uint64_t follower,
                            const Memberships& known);
  MembershipNeeds NeedsOf(const Subscriptions& subscriptions, bool compares,
                          const Answer& answer);
  kj::Promise<Answer> Finish(Subscriptions subscriptions, bool compares,
                             Answer answer);

  Serving& serving_;
  const Owed& connection_;
  const std::shared_ptr<ClientShare> share_;
  Gate& gate_;
  MemberLookups& lookups_;
  std::vector<uint64_t> followers_;  // by the number of the watch
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_FOLLOW_SERVICE_H_
