"""Data moves both ways between two builds with different libraries.

They take turns on the same node and edge directories, restore each other's
backups, and form one cluster. other_debian.sh runs it.
"""

import json
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), os.pardir, "real"))
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402


def load(cluster, values, prefix):
    """Small values go into SST files, and large ones into blob files."""
    added = {f"{prefix}{n}": os.urandom(3000 if n % 20 == 0 else 20).hex()
             for n in range(2000)}
    subprocess.run(
        cluster.exec_at(cluster.nodes[0], "--w", "all"), check=True, text=True,
        stdout=subprocess.DEVNULL, input="".join(
            json.dumps({"type": "register", "verb": "write", "bucket": "b",
                        "key": key, "value": value}) + "\n"
            for key, value in added.items()))
    values.update(added)


def run(cluster, *words):
    """Without --node, which commands for an edge refuse."""
    return subprocess.check_output([f"{cluster.binaries}/dovetail", *words])


def verify(cluster, values, *where):
    for node in cluster.nodes:
        lines = run(cluster, "export", "b",
                    *(where or ("--node", node.address, "--r", "1")))
        found = {it["key"]: it["value"]
                 for it in map(json.loads, lines.splitlines())}
        harness.require(found == values, f"{cluster.binaries} {where}: read "
                        f"{len(found)} values that are not the {len(values)}")


def new_cluster(build, directory, name, nodes="a"):
    os.mkdir(os.path.join(directory, name))
    return Cluster(build, os.path.join(directory, name), names=nodes)


def take_turns(first, second, directory):
    cluster, values = new_cluster(first, directory, "turns"), {}
    node, = cluster.nodes
    edge = os.path.join(directory, "edge")
    for turn, cluster.binaries in enumerate([first, second] * 2 + [first]):
        with cluster:  # ends with SIGKILL
            cluster.run(["edge", "open", edge, "--identity",
                         os.environ["DOVETAIL_IDENTITY"]], node)
            verify(cluster, values, "--edge", edge)
            load(cluster, values, f"flushed{turn}-")
            run(cluster, "edge", "subscribe", edge, "b")
            run(cluster, "edge", "sync", edge)
            cluster.run(["backup", "create", f"turn{turn}"], node)
            backed_up = dict(values)
            load(cluster, values, f"logged{turn}-")
            run(cluster, "edge", "sync", edge)
            verify(cluster, values)
            run(cluster, "--edge", edge, "register", "write", "b",
                f"pending{turn}", "x")
            values[f"pending{turn}"] = "x"
            if turn >= 2:
                cluster.stop_all()
    with new_cluster(second, directory, "restored") as restored:
        restored.ca("issue", "node", "restorer")
        restored.run(["backup", "restore", f"{node.data}/backups/turn4",
                      "--node-identity", f"{restored.authority}/restorer.pem"],
                     restored.nodes[0])
        verify(restored, backed_up)


def side_by_side(first, second, directory):
    values = {}
    with new_cluster(first, directory, "mixed", "ab") as cluster:
        cluster.wait_until_met()
        load(cluster, values, "before")
        cluster.kill(cluster.nodes[1])
        cluster.binaries = second
        harness.heal(cluster)
        cluster.wait_until_met()
        load(cluster, values, "after")
        verify(cluster, values)


def test(options, directory):
    folder = os.path.join(directory, "data")
    for builds in (options.bin, options.other), (options.other, options.bin):
        os.mkdir(folder)
        take_turns(*builds, folder)
        side_by_side(*builds, folder)
        shutil.rmtree(folder)
    return []


sys.exit(harness.run("two-builds", harness.parser_of(__doc__, "other"), test,
                     "each build reads what the other has written"))
