// Bytes as the only segment of a Cap'n Proto message, read under the limits of
// a connection. Without a table of sizes they are one at any length.
#ifndef DOVETAIL_FUZZ_SEGMENT_H_
#define DOVETAIL_FUZZ_SEGMENT_H_

#include <capnp/message.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "net/io/message_stream.h"
#include "net/wire/guarded.h"

namespace dovetail::fuzz {

// What `decode` makes of them. An exception that leaves it is a finding.
template <class Result, class Reader>
Result DecodeSegment(Result (*decode)(Reader), absl::string_view bytes) {
  std::vector<uint64_t> words(bytes.size() / 8 + 1);
  std::copy(bytes.begin(), bytes.end(), reinterpret_cast<char*>(words.data()));
  const kj::ArrayPtr<const capnp::word> segments[] = {
      {reinterpret_cast<const capnp::word*>(words.data()), words.size()}};
  capnp::SegmentArrayMessageReader message(segments,
                                           net::ReaderOptionsFor(bytes.size()));
  const auto root = net::Guarded([&]() -> absl::StatusOr<Reader> {
    return message.getRoot<typename Reader::Reads>();
  });
  if (!root.ok()) return root.status();
  return decode(*root);
}

}  // namespace dovetail::fuzz

#endif  // DOVETAIL_FUZZ_SEGMENT_H_
