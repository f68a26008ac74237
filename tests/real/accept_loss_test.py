#!/usr/bin/env python3
"""The manual's steps recover a node whose only copy of some rows is corrupt.

  python3 tests/real/accept_loss_test.py --bin build/dev/bin
"""

import sys
import types

import bulk
import by_hand
import harness
import table_test


def restart(site, flags=""):
    site.kill("a")
    site.start("a", flags)


def corrupt_rows(site):
    """Moves the rows out of level 0, whose files cannot be dropped."""
    bulk.await_empty_logs(site, "a")
    site.run("a", "cluster compact a")
    site.kill("a")
    tables = table_test.tables_of_rows(types.SimpleNamespace(data="a"))
    harness.require(len(tables) == 1, f"several tables of rows: {tables}")
    table_test.flip(tables[0])
    site.start("a")


def only_replica(site):
    site.found("a")
    bulk.execute(site, "a", bulk.every_type())
    # So many that the key index still names most when the backup is used.
    bulk.execute(site, "a", bulk.writes(bulk.keys(5000), 100))
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create x --to repo")
    corrupt_rows(site)
    harness.require(site.attempt("a", "export b").returncode != 0,
                    "an export of corrupt rows succeeds")

    restart(site, "--accept-loss")
    site.soon("a", "export b")
    restart(site)
    site.soon("a", "export b")
    harness.require(not bulk.contents(site, "a"), "some rows are left")
    site.run("a", "backup restore repo", r"0 restored, 0 already present")
    site.run("a", "backup undelete repo b", r"restored, 0 present")
    bulk.require_same(bulk.contents(site, "a"), wanted, "after the undelete")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, only_replica))
