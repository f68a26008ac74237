#include "net/wire/offline_codec.h"

#include "crdt/check.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {

void EncodeOffline(const replica::OfflineInfo& info,
                   wire::Operation::Builder out) {
  out.setOffline(AsData(info.Encode()));
  if (info.resent) out.setResent(AsData(info.resent->Encode()));
  if (info.predecessors.empty()) return;
  auto list = out.initPredecessors(Size(info.predecessors.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setSession(crdt::ActorBits(info.predecessors[i].actor));
    list[i].setSequence(info.predecessors[i].counter);
  }
}

absl::StatusOr<replica::OfflineInfo> DecodeOffline(
    wire::Operation::Reader in, absl::Span<const crdt::Operation> operations) {
  using replica::OfflineInfo;
  DOVETAIL_ASSIGN_OR_RETURN(
      OfflineInfo info,
      OfflineInfo::Decode(AsString(in.getOffline()), operations));
  if (in.getPredecessors().size() >
      OfflineInfo::kPredecessorsPerOperationMax * operations.size())
    return absl::InvalidArgumentError(
        "an offline write has too many predecessors "
        "(kPredecessorsPerOperationMax)");
  for (const auto one : in.getPredecessors())
    info.predecessors.push_back(
        {crdt::ActorId{one.getSession()}, one.getSequence()});
  if (in.hasResent()) {
    DOVETAIL_ASSIGN_OR_RETURN(
        info.resent, replica::ExpiringValues::Decode(AsString(in.getResent())));
  }
  return info;
}

}  // namespace dovetail::net
