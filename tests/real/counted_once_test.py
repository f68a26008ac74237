#!/usr/bin/env python3
"""Undelete, restore and a moved edge count each increment once, or refuse.

  python3 tests/real/counted_once_test.py --bin build/dev/bin
"""

import shutil
import sys

import bulk
import by_hand
import harness
import secured
from bulk import on

STEPS = {"U": "backup undelete repo b", "R": "backup restore repo",
         "E": "edge sync moved"}
# The steps in their order, and those that are refused.
ORDERS = {"URE": "RE", "UER": "ER", "RUE": "", "REU": "",
          "EUR": "R", "ERU": ""}
# Whether an undelete of it rules out a restore.
KINDS = {"counter": True, "map": True, "zset": True, "string": True,
         "text+": True, "list": False, "register": False}
TWICE = "undelete.* twice"


def objects(writer):
    return [
        on(f"counter:{writer}", "counter", "add", amount=100),
        on(f"map:{writer}", "map", "add", path=["in:map", "n:counter"],
           amount=-3),
        on(f"zset:{writer}", "zset", "increment", elements=["m"], value="1.5"),
        on(f"string:{writer}", "string", "add", amount=7),
        on(f"text+:{writer}", "string", "write", value="10"),
        on(f"text+:{writer}", "string", "add", amount=5),
        on(f"list:{writer}", "list", "push-back", value="v"),
        on(f"register:{writer}", "register", "write", value="5")]


def lost_cluster(site):
    """Leaves its backup and its edge, and returns its contents."""
    site.found("a")
    site.run("a", "edge open e --cluster prod --name till")
    site.run("", "edge subscribe e b")
    site.run("", "edge sync e")
    site.run("a", "exec --in-flight 1", lines=bulk.text_of(objects("node")))
    site.run("", "--edge e exec", lines=bulk.text_of(objects("edge")))
    site.run("", "edge sync e")
    site.run("a", "backup create mon --to repo")
    wanted = bulk.contents(site, "a")
    site.kill("a")
    return wanted


def move_edge(site, machine):
    shutil.rmtree("moved", ignore_errors=True)
    shutil.copytree("e", "moved")
    site.run(machine, "edge open moved --new-cluster")


def take_step(site, machine, step, wanted, refused):
    before = bulk.contents(site, machine)
    done = site.attempt("" if step == "E" else machine, STEPS[step])
    found = bulk.contents(site, machine)
    harness.require(found <= wanted, f"{step} on {machine} counts twice: "
                    f"{sorted(found - wanted)}")
    if refused:
        site.run("" if step == "E" else machine, STEPS[step], TWICE, 1)
        bulk.require_same(found, before, f"refused {step} on {machine}")
    harness.require(done.returncode == int(refused),
                    f"{step} on {machine}: {done.stdout}")


def in_orders(site, orders):
    wanted = lost_cluster(site)
    for order in orders:
        machine = f"x{order}"
        site.found(machine)
        move_edge(site, machine)
        for step in order:
            take_step(site, machine, step, wanted, step in ORDERS[order])
        bulk.require_same(bulk.contents(site, machine), wanted, order)
        site.kill(machine)


def undelete_first(site):
    in_orders(site, ["URE"])


def every_order(site):
    in_orders(site, ORDERS)


def every_kind(site):
    wanted = lost_cluster(site)
    for i, (kind, refused) in enumerate(KINDS.items()):
        machine = f"x{i}"
        site.found(machine)
        site.run(machine, f"{STEPS['U']} --prefix {kind}:", "2 restored")
        take_step(site, machine, "R", wanted, refused)
        site.kill(machine)


def undelete_after_a_delete(site):
    """The cluster has seen those increments, so nothing is ruled out."""
    wanted = lost_cluster(site)
    site.start("a")
    site.found("x")
    site.run("x", STEPS["R"])
    for machine in "ax":
        site.soon(machine, "bucket clear b --yes")
        move_edge(site, machine)
        for step in "URE":
            take_step(site, machine, step, wanted, False)
        bulk.require_same(bulk.contents(site, machine), wanted, machine)


def lose_an_increment(site, flags=""):
    """Only the backup keeps it. Returns the contents before the loss."""
    site.kill("a")
    shutil.copytree("a", "image")
    site.start("a", flags)
    site.soon("a", "counter add b stock 100")
    site.run("a", "backup create mon --to repo")
    wanted = bulk.contents(site, "a")
    site.kill("a")
    shutil.rmtree("a")
    shutil.copytree("image", "a")
    site.start("a", flags)
    return wanted


def same_cluster_lost_them(site):
    site.found("a")
    wanted = lose_an_increment(site)
    site.soon("a", STEPS["U"], "1 restored")
    take_step(site, "a", "R", wanted, True)
    site.run("a", "backup create tue --to repo")
    take_step(site, "a", "R", wanted, False)


def client_identity(site):
    """It may undo a delete, but only an admin may record a loss."""
    secured.found(site, "a")
    client = secured.client(site, "web", "read,list,write,delete b",
                            "read,list,write,delete dovetail:undelete")
    site.run("a", "counter add b deleted 5")
    site.run("a", "backup create sun --to repo")
    site.run("a", "bucket clear b --yes")
    said = site.run("a", f"{STEPS['U']} {client}", "1 restored")
    harness.require("twice" not in said, said)

    wanted = lose_an_increment(site, "--identity prod-ca/a.pem")
    site.soon("a", "counter read b deleted")
    done = site.attempt("a", f"{STEPS['U']} {client}")
    harness.require(done.returncode != 0 and "twice" in done.stdout,
                    done.stdout)
    site.run("", "ca issue node restorer")
    site.run("a", f"{STEPS['R']} --node-identity prod-ca/restorer.pem")
    bulk.require_same(bulk.contents(site, "a"), wanted, "after the restore")


def member_is_down(site):
    """It alone has the increment, which it brings back when it returns."""
    site.found(*"abc")
    site.kill("a", "b")
    site.soon("c", "string add b stock 100 --w 1")
    site.run("c", "backup create mon", "c/mon", 1)  # a and b fail
    site.kill("c")
    for machine in "ab":
        site.start(machine, site.members("abc"))
    site.soon("a", "set read b k --quorums strict")
    bulk.await_unreachable(site, "a", "c")
    undelete = "backup undelete backups/c/mon b"
    said = site.attempt("a", undelete).stdout
    site.start("c", site.members("abc"))
    read = "string read b stock --r all --quorums strict"
    site.soon("a", read, "100")
    harness.require("is down (c)" in said, said)
    site.soon("a", undelete, "0 restored")
    site.run("a", read, "100")


def member_is_out(site):
    """It is no longer listed as a member, but can still return."""
    site.found(*"abcd")
    site.kill(*"abd")
    for key in bulk.keys(8):  # c owns only some of them
        site.soon("c", f"string add b {key} 100 --w 1")
    site.run("c", "backup create mon", "c/mon", 1)  # the others fail
    site.kill("c")
    for machine in "abd":
        site.start(machine, site.members("abcd"))
    site.soon("a", "cluster autopilot on --steady 1s --dead-after 2s "
              "--disk-max 100")
    harness.wait_until(
        lambda: all(member["name"] != "c" for member
                    in site.ask("a", "cluster status")[0]["members"]),
        "c to be out")
    site.settle("a")
    done = site.attempt("a", "backup undelete backups/c/mon b --partial")
    harness.require(done.returncode != 0 and "is down (c)" in done.stdout,
                    done.stdout)


def member_cannot_be_asked(site):
    """As through a tunnel."""
    site.found("a")
    site.run("a", "counter add b stock 100")
    site.run("a", "backup create mon --to repo")
    site.kill("a")
    site.start("a", f"--advertise {site.address('nowhere')}")
    site.soon("a", "bucket clear b --yes")
    site.run("a", STEPS["U"], "cannot check.*advertised addresses", 4)
    bulk.require_same(bulk.contents(site, "a"), set(), "after the refusal")


def record_follows_the_data(site):
    wanted = lost_cluster(site)
    site.found("x")
    site.run("x", STEPS["U"])
    site.kill("x")
    site.start("x")
    site.soon("x", "backup create x --to second")
    take_step(site, "x", "R", wanted, True)

    site.found("y")
    site.run("y", "backup restore second")
    move_edge(site, "y")
    for step in "RE":
        take_step(site, "y", step, wanted, True)

    # The refused edge still syncs with a cluster that has the originals.
    site.found("z")
    site.run("z", STEPS["R"])
    site.run("z", "edge open moved")
    take_step(site, "z", "E", wanted, False)
    site.run("z", "backup restore second --failback", TWICE, 1)
    bulk.require_same(bulk.contents(site, "z"), wanted, "after the refusal")


def newer_than_the_restore(site):
    """The restore lets the edge in without --new-cluster."""
    lost_cluster(site)
    site.start("a")
    site.run("", "--edge e counter add b tuesday 5")
    site.soon("", "edge sync e")
    site.run("a", "backup create tue --to repo")
    wanted = bulk.contents(site, "a")
    site.kill("a")
    site.found("x")
    site.run("x", "backup restore repo --name mon")
    site.run("x", STEPS["U"], "1 restored")
    shutil.copytree("e", "moved")
    site.run("x", "edge open moved")
    for step in "RE":
        take_step(site, "x", step, wanted, True)


def edge_without_increments(site):
    site.found("a")
    site.run("a", "counter add b stock 100")
    site.run("a", "backup create mon --to repo")
    site.run("a", "edge open e --cluster prod --name till")
    site.run("", "edge sync e")
    site.run("", "--edge e set add b cart milk")
    site.found("x")
    site.run("x", STEPS["U"])
    site.run("x", "edge open e --new-cluster")
    site.run("", "edge sync e", "1 sent")
    site.run("", "--edge e counter add b stock 1")
    site.run("", "edge sync e", "1 sent")
    site.run("x", "counter read b stock", "^101")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, undelete_first, every_order, every_kind,
                          undelete_after_a_delete, same_cluster_lost_them,
                          record_follows_the_data, newer_than_the_restore,
                          edge_without_increments, client_identity,
                          member_is_down, member_is_out,
                          member_cannot_be_asked))
