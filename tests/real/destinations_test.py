#!/usr/bin/env python3
"""Nothing is stored in a place that the operator cannot have meant.

  python3 tests/real/destinations_test.py --bin build/dev/bin
"""

import fcntl
import os
import subprocess
import sys
import unittest.mock

import by_hand
import harness

URL = "s3://bucket/repo"


def urls_and_missing_parents(site):
    site.found("a")
    site.run("a", "register write b k v")
    site.run("a", "backup create x --to repo/", "new repository at /.*repo")
    harness.require("new repository" not in site.run(
        "a", "backup create y --to repo"), "it was there already")
    before = set(os.listdir())
    for command in (f"backup create z --to {URL}", f"backup list {URL}",
                    f"backup restore repo --data-dir {URL}",
                    f"ca init prod --dir {URL}",
                    f"cluster start-local 1 --dir {URL}",
                    f"edge open {URL} --cluster prod --name till"):
        done = site.attempt("a" * command.startswith("backup"), command)
        harness.require(done.returncode != 0 and "is a URL" in done.stdout,
                        f"{command}: {done.stdout}")
    site.run("a", "backup create z --to mnt/x/repo", "mnt/x does not", status=1)
    harness.require(set(os.listdir()) == before, set(os.listdir()) - before)

    refused = subprocess.run(
        [f"{site.binaries}/dovetaild", "--cluster", "prod", "--node", "x",
         "--data-dir", URL, "--listen", site.address("x"), "--peer-listen",
         site.address("x", "peer")], capture_output=True, text=True,
        check=False, timeout=60)
    harness.require("is a URL" in refused.stderr, refused.stderr)
    site.run("a", "backup create z")
    harness.require("is its disk mounted" in site.log("a"), "no warning")


def verify_without_means(site):
    site.found("a")
    site.run("a", "backup create x --to repo")

    def require_unchecked(why):
        said = site.run("", "backup verify repo",
                        "could not be checked.*" + why, status=1)
        harness.require("BAD" not in said, said)
        site.run("", "backup verify repo --json", '"checked":false', status=1)

    with unittest.mock.patch.dict(os.environ, TMPDIR="/proc"):
        require_unchecked("temporary directory")
    with open("repo/REPOSITORY", "r+b") as marker:
        fcntl.lockf(marker, fcntl.LOCK_EX)
        require_unchecked("locked")
    site.run("", "backup verify repo", ": good")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, urls_and_missing_parents,
                          verify_without_means))
