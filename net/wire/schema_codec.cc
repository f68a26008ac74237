#include "net/wire/schema_codec.h"

#include <kj/debug.h>

#include "net/wire/wire_data.h"

namespace dovetail::net {

void EncodeSchema(const replica::SchemaDefinition& schema,
                  wire::Schema::Builder out) {
  out.setBucket(AsData(schema.bucket));
  out.setPrefix(AsData(schema.prefix));
  out.setText(AsData(schema.text));
}

replica::SchemaDefinition DecodeSchema(wire::Schema::Reader in) {
  return {AsString(in.getBucket()), AsString(in.getPrefix()),
          AsString(in.getText())};
}

void EncodeSchemas(const std::vector<replica::SchemaDefinition>& schemas,
                   capnp::List<wire::Schema>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) EncodeSchema(schemas[i], out[i]);
}

std::vector<replica::SchemaDefinition> DecodeSchemas(
    capnp::List<wire::Schema>::Reader in) {
  // Empty elements take no room in a frame. No node has nearly this many.
  KJ_REQUIRE(in.size() <= 64 * replica::kSchemasMax, "too many schemas");
  std::vector<replica::SchemaDefinition> schemas;
  for (const auto schema : in) schemas.push_back(DecodeSchema(schema));
  return schemas;
}

}  // namespace dovetail::net
