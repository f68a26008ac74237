#!/usr/bin/env python3
"""Requests give the same results when their rows come from a slow disk, and
large values survive restarts, backups and a corrupt blob file.

  python3 tests/redis/slow_disk_test.py --bin build/dev/bin
"""

import glob
import os
import random
import re
import sys
import urllib.request

from wire import RedisCluster, harness
from cluster import free_port

KEYS = 48


def large_value(key):
    return random.Random(key).randbytes(4000).hex()


def fill(key):
    members = [word for i in range(40) for word in (i, f"m{i}")]
    return [("set", f"v{key}", large_value(key)), ("set", f"n{key}", 0),
            ("hset", f"h{key}", *members), ("zadd", f"z{key}", *members),
            ("sadd", f"s{key}", *members), ("rpush", f"l{key}", *members)]


def use(key):
    return [("get", f"v{key}"), ("incr", f"n{key}"), ("append", f"n{key}", 1),
            ("get", f"n{key}"), ("hdel", f"h{key}", 3), ("hgetall", f"h{key}"),
            ("zincrby", f"z{key}", 50, "m1"), ("zpopmax", f"z{key}"),
            ("zrange", f"z{key}", 0, -1), ("srem", f"s{key}", 1, 99),
            ("smembers", f"s{key}"), ("lpop", f"l{key}"),
            ("linsert", f"l{key}", "before", 7, "x"),
            ("eval", "return redis.call('lrange', KEYS[1], 0, -1)", 1,
             f"l{key}"), ("del", f"s{key}"), ("exists", f"s{key}")]


def pipeline(cluster, database, commands_of):
    client = cluster.client(cluster.nodes[0])
    client.expect(b"+OK", "select", database)
    replies = []
    for key in range(KEYS):
        client.send(commands_of(key))
        replies += [client.read() for _ in commands_of(key)]
    errors = [reply for reply in replies if reply[0].startswith(b"-")]
    harness.require(not errors, str(errors[:1]))
    return replies


def start_again(cluster):
    for node in cluster.nodes:
        cluster.launch(node)
    for node in cluster.nodes:
        cluster.wait_ready(node)
    cluster.wait_for_redis()


def corrupt_blob_files(node):
    files = glob.glob(os.path.join(node.data, "db", "*.blob"))
    harness.require(files, "there are no blob files")
    for path in files:
        with open(path, "r+b") as file:
            file.seek(os.path.getsize(path) // 2)
            file.write(b"corrupt")


def test(options, directory):
    with RedisCluster(options.bin, directory, ("a", "b"), partitions=4,
                      settings="request_timeout_ms = 30000") as cluster:
        first = cluster.nodes[0]
        cluster.wait_for_redis()
        pipeline(cluster, 0, fill)
        pipeline(cluster, 1, fill)
        warm = pipeline(cluster, 0, use)
        cluster.stop_all()
        metrics = f"127.0.0.1:{free_port(cluster.taken)}"
        with open(first.config, "r+", encoding="utf-8") as file:
            rest = file.read()
            file.seek(0)
            file.write(f'metrics_listen = "{metrics}"\n{rest}')
        for node in cluster.nodes:
            node.environment = {
                "DOVETAIL_DISK_US": "500", "LD_PRELOAD": os.path.abspath(
                    os.path.join(options.bin, "libdovetail_slow_disk.so"))}
        start_again(cluster)
        harness.require(pipeline(cluster, 1, use) == warm, "results differ")
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{metrics}/metrics") as page:
            harness.require(re.search(rb"prefetches_total\S* [1-9]",
                                      page.read()), "nothing was prefetched")

        def verify(name):
            path = os.path.join(first.data, "backups", name)
            return cluster.run(["backup", "verify", path], first, False).stdout

        harness.wait_until(
            lambda: not any(one["log_entries"] for one in
                            cluster.digest(first)["partitions"]),
            "the log to be truncated", 60)
        cluster.run(["backup", "create", "before"], first)
        harness.require("good" in verify("before"), "the backup is bad")
        cluster.stop_all()
        corrupt_blob_files(first)  # the backup has hard links to them
        harness.require("BAD" in verify("before"), "corruption passes")
        start_again(cluster)
        harness.wait_until(
            lambda: "unreadable value(s)" in first.log_tail(1000),
            "the scrub to find the corrupt value", 60)
        for database in (0, 1):
            for key in range(KEYS):
                harness.wait_until(lambda: large_value(key) in cluster.run(
                    ["--r", "all", "string", "read", f"redis:{database}",
                     f"v{key}"], first, False).stdout, "the repair", 60)
    return []


if __name__ == "__main__":
    sys.exit(harness.run("slow-disk", harness.parser_of(__doc__), test))
