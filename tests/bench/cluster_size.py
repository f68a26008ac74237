#!/usr/bin/env python3
"""What does an operation cost as a cluster grows, and batches become smaller?

  python3 tests/bench/cluster_size.py --bin build/release/bin

Clusters of 3 and 12 nodes take turns under YCSB A, with mutual TLS, client
routing and 192 operations in flight. A node has one event loop, so its CPU per
operation bounds the node's rate, however many cores there are.
"""

import argparse
import statistics
import sys
import tempfile
from pathlib import Path

from beside import Cluster, ClusterError, Store, bench_of

SIZES = (3, 12)


def loop_ns(store: Store) -> int:
    """The event loop is the main thread."""
    return sum(int(Path(f"/proc/{pid}/schedstat").read_text("ascii").split()[0])
               for pid in store.pids)


def measure(options: argparse.Namespace, size: int) -> tuple[float, float]:
    with tempfile.TemporaryDirectory() as directory, Cluster(
            options.bin, directory, names=[f"n{n}" for n in range(size)],
            partitions=256) as cluster:
        cluster.wait_until_met()
        store = Store("dovetail", [*bench_of(
            options.bin, [node.address for node in cluster.nodes],
            [node.process.pid for node in cluster.nodes]), "--route",
            "--uniform"], counts_calls=False)
        store.run(["--skip-run"])
        before = loop_ns(store)
        report = store.run(["--skip-load", "--seconds", str(options.seconds)])
        return (report["server_cpu_us_per_operation"],
                (loop_ns(store) - before) / 1000 / report["operations"])


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--seconds", type=float, default=5, help="of a turn")
    parser.add_argument("--turns", type=int, default=3)
    options = parser.parse_args()
    if options.turns < 1 or not options.seconds > 0:
        parser.error("--turns and --seconds must be above 0")
    try:
        turns = [[measure(options, size) for size in SIZES]
                 for _ in range(options.turns)]
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print(f"{'nodes':>6}{'CPU each, us':>16}{'event loops, us':>18}")
    for size, figures in zip(SIZES, zip(*turns)):
        total, loops = map(statistics.median, zip(*figures))
        print(f"{size:6}{total:16.1f}{loops:18.1f}")
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
