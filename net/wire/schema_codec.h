// Schemas in bucket requests and in an edge's hello.
//
// The decoders throw on a malformed pointer, so call them within Guarded().
#ifndef DOVETAIL_NET_WIRE_SCHEMA_CODEC_H_
#define DOVETAIL_NET_WIRE_SCHEMA_CODEC_H_

#include <vector>

#include "net/wire/admin.capnp.h"
#include "replica/schema/schema_definition.h"

namespace dovetail::net {

void EncodeSchema(const replica::SchemaDefinition& schema,
                  wire::Schema::Builder out);
// Its limits are checked where it is used.
replica::SchemaDefinition DecodeSchema(wire::Schema::Reader in);

// Requires: `out` has their number.
void EncodeSchemas(const std::vector<replica::SchemaDefinition>& schemas,
                   capnp::List<wire::Schema>::Builder out);
std::vector<replica::SchemaDefinition> DecodeSchemas(
    capnp::List<wire::Schema>::Reader in);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_SCHEMA_CODEC_H_
