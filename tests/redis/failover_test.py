#!/usr/bin/env python3
"""INCR gives no number twice while nodes are killed, paused and stopped.

  python3 tests/redis/failover_test.py --bin build/dev/bin

Clients at all nodes count in eight keys. In the end each key has every INCR
that was answered, and none that was refused.
"""

import collections
import os
import signal
import sys
import threading
import time
from typing import Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import Node, RedisCluster, harness  # noqa: E402

KEYS = [f"n{i}" for i in range(8)]
PAUSE_SECONDS = 4   # long enough for the others to give the node up


class Counting(threading.Thread):
    """A client of one node, which connects again when it has to."""

    def __init__(self, cluster: RedisCluster, node: Node) -> None:
        super().__init__(daemon=True)
        self.cluster, self.node = cluster, node
        self.stop = threading.Event()
        self.given: list[tuple[str, int]] = []
        self.maybe: list[str] = []
        self.refused: list[bytes] = []
        self.rounds = 0  # in which all were answered

    def count(self) -> None:
        client = self.cluster.client(self.node)
        while not self.stop.wait(0.005):
            before = len(self.given)
            self.maybe += KEYS
            client.send([("incr", key) for key in KEYS])
            for key in KEYS:
                answer = client.read()[0]
                if not answer.startswith(b"-ERR maybe"):
                    del self.maybe[-1 - self.maybe[::-1].index(key)]
                if answer.startswith(b":"):
                    self.given.append((key, int(answer[1:])))
                else:
                    self.refused.append(answer)
            self.rounds += len(self.given) == before + len(KEYS)

    def run(self) -> None:
        while not self.stop.wait(0.05):
            try:
                self.count()
            except OSError:
                continue


def wait_served(clients: list[Counting], rounds: int) -> float:
    """Until each has had so many more; how long that took."""
    began = time.monotonic()
    for client, wanted in [(one, one.rounds + rounds) for one in clients]:
        while client.rounds < wanted:
            harness.require(time.monotonic() < began + harness.limit(40),
                            f"node {client.node.name} serves nobody: "
                            f"{client.refused[-1:]}")
            time.sleep(0.01)
    return time.monotonic() - began


def harm(cluster: RedisCluster, clients: list[Counting], node: Node,
         how: signal.Signals) -> None:
    began = time.monotonic()
    node.process.send_signal(how)
    took = wait_served([one for one in clients if one.node is not node], 2)
    print(f"  {how.name} of {node.name}: the others serve after {took:.2f} s")
    if how == signal.SIGSTOP:
        time.sleep(max(0, began + PAUSE_SECONDS - time.monotonic()))
        node.process.send_signal(signal.SIGCONT)
    else:
        if how == signal.SIGTERM:
            cluster.wait_stopped(node, harness.limit(10))
        node.process.wait()
        cluster.launch(node)
        cluster.wait_ready(node)
    # One owner at a time: this one has all again before the next goes.
    wait_served(clients, 100)


def judge(cluster: RedisCluster, clients: list[Counting]) -> Iterator[str]:
    given = collections.Counter(one for c in clients for one in c.given)
    yield from (f"{key} gave {number} twice"
                for (key, number), times in given.items() if times > 1)
    answered = collections.Counter(key for key, _ in given.elements())
    maybe = collections.Counter(key for c in clients for key in c.maybe)
    reader = cluster.client(cluster.nodes[0])
    for key in KEYS:
        number = int(reader.expect_soon(b":", "incrby", key, 0)[1:])
        if not 0 <= number - answered[key] <= maybe[key]:
            yield (f"{key} is {number} after {answered[key]} answers, and "
                   f"{maybe[key]} that may have taken effect")
    print(f"  {len(given)} answers; {sum(maybe.values())} left open; "
          f"{sum(len(c.refused) for c in clients)} errors")


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory, secured=True) as cluster:
        cluster.wait_for_redis()
        clients = [Counting(cluster, node) for node in cluster.nodes]
        for client in clients:
            client.start()
        wait_served(clients, 100)
        ways = (signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM)
        for i in range(options.faults):
            harm(cluster, clients, cluster.nodes[(i + i // 3) % 3], ways[i % 3])
        for client in clients:
            client.stop.set()
            client.join()
        yield from judge(cluster, clients)


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--faults", type=int, default=3)
    return harness.run("failover", parser, play)


if __name__ == "__main__":
    sys.exit(main())
