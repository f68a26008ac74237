#!/usr/bin/env python3
"""Clients of Redis Cluster find their nodes, also after one has died.

  python3 tests/redis/slots_test.py --bin build/dev/bin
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
import sys, redis.cluster
r = redis.cluster.RedisCluster("127.0.0.1", int(sys.argv[1]))
assert len(r.get_primaries()) == int(sys.argv[2])
with r.pipeline() as p:
    for i in range(300):
        p.set(f"k{i}", i)
    p.execute()
r.sadd("{s}a", 1, 2), r.sadd("{s}b", 2), r.zadd("{s}z", {"m": 1})
assert r.sinter("{s}a", "{s}b") == {b"2"} and r.sscan("{s}b")[1] == [b"2"]
assert r.zunionstore("{s}z", ["{s}z", "{s}a"]) == 3
assert r.eval("return redis.call('get', KEYS[1])", 1, "k7") == b"7"
assert r.mget_nonatomic("k1", "k2") == [b"1", b"2"]
assert len(list(r.scan_iter("k*"))) == 300
assert r.dbsize(target_nodes=r.PRIMARIES) == 303
"""


def use_cluster(ports: list[int]) -> None:
    """Once those nodes show each other, and no others."""
    deadline = time.monotonic() + harness.limit(20)
    while any(Client(port).call("cluster", "nodes").count(b"master")
              != len(ports) for port in ports):
        harness.require(time.monotonic() < deadline, "others are shown")
        time.sleep(0.1)
    port, nodes = ports[-1], len(ports)
    done = subprocess.run([DEBIAN_PYTHON, "-c", PROGRAM, str(port), str(nodes)],
                          capture_output=True, text=True, check=False,
                          timeout=120)
    harness.require(done.returncode == 0, done.stderr[-350:])


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory) as cluster:
        cluster.wait_for_redis()
        ports = list(cluster.cluster_ports.values())
        use_cluster(ports)
        checked = subprocess.run(
            ["redis-cli", "--cluster", "check", f"127.0.0.1:{ports[0]}"],
            capture_output=True, text=True, check=False, timeout=60).stdout
        if "All nodes agree" not in checked or "All 16384" not in checked:
            yield f"redis-cli says {checked[-300:]}"
        client = Client(ports[0])
        client.expect(b"*3\r\n*4", "cluster", "shards")
        client.expect(b":12182", "cluster", "keyslot", "foo")
        client.expect(b"-ERR SELECT is not allowed", "select", 1)
        client.expect(b"-ERR CLUSTER MEET is not", "cluster", "meet", "x", 1)
        alone = cluster.client(cluster.nodes[0])
        alone.expect(b"-ERR This instance has cluster", "cluster", "slots")
        alone.expect(b"+OK", "set", "k1", 1)
        alone.expect(b"+OK", "mset", *(f"k{i}" for i in range(200)))
        alone.expect(b":2", "wait", 2, 0)
        number = int(alone.call("client", "id")[1:])
        client.expect(b":1", "client", "kill", "id", number)  # both are plain
        alone = cluster.client(cluster.nodes[0])
        cluster.kill(cluster.nodes[2])
        use_cluster(ports[:2])
        alone.expect(b"+OK", "set", "k1", 1)
        alone.expect_soon(b":1", "wait", 2, 100)


def main() -> int:
    if shutil.which("redis-cli") is None or not harness.works(
            [DEBIAN_PYTHON, "-c", "import redis"]):
        harness.skip("it needs redis-tools and python3-redis")
    return harness.run("slots", harness.parser_of(__doc__), play)


if __name__ == "__main__":
    sys.exit(main())
