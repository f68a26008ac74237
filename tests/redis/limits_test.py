#!/usr/bin/env python3
"""Large keys, long pipelines, clients that do not read, and what is not RESP.

  python3 tests/redis/limits_test.py --bin build/dev/bin [--members 1000000]
"""

import os
import socket
import sys
import threading
import time
from typing import Callable, Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import Client, RedisCluster, encode, harness  # noqa: E402
from cluster import Place  # noqa: E402

MIB = 1 << 20
AT_ONCE = 20_000


def timed(what: str, action: Callable[[], object]) -> None:
    began = time.monotonic()
    action()
    print(f"  {what}: {time.monotonic() - began:.2f} s", flush=True)


def use_large_set(client: Client, members: int) -> None:
    def fill() -> None:
        for first in range(0, members, AT_ONCE):
            client.expect(b":%d\r\n" % AT_ONCE, "sadd", "big",
                          *(f"user:{i}" for i in range(first, first + AT_ONCE)))

    def read_and_change() -> None:
        client.send([("smembers", "big"), ("sadd", "big", "zz")])
        harness.require(len(set(client.read())) == members + 1,
                        "SMEMBERS lacks members, or has one that came after it")
        client.read()

    def pop() -> None:
        popped = {client.call("spop", "big") for _ in range(300)}
        harness.require(len(popped) == 300, "SPOP gave a member twice")

    timed(f"SADD of {members}", fill)
    timed("SMEMBERS", read_and_change)
    client.expect(b"-ERR the sets have", "sunion",
                  *["big"] * (2_000_000 // members + 1))
    timed("300 SPOP", pop)
    client.expect(b":%d\r\n" % (members - 299), "scard", "big")
    timed("SET over it", lambda: client.expect(b"+OK", "set", "big", "small"))
    client.expect(b"+string", "type", "big")


def use_large_values(client: Client) -> None:
    value = b"v" * MIB
    client.expect(b"+OK", "mset", "a", value, "b", value, "c", value)
    client.send([("get", key) for key in "abc" * 10] + [("del", "b")])
    for _ in range(30):
        harness.require(value in client.read()[0], "a large value is not whole")
    harness.require(client.read() == [b":1\r\n"], "DEL came too early")
    for refused, limit in (
            (("set", "a", value + b"v"), b"kValueBytesMax"),
            (("append", "a", "v"), b"kValueBytesMax"),
            (("setbit", "a", 2**32 - 1, 1), b"kValueBytesMax"),
            (("set", "k" * 5000, "v"), b"kKeyBytesMax"),
            (("set", "a", value * 5), b"kCommandBytesMax"),
            (("sadd", "s", *range(70_000)), b"kCommandWordsMax"),
            (("sadd", "s", "x", "m" * 70_000), b"kElementBytesMax"),
            (("set", "", "v"), b"key is empty"),
            (("msetnx", "a", 1, "c", 1), b"CROSSSLOT")):
        answer = client.call(*refused)
        harness.require(answer.startswith(b"-") and limit in answer,
                        f"over {limit!r}: {answer[:200]!r}")
    client.expect(b":%d\r\n" % MIB, "strlen", "a")
    client.expect(b":0\r\n", "exists", "s")


def send_garbage(cluster: RedisCluster) -> None:
    for garbage, answer in (
            (b"*1\r\n$-5\r\n", b"-ERR Protocol error: invalid bulk length\r\n"),
            (b"x" * 100_000,
             b"-ERR Protocol error: too big inline request\r\n"),
            (b"POST / HTTP/1.1\r\nHost: x\r\n\r\nset web 1\r\n", b""),
            (b"set half 1\r\n*2\r\n$3\r\nget", b"+OK\r\n")):
        client = cluster.client(cluster.nodes[0])
        client.socket.sendall(garbage)
        client.socket.shutdown(socket.SHUT_WR)
        said = client.file.read()
        harness.require(said == answer, f"{garbage[:30]!r} gave {said!r}")
    cluster.client(cluster.nodes[0]).expect(b":1\r\n", "exists", "web", "half")


def resident_mib(cluster: RedisCluster) -> int:
    with open(f"/proc/{cluster.nodes[0].process.pid}/statm",
              encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // MIB


def leave_unread(cluster: RedisCluster, client: Client) -> None:
    """Asks for 5 GB, and reads only the beginning."""
    before = resident_mib(cluster)
    deaf = cluster.client(cluster.nodes[0])
    deaf.socket.sendall(encode(("mget", *["a"] * 5000)))
    for _ in range(2000):
        client.expect(b":", "incr", "beside")
    grown = resident_mib(cluster) - before
    print(f"  beside a client that does not read: {grown} MiB more")
    harness.require(grown < 400, f"the node has grown by {grown} MiB")
    harness.require(deaf.file.readline() == b"*5000\r\n", "MGET has not begun")
    deaf.close()


def send_long_pipeline(client: Client, count: int) -> None:
    commands = [("incr", f"p{i % 1000}") for i in range(count)]
    sender = threading.Thread(target=client.send, args=(commands,))
    sender.start()
    for i in range(count):
        answer = client.read()
        harness.require(answer == [b":%d\r\n" % (i // 1000 + 1)],
                        f"command {i} of a pipeline gave {answer}")
    sender.join()


def fill_the_port(cluster: RedisCluster) -> None:
    node = cluster.nodes[0]
    node.place = Place(inside=("prlimit", "--nofile=256"))
    cluster.launch(node)
    cluster.wait_ready(node)
    clients = [cluster.client(node)]
    while (answer := clients[-1].call("ping")) == b"+PONG\r\n":
        clients.append(cluster.client(node))
    harness.require(answer == b"-ERR max number of clients reached\r\n", answer)


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory,
                      settings=harness.PATIENT_SETTINGS) as cluster:
        cluster.wait_for_redis()
        client = cluster.client(cluster.nodes[0])
        use_large_set(client, options.members)
        use_large_values(client)
        send_garbage(cluster)
        leave_unread(cluster, client)
        timed("a pipeline", lambda: send_long_pipeline(client, 30_000))
        client.expect(b"+OK", "flushall")
        if client.call("dbsize") != b":0\r\n":
            yield "FLUSHALL has left keys"
        cluster.stop_all()
        fill_the_port(cluster)


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--members", type=int, default=40_000,
                        help=f"of the large set; a multiple of {AT_ONCE}")
    return harness.run("limits", parser, play)


if __name__ == "__main__":
    sys.exit(main())
