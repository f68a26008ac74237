#!/usr/bin/env python3
"""Quorums, Redis leases and rebuilds with one replica in each distant region.

  python3 tests/real/distance_test.py --bin build/dev/bin [CASE...]
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import shutil
import subprocess
import sys
import time
from typing import Iterator

import harness
from cluster import ClusterError, Node, free_port
from wan_cluster import BUCKET, Json, WanCluster, read_line, write_line

sys.path.insert(0, os.path.join(harness.HERE, os.pardir, "redis"))
import wire  # noqa: E402

KEYS = [f"key-{i}" for i in range(40)]
REBUILD_SECONDS_MAX = 40


def quorum_waits(binaries: str, directory: str) -> None:
    """A fallback node does not replace an owner that is merely far away."""
    with WanCluster(binaries, directory, ["a1", "a2", "b1"], round_trip_ms=160,
                    replicas=1, settings=harness.PATIENT_SETTINGS) as cluster:
        results = cluster.execute(cluster.nodes[0],
                                  (write_line(key, key) for key in KEYS),
                                  "--in-flight", "2")
        harness.require(all(one["ok"] for one in results), f"{results}")
        wrong = [one for one in results
                 if "b1" not in one["nodes"] or one.get("stand_ins")]
        # A busy machine makes the owner late at times.
        allowed = 0 if harness.TIMED else len(KEYS) // 10
        harness.require(len(wrong) <= allowed,
                        f"{len(wrong)} of {len(KEYS)} receipts lack b1 or name "
                        f"a fallback node: {wrong[:1]}")


def use_redis(port: int, name: str) -> int:
    """Returns the result of one increment of a counter shared by all nodes."""
    with contextlib.closing(wire.Client(port)) as client:
        for i in range(3):
            # Each tag has one leaseholder, which is remote for two callers.
            key = f"{{{i}}}{name}"
            client.expect(b"+OK\r\n", "SET", key, 41)
            client.expect(b":42\r\n", "INCR", key)
            client.expect(b"$2\r\n42\r\n", "GET", key)
        reply = client.call("INCR", "shared")
        harness.require(reply[:1] == b":", f"INCR at {name} gave {reply!r}")
        return int(reply[1:])


def redis_leases(binaries: str, directory: str) -> None:
    """Redis commands succeed through every node at a round trip of 500 ms."""
    names = ["a1", "b1", "c1"]
    cluster = WanCluster(binaries, directory, names, round_trip_ms=500,
                         replicas=1, settings=harness.PATIENT_SETTINGS)
    ports = [free_port(cluster.taken) for _ in names]
    for node, port in zip(cluster.nodes, ports):
        node.environment["DOVETAILD_REDIS_LISTEN"] = f"127.0.0.1:{port}"
    with cluster, concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        harness.wait_until(
            lambda: all(cluster.view(node)["redis"] for node in cluster.nodes),
            "every node to enable Redis")
        counts = sorted(pool.map(use_redis, ports, names))
        harness.require(counts == [1, 2, 3], f"three INCRs gave {counts}")


class Outage:
    """Kills a2, which has region a's only copy of some keys."""

    def __init__(self, cluster: WanCluster) -> None:
        self.cluster = cluster
        self.a1, self.a2, self.b1, _ = cluster.nodes
        cluster.ask("cluster autopilot on --steady 1s --dead-after 3s "
                    "--disk-max 100", self.a1)
        cluster.fill(write_line(key, key) for key in KEYS)
        cluster.wait_for_empty_logs()
        harness.wait_until(self.is_idle, "the autopilot to start")
        owners = cluster.owners()
        self.lost = {key for key in KEYS if "a2" in owners[cluster.ask(
            f"cluster where {BUCKET} {key}", self.a1)["partition"]]}
        harness.require(0 < len(self.lost) < len(KEYS),
                        "a1 and a2 must both own keys")
        self.epoch = cluster.view(self.a1)["epoch"]
        cluster.kill(self.a2)

    def is_idle(self) -> bool:
        state = self.cluster.ask("cluster autopilot", self.a1)
        return not state["next"] and not state["reason"]

    def restart(self) -> None:
        self.cluster.launch(self.a2)
        self.cluster.wait_ready(self.a2)

    def failed_reads(self, node: Node, level: str) -> dict[str, Json]:
        """A strict read may fail, but must never return a wrong value."""
        results = dict(zip(KEYS, self.cluster.execute(
            node, map(read_line, KEYS), "--r", level, "--quorums", "strict")))
        for key, result in results.items():
            harness.require(not result["ok"] or result.get("value") == key,
                            f"{level} read of {key} at {node.name}: {result}")
        return {key: one for key, one in results.items() if not one["ok"]}

    def health(self) -> Json:
        return json.loads(self.cluster.run(["cluster", "health", "--json"],
                                           self.a1, check=False).stdout)

    def reports_gap(self) -> bool:
        return any(finding["kind"] == "regional_gap"
                   for finding in self.health()["findings"])

    def require_rebuild(self) -> None:
        """A new ring takes a2 out or admits its disk, and becomes complete."""
        try:
            harness.wait_until(
                lambda: self.cluster.view(self.a1)["epoch"] > self.epoch,
                "a new ring", REBUILD_SECONDS_MAX)
            self.cluster.wait_for_transfers(REBUILD_SECONDS_MAX)
        except harness.Wrong as error:
            state = self.cluster.ask("cluster autopilot", self.a1)
            raise harness.Wrong(f"{error}; autopilot: {state}") from None
        for node in filter(Node.running, self.cluster.nodes):
            failed = self.failed_reads(node, "quorum")
            harness.require(not failed, f"quorum at {node.name}: {failed}")

    def require_gap(self) -> None:
        harness.wait_until(self.reports_gap, "a regional_gap finding")
        failed = self.failed_reads(self.a1, "local_quorum")
        harness.require(set(failed) == self.lost,
                        f"local_quorum reads of {sorted(failed)} failed, but "
                        f"a2 owned {sorted(self.lost)}")
        for result in failed.values():
            harness.require(
                result["code"] == "UNAVAILABLE" and "a2" in result["message"],
                f"expected UNAVAILABLE naming a2: {result}")
        failed = self.failed_reads(self.b1, "local_quorum")
        harness.require(not failed, f"local_quorum in region b: {failed}")

    def require_recovery(self) -> None:
        for node in (self.a1, self.a2):
            harness.wait_until(
                lambda: not self.failed_reads(node, "local_quorum"),
                f"strict local_quorum reads at {node.name}")
        harness.wait_until(lambda: not self.reports_gap(),
                           "the regional_gap finding to clear")


def four_nodes(binaries: str, directory: str) -> WanCluster:
    return WanCluster(binaries, directory, ["a1", "a2", "b1", "c1"],
                      round_trip_ms=0, replicas=1,
                      settings=harness.PATIENT_SETTINGS)


def owner_killed(binaries: str, directory: str) -> None:
    """Only strict local reads wait for the owner to return with its disk."""
    with four_nodes(binaries, directory) as cluster:
        outage = Outage(cluster)
        outage.require_rebuild()
        outage.require_gap()
        outage.restart()
        outage.require_recovery()


def owner_wiped(binaries: str, directory: str) -> None:
    """Only strict local reads wait for the operator to accept the loss."""
    with four_nodes(binaries, directory) as cluster:
        outage = Outage(cluster)
        shutil.rmtree(outage.a2.data)
        outage.restart()
        outage.require_rebuild()
        outage.require_gap()
        said = cluster.run(["cluster", "plan"], outage.a1).stderr
        harness.require("a2 has a regional gap" in said, f"it said {said!r}")
        said = cluster.run(["cluster", "commit", "--force"], outage.a1).stderr
        harness.require("gap of a2 is closed" in said, f"it said {said!r}")
        outage.require_recovery()


CASES = {case.__name__: case for case in
         (quorum_waits, redis_leases, owner_killed, owner_wiped)}


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    for name in options.cases or CASES:
        began = time.monotonic()
        os.mkdir(os.path.join(directory, name))
        try:
            CASES[name](options.bin, os.path.join(directory, name))
        except (harness.Wrong, ClusterError,
                subprocess.TimeoutExpired) as error:
            yield f"{name}: {error}"
        print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("cases", nargs="*", help=", ".join(CASES))
    return harness.run("distance", parser, play)


if __name__ == "__main__":
    sys.exit(main())
