// The wire form of net/maintenance.h.
#ifndef DOVETAIL_NET_WIRE_MAINTENANCE_CODEC_H_
#define DOVETAIL_NET_WIRE_MAINTENANCE_CODEC_H_

#include "absl/status/statusor.h"
#include "net/maintenance.h"
#include "net/wire/admin.capnp.h"

namespace dovetail::net {

void EncodeBucketSize(const replica::BucketSize& size,
                      wire::BucketSize::Builder out);
replica::BucketSize DecodeBucketSize(wire::BucketSize::Reader in);

void EncodeMaintenanceRequest(const MaintenanceRequest& request,
                              wire::MaintenanceRequest::Builder out);
// Errors: InvalidArgument.
absl::StatusOr<MaintenanceRequest> DecodeMaintenanceRequest(
    wire::MaintenanceRequest::Reader in);

void EncodeMaintenanceReply(const absl::StatusOr<MaintenanceReply>& reply,
                            wire::MaintenanceReply::Builder out);
// Errors: the call's own; InvalidArgument, also for data that fails its
// checksum.
absl::StatusOr<MaintenanceReply> DecodeMaintenanceReply(
    wire::MaintenanceReply::Reader in);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_MAINTENANCE_CODEC_H_
