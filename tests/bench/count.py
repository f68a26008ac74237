#!/usr/bin/env python3
"""Counts the instructions and allocations of a request on three nodes.

  ./dev bench --count [--record] [--profiles DIR]

Fails if a count is more than 3% above the one recorded in counts.json, or if a
ratio of two exceeds its limit. WORKLOAD+bench runs with an index on the field
that it changes, and WORKLOAD+other with an index in another bucket. With @ in
place of +, that bucket has a schema instead. WORKLOAD:unsampled runs without
the sample that `dovetail top` shows.
"""

import argparse
import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

RECORD = Path(__file__).with_name("counts.json")
WORKLOADS = ("read", "write", "set-add", "get", "set", "lpush", "counter-add",
             "record", "json-write", "json-patch", "json-read",
             "json-write+bench", "json-patch+bench", "json-write+other",
             "write+other", "set-ttl", "set-expired", "json-write@bench",
             "json-patch@bench", "json-write@other", "write@other",
             "read:unsampled", "get:unsampled")
RISE_MAX = 0.03
RATIOS_MAX = (("json-write", "record", 3),
              ("json-write+bench", "json-write", 1.4),
              ("json-patch+bench", "json-patch", 1.4),
              ("json-write+other", "json-write", 1.02),
              ("write+other", "write", 1.02),
              ("json-write@bench", "json-write", 1.4),
              ("json-patch@bench", "json-patch", 1.4),
              ("json-write@other", "json-write", 1.01),
              ("write@other", "write", 1.01),
              ("read", "read:unsampled", 1.02),
              ("get", "get:unsampled", 1.02))


def count(binaries: str, workload: str, profiles: str) -> dict[str, float]:
    name, *extra = workload.replace("+", " index ").replace(
        "@", " schema ").replace(":", " ").split()
    with tempfile.TemporaryDirectory() as directory:
        profile = Path(profiles or directory, f"{workload}.callgrind")
        profile.parent.mkdir(parents=True, exist_ok=True)
        done = subprocess.run(
            ["valgrind", "--tool=callgrind", "--toggle-collect=*RunCounted*",
             f"--callgrind-out-file={profile}",
             os.path.join(binaries, "dovetail-count"), name, directory,
             *extra],
            capture_output=True, text=True, check=False)
    collected = re.search(r"Collected : ([1-9]\d*)", done.stderr)
    if done.returncode != 0 or collected is None:
        sys.exit(f"bench: counting {workload} failed:\n{done.stderr}")
    operations, allocations = map(int, re.findall(r"\d+", done.stdout))
    return {"instructions": round(int(collected[1]) / operations),
            "allocations": round(allocations / operations, 1)}


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--record", action="store_true",
                        help="write the counts to counts.json")
    parser.add_argument("--profiles", default="", metavar="DIR",
                        help="keep the profiles there, for callgrind_annotate")
    options = parser.parse_args()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        counts = dict(zip(WORKLOADS, pool.map(
            lambda name: count(options.bin, name, options.profiles),
            WORKLOADS)))
    recorded = json.loads(RECORD.read_text(encoding="ascii"))
    machine = os.uname().machine
    risen = []
    for name, figures in counts.items():
        print(f"{name:17}", end="")
        for what, figure in figures.items():
            change = figure / recorded.get(machine, {}).get(
                name, figures)[what] - 1
            print(f"{figure:10,} {what} ({change:+.1%})", end="")
            if change > RISE_MAX:
                risen.append(f"{what} of {name}")
        print()
    for name, base, most in RATIOS_MAX:
        ratio = counts[name]["instructions"] / counts[base]["instructions"]
        print(f"bench: {name} costs {ratio:.3f} times {base}; the limit is "
              f"{most}")
        if ratio > most:
            return 1
    if options.record:
        recorded[machine] = counts
        RECORD.write_text(json.dumps(recorded, indent=2) + "\n",
                          encoding="ascii")
    elif machine not in recorded:
        print(f"bench: no counts are recorded for {machine}; use --record")
        return 77  # skipped, for ctest
    elif risen:
        print(f"bench: more than {RISE_MAX:.0%} above {RECORD.name}:",
              ", ".join(risen))
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
