#!/usr/bin/env python3
"""Neither a restart nor a restore loses an object whose TTL was extended.

  python3 tests/real/ttl_safety_test.py --bin build/dev/bin
"""

import contextlib
import json
import pathlib
import shutil
import sys
import threading
import time

import bulk
import by_hand
import harness

QUORUM = "--w quorum --quorums strict"
GRACE_SECONDS = 10
SLOWNESS = 1 if harness.TIMED else 4


def write_with_ttl(site, names, seconds, size=10):
    """Returns the time by which all of these TTLs have run out."""
    at_ms = int((time.time() + seconds) * 1000)
    bulk.execute(site, "a", (one for key in names for one in (
        bulk.on(key, "set", "add", elements=["old", bulk.noise(size)]),
        bulk.on(key, "set", "expire-at", at_ms=at_ms))), QUORUM)
    return at_ms / 1000


def extend(site, machine, names, before):
    bulk.execute(site, machine, (
        bulk.on(key, "set", "persist") if i % 2 else
        bulk.on(key, "set", "expire", ttl_ms=9_000_000)
        for i, key in enumerate(names)), QUORUM)
    harness.require(time.time() < before, "the machine is too slow for the TTL")


def sleep_until(moment):
    time.sleep(max(0, moment - time.time()))


def require_elements(site, machine, names, elements):
    reads = bulk.text_of(bulk.on(key, "set", "read") for key in names)
    lines = site.run(machine, "exec --r all --quorums strict",
                     lines=reads).splitlines()
    whole = sum(all(json.dumps(one) in line for one in elements)
                for line in lines)
    harness.require(whole == len(names),
                    f"{len(names) - whole} of {len(names)} objects lost values")


def stop(site, machine):
    site.processes[machine].terminate()
    site.processes[machine].wait()


class Load(threading.Thread):
    """Gives a stopped node a backlog. Failed writes do not matter."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site = site
        self.machine = "a"
        self.done = threading.Event()

    def run(self):
        while not self.done.wait(0.05):
            self.site.attempt(self.machine, "exec --in-flight 16", bulk.text_of(
                bulk.writes(bulk.keys(200), 2000, "load")))


def await_backlog(site, machine):
    """A node keeps the log entries that a stopped owner lacks."""
    harness.wait_until(
        lambda: sum(partition["log_entries"] for partition in
                    site.ask(machine, "digest")[0]["partitions"]) >= 2000,
        "a backlog")


def add_at_once(site, machine, names):
    """To a node that has only just started. A refused write is repeated."""
    lines = bulk.text_of(bulk.on(key, "set", "add", elements=["new"])
                         for key in names)
    harness.wait_until(
        lambda: site.attempt(machine, "exec --in-flight 64",
                             lines).returncode == 0, "the writes to succeed")


def rolling_restart(site):
    site.found(*"abc")
    everything = bulk.keys(site.options.objects)
    load = Load(site)
    load.start()
    for i, machine in enumerate("cba"):
        names = everything[i::3]
        passes = write_with_ttl(site, names, SLOWNESS * 15)
        load.machine = "b" if machine == "a" else "a"
        stop(site, machine)
        await_backlog(site, load.machine)
        extend(site, load.machine, names, passes)
        sleep_until(passes + 0.5)
        site.start(machine, site.members("abc"))
        add_at_once(site, machine, names)
    load.done.set()
    load.join()
    site.run("a", "backup create mon --to repo")
    require_elements(site, "a", everything, ["old", "new"])
    site.kill(*"abc")
    site.found(*"xyz")
    site.run("x", "backup restore repo", ": restored")
    require_elements(site, "x", everything, ["old", "new"])


def stale_backup(site):
    """Of a cluster whose logs hold TTLs that have passed, and then extend them.
    Returns the keys."""
    site.found(*"abc")
    site.kill("c")
    names = bulk.keys(1000)
    passes = write_with_ttl(site, [*names, "ends"], SLOWNESS * 10, 10_000)
    extend(site, "a", names, passes)
    site.run("a", "backup create mon --to repo")
    site.kill(*"ab")
    sleep_until(passes + GRACE_SECONDS + 1)
    return names


def is_suspended(site):
    return site.ask("x", "cluster status")[0].get("restoring") == ["prod"]


def restore(site):
    names = stale_backup(site)
    site.found("x")
    site.run("x", "backup restore repo", ": restored")
    require_elements(site, "x", names, ["old"])
    site.run("x", "ttl b ends set", "absent")
    harness.require(not is_suspended(site),
                    "expiry is still suspended")


def restore_nodes_of(site, machine):
    """The processes that restore into this machine's cluster."""
    join = f"\0--join\0{site.address(machine)}\0".encode()
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # it has exited
            if join in path.read_bytes():
                found.append(path.parent.name)
    return found


def killed_restore(site):
    names = stale_backup(site)
    site.found("x")

    site.interrupt("x", "backup restore repo", lambda: is_suspended(site))
    harness.wait_until(lambda: not restore_nodes_of(site, "x"),
                       "the temporary node to stop")
    stop(site, "x")
    site.start("x")
    site.soon("x", "set read b k0")
    site.run("x", "cluster abandon-restore wrong", "no backup of", 1)
    harness.require(is_suspended(site), "the restart has ended the restore")
    time.sleep(GRACE_SECONDS)  # in which it must delete nothing
    site.soon("x", "backup restore repo", ": restored")
    require_elements(site, "x", names, ["old"])
    site.run("x", "cluster abandon-restore prod", "no backup of", 1)

    site.interrupt("x", "backup restore repo", lambda: is_suspended(site))
    site.run("x", "cluster abandon-restore prod")
    harness.require(not is_suspended(site), "expiry is still suspended")


def expire_all(site, machine, operations, at_ms):
    objects = {(one["key"], one["type"]) for one in operations}
    bulk.execute(site, machine, (bulk.on(key, kind, "expire-at", at_ms=at_ms)
                                 for key, kind in sorted(objects)))
    return objects


def lifetimes(site, machine, objects):
    """For each object "absent", "never" or "timed"."""
    answers = by_hand.json_lines(site.run(machine, "exec", lines=bulk.text_of(
        bulk.on(key, kind, "read") for key, kind in sorted(objects))))
    return {"absent" if not one["present"] else
            "timed" if one.get("expires_ms") else "never" for one in answers}


def newer_writes(site):
    """A TTL from a backup does not cover what a new cluster stored without
    one, whether it runs out before the restore or after it."""
    site.found("a")
    large = [bulk.on("large", "set", "add", elements=bulk.keys(900, prefix))
             for prefix in "abc"]
    for prefix in ("passed-", "later-", "untouched-"):
        bulk.execute(site, "a", bulk.every_type(prefix))
    bulk.execute(site, "a", large)
    site.run("a", "backup create early --to repo")
    site.found("x")
    site.run("x", "backup restore repo", ": restored")
    for prefix in ("passed-", "later-"):
        bulk.execute(site, "x", (
            one for one in bulk.every_type(prefix) if one["type"] != "hll"))
        site.run("x", f"hll add b {prefix}hll new")
    site.run("x", "set add b large zebra")

    in_an_hour = int(time.time() + 3600) * 1000
    newer = expire_all(site, "a", [*bulk.every_type("later-"), *large],
                       in_an_hour)
    untouched = expire_all(site, "a", bulk.every_type("untouched-"), in_an_hour)
    huge = [bulk.on("huge", "map", "add", path=["s:set"],
                    elements=[bulk.noise(60_000)]) for _ in range(40)]
    bulk.execute(site, "a", huge)
    expire_all(site, "a", huge, in_an_hour)
    soon = int(time.time() + 3) * 1000
    newer |= expire_all(site, "a", bulk.every_type("passed-"), soon)
    site.run("a", "backup create late --to repo")
    sleep_until(soon / 1000)

    site.run("x", "backup restore repo --name late", "do not get their TTL")
    for objects, wanted in ((newer, "never"), (untouched, "timed")):
        found = lifetimes(site, "x", objects)
        harness.require(found == {wanted}, f"expected {wanted}, not {found}")

    # Its field is too large for one read, but it has a TTL and must keep it.
    site.run("x", "backup restore repo --name late", ": restored")
    site.run("x", "exec", '"expires_ms"', lines=bulk.text_of(
        [bulk.on("huge", "map", "read", path=["s:set"], limit=1)]))


def restore_by_node(site):
    """`dovetaild --restore` protects newer writes as `backup restore` does."""
    site.found("a")
    site.found("x")
    site.run("a", "set add b k old --ttl 1h")
    site.run("a", "set add b untouched old --ttl 1h")
    site.run("a", "backup create one")
    site.run("x", "set add b k new")
    site.start("r", f"--restore backups/a/one {site.join('x')}")
    harness.require(site.processes["r"].wait(120) == 0, site.log("r"))
    require_elements(site, "x", ["k"], ["old", "new"])
    for key, wanted in (("k", "never"), ("untouched", "timed")):
        found = lifetimes(site, "x", {(key, "set")})
        harness.require(found == {wanted}, f"{key} is {found}, not {wanted}")


def empty_disk(site):
    """A node that has lost its disk knows no settings until it meets a peer."""
    site.found(*"abc")
    passes = write_with_ttl(site, ["k"], SLOWNESS * 2)
    site.kill(*"abc")
    shutil.rmtree("c")
    site.start("c", site.members("abc"))
    sleep_until(passes + 0.5)
    site.run("c", "set add b k new --w 1")
    for machine in "ab":
        site.start(machine, site.members("abc"))
    for machine in "abc":
        site.soon(machine, "set read b k --r all", "new")


def messages(site):
    site.found("a")
    site.run("a", "expire b missing set 1h", "does not exist")
    site.run("a", f"set add b k x --ttl {2 * SLOWNESS}s")
    site.run("a", "backup create one --to repo")
    harness.wait_until(lambda: "absent" in site.attempt(
        "a", "ttl b k set").stdout, "the object to expire")
    site.run("a", "backup restore repo", "1 expired")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, rolling_restart, restore, killed_restore,
                          newer_writes, restore_by_node, empty_disk, messages,
                          objects=5000))
