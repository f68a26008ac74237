#!/usr/bin/env python3
"""Large lists and sorted sets, and what waits: blocked clients, subscribers.

  python3 tests/redis/ordered_test.py --bin build/dev/bin [--members 1000000]
"""

import os
import random
import statistics
import sys
import threading
import time
from typing import Callable, Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from limits_test import AT_ONCE, timed  # noqa: E402
from wire import Client, Command, RedisCluster, harness  # noqa: E402

SMALL = 100
SLOWER_MAX = 3  # of a command on the large key, against one on a small one
# Given a key and a number below its size. Together they leave the size alone.
COMMANDS: dict[str, list[Callable[[str, int], Command]]] = {
    "list": [lambda key, i: ("lindex", key, i),
             lambda key, i: ("lrange", key, i, i + 9),
             lambda key, i: ("rpush", key, i), lambda key, i: ("lpop", key)],
    "zset": [lambda key, i: ("zrank", key, f"m{i}"),
             lambda key, i: ("zcount", key, 0, i),
             lambda key, i: ("zrevrange", key, i, i + 9),
             lambda key, i: ("zadd", key, "xx", i + 0.5, f"m{i}"),
             lambda key, i: ("zadd", key, -1, "low"),
             lambda key, i: ("zpopmin", key)]}


def fill(client: Client, kind: str, key: str, members: int) -> None:
    for first in range(0, members, AT_ONCE):
        numbers = range(first, min(members, first + AT_ONCE))
        if kind == "list":
            client.expect(b":%d\r\n" % numbers.stop, "rpush", key, *numbers)
        else:
            client.expect(b":%d\r\n" % len(numbers), "zadd", key,
                          *(word for i in numbers for word in (i, f"m{i}")))


def read_whole(client: Client, kind: str, key: str, members: int) -> None:
    client.send([("lrange" if kind == "list" else "zrevrange", key, 0, -1)])
    numbers = [int(part.split()[1].lstrip(b"m")) for part in client.read()[1:]]
    harness.require(numbers[::1 if kind == "list" else -1]
                    == list(range(members)), f"the {kind} is not in order")


def compare_costs(client: Client, kind: str, members: int) -> Iterator[str]:
    chance = random.Random(1)
    sizes = {f"{{t}}{kind}": members, f"{{t}}small-{kind}": SMALL}
    times: dict[tuple[int, str], list[float]] = {}
    for _ in range(200):
        for key, size in sizes.items():
            for place, command in enumerate(COMMANDS[kind]):
                began = time.perf_counter()
                answer = client.call(*command(key, chance.randrange(size)))
                times.setdefault((place, key), []).append(
                    time.perf_counter() - began)
                harness.require(answer[:1] != b"-", str(answer))
    for place, command in enumerate(COMMANDS[kind]):
        large, small = (statistics.median(times[place, key]) for key in sizes)
        said = f"{command('', 0)[0]!s} takes {large / small:.2f} of a small one"
        print(f"  {said} ({large * 1e6:.0f} us)")
        if harness.TIMED and large > SLOWER_MAX * small:
            yield said


def use_large_key(client: Client, kind: str, members: int) -> Iterator[str]:
    key = f"{{t}}{kind}"
    client.socket.settimeout(60 + members / 1_000)  # one command removes all
    fill(client, kind, f"{{t}}small-{kind}", SMALL)
    timed(f"a {kind} of {members}", lambda: fill(client, kind, key, members))
    timed("all of it", lambda: read_whole(client, kind, key, members))
    yield from compare_costs(client, kind, members)
    if kind == "list":
        timed("LTRIM", lambda: client.expect(b"+OK", "ltrim", key, 5000, 5002))
        client.expect(b"*3\r\n$4\r\n5200\r\n", "lrange", key, 0, -1)
    else:
        timed("ZREMRANGEBYRANK", lambda: client.expect(
            b":%d\r\n" % (members - 2), "zremrangebyrank", key, 1, -2))
        client.expect(b":1\r\n", "zrank", key, f"m{members - 1}")


def wait_blocked(client: Client, count: int) -> None:
    deadline = time.monotonic() + harness.limit(20)
    while b"blocked_clients:%d\r" % count not in client.call("info"):
        harness.require(time.monotonic() < deadline, f"not {count} are blocked")
        time.sleep(0.01)


def serve_in_order(cluster: RedisCluster) -> None:
    a, b, _ = cluster.nodes
    waiting = [cluster.client(a) for _ in range(4)]
    for i, client in enumerate(waiting):
        client.send([("brpop", "other", "jobs", 0)])
        wait_blocked(cluster.client(a), i + 1)
    waiting.pop(1).close()
    wait_blocked(cluster.client(a), 3)
    pusher = cluster.client(b)
    pusher.expect(b":4", "lpush", "jobs", 0, 1, 2, 3)
    for i, client in enumerate(waiting):
        harness.require(client.read()[2] == b"$1\r\n%d\r\n" % i,
                        "who has waited longest is not served first")
    pusher.expect(b":1\r\n", "llen", "jobs")
    began = time.monotonic()
    pusher.expect(b"*-1", "bzpopmin", "nothing", 0.3)
    harness.require(time.monotonic() - began >= 0.3, "it has not waited")


def share_jobs(cluster: RedisCluster, workers: int, jobs: int) -> None:
    got: list[bytes] = []

    def work(client: Client) -> None:
        while (job := client.call("blpop", "shared", 0))[-6:] != b"stop\r\n":
            got.append(job)
            if len(got) > jobs:  # errors or duplicates: reported below
                return

    threads = [threading.Thread(target=work, daemon=True, args=(
        cluster.client(cluster.nodes[i % 3]),)) for i in range(workers)]
    for thread in threads:
        thread.start()
    pusher = cluster.client(cluster.nodes[0])
    for job in [*range(jobs), *["stop"] * workers]:
        pusher.expect(b":", "rpush", "shared", job)
    for thread in threads:
        thread.join()
    harness.require(len(got) == len(set(got)) == jobs,
                    f"of {jobs} jobs {len(set(got))} came, {len(got)} times")


def publish(cluster: RedisCluster, count: int) -> None:
    listeners = [cluster.client(node) for node in cluster.nodes]
    for listener in listeners:
        listener.expect(b"*3", "psubscribe", "news.*")
    deaf = cluster.client(cluster.nodes[0])
    deaf.expect(b"*3", "subscribe", "flood")
    sender = cluster.client(cluster.nodes[0])
    sender.send([("publish", "news.a", i) for i in range(count)])
    for i in range(count):
        harness.require(sender.read() == [b":1\r\n"], "it counts other nodes")
        for listener in listeners:
            harness.require(listener.read()[4].split()[1] == b"%d" % i,
                            "a message is lost, or out of order")
    for _ in range(200):
        if sender.call("publish", "flood", b"m" * (1 << 20)) == b":0\r\n":
            return
    raise harness.Wrong("a subscriber that does not read stays")


def stop_under_waiting(cluster: RedisCluster) -> None:
    a, b, _ = cluster.nodes
    here, elsewhere = cluster.client(a), cluster.client(b)
    keys = [f"late{i}" for i in range(20)]
    for client, node in ((here, a), (elsewhere, b)):
        client.send([("blpop", *keys, 0)])
        wait_blocked(cluster.client(node), 1)
    a.process.terminate()
    harness.require(here.read()[0].startswith(b"-LOADING"), "it was not told")
    cluster.wait_stopped(a, harness.limit(10))
    cluster.client(b).expect(b":1", "rpush", "late7", "job")
    harness.require(elsewhere.read()[2] == b"$3\r\njob\r\n", "it is not woken")


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory,
                      settings=harness.PATIENT_SETTINGS) as cluster:
        cluster.wait_for_redis()
        for kind in COMMANDS:
            yield from use_large_key(cluster.client(cluster.nodes[0]), kind,
                                     options.members)
        serve_in_order(cluster)
        timed("2,000 jobs for 300 workers",
              lambda: share_jobs(cluster, 300, 2_000))
        timed("5,000 messages", lambda: publish(cluster, 5_000))
        stop_under_waiting(cluster)


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--members", type=int, default=25_000)
    return harness.run("ordered", parser, play)


if __name__ == "__main__":
    sys.exit(main())
