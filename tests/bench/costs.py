#!/usr/bin/env python3
"""What do types, sizes, shards and loading cost?

  python3 tests/bench/costs.py --bin build/release/bin [TABLE...]

The rows of a table take turns, since machines change their speed. A ratio is
the median of a row's CPU over that of the first row in the same turn. Nodes
are on loopback, without encryption, with 192 operations in flight.
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass

from beside import Cluster, ClusterError, Report, Store, bench_of
from kernel_counts import compaction_nanoseconds, compaction_waits_for_disk

THREE = ("a", "b", "c")
ONE = ("a",)


@dataclass
class Lab:
    binaries: str
    turns: int
    scale: float
    stack: contextlib.ExitStack

    def sized(self, count: int) -> int:
        return max(1, round(count * self.scale))

    def folder(self) -> str:
        return self.stack.enter_context(tempfile.TemporaryDirectory())

    def cluster(self, names: tuple[str, ...], shards: int = 1) -> Cluster:
        return self.stack.enter_context(Cluster(
            self.binaries, self.folder(), names=names, secured=False,
            shards=shards))

    def store(self, names: tuple[str, ...] = THREE, shards: int = 1,
              route: bool = True) -> Store:
        nodes = self.cluster(names, shards).nodes
        return Store("dovetail", [*bench_of(
            self.binaries, [node.address for node in nodes],
            [node.process.pid for node in nodes]), *["--route"] * route])

    def compare(self, rows: dict[str, tuple[Store, str]]) -> None:
        """In the arguments of a row, {turn} is the number of the turn."""
        reports: dict[str, list[Report]] = {name: [] for name in rows}
        for turn in range(self.turns):
            for name, (store, words) in rows.items():
                # By another seed, or the same elements would be added again.
                reports[name].append(store.run([
                    "--skip-load", "--seed", str(turn + 2), "--seconds",
                    str(max(0.2, 2 * self.scale)),
                    *words.format(turn=turn).split()]))
        print(f"{'':28}{'a second':>10}{'p99, ms':>9}"
              f"{'CPU, us':>9}{'ratio':>7}")
        first = next(iter(reports.values()))
        for name, runs in reports.items():
            rate, p99, cpu, ratio = map(statistics.median, zip(*(
                (run["operations_per_second"], run["latency_us"]["p99"] / 1000,
                 cpu_of(run), cpu_of(run) / (cpu_of(base) or float("nan")))
                for run, base in zip(runs, first))))
            print(f"  {name:26}{rate:10,.0f}{p99:9.1f}{cpu:9.1f}{ratio:7.2f}")


def cpu_of(report: Report) -> float:
    return report["server_cpu_us_per_operation"]


def wait_for_compactions(store: Store) -> None:
    """For two minutes at most. The scrub goes on: it can take hours."""
    for _ in range(400):
        before = compaction_nanoseconds(store.pids)
        time.sleep(0.3)
        if (compaction_nanoseconds(store.pids) - before < 10_000_000
                and not compaction_waits_for_disk(store.pids)):
            return
    print("  the nodes are still busy, and that is measured too")


def loaded(store: Store, words: str) -> tuple[Store, str]:
    store.run(["--skip-run", *words.split()])
    return store, words


def workloads(lab: Lab) -> None:
    # Each has nodes of its own, or one would pay for the flushes of another.
    lab.compare({
        name: loaded(lab.store(),
                     f"--workload {name} --records {lab.sized(10_000)}")
        for name in ("update", "set-add", "counter-add", "map-update",
                     *"abcdef")})


def clients(lab: Lab) -> None:
    store, words = loaded(lab.store(route=False),
                          f"--records {lab.sized(10_000)}")
    lab.compare({
        how or "each to one node": (store, f"{words} {how}")
        for how in ("", "--route", f"--rate {lab.sized(10_000)}",
                    f"--rate {lab.sized(50_000)}")})


def sets(lab: Lab) -> None:
    large, elements = lab.store(), lab.sized(1_000_000)
    add = "--workload set-add --records 1 --value-bytes 16 --operations"
    print(f"  adding {elements:,} elements")
    large.run(f"{add} {elements}".split())
    some = f"{add} {lab.sized(20_000)}"
    lab.compare({"add to a new set": (lab.store(), some + " --bucket b{turn}"),
                 f"to one of {elements:,}": (large, some)})


def rows(lab: Lab) -> None:
    stores = {}
    for count in (lab.sized(100_000), lab.sized(5_000_000)):
        print(f"  loading {count:,} rows")
        stores[count] = loaded(lab.store(), f"--records {count}")
        wait_for_compactions(stores[count][0])
    for name in ("update", "c"):
        lab.compare({f"{name}, {count:,} rows": (
            store, f"{words} --workload {name}")
            for count, (store, words) in stores.items()})


def shards(lab: Lab) -> None:
    lab.compare({
        f"one node, shards = {count}": loaded(
            lab.store(ONE, count), f"--records {lab.sized(10_000)}")
        for count in (1, 2)})


def loading(lab: Lab) -> None:
    lines, chance = lab.sized(300_000), random.Random(1)
    path = os.path.join(lab.folder(), "writes.jsonl")
    with open(path, "w", encoding="utf-8") as file:
        for i in range(lines):
            print(json.dumps({
                "type": "register", "verb": "write", "bucket": "b",
                "key": f"user{i:012}", "value": chance.randbytes(50).hex()}),
                file=file)
    ways = [(names, words) for names in (ONE, THREE)
            for words in ("exec", "exec --in-flight 2048")]
    turns = [[seconds_of(lab, names, [*words.split(), path])
              for names, words in ways] for _ in range(lab.turns)]
    for (names, words), times in zip(ways, zip(*turns)):
        print(f"  N = {len(names)}, {words:22}"
              f"{lines / statistics.median(times):8,.0f} a second")


def seconds_of(lab: Lab, names: tuple[str, ...], words: list[str]) -> float:
    """Of a command of `dovetail` at empty nodes."""
    with tempfile.TemporaryDirectory() as folder, Cluster(
            lab.binaries, folder, names=names, secured=False) as cluster:
        began = time.monotonic()
        subprocess.run([os.path.join(lab.binaries, "dovetail"), "--node",
                        cluster.nodes[0].address, *words],
                       stdout=subprocess.DEVNULL, check=True)
        return time.monotonic() - began


TABLES = {table.__name__: table
          for table in (workloads, clients, sets, rows, shards, loading)}


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--scale", type=float, default=1,
                        help="a factor for all sizes and times")
    parser.add_argument("tables", nargs="*", metavar="TABLE",
                        help=f"{', '.join(TABLES)}; by default all")
    words = parser.parse_args()
    if words.turns < 1 or not 0 < words.scale <= 100:
        parser.error("--turns must be above 0, --scale too and at most 100")
    if set(words.tables) - set(TABLES):
        parser.error(f"the tables are {', '.join(TABLES)}")
    sys.stdout.reconfigure(line_buffering=True)
    try:
        for name in words.tables or TABLES:
            print(name)
            with contextlib.ExitStack() as stack:
                TABLES[name](Lab(words.bin, words.turns, words.scale, stack))
    except (ClusterError, OSError, subprocess.CalledProcessError) as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
