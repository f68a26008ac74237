#!/usr/bin/env python3
"""A closed connection leaves no memory behind, whatever its client was doing.

  python3 tests/redis/closed_connections_test.py --bin build/dev/bin
"""

import os
import pathlib
import re
import socket
import subprocess
import sys
import urllib.request

from wire import RedisCluster, harness
from cluster import free_port

CONNECTIONS = 60
BYTES_EACH_MAX = 1024


def visits(cluster, directory):
    node = cluster.nodes[0]
    edge = os.path.join(directory, "edge")
    cluster.run(["edge", "open", edge], node)

    def on_edge(command, *arguments):
        program = os.path.join(cluster.binaries, "dovetail")
        subprocess.run([program, "edge", command, edge, *arguments],
                       check=True, stdout=subprocess.DEVNULL)

    def redis(*commands):
        client = cluster.client(node)
        client.send([["ping"], *commands])
        client.read()
        client.close()

    on_edge("subscribe", "b", "{k}")
    return {
        "a native client": lambda: cluster.run(["set", "read", "b", "k"], node),
        "an edge": lambda: on_edge("sync"),
        "a silent client": lambda: socket.create_connection(
            tuple(node.address.split(":"))).close(),
        "GET": lambda: redis(["get", "k"]),
        "MULTI": lambda: redis(["watch", "k"], ["multi"], ["get", "k"]),
        "SUBSCRIBE": lambda: redis(["subscribe", "k"]),
        "BLPOP": lambda: redis(["blpop", "k", 0]),
    }


def test(options, directory):
    os.environ["MALLOC_CONF"] = "tcache:false"  # or freed memory would count
    cluster = RedisCluster(options.bin, directory, ("a",), shards=1,
                           partitions=1)
    address = f"127.0.0.1:{free_port(cluster.taken)}"
    config = pathlib.Path(cluster.nodes[0].config)
    config.write_text(f'metrics_listen = "{address}"\n{config.read_text()}')

    def memory():
        with urllib.request.urlopen(f"http://{address}/metrics") as page:
            values = dict(re.findall(r"(?m)^dovetail_(\w+)_bytes (\d+)$",
                                     page.read().decode()))
        return int(values["memory"]) - int(values["rocksdb_memtable"])

    def check(name, visit):
        visit()
        allowed = memory() + CONNECTIONS * BYTES_EACH_MAX
        for _ in range(CONNECTIONS):
            visit()
        harness.wait_until(lambda: memory() <= allowed,
                           f"the memory of {name} is freed", 70)

    with cluster:
        cluster.wait_for_redis()
        check("HTTP", memory)
        for name, visit in visits(cluster, directory).items():
            check(name, visit)
    return []


if __name__ == "__main__":
    sys.exit(harness.run("connections", harness.parser_of(__doc__), test))
