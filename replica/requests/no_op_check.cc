#include "replica/requests/no_op_check.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/requests/read_first.h"

namespace dovetail::replica {

void NoOpCheck::Start(uint64_t sequence, Write write) {
  DOVETAIL_MARK("removal: it has changed nothing, and asks the owners");
  RequestOptions options = OptionsOfFirstRead(write.options, write.request);
  const uint32_t w = write.reply.receipt.required;
  if (ReplicasRead(core_, write.partition, options) < w) {
    options.read = options.write == Level{} ? Level::Count(w) : options.write;
  }
  options.quorums = Quorums::kStrict;
  options.here = false;
  FirstRead read = PlanRead(write.request);
  waiting_.emplace(sequence, Waiting{write.id, std::move(write.reply)});
  reads_.Start(
      ReadCoordinator::ForRemoval{
          sequence, read.covered,
          std::make_shared<const crdt::EventSet>(
              core_.Get(write.partition).applied().compact())},
      options, write.partition, std::move(read.request), core_.time);
}

bool NoOpCheck::OnRead(
    uint64_t sequence,
    const absl::StatusOr<ReadCoordinator::RemovalRead>& read) {
  auto found = waiting_.extract(sequence);
  if (found.empty()) return false;
  auto& [id, reply] = found.mapped();
  if (read.ok()) {
    reply.receipt.nodes = read->receipt.nodes;
    reply.receipt.stand_ins = read->receipt.stand_ins;
    core_.Reply(id, std::move(reply));
    return true;
  }
  core_.Reply(id, absl::UnavailableError(absl::StrCat(
                      core_.placement.NameOf(core_.identity.self),
                      " found nothing to change, but too few owners have "
                      "confirmed that: ",
                      read.status().message(), "; nothing was written")));
  return true;
}

}  // namespace dovetail::replica
