#!/usr/bin/env python3
"""The rate at which a node bootstraps from another region, near and far.

  ./dev bench --remote-bootstrap

One node has all data and empty delta logs. The first node of a second region
copies the data by hash-tree repair, through the proxy of tests/demo/wan.py.

Fixed costs and rate limits would move the ratio towards 1. The clock therefore
starts when the data begins to flow, and transfer_mb_per_second is 0.
"""

import argparse
import os
import sys
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
from wan_cluster import (SHARDS, WanCluster, random_value,  # noqa: E402
                         write_line)

MB = 1_000_000
FILL_BYTES = 16 * MB  # per `dovetail exec`
STARTED_SHARE = 0.005
RATIO_MIN = 0.7


def fill(cluster: WanCluster, options: argparse.Namespace) -> int:
    """Returns the total size of the values."""
    size = options.value_bytes
    numbers, step = range(options.data_mb * MB // size), FILL_BYTES // size
    for first in numbers[::step]:
        cluster.fill(write_line(f"key-{i}", random_value(size))
                     for i in numbers[first:first + step])
    cluster.wait_for_empty_logs()
    return len(numbers) * size


def measure(options: argparse.Namespace, directory: str,
            round_trip_ms: int) -> float:
    """Bytes of values per second."""
    os.mkdir(directory)
    with WanCluster(options.bin, directory, ["a1"], replicas=1,
                    round_trip_ms=round_trip_ms, partitions=options.partitions,
                    settings="transfer_mb_per_second = 0") as cluster:
        def received() -> int:
            return cluster.wan.traffic()["a1", "b1"]

        total = fill(cluster, options)
        cluster.admit(cluster.join("b1"))
        committed = time.monotonic()
        harness.wait_until(lambda: received() >= STARTED_SHARE * total,
                           "the transfer to start")
        began, early = time.monotonic(), received()
        harness.require(early < total / 2, "too little data: raise --data-mb")
        # Polling the proxy takes less CPU from the nodes than the CLI does.
        harness.wait_until(lambda: received() >= total, "the data",
                           60 + 2 * options.data_mb)
        cluster.wait_for_transfers()
        seconds = time.monotonic() - began
        rate = (total - early) / seconds
        print(f"  {round_trip_ms:3} ms: {rate / MB:5.1f} MB/s for "
              f"{seconds:.1f} s, after {began - committed:.1f} s of start-up; "
              f"{received() / MB:.1f} MB on the wire", flush=True)
        differences = harness.demo.wait_until_identical(cluster)
        harness.require(not differences, f"the copies differ: {differences}")
        return rate


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    print(f"{options.data_mb} MB in values of {options.value_bytes:,} random "
          f"bytes, {options.partitions} partitions, {SHARDS} shards, no TLS",
          flush=True)
    near = measure(options, os.path.join(directory, "near"), 0)
    far = measure(options, os.path.join(directory, "far"),
                  options.round_trip_ms)
    print(f"ratio {far / near:.2f} (target {RATIO_MIN})")
    if far / near < RATIO_MIN:
        yield f"the ratio is below {RATIO_MIN}"


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--partitions", type=int, default=64)
    parser.add_argument("--data-mb", type=int, default=128)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--round-trip-ms", type=int, default=80)
    return harness.run("remote-bootstrap", parser, play)


if __name__ == "__main__":
    sys.exit(main())
