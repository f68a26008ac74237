# Crash recovery and the handling of corrupt files depend on details of RocksDB
# that change between versions, often without a compile error.
set(tested_rocksdb 7.8 9.10)
string(REGEX MATCH "^[0-9]+\\.[0-9]+" found_rocksdb "${RocksDB_VERSION}")
list(FIND tested_rocksdb "${found_rocksdb}" tested_index)
if(tested_index EQUAL -1 AND NOT DOVETAIL_UNTESTED_ROCKSDB AND
   NOT "$ENV{DOVETAIL_UNTESTED_ROCKSDB}")
  list(JOIN tested_rocksdb " and " tested_rocksdb)
  message(FATAL_ERROR
    "Found RocksDB ${RocksDB_VERSION}, but Dovetail is tested only with "
    "${tested_rocksdb}. To build anyway, set DOVETAIL_UNTESTED_ROCKSDB=ON as a "
    "CMake option or in the environment, and run `./dev test` before storing "
    "data. DOVETAIL_CLIENT_ONLY=ON needs no RocksDB.")
endif()
