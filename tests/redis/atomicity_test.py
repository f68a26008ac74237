#!/usr/bin/env python3
"""Redis's result or no effect: at limits, disconnects and a second client.

  python3 tests/redis/atomicity_test.py --bin build/dev/bin
"""

import concurrent.futures
import contextlib
import itertools
import os
import re
import sys
import threading
import urllib.request

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import RedisCluster, free_port, harness  # noqa: E402

MIB = 1 << 20
# The tags {a}, {b} and {c} are in different partitions. {b}list and {b}set hold
# more than a transaction can read.
OVER_LIMIT_BY_DATA = (("lrange", "{b}list", 0, -1), ("lpop", "{b}list", 500),
                      ("rename", "{b}list", "{b}to"), ("smembers", "{b}set"),
                      ("sunion", "{b}set"), ("zunion", 1, "{b}set"),
                      ("srandmember", "{b}set", -10**6),
                      ("append", "{b}text", "v"))
OVER_LIMIT = (("set", "{b}to", "v" * (MIB + 1)),
              ("set", "{b}text", "v" * (MIB + 1), "xx"),
              ("lset", "{b}list", 0, "v" * (MIB + 1)),
              ("hset", "{b}to", "f" * 5000, "v"),
              ("zadd", "{b}to", 1, "m" * 70_000),
              ("sadd", "{b}to", "m" * 70_000), ("setrange", "{b}to", MIB, "v"),
              ("setbit", "{b}to", 8 * MIB, 1),
              ("rename", "{b}text", "{b}" * 2000),
              ("rpush", "{b}to", *["v" * MIB] * 3),
              ("copy", "{b}text", "{b}to", "db", 1),
              ("eval", " " * MIB, 1, "{b}to"), ("config", "set", "hz", 1))


def pipeline(client, *commands):
    """The last reply."""
    client.send(commands)
    return [b"".join(client.read()) for _ in commands][-1]


@contextlib.contextmanager
def repeating(client, commands):
    stop = threading.Event()

    def repeat():
        for command in itertools.cycle(commands):
            if stop.is_set():
                return
            reply = client.call(*command)
            harness.require(reply[:1] != b"-", f"{command}: {reply!r}")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        done = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
        done.result()


def disconnects(connect):
    client = connect()
    for watch, job in itertools.product(([], [("watch", "{a}due")]), range(5)):
        client.expect(b":1", "zadd", "{a}due", 1, job)
        leaver = connect()
        pipeline(leaver, ("ping",), *watch)
        leaver.send([("multi",), ("zrem", "{a}due", job),
                     *(("sadd", f"queues{i}", "q") for i in range(9)),
                     ("lpush", "{c}queue", job), ("exec",)])
        leaver.close()
        if client.call("blpop", "{c}queue", 20).startswith(b"*-1"):
            yield f"the transaction stopped halfway {watch}"
            return
    harness.wait_until(lambda: b"connected_clients:1\r" in client.call("info"),
                       "closed connections to be released")


def limits(connect):
    client = connect()
    client.expect(b"+OK", "set", "{b}text", "v" * MIB)
    for first in range(0, 500, 100):
        items = [f"{i:10000}" for i in range(first, first + 100)]
        client.expect(b":", "rpush", "{b}list", *items)
        client.expect(b":", "sadd", "{b}set", *items)
    keys = ("{b}src", "{b}list", "{b}set", "{b}text", "{b}to")
    script = "redis.call('del', KEYS[1]) redis.pcall(unpack(ARGV))"
    attempts = [[("mset", "{a}src", "new", "{b}to", "v" * (MIB + 1))],
                [("multi",), ("del", "{a}src"), ("select", 1),
                 ("set", "k", "v" * 11), ("select", 0), ("exec",)]]
    for command in OVER_LIMIT_BY_DATA + OVER_LIMIT:
        attempts.append([("multi",), command, ("del", "{b}src"),
                         ("publish", "c", "m"), ("exec",)])
        attempts.append([("eval", script, len(keys), *keys, *command)])
    for command in OVER_LIMIT:
        attempts.append([("multi",), ("del", "{a}src"), command, ("exec",)])
    for attempt in attempts:
        client.expect(b"+OK", "mset", "{a}src", "old", "{b}src", "old")
        reply = pipeline(client, *attempt)
        if (not re.fullmatch(rb"(\*\d+\r\n)?(-.*\n)+", reply)
                or client.call("mget", "{a}src", "{b}src").count(b"old") < 2):
            yield f"{str(attempt)[:180]} had an effect: {reply[-80:]!r}"
    client.expect(b":500", "sunionstore", "{b}set", "{b}set", "{b}none")


def stores(connect):
    client = connect()
    for tag, (command, count) in itertools.product("ab", (
            ("sunionstore", ()), ("sdiffstore", ()), ("zunionstore", (2,)),
            ("zdiffstore", (2,)))):
        key = f"{{a}}{command}{tag}"
        with repeating(connect(), [(command, key, *count, key, f"{{{tag}}}")]):
            for i in range(100):
                client.call(*(("zincrby", key, 1, "m") if count
                              else ("sadd", key, i)))
        left = client.call(*(("zscore", key, "m") if count else ("scard", key)))
        if b"100" not in left:
            yield f"{command} left {left!r} of 100 writes"


def order(connect):
    producer, worker = connect(), connect()
    for add, size in (("sadd", "scard"), ("rpush", "llen")) * 3:
        worker.send([("blpop", "{b}jobs", 0), (size, "{a}job")])
        pipeline(producer, ("del", "{a}job"),
                 *((add, "{a}job", i) for i in range(800)),
                 ("lpush", "{b}jobs", "job"))
        worker.read()
        if worker.read() != [b":800\r\n"]:
            yield f"a push overtook {add}"
    queues = ("{a}high", "{b}middle", "{c}low")
    for round_number in range(60):
        producer.call("del", *queues)
        worker.send([("blpop", *queues, 0)])
        pushed = queues[round_number % 2:]
        pipeline(producer, *(("rpush", queue, "job") for queue in pushed))
        if pushed[0].encode() not in worker.read()[1]:
            yield f"BLPOP passed over {pushed[0]}"
            return


def long_ranges(connect):
    client = connect()
    for size, width in ((25_000, 1), (500, 10_000)):
        key = f"scores{size}"
        members = [f"{i:{width}}" for i in range(size)]
        for first in range(0, size, 250):
            client.expect(b":250", "zadd", key, *itertools.chain(
                *((0, one) for one in members[first:first + 250])))
        changes = [("zadd", key, score, members[0]) for score in (1, -1)]
        with repeating(connect(), changes):
            for _ in range(12):
                reply = client.call("zrange", key, 0, -1)
                refused = width > 1 and reply.startswith(b"-TRYAGAIN")
                if not refused and not reply.startswith(b"*%d\r" % size):
                    yield f"ZRANGE of {size} members: {reply[:40]!r}"
        client.expect(b"*%d\r" % size, "zrange", key, 0, -1)


def warnings(node, metrics):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://{metrics}/metrics") as page:
        shown = page.read().decode()
    for kind, cure in (("not_atomic", "the same {tag}"),
                       ("over_limit", "smaller values"),
                       ("stored_in_steps", "smaller sets"),
                       ("unsupported", "Differences from Redis"),
                       ("flush_disabled", "redis_flush = true")):
        if not re.search(f'redis_warnings_total{{kind="{kind}"}} [1-9]', shown):
            yield f"{kind} was not counted"
        if node.log_tail(1000).count(cure) != 1:
            yield f"{kind} was not logged exactly once"


def play(options, directory):
    metrics = f"127.0.0.1:{free_port(set())}"
    cluster = RedisCluster(
        options.bin, directory, names=("a",), flush=False,
        settings=f'{harness.PATIENT_SETTINGS}\nmetrics_listen = "{metrics}"')
    node = cluster.nodes[0]
    with cluster:
        cluster.wait_for_redis()
        cluster.run("bucket create redis:1 --value-bytes-max 10".split(), node)
        for part in (disconnects, limits, stores, order, long_ranges):
            findings = list(part(lambda: cluster.client(node)))
            print(f"  {part.__name__}: {len(findings)} findings", flush=True)
            yield from findings
        cluster.client(node).expect(b"-ERR FLUSHDB", "flushdb")
        yield from warnings(node, metrics)


if __name__ == "__main__":
    sys.exit(harness.run("atomicity", harness.parser_of(__doc__), play))
