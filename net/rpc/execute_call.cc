#include "net/rpc/execute_call.h"

#include <algorithm>
#include <variant>

#include "net/new_position.h"

namespace dovetail::net {

int64_t OperationsIn(const ExecuteCall& call) {
  int64_t count = 0;
  for (const auto& one : call.operations) {
    const auto* write =
        one.ok() ? std::get_if<replica::WriteRequest>(&*one) : nullptr;
    count += write == nullptr ? 1 : std::ssize(write->operations);
  }
  return count;
}

void ChoosePositions(ExecuteCall& call) {
  for (auto& one : call.operations) {
    auto* write =
        one.ok() ? std::get_if<replica::WriteRequest>(&*one) : nullptr;
    if (write == nullptr) continue;
    for (crdt::Operation& mutation : write->operations) {
      if (!write->id) SeedPositions(mutation);
      if (!mutation.push) continue;
      if (write->id) {
        one = absl::InvalidArgumentError(
            "a push cannot have an operation id, because a retry would get "
            "another position");
        break;
      }
      mutation.fields.front().name = NewPosition(*mutation.push);
    }
  }
}

int64_t DeferredIn(const std::vector<ClientResult>& results) {
  return std::count_if(results.begin(), results.end(), [](const auto& result) {
    return IsDeferredRead(result.status());
  });
}

}  // namespace dovetail::net
