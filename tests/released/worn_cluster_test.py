#!/usr/bin/env python3
"""A partition filled by release 0.1.1 recovers by the upgrade alone.

  python3 tests/released/worn_cluster_test.py --bin build/dev/bin

Its counters, tokens, cursors and pending resets keep working, and so do its
edges. Then a wiped node and a restored backup get the fold table.
"""

import json
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "bench"))
import previous_release  # noqa: E402
from fleet import COUNTER, Cluster, Fleet, harness  # noqa: E402
from large_objects import wait_long  # noqa: E402
from upgrade_test import FINISH, expect, restart, wait_linked  # noqa: E402


def fill(fleet):
    try:
        fleet.load("starts", 400_000, "{shop}other#")
    except harness.Wrong as refusal:
        harness.require("session_intervals_max" in str(refusal), refusal)
        fleet.next_writer += 400_000
    else:
        raise harness.Wrong("the partition never became full")


def wait_folded(fleet):
    def is_folded(node):
        metrics = fleet.metrics(node)
        return (metrics["context_intervals"] < 2000
                and metrics["folded_intervals"] > 398_000)
    cluster = fleet.cluster
    wait_long("all is folded", lambda: all(map(is_folded, cluster.nodes)))
    wait_long("replicas are identical", lambda: all(
        cluster.digest(node)["partitions"]
        == cluster.digest(cluster.nodes[0])["partitions"]
        for node in cluster.nodes))


def upgrade(fleet, old):
    cluster = fleet.cluster
    a, b, c = cluster.nodes
    expect(cluster, a, "set add fleet {shop}s x y --w all")
    cluster.kill(c)
    cluster.binaries = fleet.binaries
    restart(cluster, a)
    restart(cluster, b)
    expect(cluster, a, "set remove fleet {shop}s x")
    restart(cluster, c, old)
    expect(cluster, a, FINISH, "node c runs an earlier release")
    expect(cluster, c, "set read fleet {shop}s --r 2", "{y}")
    harness.require(fleet.metrics(a)["folded_intervals"] == 0,
                    "folded too soon")
    restart(cluster, c)
    wait_linked(cluster)
    expect(cluster, a, FINISH)
    wait_folded(fleet)


def send_again(fleet):
    """The first writers, whose entries are reset or gone: nothing changes."""
    node = fleet.cluster.nodes[2].address
    fleet.run("dovetail-fleet", f"{node} starts {COUNTER} 0 1000")
    fleet.check(f"--node {node}")


def test(options, directory):
    old = previous_release.binaries("0.1.1")
    os.mkdir(f"{directory}/worn")
    fleet = Fleet(Cluster(old, f"{directory}/worn", secured=False))
    fleet.binaries = os.path.abspath(options.bin)
    with fleet.cluster as cluster:
        a, _, c = cluster.nodes
        fleet.load("starts", 500)
        token = json.loads(cluster.run(
            ["counter", "read", "fleet", COUNTER, "--token-out", "--json"],
            a).stdout)["token"]
        fleet.load("starts", 500)
        for edge, binaries in (("resets", old), ("new", "")):
            fleet.open_edge(edge, binaries=binaries)
            fleet.sync(edge, binaries)
            fleet.check(f"--edge {edge}", binaries)
        fleet.run("dovetail", f"--edge resets counter reset fleet {COUNTER}",
                  old)
        fleet.load("starts", 300)
        fleet.load("starts", 85_000, "{shop}some#")
        fleet.open_edge("stuck", binaries=old)
        fleet.sync("stuck", old)  # its cursor is now too large to send
        fill(fleet)

        upgrade(fleet, old)
        fleet.load("starts", 100)
        cluster.run(["counter", "reset", "fleet", COUNTER, f"--token={token}"],
                    a)
        fleet.value -= 500
        fleet.check(f"--node {a.address}", old)
        fleet.value -= 500
        for edge in ("resets", "stuck", "new"):
            fleet.visit(edge)
            fleet.check(f"--edge {edge}")

        restart(cluster, c, wipe=True)
        wait_folded(fleet)
        send_again(fleet)
        expect(cluster, a, "backup create last")
        for node in cluster.nodes:
            shutil.copytree(f"{node.data}/backups/last",
                            f"{directory}/backup/{node.name}")

    os.mkdir(f"{directory}/restored")
    restored = Fleet(Cluster(fleet.binaries, f"{directory}/restored",
                             secured=False))
    restored.value = fleet.value
    with restored.cluster as cluster:
        restored.run("dovetail", f"--node {cluster.nodes[0].address} "
                     "backup restore ../backup")
        wait_folded(restored)
        send_again(restored)
    return []


if __name__ == "__main__":
    sys.exit(harness.run("worn cluster", harness.parser_of(__doc__), test))
