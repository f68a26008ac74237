#!/bin/bash
# Rearranges the code of BIN/dovetaild by a profile, with BOLT:
#
#   optimize_node.sh BIN LOAD_SCRIPT
#
# It replaces the program, so that tests, benchmarks and packages all get the same
# one. LOAD_SCRIPT is a Python script that runs the training load, given a
# directory of programs.
set -euo pipefail
(($# == 2)) || { sed -n 's/^#   /usage: /p' "$0" >&2; exit 2; }
bin=$(readlink -f "$1")
load=$2
node=$bin/dovetaild
PATH=/usr/lib/llvm-22/bin:$PATH

[[ $(readelf --sections --wide "$node") != *.note.bolt_info* ]] || exit 0

work=$(mktemp -d "$bin/../optimize.XXXXXX")
trap 'rm -rf "$work"' EXIT

# BOLT says a lot, which only matters if it fails.
quietly() {
  "$@" >"$work/log" 2>&1 || {
    tail -n 20 "$work/log" >&2
    echo "optimize_node.sh: $1 failed" >&2
    exit 1
  }
}

echo "optimizing dovetaild, 1 of 3: instrumenting it"
mkdir "$work/bin" "$work/profiles"
cp "$bin/dovetail" "$bin/dovetail-bench" "$work/bin"
quietly llvm-bolt "$node" -o "$work/bin/dovetaild" -instrument \
  -instrumentation-file="$work/profiles/node" -instrumentation-file-append-pid

echo "optimizing dovetaild, 2 of 3: profiling three nodes under load on loopback"
python3 -B "$load" "$work/bin"
quietly merge-fdata -o "$work/profile" "$work"/profiles/*

echo "optimizing dovetaild, 3 of 3: rearranging its code"
quietly llvm-bolt "$node" -o "$work/dovetaild" -data="$work/profile" \
  -reorder-blocks=ext-tsp -reorder-functions=cdsort -split-functions \
  -split-all-cold -split-eh
mv "$work/dovetaild" "$node"
