#!/usr/bin/env python3
"""Nodes with two shards each do a little of everything: TSan reports nothing.

  python3 tests/real/race_test.py --bin build/tsan/bin [--seconds 60]

Under clients of all kinds, including Redis clients and browsers, each node in
turn is inspected, backed up, told to read its identity again, stopped and
started.
"""

import argparse
import http.client
import itertools
import os
import pathlib
import random
import re
import signal
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, os.pardir, "redis"))
import harness  # noqa: E402
import clients  # noqa: E402
import random_commands  # noqa: E402
from cluster import START_SECONDS_MAX, Cluster, Node  # noqa: E402
from wire import RedisCluster  # noqa: E402

SETTINGS = """io_threads = 2
metrics_listen = "127.0.0.1:0"
plain = "loopback"
console_data = true"""


def bother(cluster: Cluster, node: Node, turn: int) -> None:
    node.process.send_signal(signal.SIGHUP)
    for command in (["status"], ["digest"], ["cluster", "status"],
                    ["explain", "b", "k"],
                    ["bucket", "create", f"b{turn}", "--r", "1"],
                    ["backup", "create", f"b{turn}"]):
        cluster.run(command, node)
    node.process.send_signal(signal.SIGTERM)
    cluster.wait_stopped(node, START_SECONDS_MAX)
    harness.heal(cluster)


def bother_in_turns(cluster: Cluster, seconds: float) -> None:
    end = time.monotonic() + seconds
    for turn, node in enumerate(itertools.cycle(cluster.nodes)):
        time.sleep(3)  # of load alone
        if time.monotonic() > end:
            return
        bother(cluster, node, turn)


def speak_redis(cluster: RedisCluster, node: Node,
                over: threading.Event) -> int:
    """How many commands were answered without an error."""
    chance = random.Random(node.name)
    answered = 0
    while not over.is_set():
        commands = [random_commands.draw(chance) for _ in range(50)]
        commands += random_commands.draw_transaction(chance)
        commands += [["blpop", "list", "0.01"], ["publish", "news", "x"],
                     ["eval", "return redis.call('incr', KEYS[1])", 1, "n"],
                     ["wait", 1, 10], ["subscribe", "news"]]
        try:
            with closing(cluster.client(node)) as client:
                client.send(commands)
                answered += sum(client.read()[0][:1] != b"-" for _ in commands)
        except OSError:  # its node is being restarted
            over.wait(0.1)
    return answered


def browse(node: Node, query: str, over: threading.Event) -> int:
    """How many times the node's console has answered."""
    answered = 0
    while not over.wait(0.2):
        log = pathlib.Path(node.log).read_text(errors="replace")
        try:
            for url in re.findall(r"console: (\S+)", log)[-1:]:
                urllib.request.urlopen(f"{url}api/{query}", timeout=60).close()
                answered += 1
        except (OSError, http.client.HTTPException):  # it is being restarted
            continue
    return answered


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    cluster = RedisCluster(options.bin, directory, secured=True, shards=2,
                           settings=SETTINGS)
    with cluster, open(os.path.join(directory, "clients.log"), "wb") as log:
        recorder = harness.recorder_in(directory, cluster)
        loads = [clients.Load(cluster, node, "quorum", clients.of_all_kinds(
            random.Random(node.name), node.name), recorder, log)
            for node in cluster.nodes]
        for load in loads:
            load.start()
        cluster.wait_for_redis()
        over = threading.Event()
        with ThreadPoolExecutor(len(cluster.nodes) + 3) as pool:
            browsers = [pool.submit(browse, cluster.nodes[0], query, over)
                        for query in ("overview", "edges", "buckets")]
            speakers = [pool.submit(speak_redis, cluster, node, over)
                        for node in cluster.nodes]
            try:
                bother_in_turns(cluster, options.seconds)
            finally:
                over.set()
        answered = [speaker.result() for speaker in speakers]
        print(f"commands of Redis that each node answered: {answered}")
        if not all(answered):
            yield "a node has answered no command of Redis"
        if not all(browser.result() for browser in browsers):
            yield "a query of the console has never been answered"
        yield from harness.judge(cluster, loads, recorder)
        print(harness.summary(recorder))
        cluster.stop_all()
    for file in pathlib.Path(directory).glob("*.log"):
        if b"ThreadSanitizer" in file.read_bytes():
            yield f"TSan has a report in {file}"


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--seconds", type=float, default=30)
    return harness.run("race", parser, play)


if __name__ == "__main__":
    sys.exit(main())
