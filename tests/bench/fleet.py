#!/usr/bin/env python3
"""Does a fleet of devices wear a cluster out?

  python3 tests/bench/fleet.py --bin build/release/bin [--writers 20000 1000000]

Three nodes get 1,000 synthetic writers a "day". Each adds 1 to one counter,
and a tenth of them crash. Ten real edges follow the counter and add to it: each
every fifth day, and every day while they are measured. Prints the costs at each
of the given numbers of writers. At the end, an edge resets the counter offline.
"""

import argparse
import contextlib
import glob
import os
import pathlib
import select
import socket
import socketserver
import statistics
import subprocess
import sys
import threading
import time
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # type: ignore[import]  # noqa: E402
from cluster import (  # type: ignore[import]  # noqa: E402
    Cluster, Node, free_port)

STARTS_PER_DAY = 1_000
EDGES = 10
MEASURED_DAYS = 5
OPERATIONS = 20_000
COUNTER = "{shop}visits"
# Small caches, because their metrics leave out a few percent of bookkeeping,
# and the row cache has none. The data outgrows them.
SETTINGS = """row_cache_mb = 1
journal_mb = 4
memtables_mb = 48
block_cache_mb = 32"""
# The contents of the allocator's thread caches count as allocated.
MALLOC_CONF = "tcache_max:512"
CACHES = ("rocksdb_block_cache_bytes", "rocksdb_memtable_bytes",
          "journal_bytes")


class CountingRelay(socketserver.BaseRequestHandler):
    """Between the edges and a node. Counts the bytes of both directions."""

    port = 0
    passed = 0

    def handle(self) -> None:
        with (contextlib.suppress(ConnectionError),
              socket.create_connection(("127.0.0.1", self.port)) as node):
            other = {node: self.request, self.request: node}
            for end in other:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select(list(other), [], [])[0]:
                    if not (data := end.recv(1 << 20)):
                        return
                    CountingRelay.passed += len(data)
                    other[end].sendall(data)


class Fleet:
    """Make it before the cluster starts."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.binaries = cluster, cluster.binaries
        self.writers = 0
        self.value = 0  # that the counter must have
        self.next_writer = 0
        self.ports = {node: free_port(cluster.taken) for node in cluster.nodes}
        for node, port in self.ports.items():
            config = pathlib.Path(node.config)
            config.write_text(f'metrics_listen = "127.0.0.1:{port}"\n'
                              + config.read_text("utf-8"), "utf-8")
        CountingRelay.port = int(cluster.nodes[0].address.split(":")[1])
        self.relay = socketserver.ThreadingTCPServer(("127.0.0.1", 0),
                                                     CountingRelay)
        self.relay.daemon_threads = True
        threading.Thread(target=self.relay.serve_forever, daemon=True).start()

    def run(self, program: str, line: str, binaries: str = "") -> str:
        done = subprocess.run(
            [os.path.join(binaries or self.binaries, program), *line.split()],
            cwd=self.cluster.directory, capture_output=True, text=True,
            check=False)
        harness.require(done.returncode == 0,
                        f"{program} {line}: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def load(self, work: str, count: int, key: str = COUNTER) -> None:
        self.run("dovetail-fleet", f"{self.cluster.nodes[0].address} {work} "
                 f"{key} {self.next_writer} {count}")
        self.next_writer += count
        if key == COUNTER:
            self.writers += count if work == "starts" else 0
            self.value += {"reads": 0, "mixed": count // 4}.get(work, count)

    def metrics(self, node: Node) -> dict[str, float]:
        with urllib.request.urlopen(
                f"http://127.0.0.1:{self.ports[node]}/metrics") as page:
            lines = page.read().decode().splitlines()
        pairs = (line.rsplit(" ", 1) for line in lines
                 if line.startswith("dove"))
        return {name.removeprefix("dovetail_"): float(value)
                for name, value in pairs}

    def most(self, metric: str) -> float:
        return max(self.metrics(node)[metric] for node in self.cluster.nodes)

    def memory_mib(self) -> float:
        return max(one["memory_bytes"] - sum(one[cache] for cache in CACHES)
                   for one in map(self.metrics, self.cluster.nodes)) / 2**20

    def cpu_seconds(self) -> float:
        """Of all nodes, without flushes and compactions."""
        nanoseconds = 0
        for node in self.cluster.nodes:
            for thread in glob.glob(f"/proc/{node.process.pid}/task/*"):
                path = pathlib.Path(thread)
                if not (path / "comm").read_text().startswith("rocksdb:"):
                    times = (path / "schedstat").read_text()
                    nanoseconds += int(times.split()[0])
        return nanoseconds / 1e9

    def microseconds(self, work: str, count: int, key: str = COUNTER) -> float:
        before = self.cpu_seconds()
        self.load(work, count, key)
        time.sleep(4)  # logs are truncated, and writers folded
        return (self.cpu_seconds() - before) * 1e6 / count

    def open_edge(self, edge: str, key: str = COUNTER,
                  binaries: str = "") -> None:
        port = self.relay.server_address[1]
        self.run("dovetail", f"--node 127.0.0.1:{port} edge open {edge}",
                 binaries)
        self.run("dovetail", f"edge subscribe {edge} fleet {key}", binaries)

    def sync(self, edge: str, binaries: str = "") -> int:
        """Returns its bytes."""
        before = CountingRelay.passed
        self.run("dovetail", f"--timeout 10m edge sync {edge}", binaries)
        return CountingRelay.passed - before

    def visit(self, edge: str, binaries: str = "") -> int:
        self.run("dovetail", f"--edge {edge} counter add fleet {COUNTER} 1",
                 binaries)
        self.value += 1
        return self.sync(edge, binaries)

    def check(self, where: str, binaries: str = "") -> None:
        read = self.run("dovetail", f"{where} counter read fleet {COUNTER}",
                        binaries)
        harness.require(int(read) == self.value,
                        f"{where} reads {read}, not {self.value}")

    def restart(self) -> None:
        self.cluster.stop_all()
        harness.heal(self.cluster)


def measure(fleet: Fleet) -> dict[str, float]:
    edges = [f"edge{i}" for i in range(EDGES)]
    daily = []
    for _ in range(1 + MEASURED_DAYS):
        fleet.load("starts", STARTS_PER_DAY)
        time.sleep(4)
        daily += [fleet.visit(edge) for edge in edges]
    fleet.check(f"--edge {edges[-1]}")
    figures = {"daily sync, bytes": statistics.mean(daily[EDGES:]),
               "CPU of a start, µs": fleet.microseconds("starts",
                                                        4 * STARTS_PER_DAY)}
    time.sleep(6)
    figures["intervals in E, 10 s later"] = fleet.most("context_intervals")
    figures["memory outside caches, MiB"] = fleet.memory_mib()

    fleet.open_edge(f"new{fleet.writers}", "{shop}nothing")
    figures["new edge, other keys, bytes"] = fleet.sync(f"new{fleet.writers}")
    fleet.sync(edges[0])
    fleet.load("starts", 1)
    figures["sync of 1 addition, bytes"] = fleet.sync(edges[0])
    fleet.load("starts", 200)
    fleet.restart()
    figures["sync of 200 after a restart, bytes"] = fleet.sync(edges[0])
    fleet.check(f"--edge {edges[0]}")
    figures["the same memory after the restart, MiB"] = fleet.memory_mib()
    figures["table files, MiB"] = fleet.most("rocksdb_table_file_bytes") / 2**20

    small = f"small{fleet.writers}"
    figures["CPU of a start on small counters, µs"] = fleet.microseconds(
        "starts", 4 * STARTS_PER_DAY, f"{{{small}}}#")
    for work in ("session", "adds", "reads", "mixed"):
        figures[f"CPU of `{work}`, times a small counter's"] = (
            fleet.microseconds(work, OPERATIONS)
            / fleet.microseconds(work, OPERATIONS, small))
    return figures


def reset_offline(fleet: Fleet, edge: str) -> None:
    fleet.sync(edge)
    fleet.check(f"--edge {edge}")
    fleet.value = 0
    fleet.load("starts", 77)  # which the edge has not seen
    began = time.monotonic()
    fleet.run("dovetail", f"--edge {edge} counter reset fleet {COUNTER}")
    local = time.monotonic()
    passed = fleet.sync(edge)
    print(f"  an offline reset took {local - began:.1f} s, and its sync "
          f"{time.monotonic() - local:.1f} s and {passed / 1e6:.1f} MB",
          flush=True)
    fleet.check(f"--edge {edge}")
    fleet.check(f"--node {fleet.cluster.nodes[1].address}")


def test(options: argparse.Namespace, directory: str) -> list[str]:
    os.environ["MALLOC_CONF"] = MALLOC_CONF
    fleet = Fleet(Cluster(os.path.abspath(options.bin), directory, SETTINGS,
                          secured=False))
    columns = {}
    with fleet.cluster:
        for i in range(EDGES):
            fleet.open_edge(f"edge{i}")
        for writers in options.writers:
            measured = (5 + MEASURED_DAYS) * STARTS_PER_DAY
            while fleet.writers < writers - measured:
                fleet.load("starts", STARTS_PER_DAY)
                day = fleet.writers // STARTS_PER_DAY
                for i in range(day % 5, EDGES, 5):
                    fleet.visit(f"edge{i}")
                if day % 100 == 0:
                    print(f"  day {day}", flush=True)
            columns[writers] = measure(fleet)
            print(f"  {writers}: {columns[writers]}", flush=True)
        print("| writers |", " | ".join(f"{n:,}" for n in columns), "|")
        print("|---" * (1 + len(columns)) + "|")
        for what in columns[options.writers[0]]:
            print(f"| {what} |", " | ".join(
                f"{column[what]:,.1f}" for column in columns.values()), "|")
        reset_offline(fleet, "edge0")
    return []


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--writers", type=int, nargs="+",
                        default=[20_000, 1_000_000])
    return int(harness.run("fleet", parser, test))


if __name__ == "__main__":
    sys.exit(main())
