#!/usr/bin/env python3
"""Nodes with two shards each do a little of everything: TSan reports nothing.

  python3 tests/real/race_test.py --bin build/tsan/bin [--seconds 60]

Under clients of all kinds, each node in turn is inspected, backed up, told to
read its identity again, stopped and started.
"""

import argparse
import itertools
import os
import pathlib
import random
import signal
import sys
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import clients  # noqa: E402
from cluster import START_SECONDS_MAX, Cluster, Node  # noqa: E402


def bother(cluster: Cluster, node: Node, turn: int) -> None:
    node.process.send_signal(signal.SIGHUP)
    for command in (["status"], ["digest"], ["cluster", "status"],
                    ["bucket", "create", f"b{turn}", "--r", "1"],
                    ["backup", "create", f"b{turn}"]):
        cluster.run(command, node)
    node.process.send_signal(signal.SIGTERM)
    cluster.wait_stopped(node, START_SECONDS_MAX)
    harness.heal(cluster)


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    cluster = Cluster(options.bin, directory, shards=2)
    with cluster, open(os.path.join(directory, "clients.log"), "wb") as log:
        recorder = harness.recorder_in(directory, cluster)
        loads = [clients.Load(cluster, node, "quorum", clients.of_all_kinds(
            random.Random(node.name), node.name), recorder, log)
            for node in cluster.nodes]
        for load in loads:
            load.start()
        end = time.monotonic() + options.seconds
        for turn, node in enumerate(itertools.cycle(cluster.nodes)):
            time.sleep(3)  # of load alone
            if time.monotonic() > end:
                break
            bother(cluster, node, turn)
        yield from harness.judge(cluster, loads, recorder)
        print(harness.summary(recorder))
        cluster.stop_all()
    for file in pathlib.Path(directory).glob("*.log"):
        if b"ThreadSanitizer" in file.read_bytes():
            yield f"TSan has a report in {file}"


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--seconds", type=float, default=30)
    return harness.run("race", parser, play)


if __name__ == "__main__":
    sys.exit(main())
