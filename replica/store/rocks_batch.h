// Our batches in RocksDB's serialized form, which is also that of its
// write-ahead log and therefore stable (its db/write_batch.cc):
//
//   batch  = sequence:64le, count:32le, record...
//   record = 05, family:varint, key:bytes, value:bytes
//          | 04, family:varint, key:bytes
//
// WriteBatch::Put would take four times the instructions.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_BATCH_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_BATCH_H_

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "crdt/codec.h"
#include "replica/store/rocks_database.h"
#include "rocksdb/write_batch.h"

namespace dovetail::replica {

inline rocksdb::WriteBatch ToRocksBatch(const WriteBatch& batch,
                                        const RocksDatabase& database) {
  constexpr uint8_t kPut = 5;
  constexpr uint8_t kDelete = 4;
  std::array<uint32_t, kFamilyCount> ids = {};
  for (size_t i = 0; i < kFamilyCount; ++i)
    ids[i] = database.families[i]->GetID();
  std::string bytes;
  bytes.reserve(12 + 12 * batch.size() + batch.bytes());
  crdt::Writer out(&bytes);
  out.Fixed64(0);
  for (int shift = 0; shift < 32; shift += 8)
    out.Byte(static_cast<uint8_t>(batch.size() >> shift));
  for (const WriteBatch::Entry& entry : batch.entries()) {
    out.Byte(entry.value ? kPut : kDelete);
    out.Varint(ids[static_cast<size_t>(entry.family)]);
    out.Bytes(entry.key);
    if (entry.value) out.Bytes(*entry.value);
  }
  return rocksdb::WriteBatch(std::move(bytes));
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_BATCH_H_
