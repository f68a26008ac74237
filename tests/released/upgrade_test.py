#!/usr/bin/env python3
"""New clusters have all features; upgraded ones get them with one command.

  python3 tests/released/upgrade_test.py --bin build/dev/bin [--mixed]

--mixed runs the cases that need the programs of the release that --release
names. They include downgrades, so it must be 0.3.0 or earlier.
"""

import os
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
import previous_release  # noqa: E402
from cluster import Cluster  # noqa: E402
from data_test import unpack  # noqa: E402

WRITES = ("string write b k v", "list push-back b k v", "zset add b k m 1",
          "hll add b k v")
FINISH = "cluster upgrade finish"


def expect(cluster, node, command, text=""):
    """Until the command succeeds, or with `text` until it prints that."""
    def attempt():
        done = cluster.run(command.split(), node, check=False)
        if text:
            return text in done.stdout + done.stderr
        return done.returncode == 0
    harness.wait_until(attempt, f"{command} at {node.name}: {text or 'ok'}")


def expect_types(cluster, enabled):
    for node in cluster.nodes:
        for write in WRITES:
            expect(cluster, node, write, "" if enabled else FINISH)


def expect_pending(cluster, features):
    harness.wait_until(lambda: all(
        set(cluster.view(node)["pending_features"]) == features
        for node in cluster.nodes), f"{sorted(features)} to be pending")


def wait_linked(cluster):
    harness.wait_until(lambda: all(
        sum(member["reachable"] for member in cluster.view(node)["members"])
        == len(cluster.nodes) for node in cluster.nodes), "all links")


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


def first_features(options, founder, directory):
    """Those of a cluster that the programs in `founder` have created."""
    os.mkdir(directory)
    with Cluster(founder, directory, names=("a",)) as cluster:
        a, = cluster.nodes
        expect(cluster, a, "set add b s x")
        cluster.binaries = options.bin
        restart(cluster, a)
        return set(cluster.view(a)["features"])


def new_cluster(options, directory):
    with Cluster(options.bin, directory) as cluster:
        a, b, c = cluster.nodes
        expect_types(cluster, True)
        expect_pending(cluster, set())
        harness.require(not cluster.view(a)["redis"], "Redis is opt-in")
        cluster.join("d")
        restart(cluster, b, wipe=True)
        expect_types(cluster, True)
        cluster.kill(c)
        restart(cluster, a)
        cluster.run("grant client/web read b".split(), a)


def grown_from_released_node(options, directory):
    """Its only founder is wiped, and starts with its first settings."""
    cluster = Cluster(options.bin, directory, names=("a",), name="kept")
    a, = cluster.nodes
    unpack("cmake", "5aa9710", "stopped", directory)
    os.rename(os.path.join(directory, "data"), a.data)
    with cluster:
        b = cluster.join("b")
        expect(cluster, a, "cluster join b")
        expect(cluster, a, "cluster commit")
        expect(cluster, b, "cluster status", "epoch 2")
        restart(cluster, a, wipe=True)
        expect(cluster, a, "cluster status", f"run `dovetail {FINISH}`")
        expect_types(cluster, False)
        cluster.kill(b)
        restart(cluster, a)
        cluster.run("grant client/web read b".split(), a)
        refused = cluster.run(FINISH.split(), a, check=False)
        harness.require(refused.returncode == 1
                        and "node b is unreachable" in refused.stderr, refused)
        restart(cluster, b)
        expect(cluster, a, FINISH)
        expect_types(cluster, True)


def wiped_majority_restarts(options, directory):
    """It cannot know that the cluster has write times, and still needs them."""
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


def expect_verdict(options, cluster, old_node):
    """A cluster with all features refuses exactly the nodes that lack one."""
    if options.added:
        harness.wait_until(lambda: "earlier release" in old_node.log_tail(),
                           "refusal")
    else:
        wait_linked(cluster)


def rolling_upgrade(options, directory):
    with Cluster(options.old, directory) as cluster:
        cluster.binaries = options.bin
        a, b, c = cluster.nodes
        expect(cluster, a, "set add b s x --w all")
        restart(cluster, a)
        restart(cluster, b, wipe=True)
        if options.added:
            expect(cluster, a, FINISH, "node c runs an earlier release")
        restart(cluster, c)
        wait_linked(cluster)
        expect_types(cluster, options.release != "0.1.1")
        expect_pending(cluster, options.added)
        expect(cluster, a, "json write b k {}",
               FINISH if "json" in options.added else "")
        expect(cluster, a, "grant client/web read b")
        expect(cluster, a, "cluster enable-redis")
        for binaries in (options.old, options.bin):
            for node in cluster.nodes:
                restart(cluster, node, binaries)
                expect(cluster, node, "set read b s --r all", "{x}")
        expect(cluster, a, FINISH)
        expect_pending(cluster, set())
        restart(cluster, c, options.old, wipe=True)
        expect_verdict(options, cluster, c)


def old_node_in_new_cluster(options, directory):
    with Cluster(options.bin, directory, names=("a",)) as cluster:
        cluster.binaries = options.old
        b = cluster.join("b")
        expect_verdict(options, cluster, b)
        cluster.binaries = options.bin
        restart(cluster, b)
        expect_types(cluster, True)


def old_programs_beside_documents(options, directory):
    with Cluster(options.bin, directory) as cluster:
        a = cluster.nodes[0]
        edge = os.path.join(directory, "edge")

        def run(binaries, command):
            # An edge remembers its nodes.
            saved = edge in command and not command.startswith("edge open")
            done = subprocess.run(
                [os.path.join(binaries, "dovetail"), *command.split(),
                 *([] if saved else ["--node", a.address])],
                capture_output=True, text=True, check=False)
            harness.require(done.returncode == 0, f"{command}: {done.stderr}")
            return done.stdout

        expect(cluster, a, 'json write b doc {"a":1} --w all')
        run(options.old, f"edge open {edge}")
        run(options.old, f"edge subscribe {edge} b")
        for element in "xy":  # by comparison, then from the journal
            run(options.bin, "json increment b doc /a 1 --w all")
            run(options.bin, f"set add b s {element} --w all")
            run(options.old, f"edge sync {edge}")
            harness.require(element in run(
                options.old, f"--edge {edge} set read b s"), "the set arrives")
        knows_json = "json" not in options.added
        for command in ("keys b", "export b", f"--edge {edge} keys b"):
            printed = run(options.old, command)
            harness.require(
                "set" in printed and ("doc" in printed) == knows_json, printed)
        if not knows_json:
            harness.wait_until(lambda: "omitted the json keys" in a.log_tail(),
                               "the log message")
        run(options.bin, f"edge sync {edge}")
        read = run(options.bin, f"--json --edge {edge} json read b doc")
        harness.require('{"a":3}' in read, "the upgrade")


def wiped_founder_among_old_nodes(options, directory):
    with Cluster(options.old, directory, names=("a",)) as cluster:
        a, b = cluster.nodes[0], cluster.join("b")
        expect(cluster, a, "cluster join b")
        expect(cluster, a, "cluster commit")
        expect(cluster, b, "cluster status", "epoch 2")
        for binaries in (options.bin, options.old):
            restart(cluster, a, binaries, wipe=binaries == options.bin)
            # It closes its ports for a moment when it adopts the ring.
            harness.wait_until(lambda: "epoch 2" in cluster.run(
                ["cluster", "status"], a, check=False).stdout, "the ring")
            wait_linked(cluster)


def downgrade_with_write_times(options, directory):
    """A new disk stores them before it knows that its cluster lacks them."""
    with Cluster(options.old, directory) as cluster:
        a = cluster.nodes[0]
        cluster.kill_all()
        restart(cluster, a, options.bin, wipe=True)
        expect(cluster, a, "set add b s x --w 1")
        cluster.kill(a)
        cluster.launch(a)
        harness.wait_until(lambda: not a.running(), "the refusal")
        harness.require("with write times" in a.log_tail(), a.log_tail())
        restart(cluster, a, options.bin)
        expect(cluster, a, "set read b s --r 1", "{x}")


def downgrade_without_one_founder(options, directory):
    """The others never learn that their cluster is not a new one."""
    cluster = Cluster(options.old, directory)
    started = cluster.nodes[:2]
    try:
        for element, binaries in zip("xyz", (None, options.bin, None)):
            cluster.kill_all()
            for node in started:
                restart(cluster, node, binaries)
            expect(cluster, started[0], f"set add b s {element} --w 2")
        expect(cluster, started[1], "set read b s --r 2", "{x, y, z}")
    finally:
        cluster.kill_all()


def test(options, directory):
    cases = [new_cluster, grown_from_released_node, wiped_majority_restarts]
    if options.mixed:
        options.old = previous_release.binaries(options.release)
        # Empty until the release in development has a default feature.
        options.added = (
            first_features(options, options.bin, f"{directory}/new")
            - first_features(options, options.old, f"{directory}/old"))
        print("added since then:", *sorted(options.added), flush=True)
        cases = [rolling_upgrade, old_node_in_new_cluster,
                 old_programs_beside_documents, wiped_founder_among_old_nodes,
                 downgrade_with_write_times, downgrade_without_one_founder]
    for case in cases:
        print(case.__name__, flush=True)
        os.mkdir(os.path.join(directory, case.__name__))
        case(options, os.path.join(directory, case.__name__))
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--mixed", action="store_true")
    parser.add_argument("--release", choices=previous_release.BEFORE_0_4_0,
                        default="0.3.0")
    sys.exit(harness.run("upgrade", parser, test, "features are as expected"))
