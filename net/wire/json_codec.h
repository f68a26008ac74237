// The parts of operations and results that only `json` documents have.
//
// The decoders throw on a malformed pointer, so call them within Guarded().
#ifndef DOVETAIL_NET_WIRE_JSON_CODEC_H_
#define DOVETAIL_NET_WIRE_JSON_CODEC_H_

#include "absl/status/status.h"
#include "crdt/operation.h"
#include "net/wire/operation.capnp.h"
#include "replica/request.h"

namespace dovetail::net {

// Requires: a kWrite, kPatch or kEdit.
void EncodeJsonAction(const crdt::Operation& operation,
                      wire::Mutation::Action::Builder out);
// Requires: a writeJson, patch or edit. Errors: ResourceExhausted;
// InvalidArgument if the object is of another type.
absl::Status DecodeJsonAction(wire::Mutation::Action::Reader in,
                              crdt::Operation& out);

void EncodeEditReport(const replica::WriteReply& reply,
                      wire::WriteResult::Builder out);
void DecodeEditReport(wire::WriteResult::Reader in, replica::WriteReply& out);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_JSON_CODEC_H_
