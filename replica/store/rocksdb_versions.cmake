# Crash recovery and the handling of corrupt files depend on details of RocksDB
# that change between versions, often without a compile error. These versions, in
# ascending order, pass the tests of that, which `./dev test --rocksdb` runs.
# A version between them is accepted with a warning.
set(tested_rocksdb 7.8 8.5 9.1 9.10 11.8)

list(GET tested_rocksdb 0 oldest_rocksdb)
list(GET tested_rocksdb -1 newest_rocksdb)
string(REGEX MATCH "^[0-9]+\\.[0-9]+" found_rocksdb "${RocksDB_VERSION}")
set(DOVETAIL_ACCEPTS_ROCKSDB OFF)
if(RocksDB_FOUND AND (
     (found_rocksdb VERSION_GREATER_EQUAL oldest_rocksdb AND
      found_rocksdb VERSION_LESS_EQUAL newest_rocksdb) OR
     DOVETAIL_UNTESTED_ROCKSDB OR "$ENV{DOVETAIL_UNTESTED_ROCKSDB}"))
  set(DOVETAIL_ACCEPTS_ROCKSDB ON)
endif()

function(check_rocksdb_version)
  set(found "Found RocksDB ${RocksDB_VERSION}")
  set(check "`./dev test --rocksdb PREFIX` before you store data")
  if(NOT DOVETAIL_ACCEPTS_ROCKSDB)
    message(FATAL_ERROR
      "${found}, but Dovetail supports ${oldest_rocksdb} to ${newest_rocksdb}. To "
      "build anyway, set DOVETAIL_UNTESTED_ROCKSDB=ON as a CMake option or in the "
      "environment, and run ${check}. DOVETAIL_CLIENT_ONLY=ON needs no RocksDB.")
  elseif(NOT found_rocksdb IN_LIST tested_rocksdb)
    list(JOIN tested_rocksdb ", " tested)
    message(WARNING
      "${found}, but Dovetail was tested only with ${tested}. Run ${check}.")
  endif()
endfunction()
