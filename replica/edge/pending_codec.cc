// A pending write as bytes.
#include <limits>
#include <optional>
#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/limits.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {
namespace {

// What a node says beyond that is cut off.
constexpr size_t kRefusalBytesMax = 1024;

void AppendField(crdt::Writer& out, const std::string& name, crdt::Type type) {
  out.Bytes(name);
  out.Byte(static_cast<uint8_t>(type));
}

void AppendOperation(crdt::Writer& out, const crdt::Operation& operation) {
  out.Bytes(operation.object.bucket);
  AppendField(out, operation.object.key, operation.object.type);
  out.Varint(operation.fields.size());
  for (const crdt::Field& field : operation.fields) {
    AppendField(out, field.name, field.type);
  }
  out.Byte(static_cast<uint8_t>(operation.verb));
  if (operation.verb == crdt::Verb::kRemoveField) {
    AppendField(out, operation.child.name, operation.child.type);
  }
  out.Varint(operation.elements.size());
  for (const std::string& element : operation.elements) out.Bytes(element);
  out.Bytes(operation.value);
  out.Varint(static_cast<uint64_t>(operation.amount));
  out.Bytes(operation.observed ? operation.observed->Encode() : "");
}

std::string ReadText(crdt::Reader& in) {
  return std::string(in.Bytes(kPendingWriteBytesMax));
}

crdt::Field ReadField(crdt::Reader& in) {
  return {ReadText(in), static_cast<crdt::Type>(in.Byte())};
}

crdt::Operation ReadOperation(crdt::Reader& in) {
  crdt::Operation operation;
  operation.object = {ReadText(in), ReadText(in),
                      static_cast<crdt::Type>(in.Byte())};
  for (size_t left = in.Count(2); left > 0 && in.ok(); --left) {
    operation.fields.push_back(ReadField(in));
  }
  operation.verb = static_cast<crdt::Verb>(in.Byte());
  if (operation.verb == crdt::Verb::kRemoveField) {
    operation.child = ReadField(in);
  }
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    operation.elements.push_back(ReadText(in));
  }
  operation.value = ReadText(in);
  operation.amount = static_cast<int64_t>(in.Varint());
  absl::Status valid;
  if (const auto bytes = in.Bytes(crdt::kTokenBytesMax); !bytes.empty()) {
    auto token = crdt::ObservedToken::Decode(bytes);
    valid = token.status();
    if (valid.ok()) operation.observed = *std::move(token);
  }
  valid.Update(crdt::Validate(operation));
  if (!valid.ok()) in.Fail(valid.message());
  return operation;
}

}  // namespace

std::string PendingWrite::Encode() const {
  std::string bytes;
  bytes.reserve(256);
  crdt::Writer out(&bytes);
  const bool has_expiring = is_resent || !expiring.tokens.empty();
  out.Byte(has_expiring        ? kVersionWithExpiring
           : lifetimes.empty() ? crdt::kCodecVersion
                               : kVersionWithLifetimes);
  out.Byte(static_cast<uint8_t>(state));
  if (state == State::kRefused) {
    out.Byte(static_cast<uint8_t>(refusal.code()));
    out.Bytes(refusal.message().substr(0, kRefusalBytesMax));
  }
  out.Bytes(secret);
  crdt::AppendDot(out, id.first);
  out.Varint(id.stamp.wall_ms);
  out.Varint(id.stamp.logical);
  out.Varint(operations.size());
  for (const crdt::Operation& one : operations) AppendOperation(out, one);
  if (!lifetimes.empty()) out.Bytes(OfflineInfo{lifetimes}.Encode());
  if (has_expiring) {
    out.Byte(is_resent ? 1 : 0);
    out.Bytes(expiring.Encode());
  }
  return bytes;
}

absl::StatusOr<PendingWrite> PendingWrite::Decode(absl::string_view bytes) {
  PendingWrite write;
  crdt::Reader in(bytes);
  const bool has_expiring = !bytes.empty() && bytes[0] == kVersionWithExpiring;
  const bool has_lifetimes =
      has_expiring || (!bytes.empty() && bytes[0] == kVersionWithLifetimes);
  if (has_lifetimes) {
    in.Byte();
  } else {
    in.ExpectVersion();
  }
  write.state = static_cast<State>(in.Byte());
  if (write.state > State::kRegional) in.Fail("unknown state");
  if (write.state == State::kRefused) {
    const auto code = static_cast<absl::StatusCode>(in.Byte());
    write.refusal = absl::Status(code, in.Bytes(kRefusalBytesMax));
    if (write.refusal.ok() || write.refusal.code() != code) {
      in.Fail("invalid error code");
    }
  }
  write.secret = ReadText(in);
  write.id.first = crdt::ReadDot(in);
  write.id.stamp.wall_ms = in.Varint();
  const uint64_t logical = in.Varint();
  if (logical > std::numeric_limits<uint16_t>::max())
    in.Fail("invalid timestamp");
  write.id.stamp.logical = static_cast<uint16_t>(logical);
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    write.operations.push_back(ReadOperation(in));
  }
  if (write.operations.empty()) in.Fail("no operations");
  if (has_lifetimes && in.ok()) {
    DOVETAIL_ASSIGN_OR_RETURN(
        OfflineInfo info, OfflineInfo::Decode(ReadText(in), write.operations));
    if (info.lifetimes.empty() || info.was_refused)
      in.Fail("invalid lifetimes");
    write.lifetimes = std::move(info.lifetimes);
  }
  if (has_expiring && in.ok()) {
    const uint8_t resent = in.Byte();
    DOVETAIL_ASSIGN_OR_RETURN(write.expiring,
                              ExpiringValues::Decode(ReadText(in)));
    write.is_resent = resent == 1;
    if (resent > 1 || (resent == 0 && write.expiring.tokens.empty()))
      in.Fail("invalid expiring values");
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(write.id));
  return write;
}

}  // namespace dovetail::replica
