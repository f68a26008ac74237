#!/usr/bin/env python3
"""Three nodes are upgraded, downgraded and upgraded again under load.

  python3 tests/released/rolling_upgrade_test.py --bin build/dev/bin

Clients and edges of both releases write meanwhile, and so do Redis clients.
Every acknowledged write must be there in the end, once, on identical replicas.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import os
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
import previous_release  # noqa: E402
import upgrade_test  # noqa: E402
from wire import RedisCluster, harness  # noqa: E402

WRITES_PER_STEP = 3


class Writer:
    """`write(i)` adds 1 to entry i, and returns whether that was acknowledged.
    `read()` returns all entries."""

    def __init__(self, name, write, read):
        self.name, self.write, self.read = name, write, read
        self.acknowledged = []

    def run(self, stop):
        for i in itertools.count():
            if stop.wait(0.01):
                return
            if self.write(i):
                self.acknowledged.append(i)

    def findings(self):
        found = self.read()
        print(f"  {self.name}: {len(self.acknowledged)} writes", flush=True)
        if lost := [i for i in self.acknowledged if i not in found]:
            yield f"{self.name} lost {lost}"
        if twice := [i for i, count in found.items() if count != 1]:
            yield f"{self.name} applied {twice} more than once"


def run_cli(binaries, line, check=False):
    return subprocess.run([f"{binaries}/dovetail", *line.split()], text=True,
                          capture_output=True, check=check,
                          timeout=harness.limit(60))


def native_writers(cluster, binaries, release):
    cli = functools.partial(run_cli, binaries)
    nodes = "--node " + ",".join(node.address for node in cluster.nodes)
    edge = f"{release}-edge"
    cluster.ca("issue", "edge", edge)
    cli(f"{nodes} edge open {edge} --identity ca/edge-{edge}.pem", True)
    cli(f"edge subscribe {edge} b", True)

    def add(where, key, i):
        return cli(f"{where} map b {key} {i}:counter add 1").returncode == 0

    def read(where, key):
        text = cli(f"{where} map read b {key}", True).stdout.strip("{}\n")
        return dict(map(int, entry.split(":counter: "))
                    for entry in text.split(", "))

    def add_and_sync(i):
        harness.require(add(f"--edge {edge}", edge, i), "an edge write failed")
        cli(f"edge sync {edge}")  # what fails to upload stays pending
        return True

    def sync_and_read():
        cli(f"edge sync {edge}", True)
        for key in (edge, release):
            harness.require(read(f"--edge {edge}", key) == read(nodes, key),
                            f"{edge} and the cluster differ in {key}")
        return read(nodes, edge)

    return [Writer(f"{release}-client", lambda i: add(nodes, release, i),
                   lambda: read(nodes, release)),
            Writer(edge, add_and_sync, sync_and_read)]


def redis_writer(cluster):
    def add(i):
        with (contextlib.suppress(OSError), contextlib.closing(
                cluster.client(cluster.nodes[i % 3])) as client):
            stored = client.call("sunionstore", "copy", "copy", "set")
            harness.require(b"not support" not in stored, stored)
            return client.call("incr", i) == b":1\r\n"
        return False

    def read():
        client = cluster.client(cluster.nodes[0])
        keys = client.call("keys", "[0-9]*").split()[2::2]
        return {int(key): int(client.expect_soon(b"$", "get", key).split()[1])
                for key in keys}

    return Writer("redis", add, read)


def roll(cluster, releases, writers, running):
    def wait_for_writes():
        goals = [len(one.acknowledged) + WRITES_PER_STEP for one in writers]
        harness.wait_until(lambda: any(one.done() for one in running) or all(
            len(one.acknowledged) >= goal for one, goal in zip(writers, goals)),
            "writes of all clients")

    for binaries, node in itertools.product(releases, cluster.nodes):
        wait_for_writes()
        if node.name != "b":  # that one is killed
            node.process.terminate()
            cluster.wait_stopped(node, harness.limit(30))
        upgrade_test.restart(cluster, node, binaries)
        cluster.wait_until_met()
    upgrade_test.expect(cluster, cluster.nodes[0], upgrade_test.FINISH)
    wait_for_writes()


def play(options, directory):
    old = previous_release.binaries(options.release)
    new = os.path.abspath(options.bin)
    with (RedisCluster(old, directory, secured=True) as cluster,
          contextlib.chdir(directory),
          concurrent.futures.ThreadPoolExecutor(5) as pool):
        cluster.enable()
        cluster.run("grant edge/* all b".split(), cluster.nodes[0])
        cluster.binaries = new
        writers = [*native_writers(cluster, old, "old"),
                   *native_writers(cluster, new, "new"), redis_writer(cluster)]
        stop = threading.Event()
        running = [pool.submit(one.run, stop) for one in writers]
        try:
            roll(cluster, (new, old, new), writers, running)
        finally:
            stop.set()
        for one in running:
            one.result()
        yield from harness.demo.wait_until_identical(cluster)
        for one in writers:
            yield from one.findings()


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    previous_release.add_option(parser)
    sys.exit(harness.run("rolling-upgrade", parser, play))
