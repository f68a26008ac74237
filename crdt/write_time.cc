#include "crdt/write_time.h"

namespace dovetail::crdt {

void AppendWriteTime(Writer& out, const std::optional<WriteTime>& written) {
  out.Varint(written ? written->Pack() + 1 : 0);
}

std::optional<WriteTime> ReadWriteTime(Reader& in) {
  const uint64_t packed = in.Varint();
  if (packed == 0) return std::nullopt;
  const std::optional<WriteTime> written = WriteTime::Unpack(packed - 1);
  if (!written) in.Fail("a write time is out of range");
  return written;
}

}  // namespace dovetail::crdt
