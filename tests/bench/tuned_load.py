#!/usr/bin/env python3
"""The load by whose profile a node is optimized: tuned_load.py BIN"""

import json
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
from wire import RedisCluster, free_port  # noqa: E402

# Requests that are not batched gain most, because they run cold code.
ALONE = "--connections 1 --in-flight 1"
FEW = "--connections 1 --in-flight 8"
ENCRYPTED = ("--workload a --route", f"{FEW} --route", ALONE, "--workload e",
             "--workload set-add", "--workload counter-add",
             "--workload map-update")
PLAIN = ("--workload a", f"{FEW} --route", f"{ALONE} --route",
         f"--store door {FEW}", f"--store http {FEW}")


def edit_documents(cluster: RedisCluster) -> None:
    print("  documents", flush=True)
    order = {"status": "open", "n": 0, "lines": [{"item": "tea", "count": 2}]}
    steps = ({"verb": "write", "value": order}, {"verb": "read"},
             {"verb": "patch",
              "value": [{"op": "increment", "path": "/n", "value": 1},
                        {"op": "insert", "path": "/lines/-", "value": {}}]})
    cluster.run(["index", "create", "orders", "/n"], cluster.nodes[0])
    for step in steps:
        lines = (json.dumps({"type": "json", "bucket": "orders", "key": str(n),
                             **step}) for n in range(2000))
        subprocess.run(
            cluster.exec_command(cluster.nodes[0], "--in-flight", "8",
                                 "--timeout", "60s"),
            input="\n".join(lines), text=True, stdout=subprocess.DEVNULL,
            check=True)


def train(binaries: str, secured: bool, loads: tuple[str, ...]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        # An instrumented node on a busy machine is slow.
        cluster = RedisCluster(binaries, folder, secured=secured,
                               settings="request_timeout_ms = 60000")
        http = f"127.0.0.1:{free_port(cluster.taken)}"
        cluster.nodes[0].environment["DOVETAILD_HTTP_LISTEN"] = http
        with cluster:
            cluster.wait_for_redis()
            for load in loads:
                print(f"  dovetail-bench {load}", flush=True)
                nodes = http if "http" in load else ",".join(
                    f"127.0.0.1:{cluster.port(node)}" if "door" in load
                    else node.address for node in cluster.nodes)
                subprocess.run(
                    [os.path.join(binaries, "dovetail-bench"), "--nodes", nodes,
                     "--records", "2000", "--seconds", "3", "--timeout", "60s",
                     *load.split()], stdout=subprocess.DEVNULL, check=True)
            edit_documents(cluster)
            cluster.stop_all()  # counts are written at the exit


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    train(sys.argv[1], True, ENCRYPTED)
    train(sys.argv[1], False, PLAIN)
