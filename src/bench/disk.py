#!/usr/bin/env python3
"""Measures a node whose data is larger than its caches.

  ./dev bench --beside kvrocks [--other DIR] [CASE...]
  ./dev bench --disk [--other DIR] [CASE...]     the same without Kvrocks

  cold       uniform reads and overwrites on a slow disk, and hot keys meanwhile
  load       4 GB of incompressible 4 KB values, then uniform reads
  bootstrap  4,000,000 rows to an empty node, in 1 partition and in 64
  expiry     keys with a TTL, written as fast as the node takes them
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from beside import Report, Store, bench_of
# Untyped helpers of the tests, which `beside` has put on the path.
from cluster import ClusterError, free_port  # type: ignore[import]
from wire import RedisCluster, harness  # type: ignore[import]

Figures = dict[str, float]


class Server:
    """One process that is measured."""
    process: subprocess.Popen[bytes]
    port: int  # for Redis clients
    native = ""  # the address of Dovetail's own API

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options

    def restart(self, environment: dict[str, str]) -> None:
        raise NotImplementedError

    def bench(self, arguments: str, native: bool = False) -> Report:
        address = self.native if native else f"127.0.0.1:{self.port}"
        command = bench_of(self.options.bin, [address], [self.process.pid])
        return Store(arguments, command).run(
            ["--store", "dovetail" if native else "door", "--uniform",
             "--connections", "1", *arguments.split()])


class Dovetail(Server):
    def __init__(self, options: argparse.Namespace,
                 cluster: RedisCluster) -> None:
        super().__init__(options)
        self.cluster = cluster
        self.node = cluster.nodes[0]
        self.process = self.node.process
        self.port = cluster.port(self.node)
        self.native = self.node.address
        cluster.enable()

    def restart(self, environment: dict[str, str]) -> None:
        self.cluster.stop_all()
        self.node.environment = environment
        self.cluster.launch(self.node)
        self.cluster.wait_ready(self.node)
        self.cluster.enable()
        self.process = self.node.process

    def rows(self, node: int = 0) -> int:
        digest = self.cluster.digest(self.cluster.nodes[node])
        return sum(one["row_entries"] for one in digest["partitions"])


class Kvrocks(Server):
    def __init__(self, options: argparse.Namespace, directory: str,
                 settings: str) -> None:
        super().__init__(options)
        self.port = free_port(set())
        self.config = Path(directory, "kvrocks.conf")
        self.config.write_text(
            f"bind 127.0.0.1\nport {self.port}\ndir {json.dumps(directory)}\n"
            f"{settings}\n", encoding="utf-8")
        self.start({})

    def start(self, environment: dict[str, str]) -> None:
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "kvrocks", "-c", self.config],
            stdout=subprocess.DEVNULL, env={**os.environ, **environment})
        harness.wait_until(self.listens, "Kvrocks to listen", 60)

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def restart(self, environment: dict[str, str]) -> None:
        self.stop()
        self.start(environment)


@contextlib.contextmanager
def dovetail(options: argparse.Namespace, binaries: str, settings: str = "",
             names: str = "a", partitions: int = 256,
             shards: int = 2) -> Iterator[Dovetail]:
    with tempfile.TemporaryDirectory() as directory, RedisCluster(
            binaries, directory, list(names), shards=shards,
            partitions=partitions, settings=settings) as cluster:
        yield Dovetail(options, cluster)


@contextlib.contextmanager
def started(options: argparse.Namespace, store: str,
            small_caches: bool) -> Iterator[Server]:
    if store != "kvrocks":
        settings = "block_cache_mb = 8\nrow_cache_mb = 4" * small_caches
        with dovetail(options, store, settings) as node:
            yield node
        return
    with tempfile.TemporaryDirectory() as directory:
        server = Kvrocks(options, directory,
                         "rocksdb.block_cache_size 12" * small_caches)
        try:
            yield server
        finally:
            server.stop()


def usage(pid: int) -> Figures:
    stat = Path(f"/proc/{pid}/stat").read_text("ascii").split(")")[-1].split()
    io = Path(f"/proc/{pid}/io").read_text("ascii")
    ticks = int(stat[11]) + int(stat[12])
    return {"CPU, s": ticks / os.sysconf("SC_CLK_TCK"),
            "written, MB": int(re.findall(r"write_bytes: (\d+)", io)[0]) / 1e6}


def cold_figures(server: Server, native: bool) -> Figures:
    options = server.options
    data = f"--records {int(60_000 * options.scale)} --value-bytes 2000"
    server.bench(f"{data} --skip-run", native)
    library = Path(options.bin, "libdovetail_slow_disk.so").resolve(True)
    server.restart({"LD_PRELOAD": str(library),
                    "DOVETAIL_DISK_US": str(options.disk_us)})

    def run(keys: str, workload: str, clients: int) -> Report:
        return server.bench(
            f"{keys} --skip-load --seconds {options.seconds} --seed "
            f"{time.time_ns()} --workload {workload} --in-flight {clients}",
            native)

    rate = "operations_per_second"
    run(data, "c", 128)  # leases, and the work of a start
    figures = {"reads/s, 1 client": run(data, "c", 1)[rate],
               "reads/s, 128 clients": run(data, "c", 128)[rate]}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        others = pool.submit(run, data, "c", 128)
        hot = run("--records 16", "c", 1)["latency_us"]
        others.result()
    return {**figures, "hot keys meanwhile, mean us": hot["mean"],
            "hot keys meanwhile, p99 us": hot["p99"],
            "overwrites/s, 128 clients": run(data, "update", 128)[rate]}


def cold(options: argparse.Namespace, store: str) -> Figures:
    figures = {}
    for api in ("Redis",) if store == "kvrocks" else ("Redis", "native"):
        with started(options, store, small_caches=True) as server:
            for name, figure in cold_figures(server, api == "native").items():
                figures[f"{api}: {name}"] = figure
    return figures


def load(options: argparse.Namespace, store: str) -> Figures:
    data = f"--records {int(1e6 * options.scale)} --value-bytes 4000"
    with started(options, store, small_caches=False) as server:
        seconds = server.bench(f"{data} --skip-run")["seconds"]
        used = usage(server.process.pid)
        reads = server.bench(f"{data} --skip-load --workload c --in-flight "
                             f"128 --seconds {options.seconds}")
    return {"elapsed, s": seconds, **used,
            "reads/s afterwards": reads["operations_per_second"],
            "their p99, us": reads["latency_us"]["p99"]}


def bootstrap(options: argparse.Namespace, store: str) -> Figures:
    rows = int(4e6 * options.scale)
    settings = "transfer_mb_per_second = 0\ntransfer_yield_ms = 0"
    figures = {}
    for partitions in (1, 64):
        with dovetail(options, store, settings, "ab", partitions, 1) as pair:
            pair.bench(f"--records {rows} --value-bytes 64 --in-flight 1024 "
                       "--timeout 30s --skip-run", native=True)
            cluster, node = pair.cluster, pair.cluster.nodes[1]
            cluster.kill(node)
            shutil.rmtree(node.data)
            cluster.launch(node)
            cluster.wait_ready(node)
            while (done := pair.rows(1)) < rows:
                print(f"  {done / rows:.0%}", end="\r", file=sys.stderr)
                time.sleep(1)
            for name, figure in usage(node.process.pid).items():
                figures[f"{partitions} partition(s): {name}"] = figure
    return figures


def expiry(options: argparse.Namespace, store: str) -> Figures:
    """Keys go 10 s after they expire; older ones are a backlog."""
    figures = {}
    with dovetail(options, store) as node:
        node.cluster.run(["bucket", "create", "ttl", "--ttl", "1s"], node.node)
        for step in range(1, 5):
            rate = node.bench(
                f"--bucket ttl --records {1 << 24} --skip-load --seed {step} "
                f"--workload update --in-flight 1024 --seconds "
                f"{15 * options.scale}", native=True)["operations_per_second"]
            figures[f"step {step}: writes/s"] = rate
            keys = node.rows() / 2  # a value and its expiry
            figures[f"step {step}: seconds of them stored"] = keys / rate
    return figures


CASES: dict[str, Callable[[argparse.Namespace, str], Figures]] = {
    "cold": cold, "load": load, "bootstrap": bootstrap, "expiry": expiry}


def compare(options: argparse.Namespace, case: str) -> None:
    stores = {"dovetail": options.bin}
    if options.kvrocks and case in ("cold", "load"):
        stores["kvrocks"] = "kvrocks"
    if options.other:
        stores["other"] = options.other
    columns = []
    for name, store in stores.items():
        print(f"{case}: measuring {name}", file=sys.stderr)
        columns.append(CASES[case](options, store))
    print(f"\n{case:40}", *(f"{name:>11}" for name in stores))
    for row in columns[0]:
        print(f"  {row:38}", *(f"{column[row]:11,.1f}" if row in column
                               else f"{'-':>11}" for column in columns),
              flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE")
    parser.add_argument("--bin", required=True)
    parser.add_argument("--kvrocks", action="store_true")
    parser.add_argument("--other", metavar="DIR",
                        help="also measure the Dovetail programs in DIR")
    parser.add_argument("--disk-us", type=int, default=500,
                        help="latency of the slow disk")
    parser.add_argument("--seconds", type=float, default=3, help="of each run")
    parser.add_argument("--scale", type=float, default=1, help="of the data")
    options = parser.parse_args()
    if not set(options.cases) <= set(CASES):
        parser.error(f"the cases are: {', '.join(CASES)}")
    if not min(options.seconds, options.scale) > 0:
        parser.error("--seconds and --scale must be above 0")
    if options.kvrocks and shutil.which("kvrocks") is None:
        parser.error("kvrocks is not in PATH; conda-forge has a package of it")
    needed = 15e9 * options.scale
    if shutil.disk_usage(tempfile.gettempdir()).free < needed:
        parser.error(f"{tempfile.gettempdir()} needs {needed / 1e9:g} GB free")
    try:
        for case in options.cases or CASES:
            compare(options, case)
    except (ClusterError, OSError) as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
