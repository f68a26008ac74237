#!/usr/bin/env python3
"""Commands for a whole bucket finish, although nodes refuse them for overload.

  python3 tests/real/rate_limit_test.py --bin build/dev/bin
"""

import sys

import bulk
import by_hand
import harness
import secured

RATE = 50
# So many that a command's first calls use up several seconds of the rate.
KEYS = bulk.keys(6 * RATE)


def documents(value):
    return (bulk.on(key, "json", "write", value={"n": value}) for key in KEYS)


def prepare(site):
    """Returns the flag of a limited client, and the export of the backup."""
    secured.found(site, "a", f"--identity-operations-per-second {RATE}")
    bulk.execute(site, "a", documents(1))
    site.run("a", "backup create x --to repo")
    return secured.client(site, "slow", "all '*'"), site.run("a", "export b")


def finish(site, exported):
    harness.require(site.run("a", "export b") == exported,
                    "the bucket differs from the backup")


def export(site):
    limited, exported = prepare(site)
    harness.require(site.run("a", f"export b {limited}") == exported,
                    "the export differs from an admin's")


def clear_and_undelete(site):
    limited, exported = prepare(site)
    site.run("a", f"bucket clear b --yes {limited}")
    site.run("a", "export b", "no objects were found")
    site.run("a", f"backup undelete repo b {limited}")
    finish(site, exported)


def rollback(site):
    """A document whose read was refused must not count as changed."""
    limited, exported = prepare(site)
    bulk.execute(site, "a", list(documents(2))[:RATE])
    site.run("a", f"backup rollback repo b --yes {limited}",
             f"{RATE} to replace.* {5 * RATE} unchanged")
    finish(site, exported)


def redis_database(site):
    """Its writes have no operation IDs, and each must still count once."""
    site.with_redis = True
    limited, _ = prepare(site)
    bulk.execute(site, "a", (
        bulk.on(key, "string", "add", "redis:0", amount=7) for key in KEYS))
    site.run("a", "backup create y --to repo")
    exported = site.run("a", "export redis:0")
    for command in ("undelete", "rollback --yes"):
        site.run("a", "bucket clear redis:0 --yes")
        # Within so short a timeout, the library does not wait for its turn.
        site.run("a", f"backup {command} repo redis:0 --writers-stopped "
                 f"--timeout 2s {limited}")
        harness.require(site.run("a", "export redis:0") == exported,
                        f"after {command}, the bucket differs from the backup")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, export, clear_and_undelete, rollback,
                          redis_database))
