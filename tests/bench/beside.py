#!/usr/bin/env python3
"""How fast is Dovetail beside another store, or beside another build?

  python3 tests/bench/beside.py --bin build/release/bin --beside STORE

Starts three nodes of each on loopback, without encryption. They take turns
under the same load, since machines change their speed. Prints the medians of
the turns, and of the ratios within each turn. System calls are counted if perf
is installed and may use tracepoints.

  redis   a primary and two replicas with append-only files; each SET is
          followed by WAIT 1
  kvrocks the same with Apache Kvrocks, with one worker for each core
  etcd    three members as they come, so each write is fsynced; through the JSON
          gateway
  wal     the same build of Dovetail, with the durability `wal`
  DIR     the programs of another build of Dovetail

All fsync a write before they acknowledge it. With `--durability wal`, only etcd
does.
"""

import argparse
import contextlib
import functools
import json
import operator
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from kernel_counts import LABELS, counting

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "demo"))
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
from cluster import Cluster, ClusterError, free_port  # noqa: E402
from wire import RedisCluster  # noqa: E402

START_SECONDS_MAX = 60
CORES = str(len(os.sched_getaffinity(0)))
PROGRAMS = {"redis": "redis-server", "kvrocks": "kvrocks", "etcd": "etcd"}
PACKAGES = {"redis": "Debian's redis-server", "etcd": "Debian's etcd-server",
            "kvrocks": "conda-forge's kvrocks"}
LOADS = {
    "192 in flight": ["--connections", "3", "--in-flight", "64"],
    "8 in flight": ["--connections", "1", "--in-flight", "8"],
    "1 in flight": ["--connections", "1", "--in-flight", "1"],
}

Report = dict[str, Any]
# The addresses for clients, and how each process is started.
Commands = tuple[list[str], list[list[str]]]


@dataclass
class Store:
    name: str
    bench: list[str]  # the command that measures it
    counts_calls: bool = True

    @property
    def pids(self) -> list[int]:
        listed = self.bench[self.bench.index("--server-pids") + 1]
        return list(map(int, listed.split(",")))

    def run(self, arguments: list[str]) -> Report:
        """The report of the last phase. The kernel's counts span all phases."""
        with counting(self.pids, self.counts_calls) as counts:
            done = subprocess.run([*self.bench, "--json", *arguments],
                                  capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise ClusterError(f"{self.name}: {done.stdout}{done.stderr}")
        reports = list(map(json.loads, done.stdout.splitlines()))
        operations = max(1, sum(report["operations"] for report in reports))
        return reports[-1] | {name: count / operations
                              for name, count in counts.items()}


def bench_of(binaries: str, addresses: list[str], pids: list[int]) -> list[str]:
    return [os.path.join(binaries, "dovetail-bench"), "--nodes",
            ",".join(addresses), "--server-pids", ",".join(map(str, pids))]


def start_dovetail(stack: contextlib.ExitStack, name: str, binaries: str,
                   durability: str, route: bool) -> Store:
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    nodes = stack.enter_context(
        Cluster(binaries, directory, secured=False)).nodes
    return Store(name, [*bench_of(binaries, [node.address for node in nodes],
                                  [node.process.pid for node in nodes]),
                        "--durability", durability, *["--route"] * route])


def start_doors(stack: contextlib.ExitStack, name: str, binaries: str,
                durability: str) -> Store:
    """Clients talk to one of the three, as they do to the primary of Redis."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    cluster = stack.enter_context(RedisCluster(
        binaries, directory, shards=1, settings=f'durability = "{durability}"'))
    cluster.wait_for_redis()
    return Store(name, [
        *bench_of(binaries, [f"127.0.0.1:{cluster.port(cluster.nodes[0])}"],
                  [node.process.pid for node in cluster.nodes]),
        "--store", "door"])


def replicated_commands(
        server: list[str], follow: Callable[[str], list[str]]) -> Commands:
    """A primary and two replicas. `follow` gets the port of the primary."""
    taken: set[int] = set()
    ports = [str(free_port(taken)) for _ in range(3)]
    return [f"127.0.0.1:{ports[0]}"], [
        [*server, "--bind", "127.0.0.1", "--port", port,
         *([] if port == ports[0] else follow(ports[0]))] for port in ports]


def redis_commands(fsyncs: bool) -> Commands:
    return replicated_commands(
        ["redis-server", "--save", "", "--appendonly", "yes",
         "--appendfsync", "always" if fsyncs else "everysec",
         "--repl-diskless-sync-delay", "0"],
        lambda port: ["--replicaof", "127.0.0.1", port])


def kvrocks_commands(fsyncs: bool) -> Commands:
    return replicated_commands(
        ["kvrocks", "--dir", ".", "--workers", CORES,
         "--rocksdb.write_options.sync", "yes" if fsyncs else "no"],
        lambda port: ["--slaveof", f"127.0.0.1 {port}"])


def etcd_commands(_fsyncs: bool) -> Commands:
    taken: set[int] = set()
    clients = [f"127.0.0.1:{free_port(taken)}" for _ in range(3)]
    peers = [f"http://127.0.0.1:{free_port(taken)}" for _ in range(3)]
    members = ",".join(f"m{i}={peer}" for i, peer in enumerate(peers))
    return clients, [
        ["etcd", "--name", f"m{i}", "--initial-cluster", members,
         "--listen-client-urls", f"http://{clients[i]}",
         "--advertise-client-urls", f"http://{clients[i]}",
         "--listen-peer-urls", peers[i],
         "--initial-advertise-peer-urls", peers[i]] for i in range(3)]


def start_other(stack: contextlib.ExitStack, name: str, binaries: str,
                durability: str) -> Store:
    if shutil.which(PROGRAMS[name]) is None:
        raise ClusterError(f"{PROGRAMS[name]} is not in PATH; it is in "
                           f"{PACKAGES[name]} package")
    addresses, commands = {
        "redis": redis_commands, "etcd": etcd_commands,
        "kvrocks": kvrocks_commands}[name](durability == "fsync")
    log = stack.enter_context(tempfile.TemporaryFile("w+"))
    processes = []
    for command in commands:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        process = stack.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command], cwd=directory,
            stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        stack.callback(process.kill)
        processes.append(process)
    store = Store(name, [
        *bench_of(binaries, addresses, [process.pid for process in processes]),
        "--store", "redis" if name == "kvrocks" else name])
    deadline = time.monotonic() + START_SECONDS_MAX
    while True:  # only a write that is replicated proves that it is ready
        try:
            store.run(["--records", "1", "--in-flight", "1", "--skip-run"])
            return store
        except ClusterError as error:
            ended = any(process.poll() is not None for process in processes)
            if ended or time.monotonic() > deadline:
                log.seek(0)
                raise ClusterError(f"{error}{log.read()[-2000:]}") from None
            time.sleep(0.1)


def figures_of(report: Report) -> dict[str, Callable[[Report], float]]:
    figures: dict[str, Callable[[Report], float]] = {
        "operations a second": lambda it: it["operations_per_second"],
        "servers' CPU each, us": lambda it: it["server_cpu_us_per_operation"],
        "p99, us": lambda it: it["latency_us"]["p99"]}
    for key, label in LABELS.items():
        if key in report:
            figures[f"{label} each"] = operator.itemgetter(key)
    for kind in report["by_kind_us"]:
        figures[f"p50 of {kind}, us"] = (
            lambda it, kind=kind: it["by_kind_us"][kind]["p50"])
    return figures


def compare(stores: list[Store], load: str, arguments: list[str],
            turns: int) -> None:
    pairs = [[store.run(["--skip-load", *arguments]) for store in stores]
             for _ in range(turns)]
    print(f"\n{load:26}{stores[0].name:>10}{stores[1].name:>10}{'ratio':>8}")
    for name, figure in figures_of(pairs[0][0]).items():
        ours, theirs = (statistics.median(figure(pair[i]) for pair in pairs)
                        for i in (0, 1))
        ratios = [figure(a) / figure(b) for a, b in pairs if figure(b) > 0]
        ratio = f"{statistics.median(ratios):.2f}" if ratios else "-"
        print(f"  {name:24}{ours:10,.1f}{theirs:10,.1f}{ratio:>8}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--beside", required=True, metavar="STORE")
    parser.add_argument("--door", action="store_true",
                        help="ask Dovetail as clients of Redis do")
    parser.add_argument("--no-route", action="store_true",
                        help="each client sends everything to one node")
    parser.add_argument("--durability", choices=("fsync", "wal"),
                        default="fsync")
    parser.add_argument("--workload", default="a")
    parser.add_argument("--records", type=int, default=10_000)
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="of a turn")
    words = parser.parse_args()
    if words.turns < 1 or not words.seconds > 0:
        parser.error("--turns and --seconds must be above 0")
    if words.beside not in (*PROGRAMS, "wal") and not os.path.isfile(
            os.path.join(words.beside, "dovetaild")):
        parser.error(f"{words.beside} is none of {', '.join(PROGRAMS)}, wal, "
                     "nor a directory with dovetaild")
    common = ["--workload", words.workload, "--records", str(words.records)]
    start = start_doors if words.door else functools.partial(
        start_dovetail, route=not words.no_route)
    try:
        with contextlib.ExitStack() as stack:
            stores = [start(stack, "dovetail", words.bin, words.durability)]
            if words.beside in PROGRAMS:
                stores.append(start_other(stack, words.beside, words.bin,
                                          words.durability))
            elif words.beside == "wal":
                stores.append(start(stack, "wal", words.bin, "wal"))
            else:
                stores.append(
                    start(stack, "other", words.beside, words.durability))
            for store in stores:
                store.run([*common, "--skip-run"])
            for load, shape in LOADS.items():
                compare(stores, load,
                        [*common, *shape, "--seconds", str(words.seconds)],
                        words.turns)
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
