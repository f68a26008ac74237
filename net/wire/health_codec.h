// The wire form of health reports, edge contacts and inspected objects.
#ifndef DOVETAIL_NET_WIRE_HEALTH_CODEC_H_
#define DOVETAIL_NET_WIRE_HEALTH_CODEC_H_

#include "absl/status/statusor.h"
#include "net/client_types.h"
#include "net/wire/admin.capnp.h"

namespace dovetail::net {

void EncodeHealth(const HealthReport& report, wire::HealthReport::Builder out);
// Call it inside Guarded().
absl::StatusOr<HealthReport> DecodeHealth(wire::HealthReport::Reader in);

// Errors of the decoders: the call's own; InvalidArgument.
void EncodeEdgesReply(const absl::StatusOr<EdgePage>& page,
                      wire::EdgesReply::Builder out);
absl::StatusOr<EdgePage> DecodeEdgesReply(wire::EdgesReply::Reader in);
void EncodeInspectReply(const absl::StatusOr<replica::ObjectCopy>& copy,
                        wire::InspectReply::Builder out);
absl::StatusOr<replica::ObjectCopy> DecodeInspectReply(
    wire::InspectReply::Reader in);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_HEALTH_CODEC_H_
