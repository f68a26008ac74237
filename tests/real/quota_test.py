#!/usr/bin/env python3
"""A bucket can be measured, limited and emptied.

  python3 tests/real/quota_test.py --bin build/dev/bin
"""

import sys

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
    site.run("a", "bucket clear b --yes --json", '"deleted":[1-9]')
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


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, usage_and_clear, quota))
