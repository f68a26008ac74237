#!/usr/bin/env python3
"""To Redis clients at different nodes, the cluster is one server.

  python3 tests/redis/one_server_test.py --bin build/dev/bin
"""

import concurrent.futures
import itertools
import os
import re
import sys
import threading

from wire import Client, harness
import by_hand


def clients_of(site, machines):
    site.with_redis = True
    site.found(*machines)
    clients = [Client(site.ports[machine, "redis"]) for machine in machines]
    for client in clients:
        harness.wait_until(
            lambda: client.call("exists", *range(100)) == b":0\r\n", "Redis")
    return clients


def subscribers(site):
    asker = clients_of(site, "abc")[0]
    listeners = [Client(site.ports[machine, "redis"]) for machine in "abc"]
    for i, listener in enumerate(listeners):
        for command in ("subscribe", "psubscribe"):
            listener.expect(b"*3", command, "all")
            listener.expect(b"*3", command, f"own{i}")
    asker.expect_soon(b"*4\r\n$3\r\nall\r\n:3\r\n$4\r\nown2\r\n:1\r\n",
                      "pubsub", "numsub", "all", "own2")
    asker.expect_soon(b":4", "pubsub", "numpat")
    asker.expect_soon(b"*4", "pubsub", "channels")
    asker.expect_soon(b"*2", "pubsub", "channels", "own[12]")


def cursors(site):
    clients = clients_of(site, "abc")
    for i in range(40):
        for command in (("set", f"m{i}", 1), ("sadd", "s", f"m{i}"),
                        ("hset", "h", f"m{i}", 1), ("zadd", "z", 1, f"m{i}")):
            clients[0].call(*command)
    for scan in (["scan"], ["sscan", "s"], ["hscan", "h"], ["zscan", "z"]):
        cursor, found = b"0", []
        for client in itertools.cycle(clients):
            page = client.expect_soon(b"*2", *scan, cursor, "count", 7)
            found += re.findall(rb"m\d+", page)
            if (cursor := page.split()[2]) == b"0":
                break
        harness.require(len(found) == len(set(found)) == 40, f"{scan}: {found}")
    clients[0].expect(b"-ERR the cursor", "scan", 12345)
    site.run("a", "--w all json write redis:0 a {}")
    # As in Redis, a page can be empty although the scan goes on.
    cursor = clients[0].call("scan", 0, "count", 1).split()[2]
    harness.require(b"\nh\r" in clients[0].call("scan", cursor, "count", 1),
                    "a document stops a scan")


def default_ttl(site):
    client, = clients_of(site, "a")
    site.run("a", "bucket create redis:0 --ttl 1d")
    creators = (["incr"], ["set", 1], ["sadd", 1], ["hset", 1, 1],
                ["rpush", 1], ["zadd", 1, 1], ["pfadd", 1])
    # As in Redis for a key without a TTL.
    conditions = (("nx", b":1"), ("lt", b":1"), ("xx", b":0"), ("gt", b":0"))
    for (name, *rest), (condition, answer), seconds in itertools.product(
            creators, conditions, (660, 990_000)):
        key = f"{name} {condition} {seconds}"
        client.call(name, key, *rest)
        client.expect(b":86", "ttl", key)
        client.expect(answer, "expire", key, seconds, condition)
        client.expect(b":0" if answer == b":1" else b":1",
                      "expire", key, 9, "nx")
    set_restarts_default_ttl(client)
    no_ttl_is_kept(client)


def set_restarts_default_ttl(client):
    for name, *rest in (["set", 1, "ex", 500], ["append", 1], ["persist"],
                        ["set", 1, "keepttl"], ["expire", 500]):
        key = f"before {name} {rest}"
        client.call("set", key, 0)
        client.call(name, key, *rest)
        client.call("set", key, 2)
        client.expect(b":86", "ttl", key)


def no_ttl_is_kept(client):
    for name, *rest in (["append", 1], ["set", 1, "keepttl"], ["setbit", 0, 1],
                        ["setrange", 0, 1], ["incrbyfloat", 0.5], ["incr"],
                        ["getex", "persist"]):
        key = f"kept by {name}"
        client.call("set", key, 0)
        client.expect(b":1", "persist", key)
        client.call(name, key, *rest)
        client.expect(b":-1", "ttl", key)
    for (name, *rest), move, tag in itertools.product(
            (["set", 1], ["sadd", 1], ["hset", 1, 1], ["rpush", 1],
             ["zadd", 1, 1], ["pfadd", 1]), ("rename", "copy"), ("", "{t}")):
        source, target = (f"{tag}{name} {move} {end}" for end in "ab")
        client.call(name, source, *rest)
        client.expect(b":1", "persist", source)
        client.call(move, source, target)
        client.expect(b":-1", "ttl", target)
    client.expect(b":1", "sunionstore", "union", "sadd copy a")
    client.expect(b":86", "ttl", "union")


def info(site):
    client, = clients_of(site, "a")
    client.expect(b"+OK", "mset", *(i // 2 for i in range(10_000)))
    client.expect(b":1", "expire", 7, 1000)
    for line in (rb"db0:keys=5000,expires=1,avg_ttl=\d{6}",
                 rb"used_memory:[1-9]",
                 rb"total_commands_processed:[1-9]",
                 rb"total_connections_received:1\r"):
        harness.wait_until(lambda: re.search(line, client.call("info")),
                           line, 15)


def password_file(site):
    private = os.open("passwords", os.O_CREAT | os.O_WRONLY, 0o600)
    with open(private, "w") as file:
        for form in ("{} # shop", "= {}", '"{}"', "{}#plain"):
            print("web", form.format("s" * 16), file=file)
    site.with_redis = True
    site.start("a", "--redis-password-file passwords")
    warned = re.findall(r"line (\d): the password is", site.log("a"))
    harness.require(warned == ["1", "2", "3"], f"it warns of lines {warned}")


def increment(port, stop):
    client, errors = Client(port), []
    while not stop.is_set():
        client.send([("incr", i) for i in range(32)])
        errors += [one for _ in range(32) for one in client.read()
                   if not one.startswith(b":")]
    return errors


def planned_work(site):
    clients_of(site, "abc")
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(increment, site.ports["a", "redis"], stop)
        try:
            site.grow("a", "d")
            site.settle("a")
            site.run("a", "cluster leave b")
            site.commit("a")
            site.settle("a")
            for machine in "cd":
                site.processes[machine].terminate()
                site.processes[machine].wait(60)
                site.start(machine)
                site.soon("a", "set read b k --r all --quorums strict")
        finally:
            stop.set()
    harness.require(not load.result(), f"errors: {set(load.result())}")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, subscribers, cursors, default_ttl, info,
                          password_file, planned_work))
