#!/usr/bin/env python3
"""A restore does not apply the deletes of a cluster that has diverged.

  python3 tests/real/diverged_backup_test.py --bin build/dev/bin
"""

import os
import shutil
import subprocess
import sys

import by_hand
import harness

REFUSAL = "Pass --failback"


def original(site):
    site.found("a")
    site.write_keys("a", "v")
    site.run("a", "backup create x --to original")


def restored(site, machine):
    site.found(machine)
    site.run(machine, "backup restore original")


def copied(site, source, machine):
    """A copy keeps its node's name, so both must begin with one letter."""
    site.kill(source)
    shutil.copytree(source, machine)
    site.start(source, f"--new-cluster {source}" * (len(source) > 1))
    site.start(machine, f"--new-cluster {machine}")
    for one in (source, machine):
        site.soon(one, "mv read b k0", "v")


def cleared(site, machine):
    """Returns its backups: in a repository, and on the node."""
    site.run(machine, "bucket clear b --yes")
    site.run(machine, f"backup create x --to of-{machine}")
    site.run(machine, "backup create x")
    return f"of-{machine}", f"backups/{machine}"


def require_refused(site, target, places):
    for place in places:
        done = site.attempt(target, f"backup restore {place}")
        site.require_keys(target, "v")
        harness.require(done.returncode == 1 and REFUSAL in done.stdout,
                        f"{place}: {done.stdout}")
    site.run(target, f"backup restore {places[-1]} --failback")
    site.run(target, "keys b", "^$")


def failback(site):
    original(site)
    restored(site, "x")
    require_refused(site, "a", cleared(site, "x"))


def target_starts_later(site):
    original(site)
    restored(site, "x")
    place = cleared(site, "x")[-1]
    site.kill("a")
    with open("restore.log", "wb") as log, subprocess.Popen(
            site.words("a", f"backup restore {place}"), stdout=log,
            stderr=log) as restore:
        try:
            harness.wait_until(lambda: "waiting for" in site.log("restore"),
                               "the restore to wait")
            site.start("a")
            restore.wait(60)
        finally:
            restore.kill()
    site.require_keys("a", "v")
    harness.require(restore.returncode == 1 and REFUSAL in site.log("restore"),
                    site.log("restore"))


def without_the_tool(site):
    original(site)
    restored(site, "x")
    cleared(site, "x")
    done = subprocess.run(
        [os.path.join(site.binaries, "dovetaild"), "--restore", "backups/x/x",
         "--join", site.address("a"), "--data-dir", "restoring",
         "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0"],
        capture_output=True, text=True, check=False, timeout=60)
    site.require_keys("a", "v")
    harness.require(done.returncode == 2 and REFUSAL in done.stderr, done)


def older_sibling(site):
    original(site)
    for source, machine in (("a", "a1"), ("a", "a2"), ("a2", "a3")):
        copied(site, source, machine)
    site.run("a3", "backup restore original")
    require_refused(site, "a3", cleared(site, "a1"))


def restored_from_one_backup(site):
    original(site)
    for machine in "xy":
        restored(site, machine)
    require_refused(site, "y", cleared(site, "x"))


def copy_into_restored(site):
    original(site)
    copied(site, "a", "a1")
    restored(site, "x")
    require_refused(site, "x", cleared(site, "a1"))


def copy_of_restored(site):
    original(site)
    restored(site, "x")
    copied(site, "x", "x1")
    site.run("x", "backup create x --to standby")
    site.run("x1", "backup restore standby")
    require_refused(site, "a", cleared(site, "x1"))


def chain_of_restores(site):
    """A cluster keeps accepting the one that it was restored from."""
    original(site)
    restored(site, "x")
    site.run("x", "backup create x --to second")
    site.found("y")
    for place in ("second", "second", "original"):
        site.run("y", f"backup restore {place}")
    site.require_keys("y", "v")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, failback, target_starts_later,
                          without_the_tool, older_sibling,
                          restored_from_one_backup, copy_into_restored,
                          copy_of_restored, chain_of_restores))
