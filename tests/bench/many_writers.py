#!/usr/bin/env python3
"""What do many writers cost the nodes, and their other clients?

  python3 tests/bench/many_writers.py --bin build/release/bin [--devices 100000]

Two clusters of three nodes get the same rows, 20 for each device: one under ten
actors, one under an actor for each device. Then they take turns: a cluster is
started, and serves other clients at a fixed rate while new devices go on
writing. Prints the medians of the turns.
"""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402
from large_objects import cpu_seconds, wait_long  # noqa: E402

FEW_ACTORS = 10
OBJECTS_EACH = 20
WRITES_PER_SECOND = 500    # of devices, during a turn
OTHERS_PER_SECOND = 1_000  # half reads, half writes
WARM_SECONDS = 5


def writers(cluster: Cluster, first: int, devices: int, many: bool,
            rate: int) -> list[str]:
    return [os.path.join(cluster.binaries, "dovetail-writers"),
            cluster.nodes[0].address, str(first), str(devices),
            str(devices if many else FEW_ACTORS), str(rate)]


def others(cluster: Cluster, seconds: int) -> float:
    """Their 99th percentile, in milliseconds."""
    done = subprocess.run(
        [os.path.join(cluster.binaries, "dovetail-bench"), "--nodes",
         ",".join(node.address for node in cluster.nodes), "--records", "1000",
         "--rate", str(OTHERS_PER_SECOND), "--seconds", str(seconds), "--json"],
        capture_output=True, text=True, check=False)
    harness.require(done.returncode == 0, done.stdout + done.stderr)
    return json.loads(done.stdout.splitlines()[-1])["latency_us"]["p99"] / 1000


def resident_mib(cluster: Cluster) -> float:
    """Of the largest node."""
    pages = []
    for node in cluster.nodes:
        with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
            pages.append(int(file.read().split()[1]))
    return max(pages) * os.sysconf("SC_PAGE_SIZE") / 2**20


def stop_when_idle(cluster: Cluster) -> None:
    """Else the first turn would empty the logs."""
    wait_long("logs are empty", lambda: not any(
        one["log_entries"] for node in cluster.nodes
        for one in cluster.digest(node)["partitions"]))
    cluster.stop_all()


def turn(cluster: Cluster, first: int, many: bool,
         seconds: int) -> dict[str, float]:
    harness.heal(cluster)
    devices = (WARM_SECONDS + seconds) * WRITES_PER_SECOND // OBJECTS_EACH
    with subprocess.Popen(
            writers(cluster, first, devices, many, WRITES_PER_SECOND)) as going:
        others(cluster, WARM_SECONDS)
        cpu = cpu_seconds(cluster)
        figures = {"p99 of others, ms": others(cluster, seconds),
                   "CPU of all nodes, s": cpu_seconds(cluster) - cpu,
                   "memory of a node, MiB": resident_mib(cluster)}
    harness.require(going.returncode == 0, "writes of devices have failed")
    cluster.stop_all()
    return figures


def test(options: argparse.Namespace, directory: str) -> list[str]:
    turns: dict[bool, list[dict[str, float]]] = {False: [], True: []}
    with contextlib.ExitStack() as stack:
        clusters = {}
        for many in turns:
            at = os.path.join(directory, "many" if many else "few")
            os.mkdir(at)
            clusters[many] = stack.enter_context(Cluster(
                options.bin, at, names="abc", secured=False, partitions=256))
            harness.require(subprocess.call(writers(
                clusters[many], 0, options.devices, many, 0)) == 0,
                "the devices could not upload")
            stop_when_idle(clusters[many])
        for number in range(options.turns):
            for many, cluster in clusters.items():
                turns[many].append(turn(cluster, (number + 1) * 10**9, many,
                                        options.seconds))
                print(f"  {'many' if many else 'few'}: {turns[many][-1]}",
                      flush=True)
    print(f"| writers | {FEW_ACTORS} | {options.devices:,} |\n|---|---|---|")
    for what in turns[True][0]:
        print(f"| {what} |", " | ".join(
            f"{statistics.median(one[what] for one in all_turns):.1f}"
            for all_turns in turns.values()), "|")
    return []


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--devices", type=int, default=100_000)
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=30, help="of a turn")
    return harness.run("writers", parser, test)


if __name__ == "__main__":
    sys.exit(main())
