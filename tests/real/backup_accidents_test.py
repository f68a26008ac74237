#!/usr/bin/env python3
"""Accidents with backups and copied volumes lose neither data nor backups.

  python3 tests/real/backup_accidents_test.py --bin build/dev/bin
"""

import os
import shutil
import signal
import sys

import bulk
import by_hand
import harness
from repository_test import listed, require_valid, take


def prune_beside_damage(site):
    site.found("a")
    wanted = take(site, "mon", "tue")
    shared = set(bulk.files_in("repo/files"))
    take(site, "wed")
    os.remove(max(set(bulk.files_in("repo/files")) - shared,
                  key=os.path.getsize))
    site.run("", "backup prune repo --keep 1", "wed may be corrupt")
    harness.require(listed(site) == ["tue", "wed"], listed(site))
    site.run("", "backup prune repo --name wed")
    require_valid(site, wanted)


def prune_after_reinstall(site):
    site.found("a")
    wanted = take(site, "mon")
    site.kill("a")
    shutil.rmtree("a")
    site.found("a")
    site.run("a", "backup create empty --to repo")
    site.run("", "backup prune repo --keep 1")
    for command in ("restore repo", "undelete repo b", "export repo b"):
        site.run("a", f"backup {command}", "several clusters", 1)
    site.run("a", "backup restore repo --name mon")
    bulk.require_same(bulk.contents(site, "a"), wanted["mon"], "mon")


def restore_from_copy(site):
    site.found("a")
    site.write_keys("a", "v")
    site.kill("a")
    shutil.copytree("a", "a2")
    site.start("a")
    site.start("a2", "--new-cluster staging")
    site.soon("a2", "bucket clear b --yes")
    for flags, place in (("--to repo", "repo"), ("", "backups/a2")):
        site.run("a2", f"backup create x {flags}")
        site.run("a", f"backup restore {place}", "began as a copy", 1)
    site.kill("a2")
    shutil.copytree("a2", "a3")
    site.start("a3", "--new-cluster staging2")
    site.soon("a3", "backup create x --to second")
    site.run("a", "backup restore second", "began as a copy", 1)
    site.require_keys("a", "v")

    site.found("x")
    site.run("a", "backup create x --to original")
    site.run("a3", "backup restore original")
    site.run("x", "backup restore original")
    site.run("x", "bucket clear b --yes")
    site.run("x", "backup create x --to standby")
    site.run("a", "backup restore standby", "Pass --failback", 1)
    site.require_keys("a", "v")
    site.run("a", "backup restore standby --failback")
    site.run("a", "keys b", "^$")


def frozen_original(site):
    site.found(*"abc")
    site.write_keys("a", "v")
    site.processes["c"].send_signal(signal.SIGSTOP)
    bulk.await_unreachable(site, "a", "c")
    shutil.copytree("c", "c2")
    site.start("c2", "--take-over")
    site.soon("a", f"set add b k x {bulk.ALL}")


def files_shared_with_a_backup(site):
    site.found("a")
    names = bulk.keys(2000)
    bulk.execute(site, "a", bulk.writes(names, 5000))
    site.run("a", "backup create x")
    bulk.execute(site, "a", bulk.deletes(names))
    bulk.await_empty_logs(site, "a")
    shutil.rmtree("backups/a/x")
    site.run("a", "cluster compact")
    left = sum(file.st_size for path, file in bulk.files_in("a/db").items()
               if path.endswith((".sst", ".blob")))
    harness.require(left < 2 * bulk.MB, f"{left} bytes are left")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, prune_beside_damage, prune_after_reinstall,
                          restore_from_copy, frozen_original,
                          files_shared_with_a_backup))
