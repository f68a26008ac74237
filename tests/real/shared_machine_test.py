#!/usr/bin/env python3
"""Several nodes on each machine, as docs/sizing.md recommends for large ones.

  python3 tests/real/shared_machine_test.py --bin build/dev/bin
"""

import json
import sys

import by_hand
import harness

MACHINES = ("ab", "cd", "ef")


def flags_of(machine):
    return f"--zone {machine} --memory-budget-mb 1024"


def one_machine_fails(site):
    """The cluster grows to two nodes a machine, each its own zone."""
    zones = {node: machine for machine in MACHINES for node in machine}
    site.flags = "--replicas 3"
    site.start("a", flags_of("ab"))
    site.soon("a", "set read b k")
    site.write_keys("a", "before", "--w 1")
    for node in "bcdef":
        site.start(node, f"{site.join('a')} {flags_of(zones[node])}")
        site.soon("a", f"cluster join {node}")
    site.commit("a")
    for node in zones:
        site.soon(node, "cluster health")
    site.settle("a")
    ring = json.loads(site.run("a", "cluster ring --json"))
    for owners in ring["partitions"]:
        harness.require(sorted(map(zones.get, owners)) == list(MACHINES),
                        f"a partition is on {owners}")
    site.kill("a", "b")
    site.require_keys("c", "before", "--quorums strict --timeout 60s")
    site.write_keys("f", "after", "--quorums strict --timeout 60s")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, one_machine_fails))
