#!/usr/bin/env python3
"""The HTTP port beside the Redis port and etcd's JSON gateway.

Each has three nodes and 64 keep-alive connections to the first, with one
request in flight on each. Values have 1,000 bytes. Prints the medians of
alternating turns, and of the ratios within each turn.
"""

import argparse
import contextlib
import statistics
import sys
import tempfile

from beside import Report, Store, bench_of, start_doors, start_other
# Untyped helpers of the tests, which `beside` has put on the path.
from cluster import Cluster, ClusterError, free_port  # type: ignore[import]

SHAPE = ["--connections", "1", "--in-flight", "64", "--value-bytes", "1000"]
FIGURES = {"operations a second": "operations_per_second",
           "servers' CPU each, us": "server_cpu_us_per_operation"}


def start_http(stack: contextlib.ExitStack, binaries: str) -> Store:
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    cluster = Cluster(binaries, directory, secured=False)
    address = f"127.0.0.1:{free_port(cluster.taken)}"
    cluster.nodes[0].environment["DOVETAILD_HTTP_LISTEN"] = address
    stack.enter_context(cluster).wait_until_met()
    pids = [node.process.pid for node in cluster.nodes]
    return Store("HTTP", [*bench_of(binaries, [address], pids),
                          "--store", "http"])


def start_etcd(stack: contextlib.ExitStack, binaries: str) -> Store:
    store = start_other(stack, "etcd", binaries, "fsync")
    nodes = store.bench.index("--nodes") + 1
    store.bench[nodes] = store.bench[nodes].split(",")[0]
    return store


def print_table(title: str, stores: list[Store],
                turns: list[list[Report]]) -> None:
    names = [store.name for store in stores]
    print(f"\n{title:24}", *(f"{name:>12}" for name in names),
          *(f"{'HTTP/' + name:>16}" for name in names[1:]))
    for label, key in FIGURES.items():
        rows = [[report[key] for report in turn] for turn in turns]
        ratios = [[row[0] / max(it, 1e-9) for it in row[1:]] for row in rows]
        print(f"  {label:22}",
              *(f"{statistics.median(it):12,.0f}" for it in zip(*rows)),
              *(f"{statistics.median(it):16.2f}" for it in zip(*ratios)),
              flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--records", type=int, default=10_000,
                        help="a turn writes or reads this many")
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--no-etcd", action="store_true")
    words = parser.parse_args()
    if min(words.turns, words.records) < 1:
        parser.error("--turns and --records must be above 0")
    common = [*SHAPE, "--workload", "c", "--records", str(words.records)]
    loads = {"writes": ["--skip-run"],
             "reads": ["--skip-load", "--operations", str(words.records)]}
    try:
        with contextlib.ExitStack() as stack:
            stores = [start_http(stack, words.bin),
                      start_doors(stack, "Redis port", words.bin, "fsync")]
            if not words.no_etcd:
                stores.append(start_etcd(stack, words.bin))
            for title, load in loads.items():
                print_table(title, stores, [
                    [store.run([*common, *load]) for store in stores]
                    for _ in range(words.turns)])
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
