// Decodes the names of objects and fields in client calls. Errors:
// InvalidArgument; ResourceExhausted. The readers may throw (guarded.h).
#ifndef DOVETAIL_NET_WIRE_NAME_CODEC_H_
#define DOVETAIL_NET_WIRE_NAME_CODEC_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/type.h"
#include "net/wire/operation.capnp.h"

namespace dovetail::net::names {

absl::Status OverLimit(absl::string_view what, absl::string_view limit,
                       size_t size, size_t max);
absl::StatusOr<std::string> DecodeBytes(capnp::Data::Reader in,
                                        absl::string_view what,
                                        absl::string_view limit, size_t max);
absl::StatusOr<crdt::Type> DecodeType(wire::ObjectType type);
absl::StatusOr<crdt::Field> DecodeField(wire::Field::Reader in);
absl::StatusOr<std::vector<crdt::Field>> DecodeFields(
    capnp::List<wire::Field>::Reader in);
absl::StatusOr<crdt::ObjectId> DecodeObject(wire::Object::Reader in);

}  // namespace dovetail::net::names

#endif  // DOVETAIL_NET_WIRE_NAME_CODEC_H_
