// The fields of an operation that only edges send.
#ifndef DOVETAIL_NET_WIRE_OFFLINE_CODEC_H_
#define DOVETAIL_NET_WIRE_OFFLINE_CODEC_H_

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "net/wire/operation.capnp.h"
#include "replica/protocol/offline_info.h"

namespace dovetail::net {

void EncodeOffline(const replica::OfflineInfo& info,
                   wire::Operation::Builder out);
// Throws on a malformed pointer, so call it within Guarded().
absl::StatusOr<replica::OfflineInfo> DecodeOffline(
    wire::Operation::Reader in, absl::Span<const crdt::Operation> operations);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_OFFLINE_CODEC_H_
