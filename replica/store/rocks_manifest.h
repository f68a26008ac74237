// Whether a table is the one that the manifest means by its name, and not a
// copy of another node's. RocksDB checks that for all tables or for none, and
// with a stand-in (rocks_stand_ins.h) it has to be none.
//
// Source: table/unique_id.cc and db/version_edit.cc of RocksDB 7.8. The id of a
// table in the manifest begins with the low bits of the random session that
// wrote it, and the table names that session.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_MANIFEST_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_MANIFEST_H_

#include <cstdint>
#include <map>
#include <string>

#include "rocksdb/env.h"
#include "rocksdb/status.h"
#include "rocksdb/table_properties.h"

namespace dovetail::replica {

class ManifestIds {
 public:
  rocksdb::Status Read(rocksdb::Env& env, const std::string& directory);
  // Cost: a search through the manifest for each session.
  bool Has(uint64_t table, const rocksdb::TableProperties& properties);

 private:
  std::string records_;
  std::map<std::string, bool> sessions_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_MANIFEST_H_
