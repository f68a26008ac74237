#!/usr/bin/env python3
"""A node under a flood serves a polite client, and keeps nothing of the flood.

  python3 tests/security/flood_test.py --bin build/dev/bin FLOOD [--seconds 60]

The test starts its own node on 127.0.0.1. The polite client sends 200
operations a second by the clock: first alone, then beside the flood.
"""

import argparse
import collections
import contextlib
import itertools
import json
import os
import pathlib
import resource
import socket
import ssl
import struct
import subprocess
import sys
import time
from typing import Callable, Iterator

import visitor
from visitor import Cluster, harness
from crowd_test import HELLO
from fairness_test import described, report_of
from shares_test import start

RATE = 200
SLOW_SOCKETS = 2000
WAITING_WRITES = 1000
BUDGET_MIB = 704  # the least for the usual caches
# Far above what a busy machine does, far below what a starved client sees.
MEDIAN_US_MAX = 100_000
# Beside large writes the polite client waits for the disk, too.
MEDIAN_US_MAX_ON_BUSY_DISK = 1_000_000
GROWTH_MIB_MAX = 64

# A flood goes on while this says so.
Going = Callable[[], bool]


def client_hello(cluster: Cluster) -> bytes:
    out = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        visitor.tls_of(cluster, None).wrap_bio(
            ssl.MemoryBIO(), out).do_handshake()
    return out.read()


def handshakes(cluster: Cluster, going: Going) -> str:
    """One hello again and again, as fast as the node signs its answers."""
    hello, count = client_hello(cluster), 0
    waiting: collections.deque[socket.socket] = collections.deque()
    while going():
        waiting.append(visitor.connect(cluster.nodes[0].address))
        waiting[-1].sendall(hello)
        if len(waiting) > 100:
            with waiting.popleft() as oldest:
                count += len(oldest.recv(1))
    for one in waiting:
        one.close()
    return f"{count} handshakes"


def slow(cluster: Cluster, _: Going) -> str:
    """A byte a second: of handshakes, of first frames and of later frames.
    It goes on until the node has closed them all."""
    hello, tls = client_hello(cluster), visitor.tls_of(cluster, "client-x.pem")
    frame = struct.pack("<II", 0, 1000) + bytes(100)
    left = []
    for number in range(SLOW_SOCKETS):
        one = visitor.connect(cluster.nodes[0].address)
        if number % 10 < 2:
            one = tls.wrap_socket(one)
            one.sendall(HELLO * (number % 10) + frame[:1])
        left.append((one, frame[1:] if number % 10 < 2 else hello))
    for second in range(visitor.PATIENCE_SECONDS):
        still = []
        for one, words in left:
            try:
                one.sendall(words[second:second + 1])
                still.append((one, words))
            except OSError:
                one.close()
        left = still
        if not left:
            return f"{SLOW_SOCKETS} slow sockets, all closed after {second} s"
        time.sleep(1)  # the pace of this flood
    raise harness.Wrong(f"{len(left)} slow sockets are still open")


def questions(cluster: Cluster, going: Going) -> str:
    """Questions whose answers are read, and which are never finished."""
    tls, numbers = visitor.tls_of(cluster, "client-x.pem"), itertools.count()
    closed = 0
    while going() or closed == 0:
        with tls.wrap_socket(visitor.connect(cluster.nodes[0].address)) as one:
            try:
                for _ in range(20_000):
                    one.sendall(b"".join(
                        HELLO[:32] + struct.pack("<QQ", next(numbers), 0)
                        for _ in range(100)))
                    one.recv(1 << 16)
            except OSError:
                closed += 1
                continue
        raise harness.Wrong("two million questions are open at once")
    return f"{next(numbers)} questions, {closed} connections closed"


def values(cluster: Cluster, going: Going) -> str:
    """Large writes, more in flight than the node has memory for."""
    reports = []
    while going() or not reports:
        greedy = start(cluster, "x", 4, "--connections", "64", "--in-flight",
                       "32", "--value-bytes", "1000000", workload="a")
        # Its 64 threads stand for other machines.
        os.setpriority(os.PRIO_PROCESS, greedy.pid, 19)
        reports.append(report_of(greedy))
    return described("large values", reports[-1]).strip()


def sessions(cluster: Cluster, going: Going) -> str:
    """Writes of a session that has seen the event of an actor who never was."""
    node = cluster.nodes[0]
    identity = os.path.join(cluster.authority, "client-x.pem")
    file = pathlib.Path(node.data + ".session")
    flags = ["--identity", identity, "--session", str(file)]
    cluster.run([*flags, "counter", "add", "x", "k", "1"], node)
    forged = bytearray(file.read_bytes())
    forged[-7] ^= 1  # it ends with an actor of 8 bytes and one interval
    write = {"type": "counter", "verb": "add", "bucket": "x", "key": "k",
             "amount": 1}
    refused = 0
    while going() or refused == 0:
        file.write_bytes(forged)
        done = subprocess.run(
            cluster.exec_at(node, *flags, "--in-flight", str(WAITING_WRITES)),
            input=(json.dumps(write) + "\n") * WAITING_WRITES, text=True,
            capture_output=True, check=False, timeout=60)
        results = [json.loads(line) for line in done.stdout.splitlines()]
        harness.require([one["ok"] for one in results]
                        == [False] * WAITING_WRITES, "not all have failed")
        # Some wait as long for their turn, behind the others.
        refused += sum("session has seen" in one["message"] for one in results)
        harness.require(refused > 0, f"none has waited: {results[0]}")
    left = cluster.run(["counter", "read", "x", "k"], node).stdout
    harness.require(left.strip() == "1", f"some were written: {left}")
    return f"{refused} writes that waited in vain"


# With the memory that the node may gain by each, in MiB.
FLOODS = {"handshakes": (handshakes, GROWTH_MIB_MAX),
          "slow": (slow, GROWTH_MIB_MAX),
          "questions": (questions, 256),
          "sessions": (sessions, GROWTH_MIB_MAX),
          "values": (values, BUDGET_MIB)}


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    flood, growth_max = FLOODS[options.flood]
    flags = ("--rate", str(RATE), "--connections", "1")
    with visitor.one_node(options.bin, directory,
                          f"memory_budget_mb = {BUDGET_MIB}") as cluster:
        node = cluster.nodes[0]
        visitor.admit(cluster, "polite", "x")
        print(described("alone", report_of(
            start(cluster, "polite", options.seconds / 4, *flags))))
        sockets, memory = visitor.sockets(node), visitor.peak_mib(node)
        with start(cluster, "polite", options.seconds, *flags) as polite:
            print(" ", flood(cluster, lambda: polite.poll() is None))
            beside = report_of(polite)
        growth = visitor.peak_mib(node) - memory
        print(f"{described('beside it', beside)}; memory + {growth} MiB")
        errors = sum(beside["errors"].values())
        if harness.TIMED and errors > RATE * options.seconds / 100:
            yield f"the polite client failed: {beside['errors']}"
        most = MEDIAN_US_MAX_ON_BUSY_DISK if flood is values else MEDIAN_US_MAX
        if harness.TIMED and beside["latency_us"]["p50"] > most:
            yield "the polite client was starved"
        if growth > growth_max:
            yield f"memory grew by {growth} MiB; at most {growth_max}"
        harness.wait_until(lambda: visitor.sockets(node) <= sockets,
                           "the sockets of the flood to close",
                           visitor.PATIENCE_SECONDS)


def take_descriptors() -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < 2 * SLOW_SOCKETS:
        harness.skip(f"a process may have only {most} descriptors here")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("flood", choices=FLOODS)
    parser.add_argument("--seconds", type=float, default=4)
    return harness.run("flood", parser, play, prepare=take_descriptors)


if __name__ == "__main__":
    sys.exit(main())
