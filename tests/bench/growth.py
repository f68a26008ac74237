#!/usr/bin/env python3
"""How do costs grow with the number of rules, indexes, buckets and schemas?

  python3 tests/bench/growth.py --bin build/release/bin

Fills each table of one node up to its limit. Prints the node's CPU time for one
more entry, and for a write of a document by a client with an identity.
"""

import os
import sys

from limit_inputs import document
from lone_node import LoneNode, harness

SCHEMA = '{"properties": {"n": {"type": "integer"}, "s": {"pattern": "^a+$"}}}'
# A name, the limit, and the command that adds an entry.
TABLES = [
    ("rules", 1023,
     lambda i: ["grant", "client/app", "read,write", "b", f"p{i}:"]),
    ("indexes", 256, lambda i: ["index", "create", "b", f"/f{i}"]),
    ("buckets", 1024, lambda i: ["bucket", "create", f"b{i}"]),
    ("schemas", 256,
     lambda i: ["schema", "set", "b", "-", "--prefix", f"p{i}:"])]


def measure(node, name, limit, command, writes):
    def write_us():
        before = node.cpu_seconds()
        node.execute((document({"n": i}, f"z{i}") for i in range(writes)),
                     "--identity", f"{node.cluster.authority}/client-app.pem")
        return (node.cpu_seconds() - before) / writes * 1e6

    node.cluster.ca("issue", "client", "app")
    node.must("grant", "client/app", "write", "b", "z")
    write_us()
    print(f"{name:8}{0:6}{'':16}{write_us():10.0f} us a write")
    sizes = [0, limit // 10, limit]
    for begin, end in zip(sizes, sizes[1:]):
        before = node.cpu_seconds()
        for i in range(begin, end):
            node.must(*command(i), lines=SCHEMA)
        each = (node.cpu_seconds() - before) / max(1, end - begin)
        print(f"{name:8}{end:6}{each * 1000:8.1f} ms each"
              f"{write_us():10.0f} us a write", flush=True)


def play(options, directory):
    for name, limit, command in TABLES:
        os.mkdir(folder := f"{directory}/{name}")
        with LoneNode(options.bin, folder, secured=True) as node:
            measure(node, name, round(limit * options.scale), command,
                    round(10_000 * options.scale))
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--scale", type=float, default=1)
    sys.exit(harness.run("growth", parser, play))
