#!/usr/bin/env python3
"""Real clients at a secured cluster, from before it is opened for Redis on.

  python3 tests/redis/clients_test.py --bin build/dev/bin
"""

import os
import shutil
import subprocess
import sys
import time
from typing import Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import DEBIAN_PYTHON, Client, RedisCluster, harness  # noqa: E402

PROGRAM = """
import sys, threading, redis
r = redis.Redis(port=int(sys.argv[1]), db=1, ssl=True, ssl_certfile=sys.argv[2],
                ssl_ca_certs=sys.argv[2], ssl_check_hostname=False,
                decode_responses=True)
with r.pipeline() as p:
    for i in range(5000):
        p.hset("stock", f"item{i}", i).incr(f"seen:{i % 50}")
    assert p.execute()[-2:] == [1, 100]
assert r.hgetall("stock")["item4999"] == "4999"
assert len(set(r.scan_iter("seen:*"))) == 50
assert len(dict(r.hscan_iter("stock", count=300))) == 5000
assert r.set("lock", "me", nx=True, px=60000) and not r.set("lock", 1, nx=True)
assert 0 < r.ttl("lock") <= 60 and r.info()["role"] == "master"
assert r.dbsize() == 52
with r.lock("mutex", timeout=60):
    assert not r.lock("mutex").acquire(blocking=False)
assert not r.exists("mutex")
def double(p):
    number = int(p.get("seen:0"))
    p.multi()
    p.set("seen:0", 2 * number).rpush("log", number)
workers = [threading.Thread(target=r.transaction, args=(double, "seen:0"))
           for _ in range(8)]
[worker.start() for worker in workers], [worker.join() for worker in workers]
assert (r.get("seen:0"), r.llen("log")) == ("25600", 8)
"""


def says(cluster: RedisCluster, text: str, *arguments: str) -> None:
    """Soon, for gossip may be on its way."""
    deadline = time.monotonic() + harness.limit(20)
    while True:
        done = cluster.run(list(arguments), cluster.nodes[0], check=False)
        if text in done.stdout + done.stderr:
            return
        harness.require(time.monotonic() < deadline,
                        f"{arguments} said {done.stdout + done.stderr}")
        time.sleep(0.1)


def use_both_ports(cluster: RedisCluster) -> None:
    client = cluster.client(cluster.nodes[1])
    client.expect(b"+OK", "set", "n", 5)
    client.expect(b":1", "hset", "h", "f", "v")
    cluster.run(["string", "add", "redis:0", "n", "2", "--w", "all"],
                cluster.nodes[2])
    client.expect(b":8\r\n", "incr", "n")
    says(cluster, "8", "string", "read", "redis:0", "n")
    says(cluster, "f:string", "map", "read", "redis:0", "h")
    says(cluster, '"type":"string"', "export", "redis:0")
    # Slot 12182 of 16,384.
    says(cluster, "partition 11,", "cluster", "where", "redis:0", "foo")


def use_ordered_types(cluster: RedisCluster) -> None:
    a, b, _ = cluster.nodes
    client = cluster.client(b)
    client.expect(b":2", "rpush", "q", "b", "c")
    client.expect(b":2", "zadd", "z", 1.5, "ann", "-inf", b"\xff")
    for words in (("list", "push-front", "redis:0", "q", "a"),
                  ("zset", "increment", "redis:0", "z", "ann", "0.25"),
                  ("zset", "add", "redis:0", "z", "bob", "7")):
        cluster.run([*words, "--w", "all"], a)
    says(cluster, '["a", "b", "c"]', "list", "read", "redis:0", "q")
    says(cluster, "{ann: 1.75, bob: 7", "zset", "read", "redis:0", "z")
    says(cluster, "not a score", "zset", "add", "redis:0", "z", "7", "bob")
    cluster.run(["hll", "add", "redis:0", "p", "ann", "bob", "--w", "all"], a)
    client.expect(b":0", "pfadd", "p", "bob")
    client.expect(b":1", "pfadd", "p", "cy")
    says(cluster, "3", "hll", "read", "redis:0", "p")
    reads = (("lrange", "q", 0, -1), ("zrange", "z", 0, -1, "withscores"),
             ("pfcount", "p"))
    before = [client.call(*read) for read in reads]
    exported = os.path.join(cluster.directory, "export")
    cluster.run(["export", "redis:0", "--output", exported], a)
    client.expect(b":3", "del", "p", "q", "z")
    cluster.run(["exec", exported, "--w", "all"], a)
    harness.require([client.call(*read) for read in reads] == before,
                    "an export does not give back what it had")
    listed = cluster.run(["keys", "redis:0", "--after", "q"], a).stdout
    harness.require(listed == "z zset\n", f"after q come {listed!r}")


def hold_channels_to_rights(cluster: RedisCluster, web: Client) -> None:
    a = cluster.nodes[0]
    rule = ["client/web", "read", "redis:channels", "web."]
    cluster.run(["grant", *rule], a)
    for refused in (("publish", "web.a", "m"), ("subscribe", "web.a", "other"),
                    ("psubscribe", "we*"), ("pubsub", "channels")):
        web.expect(b"-NOPERM", *refused)
    listener = Client(cluster.port(a),
                      os.path.join(cluster.authority, "client-web.pem"))
    listener.expect(b"*3", "psubscribe", "web.*")
    cluster.run(["revoke", *rule], a)
    cluster.client(a).expect(b":1", "publish", "web.a", "secret")
    harness.require(listener.read()[0].startswith(b"-NOPERM"),
                    "a subscriber goes on after its right is taken")


def hold_to_rights(cluster: RedisCluster) -> None:
    a = cluster.nodes[0]
    cluster.ca("issue", "client", "web")
    web = Client(cluster.port(a),
                 os.path.join(cluster.authority, "client-web.pem"))
    web.expect(b"-NOPERM client/web may not read", "get", "web:k")
    cluster.run(["grant", "client/web", "read,write", "redis:0", "web:"], a)
    web.expect(b"+OK", "set", "web:k", "v")
    for refused in (("get", "n"), ("mset", "web:k", "w", "n", "0"),
                    ("del", "web:k"), ("expire", "web:k", 0), ("keys", "*"),
                    ("sunionstore", "web:s", "s"), ("flushall",),
                    ("copy", "{n}", "web:{n}"), ("sscan", "s", 0),
                    ("blpop", "web:q", "q", 0), ("watch", "n"),
                    ("zunion", 2, "web:z", "z"), ("lmpop", 1, "q", "left"),
                    ("eval", "return 1", 1, "web:k")):
        web.expect(b"-NOPERM", *refused)
    web.expect(b"-ERR a script can only access", "eval_ro",
               "return redis.call('get', 'n')", 1, "web:k")
    web.expect(b"-ERR Write commands are not", "eval_ro",
               "return redis.call('del', KEYS[1])", 1, "web:k")
    web.expect(b"-ERR unknown command", "dovetail.once", "s", 1, "get", "n")
    hold_channels_to_rights(cluster, web)
    web.expect(b"-ERR unknown command", "dovetail.scan", "h", "hash", 9)
    web.send([("multi",), ("set", "web:k", "w"), ("incr", "n")])
    for _ in range(3):
        web.read()
    web.expect(b"-EXECABORT", "exec")
    web.expect(b"$1\r\nv", "get", "web:k")
    web.expect(b"+OK", "select", 1)
    web.expect(b"-NOPERM", "get", "web:k")
    cluster.run(["deny", "client/web"], a)
    for client in (web, Client(cluster.port(a))):  # denied, and plain
        try:
            for _ in range(100):
                client.call("ping")
                time.sleep(0.1)
        except OSError:
            continue
        raise harness.Wrong("a client stays in that may not")


def run_real_clients(cluster: RedisCluster) -> None:
    port = str(cluster.port(cluster.nodes[2]))
    identity = os.environ["DOVETAIL_IDENTITY"]
    typed = subprocess.run(
        ["redis-cli", "-p", port, "-3", "--tls", "--cert", identity, "--key",
         identity, "--cacert", identity], input="sadd s b a\nsmembers s\n",
        capture_output=True, text=True, check=False, timeout=60)
    harness.require(typed.stdout.split() == ["2", "a", "b"], str(typed))
    done = subprocess.run([DEBIAN_PYTHON, "-c", PROGRAM, port, identity],
                          capture_output=True, text=True, check=False,
                          timeout=120)
    harness.require(done.returncode == 0, done.stderr[-350:])


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory, secured=True) as cluster:
        cluster.wait_for_redis()
        use_both_ports(cluster)
        use_ordered_types(cluster)
        hold_to_rights(cluster)
        run_real_clients(cluster)
        cluster.stop_all()
        for node in cluster.nodes:
            cluster.launch(node)
        for node in cluster.nodes:
            cluster.wait_ready(node)
        if not harness.TIMED:
            cluster.wait_until_met()
            cluster.client(cluster.nodes[0]).expect_soon(b":", "incrby", "n", 0)
        answer = cluster.client(cluster.nodes[0]).call("incr", "n")
        if answer != b":9\r\n":
            yield f"after a restart INCR gave {answer!r}"


def main() -> int:
    if shutil.which("redis-cli") is None or not harness.works(
            [DEBIAN_PYTHON, "-c", "import redis"]):
        harness.skip("it needs redis-tools and python3-redis")
    return harness.run("clients", harness.parser_of(__doc__), play)


if __name__ == "__main__":
    sys.exit(main())
