#!/usr/bin/env python3
"""A node that is told to stop does not wait for a backup.

  python3 tests/real/stop_test.py --bin build/dev/bin

strace holds up the links of which a backup is made, as a slow disk would, for
longer than anybody waits. The node must end in time and with status 0, whoever
asked for the backup must be told, and what was acknowledged must be there.
Who has asked is also told at once if the node is killed.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import tracing  # noqa: E402
from cluster import Cluster  # noqa: E402

STOP_SECONDS_MAX = harness.limit(10)
BACKUP_SECONDS = 120


def wait_ended(pid: int, deadline: float) -> None:
    """Until the process has left, though nobody may have been told."""
    while True:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            # Behind the name of the program, which may have anything in it.
            state = file.read().rpartition(")")[2].split()[0]
        if state == "Z":
            return
        harness.require(time.monotonic() < deadline,
                        f"the node ignored SIGTERM for {STOP_SECONDS_MAX} s")
        time.sleep(0.02)


def begin_backup(cluster: Cluster, name: str, directory: str
                 ) -> tuple[tracing.Tracer, subprocess.Popen[str]]:
    node = cluster.nodes[0]
    tracer = tracing.Tracer(
        node, f"?link,?linkat:delay_enter={BACKUP_SECONDS}000000", directory)
    backup = subprocess.Popen(
        [os.path.join(cluster.binaries, "dovetail"), "--node", node.address,
         "backup", "create", name],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    deadline = time.monotonic() + STOP_SECONDS_MAX
    while f"/{name}/" not in tracer.text():
        harness.require(time.monotonic() < deadline, "no backup began")
        time.sleep(0.02)
    return tracer, backup


def kill_in_backup(cluster: Cluster, directory: str) -> None:
    tracer, backup = begin_backup(cluster, "lost", directory)
    cluster.nodes[0].process.kill()
    tracer.stop()
    cluster.nodes[0].process.wait(STOP_SECONDS_MAX)
    try:
        told, _ = backup.communicate(timeout=STOP_SECONDS_MAX)
    finally:
        backup.kill()
    harness.require(backup.returncode != 0 and "connection" in told,
                    f"who wanted the backup of a dead node was told: {told}")


def play(options: argparse.Namespace, directory: str) -> list[str]:
    with Cluster(options.bin, directory, names=("a",)) as cluster:
        node = cluster.nodes[0]
        cluster.run(["set", "add", "b", "k", "x"], node)
        tracer, backup = begin_backup(cluster, "slow", directory)
        began = time.monotonic()
        node.process.send_signal(signal.SIGTERM)
        # strace may keep what is left of a process that has ended for as long
        # as it holds up one of its calls.
        wait_ended(node.process.pid, began + STOP_SECONDS_MAX)
        print(f"ended after {time.monotonic() - began:.1f} s", flush=True)
        tracer.stop()
        cluster.wait_stopped(node, STOP_SECONDS_MAX)
        told, _ = backup.communicate(timeout=STOP_SECONDS_MAX)
        harness.require(backup.returncode != 0 and "stopping" in told,
                        f"who wanted the backup was told: {told}")
        harness.require("the backup slow is incomplete" in node.log_tail(),
                        f"nothing in the log of it:\n{node.log_tail()}")
        cluster.launch(node)
        cluster.wait_ready(node)
        shown = cluster.run(["set", "read", "b", "k"], node).stdout.strip()
        harness.require(shown == "{x}", f"after the next start: {shown}")
        kill_in_backup(cluster, directory)
        cluster.launch(node)
        cluster.wait_ready(node)
        cluster.stop_all()
    return []


if __name__ == "__main__":
    sys.exit(harness.run("stop", harness.parser_of(__doc__), play,
                         "the node did not wait", tracing.probe))
