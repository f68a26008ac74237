#!/usr/bin/env python3
"""A bucket can be measured, limited and emptied.

  python3 tests/real/quota_test.py --bin build/dev/bin
"""

import re
import sys
import time
import urllib.request

import bulk
import by_hand
import harness
import removals


def await_usage(site, machine, bucket, objects, size):
    def close():
        said, = site.ask(machine, f"bucket usage {bucket}")
        return all(abs(said[name] - wanted) <= wanted / 4 for name, wanted
                   in (("objects", objects), ("bytes", objects * size)))

    harness.wait_until(close, f"{objects} objects in {bucket} at {machine}")


def usage_and_clear(site):
    site.found(*"abcd")  # no node has every partition
    site.run("a", "bucket usage b --json", '"objects":0')  # just started
    bulk.execute(site, "a", bulk.writes(
        bulk.keys(1000, "p") + bulk.keys(5000, "q"), 500))
    bulk.execute(site, "a", bulk.writes(bulk.keys(200), 20_000, "bb"))
    await_usage(site, "a", "b", 6000, 500)
    await_usage(site, "d", "bb", 200, 20_000)
    site.run("a", "bucket usage --json", '(?s)"b".*"bb"')

    def count():
        return len(site.run("a", "keys b").splitlines())

    for answer in ("", "yes\n", "bb\n"):
        site.run("a", "bucket clear b", status=1, lines=answer)
    site.run("a", "bucket clear b --prefix p --json", '"deleted":1000\\b',
             lines="b\n")
    harness.require(count() == 5000, f"{count()} objects are left")
    site.interrupt("a", "bucket clear b --yes", lambda: count() < 5000)
    site.kill("d")
    site.run("a", "bucket clear b --yes", "d may still have others", 4)
    harness.require(count() == 0, f"{count()} objects are left")
    await_usage(site, "a", "b", 0, 0)
    await_usage(site, "a", "bb", 200, 20_000)


def await_refusals(site, machine, bucket):
    lines = bulk.text_of(bulk.writes(bulk.keys(32), 1, bucket))
    harness.wait_until(
        lambda: 32 == sum(
            one.get("code") == "RESOURCE_EXHAUSTED"
            and "quota" in one["message"] for one in by_hand.json_lines(
                site.attempt(machine, "exec", lines).stdout)),
        f"the quota of {bucket} at {machine}")


def quota(site):
    site.flags = "--redis-flush true"
    site.with_redis = True
    site.found(*"abc")
    client = removals.prepare(site)
    site.run("a", "bucket create b --quota lots", status=2)
    site.run("a", "bucket create b --quota 2GiB")
    site.run("a", "bucket usage b --json", f'"quota_bytes":{2 << 30}')
    bulk.execute(site, "a", bulk.writes(bulk.keys(100, "big"), 20_000))
    for key in bulk.keys(100, "big"):
        client.expect(b"+OK", "set", key, bulk.noise(20_000))
    site.run("a", "bucket update b --quota 1MB")
    site.run("a", "bucket create redis:0 --quota 1000000")
    for machine in "abc":
        await_refusals(site, machine, "b")
    harness.wait_until(
        lambda: all(b"quota" in client.call("set", i, i) for i in range(32)),
        "the quota to refuse Redis writes")
    client.expect(b"-OOM", "set", "k", "v")
    harness.wait_until(lambda: "over_quota" in site.attempt(
        "a", "cluster health --json").stdout, "the health finding")
    site.run("a", "set add other k x")
    removals.require_accepted(site, client)

    site.run("", "--edge till counter add b sold 7")
    site.run("", "edge sync till --timeout 3s", status=1)
    site.run("", "edge pending till", "sold")
    site.run("a", "counter read b sold --exit-status", status=5)
    site.run("a", "bucket clear b --prefix big --yes")
    site.soon("", "edge sync till")
    site.run("a", "counter read b sold", "^7")
    harness.wait_until(lambda: client.call("set", "k", "v") == b"+OK\r\n",
                       "Redis writes after FLUSHDB")

    site.run("a", "bucket update b --quota 100")
    site.kill("a")
    site.start("a")
    await_refusals(site, "a", "b")
    site.run("a", "bucket update b --quota default")
    site.soon("a", "set add b k x")


def stored_removals(site):
    """An rwset keeps what is removed from it, even if it was never added."""
    site.found(*"abcd")
    for bucket, path in (("b", {}), ("m", {"path": ["s:rwset"]})):
        site.run("a", f"bucket create {bucket} --quota 100KB")
        site.run("a", f"rwset add {bucket} members ann {bulk.ALL}")
        lines = [bulk.on(key, "map" if path else "rwset", "remove", bucket,
                         elements=[bulk.noise(30_000)], **path)
                 for key in bulk.keys(40)]
        site.attempt("a", f"exec {bulk.ALL}", bulk.text_of(lines))
        for machine in "abcd":
            await_refusals(site, machine, bucket)
        said, = site.ask("a", f"bucket usage {bucket}")
        harness.require(said["bytes"] > 100_000, said)
        site.run("a", f"rwset remove {bucket} members bob", "quota", status=1)
        site.run("a", f"rwset remove {bucket} members ann")
        site.run("a", f"bucket clear {bucket} --yes")
        await_usage(site, "a", bucket, 0, 0)
        site.soon("a", f"set add {bucket} k x")


def restart(site):
    site.found("a")
    site.run("a", "bucket create b --quota 100KB")
    site.attempt("a", "exec", bulk.text_of(bulk.writes(bulk.keys(50), 20_000)))
    await_refusals(site, "a", "b")
    for _ in range(2):
        site.kill("a")
        site.start("a")
        site.run("a", "set add b k x", "quota", status=1)
    site.run("a", "bucket update b --quota 1GB")
    site.run("a", "set add b k x")


def refusals(site):
    """What a client asks for in vain is no fault of the cluster."""
    site.flags = f"--metrics-listen {site.address('a', 'metrics')}"
    site.with_redis = True
    site.found("a")
    client = bulk.redis(site, "a")
    site.run("a", "bucket create small --value-bytes-max 1")
    for bucket in ("b", "redis:0"):
        site.run("a", f"bucket create {bucket} --quota 1")
    site.run("a", "set add b k x")
    client.call("set", "k", "v")
    await_refusals(site, "a", "b")
    harness.wait_until(lambda: b"quota" in client.call("set", "k", "v"), "OOM")
    site.attempt("a", "exec",
                 bulk.text_of(bulk.writes(bulk.keys(200), 9, "small")))

    def reported():
        health = site.attempt("a", "cluster health --json").stdout
        harness.require("critical" not in health, health)
        return "over_quota" in health

    for _ in range(3):  # the report of each second covers the last ten
        await_refusals(site, "a", "b")
        time.sleep(1)
        harness.wait_until(reported, "the notice")
    metrics = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        f"http://{site.address('a', 'metrics')}/metrics").read().decode()
    harness.require(
        not re.search(r'"resource_exhausted".*} [1-9]', metrics)
        and re.search(r'redis_requests.*"out_of_range".*} [1-9]', metrics),
        "refusals count as failures of the cluster")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, usage_and_clear, quota, stored_removals,
                          restart, refusals))
