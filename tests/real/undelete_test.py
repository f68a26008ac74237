#!/usr/bin/env python3
"""One command undoes a mass delete, and leaves newer values alone.

  python3 tests/real/undelete_test.py --bin build/dev/bin
"""

import sys
from concurrent.futures import ThreadPoolExecutor

import bulk
import by_hand
import harness
from bulk import on

TYPES = sorted({one["type"] for one in bulk.every_type()})


def undelete(site, arguments, restored, present):
    said, = site.ask("a", f"backup undelete {arguments}")
    harness.require((said["restored"], said["present"]) == (restored, present),
                    f"undelete {arguments}: {said}")


def restore_counts(site):
    site.found(*"abc")
    site.found("x")
    bulk.execute(site, "a", bulk.writes(bulk.keys(300), 10))
    site.run("a", "backup create x")
    bulk.execute(site, "a", bulk.deletes(bulk.keys(200)))
    for machine, counts in (("a", (0, 100, 200)), ("x", (300, 0, 0))):
        said = site.ask(machine, "backup restore backups")[-1]
        harness.require(said.get("objects") == dict(
            zip(("restored", "present", "skipped"), counts)), said)
    site.run("a", "backup restore backups/a", "undelete")


def every_type(site):
    site.found(*"abcd")
    for prefix in ("plain:", "ttl:", "newer:"):
        bulk.execute(site, "a", bulk.every_type(prefix))
    bulk.execute(site, "a", [on(f"ttl:{kind}", kind, "expire", ttl_ms=10**8)
                             for kind in TYPES if kind != "gset"])
    site.run("a", "bucket create b --ttl 1h")  # not for undeleted objects
    site.run("a", f"register write other k v {bulk.ALL}")
    original = bulk.contents(site, "a")
    site.run("a", f"register write b brief v --ttl 3s {bulk.ALL}")
    site.run("a", "backup create x")
    site.run("a", "backup create x --to repo")
    harness.wait_until(lambda: bulk.contents(site, "a") == original, "expiry")

    site.run("a", "bucket clear other --yes")
    for command in ("counter add b newer:counter 5", "set remove b newer:set x",
                    "register write b newer:register w", "set add b added x",
                    "map remove b newer:map s:set"):
        site.run("a", f"{command} {bulk.ALL}")
    wanted, count = bulk.contents(site, "a"), len(TYPES)
    for source in ("backups", "repo"):
        deleted = {prefix: site.ask(
            "a", f"bucket clear b --prefix {prefix} --yes")[0]["deleted"]
            for prefix in ("plain:", "ttl:")}
        harness.require(min(deleted.values()) >= count - 1, deleted)
        undelete(site, f"{source} b --prefix ttl:", deleted["ttl:"],
                 count - deleted["ttl:"])
        undelete(site, f"{source} b", deleted["plain:"],
                 3 * count - deleted["plain:"])
        undelete(site, f"{source} b", 0, 3 * count)
        bulk.require_same(bulk.contents(site, "a"), wanted, source)
    site.run("a", "keys other", "^$")

    site.kill(*"abcd")
    site.found("x")
    site.run("x", "bucket create b --ttl 1h")
    site.run("x", "exec", lines="\n".join(
        bulk.contents(site, "", "backup export repo b")))
    bulk.require_same(bulk.contents(site, "x"), original, "backup export")


def large_object(site):
    site.found("a")
    bulk.execute(site, "a", (
        on("large", "set", "add", elements=bulk.keys(1000, f"{i:060}"))
        for i in range(60)))
    site.run("a", "expire b large set 1d")
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    site.interrupt("a", "backup undelete repo b",
                   lambda: "large" in site.run("a", "keys b"))
    harness.require(len(bulk.contents(site, "a")) < len(wanted),
                    "the object was complete before the interruption")
    undelete(site, "repo b", 1, 0)
    bulk.require_same(bulk.contents(site, "a"), wanted, "after the rerun")
    # A finished object is not resumed.
    last = f"{59:060}999"
    site.run("a", f"set remove b large {last}")
    undelete(site, "repo b", 0, 1)
    site.run("a", f"set contains b large {last}", "false")


def under_a_schema(site):
    site.found("a")
    site.found("x")
    for key, price in ("a", "1"), ("b", "null"), ("c", "3"):
        site.run("a", f"""json write b {key} '{{"price":{price}}}'""")
    site.run("a", "counter add b d 1")
    site.run("a", "schema set b -",
             lines='{"properties": {"price": {"type": "integer"}}}')
    site.run("a", "backup create x")
    site.run("a", "bucket clear b --yes")
    done = site.attempt("a", "backup undelete backups b", "")
    harness.require(done.returncode != 0 and '"/price" (type)' in done.stdout
                    and "only a json document" in done.stdout, done.stdout)
    site.run("a", "keys b", r"^a\b.*\nc\b.*\n?$")

    site.run("x", "backup restore backups")
    site.run("x", "schema show b", "integer")
    done = site.attempt("x", "schema check b", "")
    harness.require("4 checked, 2 invalid" in done.stdout, done.stdout)


def two_at_once(site):
    site.found("a")
    bulk.execute(site, "a", (on(key, "counter", "add", amount=5)
                             for key in bulk.keys(3000)))
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(site.attempt, "aa",
                             ["backup undelete repo b"] * 2))
    for run in runs:
        harness.require(
            run.returncode == 0 or "another undelete" in run.stdout, run)
    bulk.require_same(bulk.contents(site, "a"), wanted, "after both")


def changed_before_resuming(site):
    def field(name, kind, verb, **rest):
        return on("large", "map", verb, path=[f"{name}:{kind}"], **rest)

    site.found("a")
    bulk.execute(site, "a", (
        {"batch": [field(f"m{i}.{j}", "register", "write", value="v")
                   for j in range(500)]} for i in range(40)))
    for name in "az":
        bulk.execute(site, "a", [field(name, "register", "write", value="old"),
                                 field(name, "counter", "add", amount=10),
                                 field(name, "set", "add", elements=["old"])])
    for name in ("other", "x"):
        site.run("a", f"backup create {name} --to repo")
    site.run("a", "bucket clear b --yes")
    site.interrupt("a", "backup undelete repo b",
                   lambda: "large" in site.run("a", "keys b"))
    for name in "az":  # the first is restored by now, the second is not
        bulk.execute(site, "a", [
            field(name, "register", "write", value="new"),
            field(name, "counter", "add", amount=1),
            field(name, "set", "remove", elements=["old"])])
    site.run("a", "backup undelete repo b --name other", "another backup", 1)
    undelete(site, "repo b", 1, 0)
    reads = bulk.text_of(field(name, kind, "read") for name in "az"
                         for kind in ("register", "counter", "set"))
    found = [line["value"] for line in
             by_hand.json_lines(site.run("a", "exec", lines=reads))]
    harness.require(found == ["new", 11, [], "new", 11, ["old"]], found)


def changed_between_parts(site):
    site.found("a")
    parts = [bulk.keys(1000, f"{i:060}") for i in range(30)]
    bulk.execute(site, "a", (on("rw", "rwset", "add", elements=part)
                             for part in parts))
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    site.run("a", "rwset remove b rw other")
    has = "rwset contains b rw"
    site.interrupt("a", "backup undelete repo b",
                   lambda: "true" in site.run("a", f"{has} {parts[12][0]}"))
    site.run("a", f"rwset remove b rw {parts[0][0]}")
    undelete(site, "repo b", 1, 0)
    site.run("a", f"{has} {parts[0][0]}", "false")
    site.run("a", f"{has} {parts[-1][-1]}", "true")


def expires_between_parts(site):
    site.found("a")
    bulk.execute(site, "a", (
        on("s", "set", "add", elements=bulk.keys(1000, f"{i:060}"))
        for i in range(30)))
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    site.interrupt("a", "backup undelete repo b",
                   lambda: site.run("a", "keys b"))
    site.run("a", "expire b s set 4900ms")
    done = site.attempt("a", "backup undelete repo b", "")
    skipped = "is not restored" in done.stdout
    harness.require(done.returncode == int(skipped), done.stdout)
    if not skipped:  # it had expired, and was restored anew
        harness.require("expire-at" not in site.run("a", "export b"),
                        done.stdout)


def rerun_needs_all_replicas(site):
    site.found(*"abc")
    bulk.execute(site, "a", (on(key, "counter", "add", amount=1)
                             for key in bulk.keys(1500)))
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    site.interrupt("a", "backup undelete repo b",
                   lambda: site.run("a", "keys b"))
    site.kill("c")
    done = site.attempt("a", "backup undelete repo b")
    harness.require(done.returncode != 0 and "all replicas" in done.stdout,
                    done.stdout)
    site.start("c")
    site.soon("a", "backup undelete repo b")
    bulk.require_same(bulk.contents(site, "a"), wanted, "after the rerun")
    site.run("a", "keys dovetail:undelete", "^$")


def concurrent_writers(site):
    site.found("a")
    names = sorted(bulk.keys(1500))
    bulk.execute(site, "a", bulk.writes(names, 10))
    bulk.execute(site, "a", (
        {"batch": [on(key, "string", "write", value="old"),
                   on(key, "string", "expire", ttl_ms=10**8)]}
        for key in names))
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    with ThreadPoolExecutor() as pool:
        done = pool.submit(site.run, "a", "backup undelete repo b")
        harness.wait_until(lambda: site.run("a", "keys b"), "the first key")
        bulk.execute(site, "a", (on(key, kind, "write", value="new")
                                 for key in reversed(names)
                                 for kind in ("register", "string")))
        done.result()
    kept = sum('"new"' in line and "expire-at" not in line
               for line in bulk.contents(site, "a"))
    harness.require(kept == 2 * len(names), f"{kept} newer values are left")


def concurrent_write_before_rerun(site):
    site.found("a")
    bulk.execute(site, "a", bulk.writes(bulk.keys(1500), 10))
    for key in ("a", "b"):
        site.run("a", f"string write b {key} old --ttl 1d")
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    site.interrupt("a", "backup undelete repo b",
                   lambda: "old" in site.run("a", "string read b a"))
    site.run("a", "edge open e --cluster prod --name till")
    site.run("", "--edge e string write b a new")
    site.run("", "edge sync e")
    site.run("a", "backup undelete repo b")
    site.run("a", "ttl b a string", "never")
    harness.require("never" not in site.run("a", "ttl b b string"), "b's TTL")


def emptied_objects(site):
    """They are absent, but still have removals, resets or an expiry time."""
    site.found("a")
    parts = [bulk.keys(1000, f"{i:060}") for i in range(40)]
    bulk.execute(site, "a", (on("rw", "rwset", "add", elements=part)
                             for part in parts))
    bulk.execute(site, "a", (
        {"batch": [on("counters", "map", "add", path=[f"{name}:counter"],
                      amount=1) for name in part]} for part in parts))
    site.run("a", "set add b s x")
    wanted = bulk.contents(site, "a")
    site.run("a", "backup create x --to repo")
    bulk.execute(site, "a", (on("rw", "rwset", "remove", elements=part)
                             for part in parts))
    for command in ("expire b s set 1h", "set remove b s x",
                    "delete b counters map --timeout 60s"):
        site.run("a", command)
    undelete(site, "repo b", 3, 0)
    bulk.require_same(bulk.contents(site, "a"), wanted, "emptied objects")


def redis_keys(site):
    site.with_redis = True
    site.flags = "--redis-flush true"
    site.found(*"abc")
    client = bulk.redis(site, "a")
    for command in ("set s 1 ex 9999", "hset h f v", "rpush l x y", "set t v"):
        client.expect((b"+", b":"), *command.split())
    site.run("a", "backup create x --to repo")
    client.expect(b"+OK", "flushdb")
    client.expect(b":1", "sadd", "t", "newer")
    site.run("a", "backup undelete repo redis:0", "--writers-stopped", 1)
    site.run("a", f"backup undelete repo redis:0 --writers-stopped {bulk.ALL}")
    for command, answer in (("incr s", b":2"), ("ttl s", b":9"),
                            ("hlen h", b":1"), ("lpop l", b"$1\r\nx"),
                            ("type t", b"+set"), ("scard t", b":1")):
        client.expect(answer, *command.split())


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, restore_counts, every_type, large_object,
                          changed_before_resuming, concurrent_writers,
                          changed_between_parts, expires_between_parts,
                          rerun_needs_all_replicas, emptied_objects,
                          concurrent_write_before_rerun, redis_keys,
                          under_a_schema, two_at_once))
