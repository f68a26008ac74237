#!/usr/bin/env python3
"""A node with a Redis port enables Redis support, or says what prevents it.

  python3 tests/redis/enabling_test.py --bin build/dev/bin
"""

import sys

from wire import Client, harness
import by_hand

BLOCKED = "bucket redis:0 holds objects"


def await_answer(site, machine, begins, *command):
    """Returns the errors that came before it."""
    client = Client(site.ports[machine, "redis"])
    answers = []

    def is_answered():
        answers.append(client.call(*command))
        return answers[-1].startswith(begins)

    harness.wait_until(is_answered, f"{begins} to {command} at {machine}")
    client.close()
    return answers[:-1]


def blockages(site, machine):
    health, = by_hand.json_lines(
        site.attempt(machine, "cluster health --json").stdout)
    return [it for it in health["findings"] if it["kind"] == "redis_blocked"]


def new_cluster(site):
    """Only Redis clients talk to it. Their libraries retry after LOADING."""
    site.with_redis = True
    for machine in "ab":
        site.start(machine, site.members("abc"))
    Client(site.ports["a", "redis"]).expect(b"-LOADING ", "set", "k", "early")
    site.start("c", site.members("abc"))
    errors = await_answer(site, "a", b"+OK", "set", "k", "v")
    harness.require(not any(it.startswith(b"-ERR") for it in errors),
                    f"a client would have given up: {set(errors)}")
    for machine in "bc":
        await_answer(site, machine, b"$1\r\nv\r\n", "get", "k")


def blocked(site):
    """Redis support would move the object to another partition."""
    site.found(*"abc")
    site.run("a", "set add redis:0 old x --w all")
    site.kill("a")
    site.with_redis = True
    site.start("a")
    await_answer(site, "a",
                 f"-ERR Redis support is not enabled yet: {BLOCKED}".encode(),
                 "set", "k", "v")
    harness.wait_until(lambda: blockages(site, "b"), "the finding")
    finding, = blockages(site, "b")
    harness.require(finding["severity"] == "critical"
                    and finding["nodes"] == ["a"] and BLOCKED in str(finding),
                    finding)
    site.run("b", "cluster enable-redis", BLOCKED, 1)
    site.run("a", "set read redis:0 old --r all", "{x}")

    site.run("a", "delete redis:0 old set --w all")
    await_answer(site, "a", b"+OK", "set", "k", "v")
    harness.wait_until(lambda: not blockages(site, "b"), "the finding to go")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, new_cluster, blocked))
