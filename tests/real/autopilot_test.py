#!/usr/bin/env python3
"""Votes and the autopilot as an operator uses them, mistakes included.

  python3 tests/real/autopilot_test.py --bin build/dev/bin
"""

import os
import pathlib
import shutil
import sys
import urllib.request

import by_hand
import harness

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "released"))
import previous_release  # noqa: E402

ON = "cluster autopilot on --steady 1s --dead-after 1h --disk-max 100"
STRICT = "--quorums strict --timeout 30s"


def commands(site):
    site.found("a", "b", "c")
    site.start("d", site.join("a"))
    site.soon("a", "cluster status", "d +alive +127")
    for command, says, status in (
            ("autopilot", "autopilot: off", 0),
            ("autopilot off", "autopilot: off", 0),
            ("autopilot hold 1h", "nothing to hold", 1),
            ("autopilot hold", "TIME is required", 2),
            ("autopilot on --steady 5", "such as 30s", 2),
            ("autopilot on --dead-after 10ms", "must be from 1s", 1),
            ("autopilot on --disk-max 0", "range", 2),
            ("drain c", "autopilot is off", 1),
            ("autopilot --json", '"votes":true', 0)):
        site.run("a", f"cluster {command}", says, status)
    site.run("a", ON, "excluded until .*: d")
    site.run("a", "cluster drain x", "unknown node x", 1)
    site.run("a", "cluster drain c")
    site.soon("b", "cluster autopilot", "draining c would leave 2 of 3")
    site.run("a", "cluster join c")
    site.soon("b", "cluster autopilot", "nothing to do")

    site.run("a", "cluster autopilot hold 1d", "held")
    metrics = site.address("e", "metrics")
    site.start("e", f"{site.join('a')} --weight 50 --metrics-listen {metrics}")
    site.soon("e", "cluster status --json", '"waiting":"held for')
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://{metrics}/metrics") as page:
        harness.require(b'dovetail_autopilot_waiting{reason="hold"} 1'
                        in page.read(), "no metric for the hold")
    site.run("a", "cluster autopilot on", "steady 1s")
    site.soon("a", "cluster members", "\ne .* weight 50")
    site.run("a", "bucket create b --r 2 --w 2")
    site.run("a", "cluster replicas 1", "needs more replicas", 1)
    site.run("a", "cluster replicas 4", r"R \+ W no longer exceeds 4")
    site.commit("a")
    site.run("a", "cluster status", "4 owners each")


def lost_disks(site):
    site.found("a", "b", "c")
    site.write_keys("a", "v")
    ways = (("b/db", ""), ("b", site.join("a")), ("b", site.members("abc")))
    for epoch, (erased, flags) in enumerate(ways, 3):
        site.kill("b")
        shutil.rmtree(erased)
        site.start("b", flags)
        harness.wait_until(
            lambda: f"epoch {epoch} are complete" in site.log("b"),
            f"the new disk to be admitted after erasing {erased}")
        site.require_keys("b", "v", f"--r all {STRICT}")

    site.kill("b", "c")
    pathlib.Path("c/VOTES").write_text("damaged")
    site.start("c")
    harness.require("VOTES is corrupt" in site.log("c"), site.log("c"))
    for machine in "bc":
        site.run("a", f"cluster remove {machine}")
    site.soon("a", "cluster autopilot", "reaches no majority.*: b, c")
    site.run("a", "cluster commit --force", "needs 2 of 3", 1)
    site.run("a", "cluster commit --without-vote", "committed")
    site.settle("a")
    site.require_keys("a", "v", STRICT)


def undecided(site):
    site.found("a", "b")
    os.mkdir("b/VOTES.new")  # it cannot store a vote
    site.run("a", "cluster weight b 50")
    site.run("a", "cluster commit --force", "undecided after 10s", 4)
    site.write_keys("a", "v", STRICT)
    os.rmdir("b/VOTES.new")
    site.attempt("a", "cluster commit --force")
    site.soon("b", "cluster members", "weight 50")


def package_settings(site):
    """Each node first starts alone, and gets `join` afterwards."""
    for machine in "ab":
        site.start(machine, "--autopilot true")
        site.soon(machine, "cluster autopilot", "on; nothing to do")
    site.write_keys("a", "v")
    site.kill("b")
    site.start("b", f"--autopilot true {site.join('a')}")
    site.soon("a", "cluster autopilot", "b can join in")
    site.run("a", ON)
    site.soon("a", "cluster status", "2 owners each")
    # The setting does not opt an existing cluster in.
    site.found("x")
    site.start("y", f"--autopilot true {site.join('x')}")
    site.soon("y", "cluster status", "x +alive")
    site.run("y", "cluster autopilot", "autopilot: off")


def backups(site):
    site.found("a")
    site.write_keys("a", "v")
    site.run("a", ON)
    site.run("a", "backup create x")
    site.found("b")
    for machine in "ab":
        site.run(machine, "backup restore backups/a/x")
        site.require_keys(machine, "v")
    site.run("a", "cluster status", "with 1 members")
    site.run("b", "cluster autopilot", "autopilot: off")


def dead_drain(site):
    site.found("a", "b", "c", "d")
    site.run("a", ON)
    site.kill("d")
    site.run("a", "cluster drain d --wait", "d has left .* unreachable", 4)


def previous(site):
    """Nodes of two releases vote together, and admit a node of each."""
    old, new = previous_release.binaries(), site.binaries
    site.binaries = old
    site.found("a", "b")
    site.write_keys("a", "v")
    site.run("a", ON)
    site.binaries = new
    site.kill("a")
    site.start("a")
    for members, machine, seed, binaries in ((3, "c", "b", new),
                                             (4, "d", "a", old)):
        site.binaries = binaries
        site.start(machine, site.join(seed))
        site.soon(seed, "cluster status", f"with {members} members")
        site.settle(seed)
        site.require_keys(seed, "v", f"--r all {STRICT}")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, commands, lost_disks, undecided,
                          package_settings, backups, dead_drain, previous))
