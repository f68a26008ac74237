#include "replica/cluster/transfer_switch.h"

#include <cstdint>

namespace dovetail::replica {

void AppendSwitch(crdt::Writer& out, const TransferSwitch& transfers) {
  AppendStamp(out, transfers.changed);
  out.Byte(transfers.paused ? 1 : 0);
}

TransferSwitch ReadSwitch(crdt::Reader& in) {
  TransferSwitch transfers;
  transfers.changed = ReadStamp(in);
  const uint8_t paused = in.Byte();
  const bool untouched = transfers == TransferSwitch() && paused == 0;
  if (untouched && in.remaining() > 0) return transfers;
  if (transfers.changed.counter < 1 ||
      transfers.changed.counter > kCounterMax || paused > 1) {
    in.Fail("invalid transfer pause state");
  }
  transfers.paused = paused == 1;
  return transfers;
}

}  // namespace dovetail::replica
