// The parts of listings and bucket requests that are about ranges and indexes.
//
// The decoders throw on a malformed pointer, so call them within Guarded().
// Their errors are InvalidArgument and ResourceExhausted.
#ifndef DOVETAIL_NET_WIRE_INDEX_CODEC_H_
#define DOVETAIL_NET_WIRE_INDEX_CODEC_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "net/wire/admin.capnp.h"
#include "net/wire/operation.capnp.h"
#include "net/wire/wire_data.h"
#include "replica/request.h"

namespace dovetail::net {

void EncodeIndex(const replica::IndexDefinition& index,
                 wire::Index::Builder out);
absl::StatusOr<replica::IndexDefinition> DecodeIndex(wire::Index::Reader in);

void EncodeIndexScan(const replica::IndexScan& scan,
                     wire::IndexScan::Builder out);
absl::StatusOr<replica::IndexScan> DecodeIndexScan(wire::IndexScan::Reader in);
absl::Status DecodeKeyBound(capnp::Data::Reader in, std::string& out);
// An order key of an entry, which may be escaped.
absl::Status DecodeIndexValue(capnp::Data::Reader in, std::string& out);

// Of a client's request, or of a peer's query.
template <class Builder>
void EncodeListBounds(const replica::ListRequest& request, Builder out) {
  if (!request.start.empty()) out.setStart(AsData(request.start));
  if (!request.end.empty()) out.setEnd(AsData(request.end));
  if (request.index) EncodeIndexScan(*request.index, out.initIndex());
}

template <class Reader>
absl::Status DecodeListBounds(Reader in, replica::ListRequest& request) {
  DOVETAIL_RETURN_IF_ERROR(DecodeKeyBound(in.getStart(), request.start));
  DOVETAIL_RETURN_IF_ERROR(DecodeKeyBound(in.getEnd(), request.end));
  if (in.hasIndex()) {
    DOVETAIL_ASSIGN_OR_RETURN(request.index, DecodeIndexScan(in.getIndex()));
  }
  return absl::OkStatus();
}

// Errors: InvalidArgument unless there is one value for each object, or none.
absl::Status DecodeIndexValues(wire::ListPage::Reader in,
                               replica::ListReply& out);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_INDEX_CODEC_H_
