#include "net/wire/name_codec.h"

#include <cstdint>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"

namespace dovetail::net::names {

absl::Status OverLimit(absl::string_view what, absl::string_view limit,
                       size_t size, size_t max) {
  return absl::ResourceExhaustedError(
      absl::StrCat(what, ": ", size, " exceeds ", limit, " = ", max));
}

absl::StatusOr<std::string> DecodeBytes(capnp::Data::Reader in,
                                        absl::string_view what,
                                        absl::string_view limit, size_t max) {
  if (in.size() > max) return OverLimit(what, limit, in.size(), max);
  return std::string(reinterpret_cast<const char*>(in.begin()), in.size());
}

absl::StatusOr<crdt::Type> DecodeType(wire::ObjectType type) {
  const auto number = static_cast<uint16_t>(type);
  if (number <= std::numeric_limits<uint8_t>::max()) {
    const auto known = crdt::TypeFromByte(static_cast<uint8_t>(number));
    if (known.has_value()) return *known;
  }
  return absl::InvalidArgumentError(absl::StrCat("unknown type ", number));
}

absl::StatusOr<crdt::Field> DecodeField(wire::Field::Reader in) {
  crdt::Field field;
  const bool member = in.getType() == wire::ObjectType::SCORE;
  DOVETAIL_ASSIGN_OR_RETURN(
      field.name, member
                      ? DecodeBytes(in.getName(), "member", "element_bytes_max",
                                    crdt::kElementBytesMax)
                      : DecodeBytes(in.getName(), "field", "field_bytes_max",
                                    crdt::kFieldBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(field.type, DecodeType(in.getType()));
  return field;
}

absl::StatusOr<crdt::ObjectId> DecodeObject(wire::Object::Reader in) {
  crdt::ObjectId object;
  DOVETAIL_ASSIGN_OR_RETURN(
      object.bucket, DecodeBytes(in.getBucket(), "bucket", "bucket_bytes_max",
                                 crdt::kBucketBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      object.key,
      DecodeBytes(in.getKey(), "key", "key_bytes_max", crdt::kKeyBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(object.type, DecodeType(in.getType()));
  return object;
}

absl::StatusOr<std::vector<crdt::Field>> DecodeFields(
    capnp::List<wire::Field>::Reader in) {
  if (in.size() > crdt::kNestingMax) {
    return OverLimit("fields in the path", "nesting_max", in.size(),
                     crdt::kNestingMax);
  }
  std::vector<crdt::Field> fields;
  fields.reserve(in.size());
  for (wire::Field::Reader item : in) {
    DOVETAIL_ASSIGN_OR_RETURN(crdt::Field field, DecodeField(item));
    fields.push_back(std::move(field));
  }
  return fields;
}

}  // namespace dovetail::net::names
