#!/bin/bash
# Usage: ./dev test --rocksdb PREFIX [FOLDER]
#
# Builds a node against the RocksDB that is installed in PREFIX, and runs the
# tests of storage, crashes and corruption. It builds in FOLDER, by default
# build/rocksdb; for another PREFIX, only the users of RocksDB are compiled again.
set -euo pipefail
(($# == 1 || $# == 2)) || { sed -n 's/^# //; 2p' "$0" >&2; exit 2; }
prefix=$(readlink -m "$1")
build=$(readlink -m "${2:-build/rocksdb}")
units=(replica_storage_tests replica_adapter_tests replica_space_tests)

# The prefix may bring a newer C++ runtime, which its RocksDB then needs. But the
# allocator stays this system's: conda-forge's jemalloc does not replace
# aligned_alloc, and so crashes when it frees Asio's memory.
mkdir -p "$build/allocator"
ln -sf "$(c++ -print-file-name=libjemalloc.so.2)" "$build/allocator/"
cmake --preset demo --fresh -B "$build" --log-level=WARNING \
  -DRocksDB_ROOT="$prefix" -DDOVETAIL_UNTESTED_ROCKSDB=ON -DDOVETAIL_WERROR=OFF \
  -DCMAKE_EXE_LINKER_FLAGS="-L$prefix/lib -Wl,-rpath,$build/allocator:$prefix/lib"
found=$(sed -n 's/^RocksDB_DIR:[A-Z]*=//p' "$build/CMakeCache.txt")
if [[ $found != "$prefix"/* ]]; then
  echo "$prefix has no CMake package of RocksDB; found only $found" >&2
  exit 2
fi
python3 -B src/build_progress.py cmake --build "$build" -j "$(nproc)" \
  --target dovetaild dovetail "${units[@]}"

failed=0
# RocksDB may answer a corrupt file with an endless loop.
printf '%s\n' "${units[@]/#/$build/bin/}" |
  xargs -P "$(nproc)" -n 1 timeout --verbose 20m || failed=1
ctest --test-dir "$build" -j "$((2 * $(nproc)))" -L '^storage$' \
  --no-tests=error --output-on-failure || failed=1
((failed == 0)) || { echo "RocksDB in $prefix: FAILED" >&2; exit 1; }
echo "RocksDB in $prefix: the storage, crash and corruption tests pass"
