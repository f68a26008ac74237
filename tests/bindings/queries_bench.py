"""The cost of a query in a small and a large bucket, and of a condition.

  ./dev bench --queries [--documents 1000000] [--seconds 5]

Three secured nodes. CPU time is that of all nodes and the client together.
"""

import argparse
import json
import os
import random
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from fixture import ARGUMENTS, BIN, Cluster, dovetail, harness

RESULTS = 50
QUERIED_VALUES = 100
ROUNDS = 5
QUERY_RATIO_MAX = 2


def cpu_seconds(cluster):
    ticks = 0
    for node in cluster.nodes:
        stat = Path(f"/proc/{node.process.pid}/stat").read_text().split()
        ticks += int(stat[13]) + int(stat[14])
    return ticks / os.sysconf("SC_CLK_TCK") + time.process_time()


def load(cluster, name, count):
    """Each value of "group" has RESULTS documents, spread over all keys."""
    path = Path(cluster.directory, f"{name}.jsonl")
    with path.open("w") as file:
        for i in range(count):
            print(json.dumps({"id": f"{i:08}", "group": i % (count // RESULTS),
                              "customer": f"customer {i % 977}", "total": i}),
                  file=file)
    subprocess.run([BIN / "dovetail", "--node", cluster.nodes[0].address,
                    "json", "import", name, path, "--key", "id",
                    "--timeout", "60s"], check=True)


def repeat(call, seconds):
    """Returns the duration of each call."""
    times = []
    end = time.perf_counter() + seconds
    while (start := time.perf_counter()) < end or not times:
        call()
        times.append(time.perf_counter() - start)
    return times


def await_idle(cluster):
    def is_idle():
        before = cpu_seconds(cluster)
        time.sleep(1)
        return cpu_seconds(cluster) - before < 0.1

    harness.wait_until(is_idle, "compactions to end", 900)


def compare_queries(cluster, db, options):
    counts = {"small": 10_000, "large": options.documents}
    for name, count in counts.items():
        load(cluster, name, count)
        start = time.monotonic()
        db.bucket(name).create_index("/group")
        print(f"indexing {count:,} documents: {time.monotonic() - start:.1f} s")
    await_idle(cluster)

    def find(name, value):
        found = db.bucket(name).find(("/group", "==", value), limit=RESULTS)
        harness.require(len(found) == RESULTS, f"{len(found)} results")

    costs = {name: [] for name in counts}
    for name in ROUNDS * list(counts):
        for value in range(QUERIED_VALUES):  # warms the caches
            find(name, value)
        before = cpu_seconds(cluster)
        times = repeat(
            lambda name=name: find(name, random.randrange(QUERIED_VALUES)),
            options.seconds / ROUNDS)
        costs[name].append((cpu_seconds(cluster) - before) / len(times))
    small, large = map(statistics.median, costs.values())
    print(f"{RESULTS} results: {small * 1000:.2f} ms of CPU among 10,000, "
          f"{large * 1000:.2f} ms among {options.documents:,}: "
          f"{large / small:.2f} times")
    return large / small


def compare_writes(db, seconds):
    db.bucket("b").counter("stock").add(10**9)

    def sell(is_conditional):
        with db.batch() as batch:
            stock = batch.bucket("b").counter("stock")
            if is_conditional:
                stock.require(at_least=1)
            stock.add(-1)

    times = {False: [], True: []}
    for kind in ROUNDS * list(times):
        times[kind] += repeat(lambda kind=kind: sell(kind), seconds / ROUNDS)
    plain, conditional = map(statistics.median, times.values())
    print(f"median latency: {plain * 1000:.2f} ms for a quorum write, "
          f"{conditional * 1000:.2f} ms with a condition: "
          f"{conditional / plain:.2f} times")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--documents", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--partitions", type=int, default=256)
    options = parser.parse_args(ARGUMENTS)
    with (tempfile.TemporaryDirectory() as folder,
          Cluster(str(BIN), folder, partitions=options.partitions) as cluster,
          dovetail.connect([it.address for it in cluster.nodes],
                           timeout=60) as db):
        harness.wait_until(
            lambda: all(cluster.run(["hll", "read", "b", "k"], node,
                                    False).returncode == 0
                        for node in cluster.nodes), "the cluster to form")
        compare_writes(db, options.seconds)
        ratio = compare_queries(cluster, db, options)
    harness.require(options.seconds < 1 or ratio <= QUERY_RATIO_MAX,
                    f"the limit is {QUERY_RATIO_MAX} times")
    print("bench: done")


main()
