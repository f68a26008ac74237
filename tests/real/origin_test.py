#!/usr/bin/env python3
"""Only a commit changes a cluster, whatever is started next to it.

  python3 tests/real/origin_test.py --bin build/dev/bin
"""

import itertools
import json
import shutil
import sys

import by_hand
import harness

DISKS = ("empty", "old", "foreign", "foreign database")
SETTINGS = ("missing", "right", "stale", "different", "join", "another's")
ADDRESSES = ("same", "new")


def ring_of(site, machine):
    """Not its epoch, which the vote on a member's new disk advances."""
    status = json.loads(site.soon(machine, "cluster status --json"))
    members = {it["id"] for it in status["members"] if it["member"]}
    owners = site.ask(machine, "cluster ring")[0]["partitions"]
    return status.get("origin"), members, owners


def prepare_disk(machine, disk):
    shutil.rmtree(machine, ignore_errors=True)
    if disk != "empty":
        shutil.copytree("c2" if disk == "foreign" else "old", machine)
    if disk == "foreign database":
        shutil.rmtree(f"{machine}/db")
        shutil.copytree("c2/db", f"{machine}/db")


def outcome_of(site, machine):
    """None while it is undecided."""
    if not site.running(machine):
        return "refused"
    read = site.attempt("a", "set read b k --r all --quorums strict")
    if read.returncode == 0:
        return "joined"
    log = site.log(machine)
    if "another cluster" in log and "joins the existing" not in log:
        return "refused"
    return None


def try_mistake(site, disk, settings, address):
    machine = "c" if address == "same" else "c3"
    prepare_disk(machine, disk)
    site.start(machine, {
        "missing": "", "right": site.members(["a", "b", machine]),
        "stale": site.members(["a", machine]),
        "different": site.members(["a", "b", machine, "d"]),
        "join": site.join("a"),
        "another's": site.members(["x", "y", machine])}[settings])
    # A node at a new address that names none of ours meets nobody.
    apart = address == "new" and (
        disk == "empty" and settings in ("missing", "another's")
        or disk == "foreign" and settings != "join")
    expected = (("refused",) if "foreign" in disk else ("joined",)
                if disk == "empty" or settings in ("missing", "right", "join")
                else ("joined", "refused"))
    harness.wait_until(lambda: apart or outcome_of(site, machine) in expected,
                       f"{disk}, {settings}, {address}: {expected}", 15)
    site.kill(machine)


def try_mistakes(site, mistakes):
    site.found("a2", "b2", "c2")
    site.write_keys("a2", "theirs")
    site.kill("a2", "b2", "c2")
    site.found("a", "b", "c")
    site.write_keys("a", "ours")
    site.kill("c")
    shutil.copytree("c", "old")
    ring = ring_of(site, "a")
    site.flags = "--pin-address=false"  # or no copy would get as far as a peer
    for mistake in mistakes:
        try_mistake(site, *mistake)
        for machine in "ab":
            harness.require(ring_of(site, machine) == ring,
                            f"{mistake} changed the ring")
            site.require_keys(machine, "ours")
        if mistake[0] == "foreign":  # it was left untouched
            machine = "c" if mistake[2] == "same" else "c3"
            site.start(machine)
            site.require_keys(machine, "theirs")
            site.kill(machine)


def common_mistakes(site):
    try_mistakes(site, [(disk, "missing", "same") for disk in DISKS])


def all_mistakes(site):
    try_mistakes(site, [(*rest, address) for address, *rest
                        in itertools.product(ADDRESSES, DISKS, SETTINGS)])


def seed_is_down(site):
    """An empty node that is to join takes no write as a cluster of its own."""
    site.found("b")
    site.kill("b")
    site.start("b", site.join("a"))
    harness.require(not site.running("b"), "it serves without its cluster")


def founders_apart(site):
    for machine in "abc":
        site.start(machine, site.members("abc"))
        site.run(machine, f"set add b s {machine} --w 1 --durability fsync")
        site.kill(machine)
    site.found("a", "b", "c")
    site.soon("a", "set read b s --r 1", "{a, b, c}")


def grown_from_one(site):
    site.found("a")
    site.write_keys("a", "v")
    site.run("a", "cluster status", "warning: each key has a single copy")
    for joiners, owners in (("b", 2), ("cd", 3)):
        site.grow("a", *joiners)
        site.settle("a")
        site.run("a", "cluster status", f"{owners} owners each")
    site.kill("a", "b")
    site.require_keys("c", "v")


def few_partitions(site):
    site.found("a", "b", "c")
    for machine, warnings in (("d", "]"), ("e", '"nodes own about 9 parti')):
        site.start(machine, site.join("a"))
        site.soon("a", f"cluster join {machine}")
        site.soon("a", "cluster plan --json", r'"warnings":\[' + warnings)


def two_owners_lost(site):
    site.found("a", "b", "c")
    site.write_keys("a", "v")
    site.kill("b", "c")
    for lost, new in ("bd", "ce"):
        site.start(new, site.join("a"))
        site.soon("a", f"cluster replace {lost} {new}")
    awaited = "previous owners that are down: b, c"
    site.soon("a", "cluster plan", awaited)
    site.run("a", "cluster plan", "warning: b is unreachable, so this plan")
    site.run("a", "cluster commit", "needs 2 of 3", 1)
    site.commit("a", "--without-vote")
    site.soon("a", "cluster transfers", awaited)
    for lost in "bc":
        site.run("a", f"cluster remove {lost}")
    site.run("a", "cluster commit", f"{awaited}.*with --force", 1)
    site.commit("a", "--force")
    site.settle("a")
    site.require_keys("d", "v", "--r 2 --quorums strict")
    harness.wait_until(
        lambda: '"name":"b"' not in site.run("a", "cluster status --json"),
        "the removed node to be forgotten", 15)


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, common_mistakes, all_mistakes,
                          seed_is_down, founders_apart, grown_from_one,
                          two_owners_lost, few_partitions))
