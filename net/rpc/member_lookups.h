// Reads the sets that decide the calls of one connection, for its gate.
#ifndef DOVETAIL_NET_RPC_MEMBER_LOOKUPS_H_
#define DOVETAIL_NET_RPC_MEMBER_LOOKUPS_H_

#include <kj/async.h>
#include <kj/function.h>

#include <cstddef>
#include <cstdint>
#include <utility>

#include "net/access/client_share.h"
#include "net/access/gate.h"
#include "net/access/memberships.h"
#include "net/rpc/rpc_service.h"

namespace dovetail::net {

// On the loop's thread. It must outlive the promises that it returns.
class MemberLookups {
 public:
  // The references must outlive it. `line`: the connection's, in the queues.
  MemberLookups(Serving& serving, ClientShare& share, const Gate& gate,
                uint64_t line)
      : serving_(serving), share_(share), gate_(gate), line_(line) {}

  // Calls `go` with the memberships, at once if they are cached.
  template <class Go>
  auto With(const MembershipNeeds& needs, Go go) {
    LookupPlan plan = Plan(needs);
    if (plan.unknown.empty()) return go(plan.known);
    return Read(std::move(plan)).then(kj::mv(go));
  }

  // The same, but after the earlier calls of this function have had their turn:
  // a client's writes must begin in the order in which it has sent them.
  template <class Go>
  kj::Promise<void> InOrder(const SetChoices& sets, Go go) {
    if (waiting_ == 0) {
      if (sets.empty()) return go(Memberships());
      const LookupPlan plan = Plan({sets});
      if (plan.unknown.empty()) return go(plan.known);
    }
    return Enqueue({sets}, kj::mv(go));
  }

  // The same for a call with guarded writes. It also waits for the answer to
  // the last such call, and does not trust the cache for its `guards`.
  kj::Promise<void> InOrderGuarded(
      const SetChoices& sets, SetChoices guards,
      kj::Function<kj::Promise<void>(const Memberships&)> go);

 private:
  LookupPlan Plan(const MembershipNeeds& needs) const;
  kj::Promise<Memberships> Read(LookupPlan plan);
  absl::Status ChargeLookup();
  kj::Promise<void> Enqueue(
      MembershipNeeds needs,
      kj::Function<kj::Promise<void>(const Memberships&)> go);

  Serving& serving_;
  ClientShare& share_;
  const Gate& gate_;
  const uint64_t line_;
  size_t waiting_ = 0;
  kj::Promise<void> last_turn_ = kj::READY_NOW;     // ends with that turn
  kj::Promise<void> last_guarded_ = kj::READY_NOW;  // with that call
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_MEMBER_LOOKUPS_H_
