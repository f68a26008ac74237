#!/usr/bin/env python3
"""A rate limiter of INCR and EXPIRE leaves no row at any node.

  python3 tests/redis/limiter_test.py --bin build/dev/bin [--keys 100000]
"""

import os
import sys
import time
from typing import Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import RedisCluster, harness  # noqa: E402

AT_ONCE = 500
LIVES_SECONDS = 5
QUIET_SECONDS_MAX = 40  # a key is removed some seconds after it has expired


def count_rows(cluster: RedisCluster) -> int:
    return sum(partition["row_entries"] for node in cluster.nodes
               for partition in cluster.digest(node)["partitions"])


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory) as cluster:
        cluster.wait_for_redis()
        clients = [cluster.client(node) for node in cluster.nodes[:2]]
        for first in range(0, options.keys, AT_ONCE):
            for client in clients:
                client.send([command for i in range(first, first + AT_ONCE)
                             for command in (("incr", f"ip:{i}"), (
                                 "expire", f"ip:{i}", LIVES_SECONDS))])
                for _ in range(2 * AT_ONCE):
                    answer = client.read()[0]
                    harness.require(answer[:1] == b":", str(answer))
        left = count_rows(cluster)
        harness.require(left > 0, "the rows are not counted")
        began = since = time.monotonic()
        while left > 0 and time.monotonic() < since + QUIET_SECONDS_MAX:
            time.sleep(0.5)
            if (now := count_rows(cluster)) < left:
                left, since = now, time.monotonic()
        print(f"  {options.keys} keys; {time.monotonic() - began:.0f} s after "
              f"the last command {left} rows are left")
        if left > 0:
            yield f"{left} rows stay"


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--keys", type=int, default=5_000)
    return harness.run("limiter", parser, play)


if __name__ == "__main__":
    sys.exit(main())
