// The entries of a document as bytes. Consecutive dots with one timestamp share
// a header, so a document that one write made is little larger than its text.
//
//   entries = bytes:varint, run...         empty: no entries
//   run     = dot, count:varint, wall_ms:varint, logical:varint, entry...
//   entry   = head:8, [parents], name:bytes, [value:bytes]
//   head    = kind + 8 * merges + 16 * form
//   parents = form 0: none
//           | form 1: distance:varint      one earlier event of the same actor
//           | form 2: dots                 any others
#ifndef DOVETAIL_CRDT_JSON_CODEC_H_
#define DOVETAIL_CRDT_JSON_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "crdt/json/entry.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

void AppendJsonEntries(Writer& out, const Leaf& leaf);
// Fails the reader on anything that is not canonical, or over `entries_max`.
Leaf ReadJsonEntries(Reader& in, size_t entries_max = SIZE_MAX);

// One entry without its dot, for digests.
void AppendJsonEntry(Writer& out, const JsonEntry& entry);
// The same after its dot, written over `buffer` from `offset` on. Returns the
// buffer up to the end of the entry.
absl::string_view EncodeJsonEntryAt(std::string& buffer, size_t offset, Dot dot,
                                    const JsonEntry& entry);
// At least what it takes in either form, beside its dot.
size_t JsonEntryBytesMax(const JsonEntry& entry);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_CODEC_H_
