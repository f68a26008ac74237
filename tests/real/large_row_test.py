#!/usr/bin/env python3
"""A row that is larger than a frame does not keep a partition from repair.

  python3 tests/real/large_row_test.py --bin build/dev/bin

Two nodes run in turns, and each takes as many concurrent values of one key as
it may. Together that is 24 MB. The third comes back on an empty disk, and must
get all of the partition.
"""

import argparse
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from join_test import SECONDS_MAX, apart  # noqa: E402

VALUE_BYTES = 1_000_000
VALUES_MAX = 12   # of that size in kLeafBytesMax


def crowd_alone(cluster: Cluster, node: Node) -> None:
    cluster.launch(node)
    cluster.wait_ready(node)
    writes = [{"type": "mv", "verb": "write-blind", "bucket": "b", "key": "k",
               "value": f"{node.name}{i:03}" * (VALUE_BYTES // 4)}
              for i in range(VALUES_MAX + 1)]
    *taken, refused = verify.execute(
        cluster.exec_at(node, "--w", "1", "--durability", "fsync",
                        "--timeout", "30s", "--in-flight", "1"), writes)
    harness.require(all(result["ok"] for result in taken), str(taken))
    harness.require("kLeafBytesMax" in refused.get("message", ""),
                    f"one value too many: {refused}")
    cluster.kill(node)


def logged(cluster: Cluster) -> int:
    return sum(partition["log_entries"] for node in cluster.nodes
               for partition in cluster.digest(node)["partitions"])


def test(options: argparse.Namespace, directory: str) -> list[str]:
    with Cluster(options.bin, directory, partitions=1) as cluster:
        first, second, third = cluster.nodes
        cluster.run(["register", "write", "other", "k", "v", "--w", "3"], first)
        cluster.kill_all()
        for node in (first, second):
            crowd_alone(cluster, node)
        for node in cluster.nodes:
            cluster.launch(node)
        for node in cluster.nodes:
            cluster.wait_ready(node)
        harness.wait_until(lambda: not apart(cluster),
                           "all to hold the same", SECONDS_MAX)
        harness.wait_until(lambda: not logged(cluster),
                           "empty logs", SECONDS_MAX)
        cluster.kill(third)
        shutil.rmtree(third.data)
        cluster.launch(third)
        cluster.wait_ready(third)
        harness.wait_until(lambda: not apart(cluster),
                           "the empty disk to be filled", SECONDS_MAX)
        cluster.stop_all()
    return []


if __name__ == "__main__":
    sys.exit(harness.run("large-row", harness.parser_of(__doc__), test))
