#!/usr/bin/env python3
"""A restore brings back all that a total loss took, or sends nothing.

  python3 tests/redis/restore_test.py --bin build/dev/bin
"""

import os
import sys

from wire import Client
import by_hand


def total_loss(site):
    site.with_redis = True
    site.found("a", "b", "c", "d")
    site.write_keys("a", "v")
    client = Client(site.ports["a", "redis"])
    for i in range(16):
        client.expect_soon(b"+OK", "set", i, i)
    for command in ("bucket create redis:1 --strict",
                    "bucket create s --ttl 1h",
                    "bucket create t --ttl 1h", "grant client/web read s",
                    "deny client/lost", "edge open till --name till"):
        site.run("a", command)
    site.run("", "edge sync till")
    site.run("a", "backup create monday")
    site.kill(*"abcd")

    site.found("x")
    site.run("x", "bucket create t --ttl 2h")
    site.run("x", "edge open till")
    site.run("", "--edge till counter add b sold 7")
    site.run("", "edge sync till", "belongs to cluster", 1)
    site.run("x", "backup restore backups")
    site.require_keys("x", "v")
    Client(site.ports["x", "redis"]).expect_soon(b":16", "exists", *range(16))
    site.run("x", "bucket list", "redis:1.*strict.*\n.*1h.*\n.*2h")
    for name in ("client/web", "client/lost"):
        site.run("x", "rights", name)
    site.run("", "edge sync till", "1 sent")


def refused(site):
    site.found("a")
    site.write_keys("a", "v")
    site.run("a", "backup create first")
    site.run("a", "set add redis:0 k x")
    site.run("a", "backup create second")
    site.with_redis = True
    site.found("x")
    site.run("x", "backup restore backups/a", "places keys differently", 1)
    site.run("x", "keys b", "^$")
    site.with_redis = False
    site.found("y")
    os.truncate(next(os.path.join(folder, "CURRENT") for folder, _, names
                     in os.walk("backups/a/second") if "CURRENT" in names), 1)
    site.run("y", "backup restore backups/a", "CURRENT", 1)
    site.run("y", "keys b", "^$")


def without_identity(site):
    site.run("", "ca init prod a --dir ca")
    site.start("a", "--identity ca/a.pem")
    site.run("a", "--identity ca/admin.pem backup create m")
    site.run("a", "status", "requires TLS", 3)
    site.run("a", "--identity ca/admin.pem backup restore backups",
             "--node-identity", 1)


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, total_loss, refused, without_identity))
