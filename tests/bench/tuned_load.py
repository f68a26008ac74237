#!/usr/bin/env python3
"""The load by whose profile a tuned node is compiled: tuned_load.py BIN"""

import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
from wire import RedisCluster  # noqa: E402

ENCRYPTED = ("--workload a", "--workload b --route", "--workload e",
             "--workload set-add", "--workload counter-add",
             "--workload map-update", "--connections 1 --in-flight 1")
PLAIN = ("--workload a", "--store door --in-flight 16")


def train(binaries: str, secured: bool, loads: tuple[str, ...]) -> None:
    with tempfile.TemporaryDirectory() as folder, RedisCluster(
            binaries, folder, secured=secured) as cluster:
        cluster.enable()
        for load in loads:
            print(f"  dovetail-bench {load}", flush=True)
            nodes = ",".join(
                f"127.0.0.1:{cluster.port(node)}" if "door" in load
                else node.address for node in cluster.nodes)
            subprocess.run(
                [os.path.join(binaries, "dovetail-bench"), "--nodes", nodes,
                 "--records", "5000", "--seconds", "3", *load.split()],
                stdout=subprocess.DEVNULL, check=True)
        cluster.stop_all()  # counts are written at the exit


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    train(sys.argv[1], True, ENCRYPTED)
    train(sys.argv[1], False, PLAIN)
