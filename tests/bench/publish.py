#!/usr/bin/env python3
"""Measures every figure of docs/benchmarks.md, in 70 minutes on two cores.

  ./dev bench --all [SECTION...]

A section is a heading of that page, written as in a link. Each command is
printed before its output, and can be run by itself. The machine should be idle.
"""

import argparse
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LOAD = "--load {bin}/region_load"
TURNS = "--turns 5 --seconds 1"
# Scripts are under tests/ and get --bin. {previous} has the previous release.
SECTIONS = {
    "defaults": [
        "bench/beside.py --beside wal --turns 3 --seconds 2", "demo/bench.py",
        *(f"demo/bench.py --workload update --connections 1 --in-flight 16 "
          f"--uniform --records {keys}" for keys in (1, 10_000))],
    "latency-under-load": [
        "bench/curve.py --seconds 4 --plot docs/latency.svg"],
    "cluster-size": ["bench/cluster_size.py"],
    "bytes-written": ["bench/disk.py written"],
    "rebuilds": ["bench/disk.py --other {previous} rebuild"],
    "the-previous-release": [
        "bench/beside.py --beside {previous} --durability wal --turns 9"],
    "comparison-with-redis-and-etcd": [
        f"bench/beside.py --beside {store} {TURNS}"
        for store in ("redis", "kvrocks", "etcd --records 2000",
                      "redis --durability wal", "kvrocks --durability wal")],
    "types-and-sizes": ["bench/costs.py --turns 3 --scale 0.5 workloads sets"],
    "cold-quorum-reads": ["bench/cold_quorums.py",
                          "bench/cold_quorums.py --records 600000 --turns 3"],
    "data-larger-than-memory": [
        "bench/disk.py --kvrocks --seconds 2 cold",
        "bench/disk.py --kvrocks --scale 0.25 load"],
    "redis-clients": ["bench/disk.py --kvrocks --redis --seconds 2 memory",
                      "bench/disk.py --seconds 1 threads"],
    "http": ["bench/http_port.py"],
    "python": ["bindings/bench.py --calls 300000"],
    "json-documents": ["bench/count.py"],
    "queries-and-conditions": [
        "bindings/queries_bench.py --documents 200000 --seconds 2"],
    "browsers-and-end-users": ["bindings/js_test.py Benchmark",
                               "bindings/users_bench.py"],
    "edge-replicas": ["{bin}/dovetail-edge-table {scratch}/edge 1000000"],
    "a-fleet-over-three-years": ["bench/fleet.py --writers 20000 200000"],
    "failures": [f"real/node_kill_test.py {LOAD}",
                 f"real/region_test.py {LOAD}",
                 "real/restart_test.py --objects 800000"],
    "overload": ["real/fairness_test.py --turns 3",
                 "security/flood_test.py handshakes"],
    "regions": ["demo/regions_demo.py"],
    "moving-data": ["{bin}/dovetail-repair-table --rows 200000",
                    "{bin}/dovetail-repair-table --move --rows 200000",
                    f"real/grow_test.py {LOAD} --objects 50000 --rate 100"],
    "failure-detection": [
        "{bin}/dovetail-swim-table --nodes 5 --nodes 50 --nodes 128"],
    "partition-placement": ["{bin}/dovetail-ring-table"],
}


def output_of(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True,
                          check=True).stdout.strip()


def describe_setup() -> str:
    processor = re.search(r"model name\s*: (.*)",
                          Path("/proc/cpuinfo").read_text("utf-8"))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return (f"commit {output_of('git', 'describe', '--always', '--dirty')}; "
            f"{len(os.sched_getaffinity(0))} cores of "
            f"{processor[1] if processor else os.uname().machine}; "
            f"{memory / (1 << 30):.0f} GiB")


def command_of(line: str, places: dict[str, str]) -> list[str]:
    program, *arguments = (word.format(**places) for word in line.split())
    if not program.endswith(".py"):
        return [program, *arguments]
    # The system's interpreter has the modules of the system's packages.
    return ["/usr/bin/python3", "-B", f"tests/{program}", "--bin",
            places["bin"], *arguments]


def succeeds(command: list[str]) -> bool:
    print(f"\n$ {shlex.join(command)}", flush=True)
    began = time.monotonic()
    status = subprocess.run(command, cwd=ROOT, check=False).returncode
    print(f"exit status {status} after {time.monotonic() - began:.0f} s",
          flush=True)
    return status == 0


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("sections", nargs="*", metavar="SECTION",
                        help="\n".join(SECTIONS))
    options = parser.parse_args()
    if not set(options.sections) <= set(SECTIONS):
        parser.error(f"the sections are: {', '.join(SECTIONS)}")
    chosen = {name: SECTIONS[name] for name in options.sections or SECTIONS}
    places = {"bin": os.path.abspath(options.bin)}
    if any("{previous}" in line for it in chosen.values() for line in it):
        places["previous"] = output_of(sys.executable,
                                       "tests/released/previous_release.py")
    print(describe_setup())
    failed = []
    for number, (name, lines) in enumerate(chosen.items(), 1):
        print(f"\n## {name} ({number} of {len(chosen)})")
        with tempfile.TemporaryDirectory() as places["scratch"]:
            results = [succeeds(command_of(line, places)) for line in lines]
        if not all(results):
            failed.append(name)
    if failed:
        print(f"\nbench: incomplete: {' '.join(failed)}", file=sys.stderr)
        return 1
    print("\nbench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
