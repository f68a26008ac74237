#!/usr/bin/env python3
"""What a node refuses while it cannot reach the other members.

  python3 tests/real/minority_test.py --bin build/dev/bin
"""

import pathlib
import shutil
import signal
import sys

import bulk
import by_hand
import harness

SCHEMA = '{"type": "object", "properties": {"n": {"type": "integer"}}}'
INVALID = """json write shop k '{"n":"bad"}'"""


def ring_of(site, machine):
    status, = site.ask(machine, "cluster status")
    return status["epoch"], site.ask(machine, "cluster ring")[0]["partitions"]


def isolated_commit(site):
    """Otherwise both sides of a network partition would have a majority. To
    imitate one, the other side is suspended."""
    site.found(*"abc")
    site.write_keys("a", "v")
    before = ring_of(site, "a")
    for machine in "bc":
        site.processes[machine].send_signal(signal.SIGSTOP)
    bulk.await_unreachable(site, "a", "bc")
    for machine in "bc":
        site.soon("a", f"cluster remove {machine}")
    for flags in ("", "--force"):
        site.run("a", f"cluster commit {flags}",
                 "needs 2 of 3 members.*--without-vote", 1)
        harness.require(ring_of(site, "a") == before, "the ring has changed")

    # The refused commit must not take effect once there is a majority again.
    for machine in "bc":
        site.processes[machine].send_signal(signal.SIGCONT)
    for machine in "abc":
        site.soon(machine, "set read b k --r all --quorums strict")
        site.soon(machine, "cluster plan", "staged.*remove")
    for machine in "abc":
        site.require_keys(machine, "v", "--r all --quorums strict")
        harness.require(ring_of(site, machine) == before,
                        f"the ring has changed at {machine}")


def wiped_and_alone(site):
    """It has lost the schema too, and cannot tell that there was one."""
    site.found(*"abc")
    pathlib.Path("schema.json").write_text(SCHEMA, encoding="ascii")
    site.run("a", "schema set shop schema.json")
    for machine in "bc":
        site.soon(machine, "schema show shop", "integer")
    site.kill(*"abc")
    shutil.rmtree("a")
    site.start("a", site.members("abc"))
    site.run("a", "--w 1 set add shop other x")  # no schema can forbid this
    site.run("a", f"--w 1 --timeout 1s {INVALID}",
             "documents need the cluster's configuration", 1)

    for machine in "bc":
        site.start(machine)
    site.soon("a", "schema show shop", "integer")
    site.run("a", INVALID, "schema violation", 1)
    keys = site.soon("a", "keys shop --r all", "other")
    harness.require("json" not in keys, f"the document is stored: {keys}")
    site.run("a", """json write shop k '{"n":1}'""")


def configuration_lost(site):
    """A single node has nobody to learn it from."""
    site.found("a")
    site.run("a", """json write shop k '{"n":1}'""")
    site.kill("a")
    pathlib.Path("a/CLUSTER").unlink()
    site.start("a")
    site.run("a", INVALID, "documents need the cluster's configuration", 1)
    site.run("a", "cluster status", "lost the cluster's.*upgrade finish")
    site.run("a", "cluster upgrade finish")
    site.run("a", "json read shop k", '"n": ?1')
    site.run("a", """json write shop k '{"n":2}'""")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, isolated_commit, wiped_and_alone,
                          configuration_lost))
