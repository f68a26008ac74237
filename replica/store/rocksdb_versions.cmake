# Crash recovery and the handling of corrupt files depend on details of RocksDB
# that change between versions, often without a compile error. These versions
# pass the tests of that, which `./dev test --rocksdb` runs.
set(tested_rocksdb 7.8 9.10)

string(REGEX MATCH "^[0-9]+\\.[0-9]+" found_rocksdb "${RocksDB_VERSION}")
set(DOVETAIL_ACCEPTS_ROCKSDB OFF)
if(RocksDB_FOUND AND (found_rocksdb IN_LIST tested_rocksdb OR
                      DOVETAIL_UNTESTED_ROCKSDB OR "$ENV{DOVETAIL_UNTESTED_ROCKSDB}"))
  set(DOVETAIL_ACCEPTS_ROCKSDB ON)
endif()

function(check_rocksdb_version)
  list(JOIN tested_rocksdb " and " tested)
  set(found "Found RocksDB ${RocksDB_VERSION}, but Dovetail is tested only with ${tested}.")
  set(check "`./dev test --rocksdb PREFIX` before you store data")
  if(NOT DOVETAIL_ACCEPTS_ROCKSDB)
    message(FATAL_ERROR
      "${found} To build anyway, set DOVETAIL_UNTESTED_ROCKSDB=ON as a CMake option "
      "or in the environment, and run ${check}. DOVETAIL_CLIENT_ONLY=ON needs no "
      "RocksDB.")
  elseif(NOT found_rocksdb IN_LIST tested_rocksdb)
    message(WARNING "${found} Run ${check}.")
  endif()
endfunction()
