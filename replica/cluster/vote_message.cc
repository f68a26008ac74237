#include "replica/cluster/vote_message.h"

#include "crdt/check.h"
#include "replica/cluster/cluster_config.h"

namespace dovetail::replica {

void VoteState::AppendTo(crdt::Writer& out) const {
  AppendRingStamp(out, base);
  AppendStamp(out, promised);
  AppendStamp(out, accepted);
  out.Bytes(value);
}

VoteState VoteState::ReadFrom(crdt::Reader& in) {
  VoteState state{ReadRingStamp(in), ReadStamp(in), ReadStamp(in),
                  std::string(in.Bytes(kClusterConfigBytesMax))};
  if (state.promised.counter > kCounterMax || state.promised < state.accepted ||
      state.value.empty() != (state.accepted == Ballot())) {
    in.Fail("invalid ballot");
  }
  if (!in.ok() || state.value.empty()) return state;
  const absl::StatusOr<ClusterConfig> next = DecodeClusterConfig(state.value);
  if (!next.ok() || !next->ring || !next->ring->voted() ||
      next->ring->lineage().parent != state.base) {
    in.Fail("the proposal is not a successor of the ring");
  }
  return state;
}

std::string VoteMessage::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Byte(static_cast<uint8_t>(kind));
  state.AppendTo(out);
  return bytes;
}

absl::StatusOr<VoteMessage> VoteMessage::Decode(absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  VoteMessage message{static_cast<Kind>(in.Byte()), VoteState::ReadFrom(in)};
  const VoteState& state = message.state;
  if (message.kind > Kind::kReject || state.promised.counter == 0 ||
      (message.kind == Kind::kAccept && state.accepted != state.promised)) {
    in.Fail("invalid vote message");
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return message;
}

}  // namespace dovetail::replica
