#include "crdt/delta_size.h"

#include <algorithm>

#include "crdt/codec.h"
#include "crdt/delta.h"
#include "crdt/dot_codec.h"
#include "crdt/limits.h"

namespace dovetail::crdt {

size_t LeavesOf(absl::string_view delta) {
  Reader in(WithoutWriteTimes(delta));
  in.ExpectVersion();
  ReadActor(in);
  in.Varint();  // its events: the first, and how many
  in.Varint();
  const size_t objects = in.Count(1);
  in.Bytes(kBucketBytesMax);
  in.Bytes(kKeyBytesMax);
  in.Byte();  // the type
  const size_t leaves = in.Count(1);
  return in.ok() ? std::max<size_t>(1, leaves + objects - 1) : 1;
}

}  // namespace dovetail::crdt
