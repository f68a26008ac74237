#!/usr/bin/env python3
"""After a bad deployment, one command returns a bucket to a backup.

  python3 tests/real/rollback_test.py --bin build/dev/bin
"""

import json
import pathlib
import sys

import bulk
import by_hand
import harness
import secured
from bulk import on

TYPES = sorted({one["type"] for one in bulk.every_type()})
COUNTS = ("replaced", "restored", "deleted", "unchanged")


def roll_back(site, arguments, *counts):
    said = site.ask("a", f"backup rollback {arguments}")[-1]
    harness.require(tuple(said[name] for name in COUNTS) == counts,
                    f"rollback {arguments}: {said}")


def spoil(prefix):
    """Changes the value of each object of bulk.every_type."""
    for kinds, verb, rest in (
            ("register string mv", "write", {"value": "bad"}),
            ("set gset hll", "add", {"elements": ["bad"]}),
            ("rwset", "remove", {"elements": ["x"]}),
            ("json", "write", {"value": {"bad": 1}}),
            ("counter", "add", {"amount": 5}),
            ("zset", "add", {"elements": ["x"], "value": "9"}),
            ("list", "push-front", {"value": "bad"}),
            ("map", "add", {"path": ["in:map", "n:counter"], "amount": 1})):
        for kind in kinds.split():
            yield on(prefix + kind, kind, verb, **rest)
    yield on(prefix + "ewflag", "ewflag", "expire", ttl_ms=10**8)
    yield on(prefix + "dwflag", "dwflag", "expire", ttl_ms=10**8)


def every_type(site):
    site.found(*"abcd")
    count = len(TYPES)
    for prefix in ("changed:", "gone:", "same:", "ttl:"):
        bulk.execute(site, "a", bulk.every_type(prefix))
    site.run("a", f"register write other k old {bulk.ALL}")
    site.run("a", f"expire b ttl:json json 100h {bulk.ALL}")
    site.run("a", f"expire b ttl:counter counter 100h {bulk.ALL}")
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create good --to repo")

    bulk.execute(site, "a", spoil("changed:"))
    bulk.execute(site, "a", bulk.every_type("new:"))
    site.run("a", "bucket clear b --prefix gone: --yes")
    for command in ("persist b ttl:json json", "persist b ttl:counter counter",
                    "expire b ttl:register register 1h",
                    "register write other k new"):
        site.run("a", f"{command} {bulk.ALL}")
    spoilt = bulk.contents(site, "a")

    counts = (count + 3, count, count, 2 * count - 3)
    roll_back(site, "repo b --dry-run", *counts)
    for answer in ("", "yes\n"):
        site.run("a", "backup rollback repo b", "(?s)replace .*to delete.*name",
                 status=1, lines=answer)
    site.run("a", "backup rollback repo b --prefix '' --yes", status=2)
    site.run("a", "backup rollback repo b --prefix new: --yes", "bucket clear",
             status=1)
    bulk.require_same(bulk.contents(site, "a"), spoilt, "before confirming")

    site.kill("d")
    site.run("a", "backup rollback repo b --prefix gone:",
             f" {count} restored", lines="b\n")
    roll_back(site, "repo b --yes", count + 3, 0, count, 3 * count - 3)
    bulk.require_same(bulk.contents(site, "a"), wanted, "afterwards")
    roll_back(site, "repo b", 0, 0, 0, 4 * count)
    site.start("d")
    site.settle("d")
    bulk.require_same(
        bulk.contents(site, "d", "export b --r all --quorums strict"), wanted,
        "with the node that was down")
    site.run("a", "register read other k", '^"new"')
    harness.require(
        "roll back bucket b: finished" in site.log("a"), "it is not audited")


def large_and_interrupted(site):
    site.found(*"abc")
    names = bulk.keys(1500)
    bulk.execute(site, "a", [on(key, "counter", "add", amount=7)
                             for key in names])
    bulk.execute(site, "a", [
        on("big", "set", "add", elements=bulk.keys(500, f"{n}-"))
        for n in range(12)])
    site.run("a", "backup create good --to repo")
    bulk.execute(site, "a", [on(key, "counter", "add", amount=1)
                             for key in names])
    site.run("a", f"set add b big bad {bulk.ALL}")

    def values():
        return [json.loads(line).get("value") for line in site.run(
            "a", "exec", lines=bulk.text_of(
                on(key, "counter", "read") for key in names)).splitlines()]

    site.interrupt("a", "backup rollback repo b --yes", lambda: "7" in site.run(
        "a", "counter read b k0"))
    site.run("a", "backup rollback repo b --yes")
    harness.require(set(values()) == {7}, set(values()))
    roll_back(site, "repo b", 0, 0, 0, len(names) + 1)


def settings_and_schemas(site):
    """Only objects return, and a refused one keeps its value."""
    site.found("a")
    site.run("a", "bucket create b --ttl 100h --strict")
    site.run("a", "index create b /n")
    for key in ("changed", "gone", "fits"):
        value = '{"n":1}' if key == "fits" else '{"n":"one"}'
        site.run("a", f"json write b {key} '{value}'")
    site.run("a", "backup create good --to repo")
    site.run("a", "bucket clear b --yes")
    site.run("a", "bucket delete b")
    site.run("a", "index drop b /n")
    pathlib.Path("schema").write_text(
        '{"type":"object","properties":{"n":{"type":"integer"}}}')
    site.run("a", "schema set b schema")
    site.run("a", """json write b changed '{"n":2}'""")
    missing = r"(?s)also had.*quorums=strict ttl=100h.*/n"
    site.run("a", "backup rollback repo b --yes",
             missing + ".*0 replaced, 1 restored, .*2 failed", status=1)
    site.run("a", "json read b changed", '"n": ?2')
    site.run("a", "json read b fits", '"n": ?1')
    site.run("a", "backup undelete repo b", missing, status=1)


def refused_writes(site):
    """What could not be written again is not deleted."""
    site.found("a")
    site.run("a", "set add b long 0123456789")
    site.run("a", "register write b long 0123456789")
    site.run("a", "set add b short x")
    site.run("a", "backup create good --to repo")
    for command in ("set add b long bad", "register write b long bad",
                    "set add b short bad", "bucket create b --quota 1"):
        site.run("a", command)
    harness.wait_until(lambda: "quota" in site.attempt(
        "a", "register write b long bad").stdout, "the quota")
    spoilt = bulk.contents(site, "a")
    done = site.attempt("a", "backup rollback repo b --yes")
    harness.require(done.returncode and "quota" in done.stdout, done.stdout)
    bulk.require_same(bulk.contents(site, "a"), spoilt, "over the quota")
    site.run("a", "bucket update b --quota 1GB --value-bytes-max 5")
    site.run("a", "backup rollback repo b --yes", "1 replaced, .*2 failed",
             status=1)
    site.run("a", "set read b long", "bad")
    site.run("a", "set read b short", "^{x}")


def missing_permissions(site):
    """Nothing is deleted by an identity that could not write it again."""
    secured.found(site, "a")
    site.run("a", "set add b k good")
    site.run("a", "backup create good --to repo")
    site.run("a", "set add b k bad")
    for lacking, others in (("write", "delete"), ("delete", "write")):
        identity = secured.client(site, f"no-{lacking}",
                                  f"read,list,{others} b",
                                  "all dovetail:undelete")
        site.run("a", f"backup rollback repo b --yes {identity}",
                 f"may not {lacking}", status=1)
        site.run("a", "set read b k", "bad, good")


def redis_keys(site):
    site.with_redis = True
    site.found("a")
    client = bulk.redis(site, "a")
    client.call("hset", "k", "f", "v")
    client.call("set", "n", 5)
    site.run("a", "backup create good --to repo")
    client.call("set", "k", "now a string")
    client.call("incr", "n")
    site.run("a", "backup rollback repo redis:0 --yes", "--writers-stopped",
             status=1)
    site.run("a", "backup rollback repo redis:0 --yes --writers-stopped")
    client.expect(b"$1\r\nv", "hget", "k", "f")
    client.expect(b"$1\r\n5", "get", "n")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, every_type, large_and_interrupted,
                          settings_and_schemas, refused_writes, redis_keys,
                          missing_permissions))
