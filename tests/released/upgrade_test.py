#!/usr/bin/env python3
"""An upgrade finishes by itself, and three commands wait for such steps.

  python3 tests/released/upgrade_test.py --bin build/dev/bin [CASE...]

rolling_upgrade_test.py upgrades a cluster under load.
"""

import concurrent.futures
import os
import shutil
import sys
import time

from samples import Cluster, Sample, free_port, harness, unpack
from encodings_test import stored_configuration
import previous_release

WRITES = ("string write b k v", "list push-back b k v", "zset add b k m 1",
          "hll add b k v", "json write b k {}")
FINISH = "cluster upgrade finish"
WAITING = (FINISH, "cluster enable-votes", "cluster enable-redis")
# What this release adds to 0.4.0.
NEW_FEATURE = "protocol-5"


def expect(cluster, node, command, text=""):
    """Until the command succeeds, or with `text` until it prints that."""
    def attempt():
        done = cluster.run(command.split(), node, check=False)
        if text:
            return text in done.stdout + done.stderr
        return done.returncode == 0
    harness.wait_until(attempt, f"{command} at {node.name}: {text or 'ok'}")


def expect_refusal(cluster, node, command, text):
    done = cluster.run(command.split(), node, check=False)
    harness.require(done.returncode != 0 and text in done.stderr,
                    f"{command}: {done.stdout}{done.stderr}")


def expect_types(cluster):
    for node in cluster.nodes:
        for write in WRITES:
            expect(cluster, node, write)


def expect_pending(cluster, features, nodes=()):
    harness.wait_until(lambda: all(
        set(cluster.view(node)["pending_features"]) == features
        for node in nodes or cluster.nodes),
        f"{sorted(features)} to be pending")


def expect_same_configuration(cluster):
    """Gossip compares hashes, so both releases must encode it alike."""
    harness.wait_until(
        lambda: len(set(map(stored_configuration, cluster.nodes))) == 1,
        "all nodes to store the same bytes")


def restart(cluster, node, binaries=None, wipe=False):
    if node.running():
        cluster.kill(node)
    if wipe:
        shutil.rmtree(node.data)
    own = cluster.binaries
    cluster.binaries = binaries or own
    cluster.launch(node)
    cluster.binaries = own
    cluster.wait_ready(node)


def waiting_commands(options, directory):
    """Each names the member that blocks it, and succeeds once that is up."""
    cluster = Cluster(options.bin, directory)
    a, b, c = cluster.nodes
    a.environment["DOVETAILD_REDIS_LISTEN"] = (
        f"127.0.0.1:{free_port(cluster.taken)}")
    try:
        for node in (a, b):
            restart(cluster, node)
        expect(cluster, a, "set read b s --r 2 --quorums strict")
        for command, text in zip(WAITING, (
                "start or remove c", "unreachable: c", "c cannot be reached")):
            expect_refusal(cluster, a, command, text)
        restart(cluster, c)
        cluster.wait_until_met()
        # A script runs each only once, and relies on the step afterwards.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            finished, voted, enabled = pool.map(
                lambda command: cluster.run(command.split(), a)
                and cluster.view(a), WAITING)
        harness.require(not finished["pending_features"], finished)
        harness.require(voted["epoch"] == 2, voted)
        harness.require(enabled["redis"], enabled)
        for command in WAITING:
            cluster.run(command.split(), a)
        harness.require(cluster.view(a)["epoch"] == 2, "a second vote")
    finally:
        cluster.kill_all()


def new_cluster(options, directory):
    with Cluster(options.bin, directory) as cluster:
        a, b, c = cluster.nodes
        expect_types(cluster)
        expect_pending(cluster, set())
        harness.require(not cluster.view(a)["redis"],
                        "Redis support is enabled without a Redis port")
        cluster.join("d")
        restart(cluster, b, wipe=True)
        expect_types(cluster)
        cluster.kill(c)
        restart(cluster, a)
        cluster.run("grant client/web read b".split(), a)


def grown_from_released_node(options, directory):
    """Its only founder is wiped, and starts with its first settings."""
    cluster = Cluster(options.bin, directory, names=("a",), name="kept")
    a, = cluster.nodes
    unpack(options.cmake, "5aa9710", "stopped", directory)
    os.rename(os.path.join(directory, "data"), a.data)
    with cluster:
        expect_pending(cluster, set())
        origin = cluster.view(a)["origin"]
        b = cluster.join("b")
        expect(cluster, a, "cluster join b")
        expect(cluster, a, "cluster commit")
        expect(cluster, b, "cluster status", "with 2 members")
        restart(cluster, a, wipe=True)
        expect(cluster, a, "cluster status", "with 2 members")
        harness.require(cluster.view(a)["origin"] == origin, "another origin")
        expect_types(cluster)
        cluster.run(FINISH.split(), a)


def wiped_majority_restarts(options, directory):
    """It does not know its configuration, and still needs write times."""
    with Cluster(options.bin, directory) as cluster:
        a, b, c = cluster.nodes
        expect_pending(cluster, set())
        expect(cluster, a, "set add b s old --ttl 2s --w all")
        has_passed_at = time.monotonic() + 2.1
        cluster.kill_all()
        for node in (a, b):
            restart(cluster, node, wipe=True)
        expect(cluster, a, "set add b other x --w 2")
        restart(cluster, a)
        time.sleep(max(0, has_passed_at - time.monotonic()))
        expect(cluster, a, "set add b s new --w 2")
        restart(cluster, c)
        expect(cluster, a, "set read b s --r all")
        read = cluster.run("set read b s --r all".split(), a).stdout
        harness.require("new" in read, f"the later write is lost: {read}")


def upgrade_in_turn(options, cluster):
    """The nodes run 0.4.0. No command helps, and the last node goes on working
    beside the others."""
    *others, last = cluster.nodes
    cluster.binaries = options.bin
    for node in others:
        restart(cluster, node)
        cluster.wait_until_met()
    expect_pending(cluster, {NEW_FEATURE}, others)
    # It only waits. The first vote needs all members, the old one too.
    expect(cluster, others[0], "cluster enable-votes")
    expect_types(cluster)
    expect_same_configuration(cluster)
    expect_refusal(cluster, others[0], FINISH,
                   f"node {last.name} runs an earlier release")
    restart(cluster, last)
    expect_pending(cluster, set())
    Cluster.wait_until_founded(cluster)
    cluster.run(FINISH.split(), others[0])


def old_node_beside_new_ones(options, directory):
    with Cluster(previous_release.binaries(), directory) as cluster:
        a, _, c = cluster.nodes
        expect(cluster, a, "set add b s x --w all")
        upgrade_in_turn(options, cluster)
        expect(cluster, c, "set read b s --r all", "{x}")
        restart(cluster, c, previous_release.binaries(), wipe=True)
        harness.wait_until(lambda: "earlier release" in c.log_tail(),
                           "the old node to be refused")


def unfinished(options, directory, archive):
    """`cluster upgrade finish` never ran after the upgrade to 0.4.0."""
    cluster = Sample(options, archive, directory)
    cluster.binaries = previous_release.binaries()
    with cluster:
        upgrade_in_turn(options, cluster)


def unfinished_from_0_3_0(options, directory):
    unfinished(options, directory, "unfinished-0.3.0")


def unfinished_from_0_1_1(options, directory):
    unfinished(options, directory, "unfinished-0.1.1")


def old_backups_and_old_nodes(options, directory):
    """An old node knows of no upgrade, and an old command of no feature."""
    old = previous_release.binaries()
    repository = os.path.join(directory, "repository")
    with Cluster(old, directory, names=("a",)) as cluster:
        a, = cluster.nodes
        expect(cluster, a, "set add b k x")
        cluster.binaries = options.bin
        expect_refusal(cluster, a, FINISH, "node a runs an earlier release")
        expect(cluster, a, "cluster status", "features not enabled yet")
        restart(cluster, a)
        expect(cluster, a, FINISH)
        cluster.binaries = old
        cluster.run(["backup", "create", "x", "--to", repository], a)
        cluster.run(["backup", "verify", repository], a)

        # That release would not deny anything by this rule.
        cluster.binaries = options.bin
        expect(cluster, a, "deny client/web --for 1h")
        cluster.binaries = old
        expect_refusal(cluster, a, f"backup create y --to {repository}",
                       "a later release")


def old_node_in_new_cluster(options, directory):
    with Cluster(options.bin, directory, names=("a",)) as cluster:
        cluster.binaries = previous_release.binaries()
        b = cluster.join("b")
        harness.wait_until(lambda: "earlier release" in b.log_tail(),
                           "the old node to be refused")
        cluster.binaries = options.bin
        restart(cluster, b)
        expect_types(cluster)


def wiped_founder_among_old_nodes(options, directory):
    """On its empty disk, it must not enable what its cluster lacks."""
    with Cluster(previous_release.binaries(), directory,
                 names=("a",)) as cluster:
        a, b = cluster.nodes[0], cluster.join("b")
        expect(cluster, a, "cluster join b")
        expect(cluster, a, "cluster commit")
        expect(cluster, b, "cluster status", "with 2 members")
        restart(cluster, a, options.bin, wipe=True)
        expect(cluster, a, "cluster status", "with 2 members")
        expect_types(cluster)
        expect_pending(cluster, {NEW_FEATURE}, [a])


CASES = {case.__name__: case for case in (
    waiting_commands, new_cluster, grown_from_released_node,
    wiped_majority_restarts, old_node_beside_new_ones, unfinished_from_0_3_0,
    unfinished_from_0_1_1, old_node_in_new_cluster,
    old_backups_and_old_nodes, wiped_founder_among_old_nodes)}


def test(options, directory):
    for name in options.cases or CASES:
        print(name, flush=True)
        os.mkdir(os.path.join(directory, name))
        CASES[name](options, os.path.join(directory, name))
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--cmake", default="cmake")
    parser.add_argument("cases", nargs="*", metavar="CASE",
                        help=", ".join(CASES))
    sys.exit(harness.run("upgrade", parser, test, "no command was needed"))
