"""The life of a node with ten times more data than memory (disk.py)."""

import argparse
import concurrent.futures
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from servers import Dovetail, Figures, peak_mib, usage
# Untyped helpers of the tests, which `servers` has put on the path.
from cluster import ClusterError, Node, Place  # type: ignore[import]
from wire import RedisCluster  # type: ignore[import]

LARGE_DISK_BYTES = 55e9
MEMORY_BYTES = 2 << 30
# Bucket: rows, and bytes of each value.
DATA = {"small": (49_000_000, 100), "large": (1_000_000, 15_200)}
SETTINGS = "transfer_mb_per_second = 0\ntransfer_yield_ms = 0"


@contextlib.contextmanager
def memory_limit(name: str) -> Iterator[Place]:
    """A cgroup, so that the limit includes the page cache."""
    own = re.search(r":memory:/(.*)",
                    Path("/proc/self/cgroup").read_text("utf-8"))
    if own is None:  # cgroup v2
        yield Place(inside=(
            "systemd-run", "--user" if os.geteuid() else "--system", "--scope",
            "--quiet", f"-pMemoryMax={MEMORY_BYTES}", "-pMemorySwapMax=0"))
        return
    group = Path("/sys/fs/cgroup/memory", own[1], f"bench-{os.getpid()}-{name}")
    group.mkdir()
    try:
        (group / "memory.limit_in_bytes").write_text(str(MEMORY_BYTES), "ascii")
        yield Place(inside=("sh", "-c", 'echo $$ >"$0" && exec "$@"',
                            str(group / "cgroup.procs")))
    finally:
        group.rmdir()


class LargeRun:
    def __init__(self, server: Dovetail) -> None:
        self.server = server
        self.rows = {bucket: int(rows * server.options.scale)
                     for bucket, (rows, _) in DATA.items()}
        self.figures: Figures = {}

    def note(self, phase: str, figures: Figures) -> None:
        for name, figure in figures.items():
            self.figures[f"{phase}: {name}"] = figure
            print(f"  {phase}: {name}: {figure:,.1f}", file=sys.stderr)

    @contextlib.contextmanager
    def timed(self, phase: str) -> Iterator[None]:
        began = time.monotonic()
        yield
        self.note(phase, {"elapsed, s": time.monotonic() - began})

    @contextlib.contextmanager
    def metered(self, phase: str, node: Node) -> Iterator[None]:
        before = usage(node.process.pid)
        yield
        self.note(phase, {name: figure - before[name] for name, figure
                          in usage(node.process.pid).items()})
        self.note(phase, {"peak memory, MiB": peak_mib(node.process.pid)})

    def command(self, *arguments: str, node: int = 0) -> str:
        cluster = self.server.cluster
        return subprocess.run(
            [Path(cluster.binaries, "dovetail"), "--node",
             cluster.nodes[node].address, *arguments],
            stdout=subprocess.PIPE, text=True, check=True).stdout

    def digest(self, node: int, field: str) -> list[str]:
        digest = json.loads(
            self.command("digest", "--json", "--timeout", "60s", node=node))
        return [str(one[field]) for one in digest["partitions"]]

    def progress(self, node: int) -> float:
        rows = sum(map(int, self.digest(node, "row_entries")))
        print(f"  {rows:,} rows", end="\r", file=sys.stderr)
        return rows / sum(self.rows.values())

    def data(self, bucket: str) -> str:
        return (f"--bucket {bucket} --records {self.rows[bucket]} "
                f"--value-bytes {DATA[bucket][1]} --timeout 60s")

    def load(self, bucket: str, in_flight: int) -> None:
        phase = f"load {bucket}"
        with (self.metered(phase, self.server.node), self.timed(phase),
              concurrent.futures.ThreadPoolExecutor() as pool):
            loading = pool.submit(
                self.server.bench,
                f"{self.data(bucket)} --skip-run --in-flight {in_flight}", True)
            while concurrent.futures.wait([loading], timeout=10).not_done:
                self.progress(0)
            loading.result()

    def ycsb(self, workload: str, bucket: str, clients: int) -> None:
        report = self.server.bench(
            f"{self.data(bucket)} --skip-load --workload {workload} --seed "
            f"{time.time_ns()} --in-flight {clients} --seconds "
            f"{5 * self.server.options.seconds}", native=True)
        self.note(f"{workload.upper()}, {bucket}, {clients} clients", {
            "per second": report["operations_per_second"],
            "p99, us": report["latency_us"]["p99"],
            "CPU, us": report["server_cpu_us_per_operation"]})

    def restart_and_back_up(self) -> None:
        with self.timed("restart"):
            self.server.restart({})
        with self.timed("backup"):
            self.command("backup", "create", "large")
        backup = Path(self.server.node.data, "backups", "large")
        self.note("backup", {"size, MB": sum(
            file.stat().st_size for file in backup.rglob("*")) / 1e6})
        with self.timed("verify the backup"):
            self.command("backup", "verify", str(backup))

    def bootstrap(self, place: Place) -> None:
        cluster, first = self.server.cluster, self.server.node
        node = Node("b", cluster.directory, cluster.taken, place)
        Path(node.config).write_text(
            f'node = "b"\nlisten = "{node.address}"\n'
            f'peer_listen = "{node.peer_address}"\njoin = "{first.address}"\n'
            f'data_dir = {json.dumps(node.data)}\n{SETTINGS}\n', "utf-8")
        cluster.nodes.append(node)
        cluster.launch(node)
        cluster.wait_ready(node)
        while len(cluster.view(first)["members"]) < 2:
            time.sleep(0.1)
        cluster.wait_until_founded()
        with (self.metered("source", first), self.metered("new node", node),
              self.timed("bootstrap")):
            self.command("cluster", "join")
            plan = json.loads(self.command("cluster", "plan", "--json"))
            self.command("cluster", "commit", "--epoch", str(plan["epoch"]))
            while self.progress(1) < 1 or self.is_moving():
                time.sleep(2)
        if self.digest(0, "rows") != self.digest(1, "rows"):
            raise ClusterError("the new node's rows differ from the source's")

    def is_moving(self) -> bool:
        seen = json.loads(self.command("cluster", "transfers", "--json"))
        return bool(seen["silent"] or seen["partitions"])


def large(options: argparse.Namespace, store: str) -> Figures:
    with (memory_limit("a") as first, memory_limit("b") as second,
          tempfile.TemporaryDirectory() as directory):
        cluster = RedisCluster(store, directory, ["a"], partitions=256,
                               settings=SETTINGS)
        cluster.nodes[0].place = first
        with cluster:
            run = LargeRun(Dovetail(options, cluster))
            run.load("large", in_flight=128)
            run.load("small", in_flight=1024)
            for workload in "ac":
                run.ycsb(workload, "small", 128)
                run.ycsb(workload, "small", 8)
                run.ycsb(workload, "large", 8)
            run.restart_and_back_up()
            run.bootstrap(second)
    return run.figures
