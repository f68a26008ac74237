#!/usr/bin/env python3
"""A cluster that runs is turned from plain connections to TLS, its authority
changes its key five times, and it is turned back, all under load: no operation
fails, and all that was acknowledged is there once.

  python3 tests/real/secure_test.py --bin build/dev/bin \\
      --import build/dev/bin/import_load
"""

import json
import os
import re
import shutil
import signal
import sys
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from rolling_test import (LibraryImport, LineImport, restart,  # noqa: E402
                          wrong_sums)

ROTATIONS = 1 if harness.SMALL else 5
# What a connection has left whose authority is trusted no more.
CUT_OFF_SECONDS_MAX = harness.limit(5)
# Who is cut off tries other nodes for so long before a line fails.
LATE_TIMEOUT_SECONDS = 2
REPLACED_SECONDS_MAX = harness.limit(10)
IDENTITY = re.compile(r"^(identity = .*|# no identity)\n(plain = .*\n)?", re.M)


class Loads:
    """Both kinds of clients, with one identity or none."""

    def __init__(self, program: str, cluster: Cluster, identity: str) -> None:
        os.environ["DOVETAIL_IDENTITY"] = identity
        self._library = LibraryImport(program, cluster)
        self._lines = LineImport(cluster, cluster.nodes[0])

    def finish(self, what: str, sums: dict[str, int]) -> Iterator[str]:
        """Yields what failed; adds what was acknowledged to `sums`."""
        if not harness.TIMED:
            harness.wait_until(lambda: len(self._lines.results) > 100,
                               f"100 lines ({what})")
        self._lines.finish()
        report = self._library.finish()
        failed = [line for line in self._lines.results if not line["ok"]]
        count = len(self._lines.results)
        print(f"{what}: {count} lines, {len(failed)} failed; "
              f"{report['attempted']} calls, {report['failed']} failed",
              flush=True)
        for line in failed[:3]:
            yield f"{what}: a line failed: {line}"
        for failure in report["failures"]:
            yield f"{what}: a call failed: {failure}"
        calls = 100 if harness.TIMED else 0
        harness.require(count > 100 and report["added"] > calls,
                        f"{what}: too little was done")
        sums["line"] += count - len(failed)
        sums["call"] += report["added"]


def configure(node: Node, secured: bool, plain: str) -> None:
    """What the node reads at its next start, or when it is told to."""
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    said = "# no identity\n"
    if secured:
        said = f'identity = "{node.identity}"\nplain = "{plain}"\n'
    with open(node.config, "w", encoding="utf-8") as file:
        file.write(IDENTITY.sub(said, text, count=1))


def reload_all(cluster: Cluster) -> None:
    """Each node reads its identity and `plain` again; it says when it has."""
    for node in cluster.nodes:
        with open(node.log, encoding="utf-8") as file:
            before = file.read().count("reloaded the identity file")
        node.process.send_signal(signal.SIGHUP)
        deadline = time.monotonic() + harness.limit(10)
        while True:
            with open(node.log, encoding="utf-8") as file:
                if file.read().count("reloaded the identity file") > before:
                    break
            harness.require(time.monotonic() < deadline,
                            f"{node.name} does not read its identity again")
            time.sleep(0.02)


def wait_until_replaced(cluster: Cluster) -> None:
    """Until all links between nodes go by the certificates of today."""
    issued = map(json.loads, cluster.ca("list", "--json").splitlines())
    ends = {one["identity"].rsplit("/", 1)[1]: one["ends"] for one in issued}
    deadline = time.monotonic() + REPLACED_SECONDS_MAX
    # A link that is being dialled shows none.
    while any(member.get("identity_ends") != ends[member["name"]]
              for node in cluster.nodes
              for member in cluster.view(node)["members"]):
        harness.require(time.monotonic() < deadline,
                        "links still go by certificates of before")
        time.sleep(0.05)


def rotate(cluster: Cluster, directory: str) -> None:
    """The authority changes its key; who has the old one is cut off."""
    stale = os.path.join(directory, "stale.pem")
    shutil.copy(os.path.join(cluster.authority, "admin.pem"), stale)
    os.environ["DOVETAIL_IDENTITY"] = stale
    late = LineImport(cluster, cluster.nodes[0], "late", "--timeout",
                      f"{LATE_TIMEOUT_SECONDS}s")
    os.environ["DOVETAIL_IDENTITY"] = os.path.join(cluster.authority,
                                                   "admin.pem")
    cluster.ca("rotate")
    reload_all(cluster)
    wait_until_replaced(cluster)
    if harness.TIMED:
        seen = 0
        harness.require(all(line["ok"] for line in late.results),
                        "an old identity is refused while the key is changed")
    else:   # some lines may miss their short timeout
        seen = len(late.results)
        harness.wait_until(
            lambda: any(line["ok"] for line in late.results[seen:]),
            "a write by the old identity while the key is changed")
        seen = len(late.results)
    cluster.ca("rotate", "--finish")
    reload_all(cluster)
    wait_until_replaced(cluster)
    deadline = time.monotonic() + CUT_OFF_SECONDS_MAX + LATE_TIMEOUT_SECONDS
    while all(line["ok"] for line in late.results[seen:]):
        harness.require(time.monotonic() < deadline,
                        "an identity of the old key still gets in")
        time.sleep(0.05)
    late.finish()


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    program = getattr(options, "import")
    sums = {"line": 0, "call": 0}
    with Cluster(options.bin, directory, harness.PATIENT_SETTINGS,
                 secured=False) as cluster:
        cluster.ca("init", "demo", *(node.name for node in cluster.nodes))
        admin = os.path.join(cluster.authority, "admin.pem")
        cluster.wait_until_met()
        plain = Loads(program, cluster, "")
        for node in cluster.nodes:
            configure(node, True, "anywhere")
            restart(cluster, node)
        secured = Loads(program, cluster, admin)
        yield from plain.finish("plain, while TLS is turned on", sums)
        for node in cluster.nodes:
            configure(node, True, "no")
        reload_all(cluster)
        os.environ["DOVETAIL_IDENTITY"] = ""
        refused = cluster.run(["status"], cluster.nodes[0], check=False)
        harness.require(refused.returncode == 3,
                        "a plain client still gets in")
        for _ in range(ROTATIONS):
            rotate(cluster, directory)
        for node in cluster.nodes:
            configure(node, True, "anywhere")
        reload_all(cluster)
        back = Loads(program, cluster, "")
        yield from secured.finish("TLS, while keys are changed", sums)
        os.environ["DOVETAIL_IDENTITY"] = ""
        for node in cluster.nodes:
            configure(node, False, "")
            restart(cluster, node)
        yield from back.finish("plain, while TLS is turned off", sums)
        for prefix, acknowledged in sums.items():
            yield from wrong_sums(cluster, acknowledged, prefix)


def main() -> int:
    return harness.run("secure", harness.parser_of(__doc__, "import"), play,
                       "no operation failed, and all of them count once")


if __name__ == "__main__":
    sys.exit(main())
