#!/usr/bin/env python3
"""Clients without a certificate get in by password, and nobody else does.

  python3 tests/redis/passwords_test.py --bin build/dev/bin
"""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import Client, RedisCluster, harness  # noqa: E402

OF_WEB = "0123456789abcdef"
OF_JOBS = "fedcba9876543210"


def write_passwords(path: str, text: str) -> None:
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "w",
              encoding="utf-8") as file:
        file.write(text)
    os.replace(path + ".new", path)


def await_true(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 20
    while not condition():
        harness.require(time.monotonic() < deadline, what)
        time.sleep(0.1)


def is_closed(client: Client) -> bool:
    # Python 3.13 reports a failed TLS write again on the thread's next socket.
    try:
        with ThreadPoolExecutor(1) as thread:
            thread.submit(client.call, "ping").result()
    except OSError:
        return True
    return False


def connect(cluster: RedisCluster) -> Client:
    return Client(cluster.port(cluster.nodes[0]),
                  os.environ["DOVETAIL_IDENTITY"], shows=False)


def keep_strangers_out(cluster: RedisCluster) -> None:
    stranger = connect(cluster)
    for command in (("get", "k"), ("info",), ("client", "list"), ("hello", 3),
                    ("subscribe", "c"), ("script", "load", "return 1")):
        stranger.expect(b"-NOAUTH", *command)
    for wrong in ((OF_WEB + "0",), ("jobs", OF_WEB), ("",)):
        stranger.expect(b"-WRONGPASS", "auth", *wrong)
    harness.require(is_closed(stranger), "a stranger may guess on")
    talker = connect(cluster)
    talker.socket.sendall(b"*2\r\n$4\r\nauth\r\n$1000000\r\n" + b"x" * 9000)
    harness.require(is_closed(talker), "a stranger may send on")
    # The port of the library takes no password.
    native = Client(int(cluster.nodes[0].address.rsplit(":", 1)[1]),
                    os.environ["DOVETAIL_IDENTITY"], shows=False)
    harness.require(is_closed(native), "a stranger is let in at the other port")


def hold_to_rights(cluster: RedisCluster, web: Client, jobs: Client) -> None:
    web.send([("auth", OF_WEB), ("get", "web:k")])
    harness.require(web.read() == [b"+OK\r\n"], "the password is refused")
    harness.require(web.read()[0].startswith(b"-NOPERM client/web may not"),
                    "a password gives rights by itself")
    cluster.run(["grant", "client/web", "read,write,delete", "redis:0", "web:"],
                cluster.nodes[0])
    web.expect(b":1", "sadd", "web:k", "v")
    for refused in (("rename", "web:k", "k"), ("smove", "web:k", "k", "v"),
                    ("copy", "k", "web:k"), ("pfmerge", "web:h", "h"),
                    ("brpoplpush", "web:q", "q", 0)):
        web.expect(b"-NOPERM", *refused)
    web.expect(b"+RESET", "reset")
    web.expect(b"-NOAUTH", "scard", "web:k")
    web.expect(b"+OK", "auth", OF_WEB)
    web.expect(b":1", "scard", "web:k")
    web.expect(b":0", "wait", 1, 20)
    web.expect(b"-ERR this connection is authenticated as client/web",
               "auth", OF_JOBS)
    jobs.expect(b"%7", "hello", 3, "auth", "jobs", OF_JOBS, "setname", "mine")
    number = int(jobs.call("client", "id")[1:])
    harness.require(b"name=mine" in jobs.call("client", "list") and
                    b"name=mine" not in web.call("client", "list"),
                    "CLIENT LIST does not show the own identity alone")
    web.expect(b":0", "client", "kill", "id", number)


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    path = os.path.join(directory, "passwords")
    write_passwords(path, f"web {OF_WEB}\njobs {OF_JOBS}\n")
    with RedisCluster(options.bin, directory, names=("a",), secured=True,
                      settings=f'redis_password_file = "{path}"') as cluster:
        node = cluster.nodes[0]
        cluster.wait_for_redis()
        silent, web, jobs = (connect(cluster) for _ in range(3))
        hold_to_rights(cluster, web, jobs)
        keep_strangers_out(cluster)
        write_passwords(path, "web short\n")
        await_true("a bad file is not reported",
                   lambda: "keeping the previous passwords" in node.log_tail())
        web.expect(b"+PONG", "ping")
        write_passwords(path, f"jobs {OF_JOBS}\n")
        await_true("a password outlasts its line", lambda: is_closed(web))
        jobs.expect(b"+PONG", "ping")
        cluster.run(["deny", "client/jobs"], node)
        await_true("a password outlasts a denial", lambda: is_closed(jobs))
        connect(cluster).expect(b"-WRONGPASS", "auth", OF_JOBS)
        await_true("a stranger may stay", lambda: is_closed(silent))
        if OF_WEB in node.log_tail(1000):
            yield "a password is in the log"


if __name__ == "__main__":
    sys.exit(harness.run("passwords", harness.parser_of(__doc__), play))
