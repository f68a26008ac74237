#!/usr/bin/env python3
"""What do quorums cost on three nodes whose data is larger than their caches?

  ./dev bench --quorums [--other DIR]

Keys are uniform, and 192 operations are in flight. With --other, the builds
take turns, each with its own client. The figures are sums over the nodes, per
operation, and medians of the turns. File reads exclude those of compactions.
"""

import argparse
import contextlib
import statistics
import sys
import time

from beside import Report, Store, bench_of
# Untyped helpers of the tests, which `beside` has put on the path.
from cluster import ClusterError  # type: ignore[import]
from costs import cpu_of, wait_for_compactions
from servers import Figures, dovetail

SETTINGS = "block_cache_mb = 16\nrow_cache_mb = 8\nmemtables_mb = 64"
RUNS = {"C, R = 1": "--workload c --r one", "C": "--workload c",
        "A, R = 1": "--workload a --r one", "A": "--workload a",
        "overwrite": "--workload update"}


def start(stack: contextlib.ExitStack, options: argparse.Namespace,
          binaries: str, client: str, keys: str) -> Store:
    cluster = stack.enter_context(
        dovetail(options, binaries, SETTINGS, "abc", shards=1)).cluster

    def store() -> Store:
        command = bench_of(client, [node.address for node in cluster.nodes],
                           [node.process.pid for node in cluster.nodes])
        return Store(binaries,
                     [*command, "--route", "--uniform", *keys.split()])

    print(f"loading {binaries}", file=sys.stderr)
    store().run("--skip-run --timeout 30s --in-flight 512".split())
    cluster.stop_all()  # empties the memtables
    for node in cluster.nodes:
        cluster.launch(node)
    for node in cluster.nodes:
        cluster.wait_ready(node)
    cluster.wait_until_met()
    return store()


def run(store: Store, arguments: str, seconds: float) -> Report:
    report = store.run(f"--skip-load --seconds {seconds} --seed "
                       f"{time.time_ns()} {arguments}".split())
    if "--workload c" not in arguments:
        wait_for_compactions(store)  # they would slow the other build down
    return report


def figures_of(reports: dict[str, Report]) -> Figures:
    reads = {name: report["file_reads"] for name, report in reports.items()}

    def beside_writes(name: str) -> float:  # half of A's operations are reads
        return 2 * reads[name] - reads["overwrite"]

    return {"file reads, R = 1": reads["C, R = 1"],
            "file reads, R = 2": reads["C"],
            "beside writes, R = 1": beside_writes("A, R = 1"),
            "beside writes, R = 2": beside_writes("A"),
            "file reads, overwrite": reads["overwrite"],
            **{f"{name}: CPU, us": cpu_of(reports[name])
               for name in ("A", "C", "overwrite")}}


def compare(title: str, stores: list[Store], turns: int,
            seconds: float) -> None:
    for store in stores:
        wait_for_compactions(store)
        run(store, RUNS["C"], seconds)  # fills the caches
    columns: list[list[Figures]] = [[] for _ in stores]
    for turn in range(turns):
        print(f"turn {turn + 1} of {turns}", file=sys.stderr)
        reports: list[dict[str, Report]] = [{} for _ in stores]
        pairs = list(zip(stores, reports))
        for name, arguments in RUNS.items():
            # Neither build always runs first.
            for store, its in reversed(pairs) if turn % 2 else pairs:
                its[name] = run(store, arguments, seconds)
        for column, its in zip(columns, reports):
            column.append(figures_of(its))
    print(f"\n{title:26}{'dovetail':>10}"
          + f"{'other':>10}{'ratio':>8}" * (len(stores) - 1))
    for row in columns[0][0]:
        values = [[figures[row] for figures in column] for column in columns]
        cells = "".join(f"{statistics.median(it):10.2f}" for it in values)
        if len(values) > 1 and all(values[1]):
            ratios = [ours / theirs for ours, theirs in zip(*values)]
            low, median, high = statistics.quantiles(ratios)
            cells += f"{median:8.2f} (quartiles {low:.2f}, {high:.2f})"
        print(f"  {row:24}{cells}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--other", metavar="DIR",
                        help="also measure the Dovetail programs in DIR")
    parser.add_argument("--records", type=int, default=2_000_000,
                        help="of 100 bytes; by default ten times the caches")
    parser.add_argument("--turns", type=int, default=16)
    parser.add_argument("--seconds", type=float, default=1.5,
                        help="of each run")
    options = parser.parse_args()
    if options.records < 30 or options.turns < 2 or not options.seconds > 0:
        parser.error("--records must be at least 30, --turns at least 2, and "
                     "--seconds above 0")
    builds = [options.bin, *[options.other] * bool(options.other)]
    try:
        with contextlib.ExitStack() as stack:
            compare("distinct keys", [
                start(stack, options, build, build,
                      f"--records {options.records}")
                for build in builds], options.turns, options.seconds)
        with contextlib.ExitStack() as stack:
            compare("keys of one tag", [start(
                stack, options, options.bin, options.bin,
                f"--records {options.records // 30} --value-bytes 1000 "
                "--key-prefix {tag}")], 3, options.seconds)
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
