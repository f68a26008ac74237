#!/usr/bin/env python3
"""Measures a node whose data is larger than its caches.

  ./dev bench --beside kvrocks [--other DIR] [CASE...]
  ./dev bench --disk [--other DIR] [CASE...]     the same without Kvrocks

  cold       uniform reads and overwrites on a slow disk, and hot keys meanwhile
  load       4 GB of incompressible 4 KB values, then uniform reads
  bootstrap  4,000,000 rows to an empty node, in 1 partition and in 64
  rebuild    2 GB of 1 KB values to an empty node, with the default settings
  written    what flushes and compactions write for values of 1 KB
  expiry     keys with a TTL, written as fast as the node takes them
  tables     cold reads of the same rows in about 150 and 15,000 SST files
  partitions the same load on three nodes with 256 and 4,096 partitions
  memory     redis-benchmark on data that fits the caches
  threads    CPU of the event loop, without and with I/O threads
  large      only if named: 50,000,000 rows and 20 GB in 2 GiB of memory
"""

import argparse
import concurrent.futures
import csv
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from beside import Report
# An untyped helper of the tests, which `beside` has put on the path.
from cluster import ClusterError  # type: ignore[import]
from large_node import LARGE_DISK_BYTES, large
from servers import (Dovetail, Figures, Server, dovetail, peak_mib, slow_disk,
                     started, usage)


def cold_figures(server: Server, native: bool) -> Figures:
    options = server.options
    data = f"--records {int(60_000 * options.scale)} --value-bytes 2000"
    server.bench(f"{data} --skip-run", native)
    server.restart(slow_disk(options))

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


def wipe(nodes: Dovetail) -> None:
    """Restarts the last node on an empty disk."""
    node = nodes.cluster.nodes[-1]
    nodes.cluster.kill(node)
    shutil.rmtree(node.data)
    nodes.cluster.launch(node)
    nodes.cluster.wait_ready(node)


def await_idle(server: Server, minutes: int) -> None:
    """Waits for the compactions that a load has left."""
    for _ in range(20 * minutes):
        before = usage(server.process.pid)["CPU, s"]
        time.sleep(3)
        if usage(server.process.pid)["CPU, s"] - before < 0.3:
            return
    raise ClusterError(f"the node is busy {minutes} minutes after the load")


def bootstrap(options: argparse.Namespace, store: str) -> Figures:
    rows = int(4e6 * options.scale)
    settings = "transfer_mb_per_second = 0\ntransfer_yield_ms = 0"
    figures = {}
    for partitions in (1, 64):
        with dovetail(options, store, settings, "ab", partitions, 1) as pair:
            pair.bench(f"--records {rows} --value-bytes 64 --in-flight 1024 "
                       "--timeout 30s --skip-run", native=True)
            wipe(pair)
            node = pair.cluster.nodes[1]
            while (done := pair.rows(1)) < rows:
                print(f"  {done / rows:.0%}", end="\r", file=sys.stderr)
                time.sleep(1)
            for name, figure in usage(node.process.pid).items():
                figures[f"{partitions} partition(s): {name}"] = figure
    return figures


def rebuild(options: argparse.Namespace, store: str) -> Figures:
    """The load is at the source, and reads and writes other keys."""
    rows = int(2e6 * options.scale)
    requests = ("--key-prefix other --workload a --r 1 --w 1 --rate 2000 "
                "--seconds 1")
    seconds, p99s = [], []
    with dovetail(options, store, "", "ab", 64, 1) as pair:
        pair.bench(f"--records {rows} --value-bytes 1000 --in-flight 1024 "
                   "--w all --timeout 30s --skip-run", native=True)
        await_idle(pair, minutes=round(5 * max(1, options.scale)))
        for _ in range(options.turns):
            wipe(pair)
            began = time.monotonic()
            while (done := pair.rows(1)) < rows:
                print(f"  {done / rows:.0%}", end="\r", file=sys.stderr)
                time.sleep(0.25)
            seconds.append(time.monotonic() - began)
        pair.bench(requests, native=True)
        for _ in range(options.turns):
            wipe(pair)
            during: list[float] = []
            while not during or (len(during) < 20 and pair.rows(1) < rows):
                during.append(pair.bench(f"{requests} --skip-load",
                                         native=True)["latency_us"]["p99"])
            # The first seconds are those of a slow start.
            p99s.append(statistics.median(during[len(during) // 4:]))
    return {"idle: elapsed, s": statistics.median(seconds),
            "under load: p99, us": statistics.median(p99s)}


def written(options: argparse.Namespace, store: str) -> Figures:
    """As multiples of the values' size. Small memtables imitate much data."""
    small = "memtables_mb = 48"
    figures = {}
    for name, values, settings in (
            ("defaults", 700_000, ""), ("small, leveled", 3_000_000, small),
            ("small, universal", 3_000_000,
             f'{small}\ncompaction = "universal"')):
        records = int(values * options.scale)
        with dovetail(options, store, settings) as node:
            node.bench(f"--records {records} --value-bytes 1000 --in-flight "
                       "256 --timeout 30s --skip-run", native=True)
            time.sleep(30 * min(1, options.scale))  # for the last compactions
            storage = json.loads(node.cluster.run(
                ["status", "--json"], node.node).stdout)["storage"]
            for family in "rows", "log":
                figures[f"{name}: {family}"] = (
                    storage[f"{family}_written_bytes"] / records / 1000)
            figures[f"{name}: all"] = (
                usage(node.process.pid)["written, MB"] * 1000 / records)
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


def tables(options: argparse.Namespace, store: str) -> Figures:
    data = f"--records {int(200_000 * options.scale)} --value-bytes 1000"
    reads = (f"{data} --skip-load --workload c --in-flight 1 --seconds "
             f"{options.seconds}")
    figures: Figures = {}
    with dovetail(options, store,
                  "block_cache_mb = 64\nrow_cache_mb = 1") as node:
        node.bench(f"{data} --skip-run", native=True)
        database = Path(node.node.data, "db")
        for name, table_bytes in (("few", 1_400_000), ("many", 12_000)):
            node.cluster.stop_all()
            subprocess.run([Path(options.bin, "dovetail-tables"), database,
                            str(table_bytes)], check=True)
            figures[f"{name}: SST files"] = len(list(database.glob("*.sst")))
            node.start(slow_disk(options))
            node.bench(f"{data} --skip-load --workload c --operations 100000",
                       native=True)  # opens the files
            report = node.bench(f"{reads} --seed 2", native=True)
            figures[f"{name}: mean read, us"] = report["latency_us"]["mean"]
            figures[f"{name}: CPU per read, us"] = (
                report["server_cpu_us_per_operation"])
    return figures


def many_partitions(options: argparse.Namespace, store: str) -> Figures:
    """Per node."""
    data = f"--records {int(100_000 * options.scale)} --value-bytes 100"
    steady = "--skip-load --workload a --rate 5000 --seconds 20"
    figures: Figures = {}
    for count in (256, 4096):
        with dovetail(options, store, "", "abc", count, 1) as three:
            pids = [node.process.pid for node in three.cluster.nodes]
            for phase, arguments in (("load", "--skip-run"),
                                     ("5000/s", steady)):
                before = [usage(pid) for pid in pids]
                three.bench(f"{data} {arguments}", native=True)
                for name in before[0]:
                    figures[f"{count}, {phase}: {name}"] = sum(
                        usage(pid)[name] - earlier[name]
                        for pid, earlier in zip(pids, before)) / len(pids)
            figures[f"{count}: peak memory, MiB"] = peak_mib(pids[0])
    return figures


def redis_benchmark(server: Server, commands: str, requests: int,
                    pipeline: int) -> Figures:
    output = subprocess.run(
        f"redis-benchmark -p {server.port} -r 100000 -d 100 --csv "
        f"-t {commands} -n {requests} -P {pipeline}".split(),
        capture_output=True, text=True, check=True).stdout
    return {f"{row['test']}/s, pipeline {pipeline}": float(row["rps"])
            for row in csv.DictReader(output.splitlines())}


def memory(options: argparse.Namespace, store: str) -> Figures:
    commands = "set,get,incr,lpush,lpop,sadd,hset,zadd"
    requests = int(20_000 * options.seconds)
    with started(options, store, small_caches=False) as server:
        return {**redis_benchmark(server, commands, requests, 1),
                **redis_benchmark(server, commands, requests, 64)}


def threads(options: argparse.Namespace, store: str) -> Figures:
    """The event loop is the main thread; its CPU bounds a node's rate."""
    requests = int(50_000 * options.seconds)
    figures = {}
    for count in (0, 2):
        with dovetail(options, store, f"io_threads = {count}") as node:
            loop = Path(f"/proc/{node.process.pid}/schedstat")
            before = int(loop.read_text("ascii").split()[0])
            rate, = redis_benchmark(node, "set", requests, 1).values()
            spent = int(loop.read_text("ascii").split()[0]) - before
        figures[f"{count} I/O threads: SET/s"] = rate
        figures[f"{count} I/O threads: loop, us/SET"] = spent / 1e3 / requests
    return figures


CASES: dict[str, Callable[[argparse.Namespace, str], Figures]] = {
    "cold": cold, "load": load, "bootstrap": bootstrap, "expiry": expiry,
    "tables": tables, "partitions": many_partitions, "memory": memory,
    "threads": threads, "rebuild": rebuild, "written": written, "large": large}


def compare(options: argparse.Namespace, case: str) -> None:
    stores = {"dovetail": options.bin}
    if options.kvrocks and case in ("cold", "load", "memory"):
        stores["kvrocks"] = "kvrocks"
    if options.redis and case == "memory":
        stores["redis"] = "redis"
    if options.other and case not in ("threads", "written"):
        stores["other"] = options.other
    columns = []
    for name, store in stores.items():
        print(f"{case}: measuring {name}", file=sys.stderr)
        columns.append(CASES[case](options, store))
    print(f"\n{case:40}", *(f"{name:>11}" for name in stores))
    for row in columns[0]:
        print(f"  {row:38}", *(f"{column[row]:11,.2f}" if row in column
                               else f"{'-':>11}" for column in columns),
              flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE")
    parser.add_argument("--bin", required=True)
    parser.add_argument("--kvrocks", action="store_true")
    parser.add_argument("--redis", action="store_true",
                        help="also measure Redis, in the case `memory`")
    parser.add_argument("--other", metavar="DIR",
                        help="also measure the Dovetail programs in DIR")
    parser.add_argument("--disk-us", type=int, default=500,
                        help="latency of the slow disk")
    parser.add_argument("--seconds", type=float, default=3, help="of each run")
    parser.add_argument("--turns", type=int, default=3, help="of `rebuild`")
    parser.add_argument("--scale", type=float, default=1, help="of the data")
    options = parser.parse_args()
    if not set(options.cases) <= set(CASES):
        parser.error(f"the cases are: {', '.join(CASES)}")
    if not min(options.seconds, options.scale, options.turns) > 0:
        parser.error("--seconds, --turns and --scale must be above 0")
    if options.kvrocks and shutil.which("kvrocks") is None:
        parser.error("kvrocks is not in PATH; conda-forge has a package of it")
    cases = options.cases or [case for case in CASES if case != "large"]
    needed = (LARGE_DISK_BYTES if "large" in cases else 15e9) * options.scale
    if shutil.disk_usage(tempfile.gettempdir()).free < needed:
        parser.error(f"{tempfile.gettempdir()} needs {needed / 1e9:g} GB free")
    try:
        for case in cases:
            compare(options, case)
    except (ClusterError, OSError, subprocess.CalledProcessError) as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
