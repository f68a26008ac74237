#!/bin/bash
# Fuzzes one target of the `fuzz` build: fuzz/run.sh TARGET SECONDS
#
# Prints one line, and the report if there is a finding. New inputs stay in
# build/fuzz/corpus/TARGET for the next run. `./dev fuzz` builds, and calls this.
set -euo pipefail
(($# == 2)) || { sed -n 's/^# //; 2p' "$0" >&2; exit 2; }
cd "$(dirname "$0")/.."
target=$1
program=build/fuzz/bin/fuzz_$target
[[ -n ${DOVETAIL_FUZZ_BUILT:-} ]] || exec ./dev fuzz "$@"
log=build/fuzz/$target.log
mkdir -p "build/fuzz/corpus/$target"
if [[ -f fuzz/${target}_seeds.py ]]; then
  python3 -B "fuzz/${target}_seeds.py" "build/fuzz/corpus/$target"
fi
# Entropic scheduling costs more than the runs themselves for join_three. No
# input of 4 KiB may take 20 s, or a piece of 64 MiB.
if "$program" -max_total_time="$2" -max_len=4096 -entropic=0 -timeout=20 \
     -malloc_limit_mb=64 -print_final_stats=1 \
     -artifact_prefix="build/fuzz/$target-" \
     "build/fuzz/corpus/$target" "fuzz/corpus/$target" >"$log" 2>&1; then
  sed -nE "s/^#([0-9]+)\s+DONE +cov: ([0-9]+).*/$target: \1 runs, \2 edges/p" \
    "$log" | grep . || { echo "$target: no coverage; see $log"; exit 1; }
else
  grep -vE '^(#[0-9]|INFO|stat::|\s+NEW_FUNC)' "$log" | cut -c -200 | sed -n 1,30p
  echo "$target: FAILED, see $log; to replay:" \
    "$program $(sed -n 's/.*Test unit written to //p' "$log")"
  exit 1
fi
