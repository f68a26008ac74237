#!/usr/bin/env python3
"""Under load, one node becomes five, one is lost and one is drained.

  ./dev demo grow

The only membership command is `drain`. In the end, each of the three remaining
nodes must have every acknowledged write.
"""

import argparse
import concurrent.futures
import json
import os
import shutil
import sys
import threading
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster, Node  # noqa: E402

BUCKET = "orders"
BATCH = 200
STEP_SECONDS_MAX = 90


def value_of(key: str) -> str:
    return f"{key} " * 10


class Load:
    """Writes new keys with strict quorums, and remembers the outcomes."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.stop = threading.Event()
        self.sent = 0
        self.acknowledged: list[str] = []

    def run(self) -> None:
        while not self.stop.wait(0.1):
            keys = [f"order-{self.sent + i}" for i in range(BATCH)]
            self.sent += BATCH
            command = self.cluster.exec_command(self.cluster.nodes[-1],
                                                "--quorums", "strict")
            results = list(verify.execute(command, (
                {"type": "register", "verb": "write", "bucket": BUCKET,
                 "key": key, "value": value_of(key)} for key in keys)))
            self.acknowledged += [key for key, result in zip(keys, results)
                                  if result.get("ok")]


class Demo:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.load = Load(cluster)
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"  {time.monotonic() - self.began:3.0f} s  {text}", flush=True)

    def command(self, line: str) -> None:
        self.say(f"$ dovetail {line}")
        done = self.cluster.run(line.split(), self.cluster.nodes[0])
        for answer in done.stdout.splitlines():
            self.say(answer)

    def wait_for_members(self, names: str) -> None:
        """Prints what the autopilot says until it has nothing left to do."""
        node = self.cluster.nodes[0]
        writes_goal = len(self.load.acknowledged) + 10 * BATCH
        said = {""}

        def owned() -> dict[str, int]:
            return {one["name"]: one["partitions"] for one
                    in self.cluster.view(node)["members"] if one["member"]}

        def is_done() -> bool:
            members = "".join(owned())
            status = json.loads(self.cluster.run(
                ["cluster", "autopilot", "--json"], node).stdout)
            if (news := status["reason"] or status["next"]) not in said:
                said.add(news)
                self.say(f"autopilot: {status['waiting'] or news}")
            return (members == names and not news and
                    len(self.load.acknowledged) >= writes_goal)

        harness.wait_until(is_done, f"members {names}", STEP_SECONDS_MAX)
        shares = ", ".join(f"{name} {count}" for name, count in owned().items())
        self.say(f"partitions: {shares}; "
                 f"{len(self.load.acknowledged):,} writes so far")

    def destroy(self, node: Node) -> None:
        self.cluster.kill(node)
        self.cluster.nodes = [n for n in self.cluster.nodes if n is not node]
        shutil.rmtree(node.data)

    def change_membership(self) -> None:
        print("1. One node takes writes. The autopilot's times are shortened.")
        self.command("cluster autopilot on --steady 5s --dead-after 5s "
                     "--disk-max 100")
        self.wait_for_members("a")
        print("\n2. Four more nodes start with `join` in their settings.")
        for name in "bcde":
            self.cluster.join(name)
        self.wait_for_members("abcde")
        print("\n3. Node a, the first one, is killed and its disk erased.")
        self.destroy(self.cluster.nodes[0])
        self.wait_for_members("bcde")
        print("\n4. Node c is drained, then shut down and erased.")
        self.command("cluster drain c --wait")
        self.destroy(self.cluster.nodes[1])
        self.wait_for_members("bde")

    def check(self) -> Iterator[str]:
        wanted = [(BUCKET, key) for key in self.load.acknowledged]
        print(f"\n5. {len(wanted):,} of {self.load.sent:,} writes were "
              "acknowledged. Each node reads its own copy.")
        if any(len(owners) != 3 for owners in self.cluster.owners().values()):
            yield "a partition does not have three owners"
        yield from harness.demo.wait_until_identical(self.cluster)
        for node in self.cluster.nodes:
            found = sum(value == value_of(key) for (_, key), value in
                        verify.read_objects(self.cluster, node, wanted,
                                            "register", verify.RETRY_SECONDS))
            self.say(f"node {node.name} has {found:,}")
            if found != len(wanted):
                yield f"node {node.name} lacks {len(wanted) - found} writes"


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    with (Cluster(os.path.abspath(options.bin), directory, "autopilot = true",
                  names="a", partitions=64) as cluster,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        demo = Demo(cluster)
        writing = pool.submit(demo.load.run)
        try:
            demo.change_membership()
        finally:
            demo.load.stop.set()
            writing.result()
        yield from demo.check()


if __name__ == "__main__":
    sys.exit(harness.run("grow-demo", harness.parser_of(__doc__), play,
                         "OK: three copies of every acknowledged write"))
