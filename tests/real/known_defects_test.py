#!/usr/bin/env python3
"""Defects that are not fixed yet. ctest expects each case to fail.

  python3 tests/real/known_defects_test.py --bin build/dev/bin CASE
"""

import sys

import by_hand
import harness


def expire_of_missing_object(site):
    """It says "nothing to remove was observed", although it removes nothing."""
    site.found("a")
    site.run("a", "expire b missing set 1h", "does not exist")


def restore_counts_expired(site):
    """Its summary omits the objects that it has left out as expired."""
    site.found("a")
    site.run("a", "set add b k x --ttl 2s")
    site.run("a", "backup create one --to repo")
    harness.wait_until(lambda: "absent" in site.attempt(
        "a", "ttl b k set").stdout, "the object to expire")
    site.run("a", "backup restore repo", "1 expired")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, expire_of_missing_object,
                          restore_counts_expired))
