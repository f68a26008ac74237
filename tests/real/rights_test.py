#!/usr/bin/env python3
"""Programs may do what an admin has granted to them and nothing else, at every
node and after a restart; one that is denied loses its connections.

  python3 tests/real/rights_test.py --bin build/dev/bin
"""

import os
import re
import subprocess
import sys
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from rolling_test import LineImport, restart  # noqa: E402

CUT_OFF_SECONDS_MAX = 5
LEARNS_SECONDS_MAX = harness.limit(5)
HINT = re.compile(r"dovetail (grant .*)$", re.M)
KEY = "cart:secret"


class Program:
    """`client/web`, with nothing but its own identity."""

    def __init__(self, cluster: Cluster) -> None:
        cluster.ca("issue", "client", "web")
        self._cluster = cluster
        self.identity = os.path.join(cluster.authority, "client-web.pem")

    def run(self, node: Node, words: str
            ) -> "subprocess.CompletedProcess[str]":
        return self._cluster.run(["--identity", self.identity, *words.split()],
                                 node, check=False)

    def wait_until(self, words: str, works: bool) -> None:
        """At each node; each hears of a change within a moment."""
        for node in self._cluster.nodes:
            deadline = time.monotonic() + LEARNS_SECONDS_MAX
            while ((done := self.run(node, words)).returncode == 0) != works:
                harness.require(time.monotonic() < deadline,
                                f"{words} at {node.name}: {done.stderr}")
                time.sleep(0.02)


def check_hints(cluster: Cluster, web: Program) -> Iterator[str]:
    """What a refusal tells an admin to type is what allows it."""
    for words in (f"set add shop {KEY} apple", f"set read shop {KEY}",
                  "keys shop", f"set clear shop {KEY}", "status"):
        refused = web.run(cluster.nodes[0], words)
        hint = HINT.search(refused.stderr)
        if refused.returncode != 1 or hint is None or KEY in refused.stderr:
            yield f"{words}: {refused.returncode}, {refused.stderr}"
            continue
        # As a shell would take it.
        cluster.run(hint[1].replace("'", "").split(), cluster.nodes[0])
        web.wait_until(words, True)


def check_denial(cluster: Cluster, web: Program) -> Iterator[str]:
    admin = os.environ["DOVETAIL_IDENTITY"]
    os.environ["DOVETAIL_IDENTITY"] = web.identity
    lines = LineImport(cluster, cluster.nodes[0], "web")
    os.environ["DOVETAIL_IDENTITY"] = admin
    cluster.run(["grant", "client/web", "write", "*"], cluster.nodes[0])
    deadline = time.monotonic() + LEARNS_SECONDS_MAX
    while not any(line["ok"] for line in lines.results):
        harness.require(time.monotonic() < deadline, "nothing was written")
        time.sleep(0.02)
    itself = cluster.run(["deny", "node/b"], cluster.nodes[1], check=False)
    harness.require("cut itself off" in itself.stderr, itself)
    cluster.run(["deny", "client/web"], cluster.nodes[1])
    # What is refused may take its time: it is tried at all nodes.
    time.sleep(CUT_OFF_SECONDS_MAX)
    if not harness.TIMED:
        harness.wait_until(
            lambda: all("denied" in web.run(node, "keys shop").stderr
                        for node in cluster.nodes), "the denial at all nodes")
        harness.wait_until(lambda: not lines.results[-1]["ok"],
                           "the denied client to be cut off")
    seen = len(lines.results)
    lines.finish()
    if any(line["ok"] for line in lines.results[seen:]):
        yield "who was denied still writes"
    for node in cluster.nodes:
        refused = web.run(node, "keys shop")
        if refused.returncode != 3 or "denied" not in refused.stderr:
            yield f"denied, at {node.name}: {refused.stderr}"


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with Cluster(options.bin, directory) as cluster:
        web = Program(cluster)
        yield from check_hints(cluster, web)
        cluster.run(["revoke", "client/web", "read", "shop"], cluster.nodes[2])
        web.wait_until(f"set read shop {KEY}", False)
        yield from check_denial(cluster, web)
        for node in cluster.nodes:
            restart(cluster, node)
        if web.run(cluster.nodes[0], "keys shop").returncode != 3:
            yield "a restart forgets who was denied"
        cluster.run(["admit", "client/web"], cluster.nodes[0])
        web.wait_until("keys shop", True)
        audit = []
        for node in cluster.nodes:
            with open(node.log, encoding="utf-8") as log:
                audit += [line for line in log if " audit: " in line]
        for said in ("refused: client/web may not read here (bucket shop)",
                     "admin/admin: grant client/web read in bucket shop",
                     "admin/admin: deny client/web"):
            if not any(said in line for line in audit):
                yield f"no audit line says: {said}"
        yield from (line for line in audit if KEY in line)


def main() -> int:
    return harness.run("rights", harness.parser_of(__doc__), play,
                       "each may do what was granted, and no more")


if __name__ == "__main__":
    sys.exit(main())
