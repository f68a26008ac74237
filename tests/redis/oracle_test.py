#!/usr/bin/env python3
"""Random commands get the same bytes from redis-server and from a cluster.

  python3 tests/redis/oracle_test.py --bin build/dev/bin [--commands 1000000]

They go in pipelines, transactions and scripts, in both protocols, to each node.
Members of sets and hashes are compared whatever their order.
"""

import contextlib
import os
import random
import re
import shutil
import subprocess
import sys
import time
from typing import Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import random_commands  # noqa: E402
from wire import Client, RedisCluster, free_port, harness  # noqa: E402

PIPELINE_MAX = 60
# Redis says it after the error of a script, and we do not.
PLACE_IN_SCRIPT = re.compile(rb" script: \w{40}, on @user_script:\d+\.")
# We follow Redis 7.0. Against another, commands with all these words are left
# out: 8.0 validates before it looks up the key, prints tiny scores with an
# exponent, and truncates LSET's index.
CHANGED_SINCE_7_0 = [{b"bitpos"}, {b"bitcount"}, {b"weights", b"0.5"},
                     {b"lset", b"%d" % (2**63 - 1)}, {b"lset", b"%d" % -2**63}]


def comparable(command: list[bytes], parts: list[bytes]) -> list[bytes]:
    name = command[0]
    parts = [PLACE_IN_SCRIPT.sub(b"", part) for part in parts]
    if name == b"exec":  # which item is whose would take a parser
        return [parts[0], *sorted(parts[1:])] if command[1:] else parts
    if name == b"eval" and command[1].endswith(b"--unordered"):
        return [parts[0], *sorted(parts[1:])]
    if name not in random_commands.UNORDERED:
        return parts
    head = 3 if name.endswith(b"scan") else 1
    step = 2 if name in random_commands.PAIRS else 1
    return parts[:head] + sorted(b"".join(parts[i:i + step])
                                 for i in range(head, len(parts), step))


def draw_pipeline(chance: random.Random) -> list[list[bytes]]:
    commands = []
    for _ in range(1 + chance.randrange(PIPELINE_MAX)):
        if chance.random() < 0.05:
            commands += random_commands.draw_transaction(chance)
        elif chance.random() < 0.2:
            commands.append(random_commands.draw_script(chance))
        else:
            commands.append(random_commands.draw(chance))
    return commands


def compare(ours: Client, theirs: Client, commands: list[list[bytes]]
            ) -> Iterator[str]:
    ours.send(commands)
    theirs.send(commands)
    unordered = False
    for i, command in enumerate(commands):
        unordered = command[0] != b"multi" and (
            unordered or command[0] in random_commands.UNORDERED)
        kind = command + [b"unordered"] * (unordered and command == [b"exec"])
        got, wanted = (comparable(kind, one.read()) for one in (ours, theirs))
        if got != wanted:
            yield f"{command}: {got}, and not {wanted}"
            yield f"after {commands[max(0, i - 8):i]}"
            return


def connect(port: int) -> Client:
    deadline = time.monotonic() + 10
    while True:
        try:
            return Client(port)
        except ConnectionRefusedError:
            harness.require(time.monotonic() < deadline,
                            "redis-server does not start")
            time.sleep(0.05)


@contextlib.contextmanager
def redis_server(cluster: RedisCluster) -> Iterator[int]:
    """Yields its port."""
    port = free_port(cluster.taken)
    with subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "redis-server", "--port",
             str(port), "--bind", "127.0.0.1", "--save", "", "--dir",
             cluster.directory], stdout=subprocess.DEVNULL) as server:
        try:
            yield port
        finally:
            server.kill()


def compare_all(cluster: RedisCluster, port: int, seed: int, count: int
                ) -> Iterator[str]:
    chance = random.Random(seed)
    pairs = []
    for node in cluster.nodes:
        for protocol in (2, 3):
            pairs.append((cluster.client(node), connect(port)))
            for client in pairs[-1]:
                client.call("hello", protocol)
    is_7_0 = b"redis_version:7.0." in pairs[0][1].call("info", "server")
    done = 0
    while done < count:
        commands = [command for command in draw_pipeline(chance)
                    if is_7_0 or not any(words.issubset(command)
                                         for words in CHANGED_SINCE_7_0)]
        findings = list(compare(*chance.choice(pairs), commands))
        if findings:
            yield from findings
            return
        done += len(commands)
    print(f"  {done} commands")


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory,
                      receipts=options.receipts) as cluster:
        cluster.wait_for_redis()
        with redis_server(cluster) as port:
            yield from compare_all(cluster, port, options.seed,
                                   options.commands)


def main() -> int:
    parser = harness.parser_of(__doc__)
    harness.add_seed(parser)
    parser.add_argument("--commands", type=int, default=30_000)
    parser.add_argument("--receipts", action="store_true")
    if shutil.which("redis-server") is None:
        harness.skip("there is no redis-server")
    return harness.run("oracle", parser, play)


if __name__ == "__main__":
    sys.exit(main())
