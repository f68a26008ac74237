#!/usr/bin/env python3
"""What does an idle node cost, with large documents and with many small ones?

  python3 tests/bench/idle.py --bin build/release/bin [--seconds 30]
"""

import os
import sys
import time

from limit_inputs import document
from lone_node import LoneNode, harness

MEMBER_BYTES = 50


def play(options, directory):
    for count, size in (1000, 200_000), (100_000, 400):
        count = round(count * options.scale)
        value = {f"m{i}": os.urandom(20).hex()
                 for i in range(size // MEMBER_BYTES)}
        os.mkdir(folder := f"{directory}/{size}")
        with LoneNode(options.bin, folder, shards=2, partitions=256) as node:
            node.execute(document(value, str(i)) for i in range(count))
            node.must("cluster", "compact")
            harness.wait_until(lambda: not any(
                it["log_entries"]
                for it in node.cluster.digest(node.node)["partitions"]),
                "the delta logs to be truncated")
            before = node.cpu_seconds()
            time.sleep(options.seconds)
            share = (node.cpu_seconds() - before) / options.seconds
        print(f"{count:,} documents of {size:,} bytes: {share:.1%} of a core")
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--scale", type=float, default=1)
    sys.exit(harness.run("idle", parser, play))
