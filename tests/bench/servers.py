"""The processes that disk.py measures."""

import argparse
import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from beside import CORES, PROGRAMS, Report, Store, bench_of
# Untyped helpers of the tests, which `beside` has put on the path.
from cluster import free_port  # type: ignore[import]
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
             "--connections", "1", "--durability", "wal", *arguments.split()])


class Dovetail(Server):
    def __init__(self, options: argparse.Namespace,
                 cluster: RedisCluster) -> None:
        super().__init__(options)
        self.cluster = cluster
        self.node = cluster.nodes[0]
        self.process = self.node.process
        self.port = cluster.port(self.node)
        self.native = self.node.address
        # Benchmarks also run release 0.4.0, which needs the command.
        harness.wait_until(lambda: cluster.run(
            ["cluster", "enable-redis"], self.node, False).returncode == 0,
            "Redis support")
        cluster.wait_for_redis()

    def restart(self, environment: dict[str, str]) -> None:
        self.cluster.stop_all()
        self.start(environment)

    def start(self, environment: dict[str, str]) -> None:
        self.node.environment = environment
        self.cluster.launch(self.node)
        self.cluster.wait_ready(self.node)
        self.cluster.wait_for_redis()
        self.process = self.node.process

    def rows(self, node: int = 0) -> int:
        digest = self.cluster.digest(self.cluster.nodes[node])
        return sum(one["row_entries"] for one in digest["partitions"])


class OtherStore(Server):
    """Redis or Kvrocks, whose configuration files have the same form."""

    def __init__(self, options: argparse.Namespace, program: str,
                 directory: str, settings: str) -> None:
        super().__init__(options)
        self.port = free_port(set())
        config = Path(directory, "server.conf")
        config.write_text(
            f"bind 127.0.0.1\nport {self.port}\ndir {json.dumps(directory)}\n"
            f"{settings}\n", encoding="utf-8")
        self.command = [program, *["-c"] * (program == "kvrocks"), str(config)]
        self.start({})

    def start(self, environment: dict[str, str]) -> None:
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *self.command],
            stdout=subprocess.DEVNULL, env={**os.environ, **environment})
        harness.wait_until(self.listens, f"{self.command[0]} to listen", 60)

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
    if binaries == options.bin:  # as the other stores and release 0.4.0
        settings += '\ndurability = "wal"'
    with tempfile.TemporaryDirectory() as directory, RedisCluster(
            binaries, directory, list(names), shards=shards,
            partitions=partitions, settings=settings) as cluster:
        yield Dovetail(options, cluster)


@contextlib.contextmanager
def started(options: argparse.Namespace, store: str,
            small_caches: bool) -> Iterator[Server]:
    if store not in ("kvrocks", "redis"):
        settings = "block_cache_mb = 8\nrow_cache_mb = 4" * small_caches
        with dovetail(options, store, settings) as node:
            yield node
        return
    with tempfile.TemporaryDirectory() as directory:
        if store == "redis":
            settings = 'appendonly yes\nsave ""'
        elif small_caches:
            # A worker blocks on each disk read, so it keeps its default eight.
            settings = "rocksdb.block_cache_size 12"
        else:
            settings = f"workers {CORES}"
        server = OtherStore(options, PROGRAMS[store], directory, settings)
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


def peak_mib(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text("ascii")
    return int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) / 1024


def slow_disk(options: argparse.Namespace) -> dict[str, str]:
    library = Path(options.bin, "libdovetail_slow_disk.so").resolve(True)
    return {"LD_PRELOAD": str(library),
            "DOVETAIL_DISK_US": str(options.disk_us)}
