// Any bytes as each reply of a node: a client's program gets a value or an
// error, and no exception.
#include <cstddef>
#include <cstdint>

#include "fuzz/choices.h"
#include "fuzz/segment.h"
#include "net/wire/client_codec.h"
#include "net/wire/health_codec.h"
#include "net/wire/maintenance_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dovetail::net;
  dovetail::fuzz::Choices input(data, size);
  const auto one_of = [&](auto... decoders) {
    const uint32_t chosen = input.Below(sizeof...(decoders));
    uint32_t at = 0;
    ((at++ == chosen
          ? dovetail::fuzz::DecodeSegment(decoders, input.rest()).IgnoreError()
          : void()),
     ...);
  };
  one_of(DecodeResults, DecodeListReply, DecodeHello, DecodeStatus,
         DecodeDigests, DecodeClusterView, DecodeClusterAdminReply,
         DecodeBucketReply, DecodeRightsReply, DecodeBackupReply,
         DecodeEdgesReply, DecodeInspectReply, DecodeMaintenanceReply);
  return 0;
}
