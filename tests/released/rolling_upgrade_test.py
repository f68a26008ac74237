#!/usr/bin/env python3
"""Three nodes of 0.4.0 are upgraded one at a time under load.

  python3 tests/released/rolling_upgrade_test.py --bin build/dev/bin [--votes]

Clients and edges of both releases write meanwhile, and so do Redis clients.
Every acknowledged write must be there in the end, once, on identical replicas.
After each restart, the edges, watches and exports of both releases must get all
documents from old and new nodes. The cluster must enable its new feature by
itself, and not before the last node is upgraded. Then it must accept another
replication factor, which needs votes. With --votes, it has them from the start.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import subprocess
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
import previous_release  # noqa: E402
import upgrade_test  # noqa: E402
from wire import RedisCluster, harness  # noqa: E402

WRITES_PER_STEP = 3
NEW_FEATURE = upgrade_test.NEW_FEATURE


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


class Reader:
    """The programs of one release, which read the bucket `docs`. A node omits
    documents without an error if it takes a program for one that knows none."""

    def __init__(self, cluster, binaries, release):
        self.cluster, self.release = cluster, release
        self.cli = functools.partial(run_cli, binaries, check=True)
        self.edge = f"{release}-reader"
        cluster.ca("issue", "edge", self.edge)
        self.open_edge(cluster.nodes[0])
        self.cli(f"edge subscribe {self.edge} docs")
        nodes = ",".join(node.address for node in cluster.nodes)
        with open(f"{release}.events", "wb") as events:
            self.watch = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", f"{binaries}/dovetail",
                 "--node", nodes, "watch", "docs"],
                stdout=events, stderr=subprocess.DEVNULL)

    def close(self):
        self.watch.kill()
        self.watch.wait()

    def open_edge(self, node):
        self.cli(f"--node {node.address} edge open {self.edge} "
                 f"--identity ca/edge-{self.edge}.pem")

    def watched(self):
        with open(f"{self.release}.events", encoding="utf-8") as events:
            return keys_in(events.read())

    def require(self, node, keys):
        """The last of `keys` is new since the previous call."""
        who = f"the {self.release} program at {node.name}"
        at = f"--node {node.address}"
        self.open_edge(node)
        self.cli(f"edge sync {self.edge}")
        for command in (f"{at} export docs", f"--edge {self.edge} export docs",
                        f"{at} watch docs --no-follow --values"):
            found = keys_in(self.cli(command).stdout)
            harness.require(found == set(keys), f"{who}: {command}: {found}")
        # Each release continues from the cursor that the other has saved.
        resumed = self.cli(f"{at} watch docs --no-follow --cursor-file cursor")
        harness.require(keys[-1] in keys_in(resumed.stdout),
                        f"{who} resumes a watch without {keys[-1]}")
        harness.wait_until(lambda: self.watched() == set(keys),
                           f"the {self.release} watch to report {keys[-1]}")


def keys_in(text):
    """The last line of a running watch may be incomplete."""
    lines = map(json.loads, text.split("\n")[:-1])
    return {line["key"] for line in lines if "key" in line}


def read_documents(cluster, readers, keys):
    """At the node that is upgraded first, and at the last one."""
    for node, reader in itertools.product(cluster.nodes[::2], readers):
        keys.append(f"doc{len(keys)}")
        upgrade_test.expect(cluster, node,
                            f"json write docs {keys[-1]} {{}} --w all")
        reader.require(node, keys)


def with_new_feature(cluster):
    return [node.name for node in cluster.nodes if node.running()
            and NEW_FEATURE in cluster.view(node)["features"]]


def stop_node(cluster, node):
    if node.name == "b":
        cluster.kill(node)
    else:
        node.process.terminate()
        cluster.wait_stopped(node, harness.limit(30))


def upgrade(cluster, old, new, wait_for_writes):
    with (contextlib.closing(Reader(cluster, old, "old")) as old_reader,
          contextlib.closing(Reader(cluster, new, "new")) as new_reader):
        readers, keys = (old_reader, new_reader), []
        for node in cluster.nodes:
            wait_for_writes()
            read_documents(cluster, readers, keys)
            stop_node(cluster, node)
            early = with_new_feature(cluster)
            harness.require(not early, f"{early} have {NEW_FEATURE} before "
                                       f"{node.name} is upgraded")
            upgrade_test.restart(cluster, node, new)
            cluster.wait_until_met()
        harness.wait_until(
            lambda: len(with_new_feature(cluster)) == len(cluster.nodes),
            f"all nodes to enable {NEW_FEATURE}")
        wait_for_writes()
        read_documents(cluster, readers, keys)


def prepare(cluster, votes):
    """Release 0.4.0 needed a command for each."""
    first = cluster.nodes[0]
    upgrade_test.expect(cluster, first, "cluster enable-redis")
    if votes:
        upgrade_test.expect(cluster, first, "cluster enable-votes")
        cluster.wait_until_founded()
    cluster.wait_for_redis()
    for bucket in ("b", "docs"):
        cluster.run(["grant", "edge/*", "all", bucket], first)


def change_replicas(cluster):
    deadline = time.monotonic() + harness.limit(60)
    for command in ("cluster replicas 2", "cluster commit"):
        upgrade_test.expect(cluster, cluster.nodes[0], command)
    harness.require(time.monotonic() < deadline, "the commit came too late")
    harness.wait_until(lambda: all(cluster.view(node)["replicas"] == 2
                                   for node in cluster.nodes), "the new ring")


def wait_for_more(writers, running):
    goals = [len(one.acknowledged) + WRITES_PER_STEP for one in writers]
    harness.wait_until(lambda: any(one.done() for one in running) or all(
        len(one.acknowledged) >= goal for one, goal in zip(writers, goals)),
        "writes of all clients")


def play(options, directory):
    old = previous_release.binaries()
    new = os.path.abspath(options.bin)
    with (RedisCluster(old, directory, secured=True) as cluster,
          contextlib.chdir(directory),
          concurrent.futures.ThreadPoolExecutor(5) as pool):
        prepare(cluster, options.votes)
        cluster.binaries = new
        writers = [*native_writers(cluster, old, "old"),
                   *native_writers(cluster, new, "new"), redis_writer(cluster)]
        stop = threading.Event()
        running = [pool.submit(one.run, stop) for one in writers]
        try:
            upgrade(cluster, old, new, lambda: wait_for_more(writers, running))
        finally:
            stop.set()
        for one in running:
            one.result()
        yield from harness.demo.wait_until_identical(cluster)
        for one in writers:
            yield from one.findings()
        change_replicas(cluster)


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--votes", action="store_true")
    sys.exit(harness.run("rolling-upgrade", parser, play))
