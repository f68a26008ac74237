// What the client port works out from an `execute` call and its results.
#ifndef DOVETAIL_NET_RPC_EXECUTE_CALL_H_
#define DOVETAIL_NET_RPC_EXECUTE_CALL_H_

#include <cstdint>
#include <vector>

#include "net/wire/client_codec.h"

namespace dovetail::net {

// Each of a batch counts.
int64_t OperationsIn(const ExecuteCall& call);
// Turns list pushes into writes, which nodes of every release understand.
void ChoosePositions(ExecuteCall& call);
// The reads that the reply has had no room for.
int64_t DeferredIn(const std::vector<ClientResult>& results);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_EXECUTE_CALL_H_
