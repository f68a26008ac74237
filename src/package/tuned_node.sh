#!/bin/bash
# Builds build/tuned/bin/dovetaild: with RocksDB built for speed, and compiled
# by a profile of three nodes under load. On x86-64, BOLT then rearranges it. Run
# by `./dev build release --tuned`, in the repository, when build/release is up
# to date. Its argument is the Python script that runs the load, given a
# directory of programs.
set -euo pipefail
load=${1:?usage: tuned_node.sh LOAD_SCRIPT}
release=build/release/bin
tuned=build/tuned/bin
# Apart from the result, so that a node that counts is never taken for it.
work=build/tuned/work
rocksdb=$(python3 -B src/package/tuned_rocksdb.py)

# compile generate|use
compile() {
  cmake --preset release -B $work -DDOVETAIL_PROFILE="$1" \
    -DCMAKE_CXX_COMPILER=g++ \
    -DDOVETAIL_ROCKSDB_LIBRARY="$rocksdb" >/dev/null
  cmake --build $work -j "$(nproc)" --target dovetaild
}

is_current() {
  local input
  for input in $release/dovetaild "$rocksdb" "$load" src/package/tuned*; do
    [[ $tuned/dovetaild -nt $input ]] || return 1
  done
}

mkdir -p $tuned
cp -f $release/dovetail $release/dovetail-bench $tuned
is_current && exit

echo "tuned, 1 of 3: building an instrumented node"
compile generate
echo "tuned, 2 of 3: profiling three nodes under load on loopback"
find $work -name '*.gcda' -delete
cp $release/dovetail $release/dovetail-bench $work/bin
python3 -B "$load" $work/bin
if [[ -z $(find $work -name '*.gcda') ]]; then
  echo "tuned_node.sh: no profile data was written; GCC is required" >&2
  exit 1
fi
echo "tuned, 3 of 3: building with profile-guided optimization"
compile use
[[ $(uname -m) != x86_64 ]] || src/package/optimize_node.sh $work/bin "$load"
mv $work/bin/dovetaild $tuned
