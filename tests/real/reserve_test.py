#!/usr/bin/env python3
"""A node below its disk reserve starts, removes data and forwards writes.

  python3 tests/real/reserve_test.py --bin build/dev/bin
  python3 tests/real/reserve_test.py --bin build/release/bin three_full --mb 200

--mb is the size of each disk, a tmpfs. Needs a mount namespace of its own
(root, or user namespaces).
"""

import contextlib
import itertools
import os
import subprocess
import sys
import time
import types

import bulk
import by_hand
import disk_full_test
import harness
import removals
from probes import http_status

RESERVE_MB = 48  # follows from memtables_mb
VALUE_BYTES = 100_000
FULL_SECONDS = 8  # a node that is short of space reclaims some every second


@contextlib.contextmanager
def small_disks(site, machines):
    site.flags += f" --memtables-mb {RESERVE_MB} --redis-flush true"
    for machine in machines:
        disk_full_test.mount_small_disk(machine, site.options.mb)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", *machines], check=True)


def refuses(site, machine):
    return "reserve" in site.attempt(
        machine, "register write probe k --file - --here --w 1",
        bulk.noise(VALUE_BYTES)).stdout


def add_ballast(machine):
    """Takes more space than compaction can return or repair may use."""
    disk_full_test.fill(types.SimpleNamespace(data=machine),
                        (RESERVE_MB - 20) << 20)


def make_full(site, machines):
    for machine in machines:
        add_ballast(machine)
    for machine in machines:
        harness.wait_until(lambda: refuses(site, machine), "a refusal")


def fill_with_data(site):
    """Returns the keys that may have been written, and those that were."""
    possible, written, last = [], [], time.monotonic()
    for batch in itertools.count():
        names = bulk.keys(20, f"k{batch}-")
        results = by_hand.json_lines(site.attempt(
            "a", "exec --timeout 3s",
            bulk.text_of(bulk.writes(names, VALUE_BYTES))).stdout)
        for key, result in zip(names, results):
            written += [key] * result["ok"]
            if result["ok"] or result.get("maybe"):
                possible.append(key)
                last = time.monotonic()
        if time.monotonic() > last + FULL_SECONDS:
            harness.require("reserve" in results[0]["message"], results[0])
            return possible, written
        time.sleep(min(0.5, time.monotonic() - last))


def await_writes(site, machines, count):
    lines = bulk.text_of(bulk.writes(bulk.keys(count), VALUE_BYTES, "new"))

    def accepted():
        time.sleep(0.5)
        return not any(refuses(site, one) for one in machines) and site.attempt(
            "a", f"exec {bulk.ALL} --timeout 10s", lines).returncode == 0

    harness.wait_until(accepted, "writes to be accepted", 90)


def entries(site, machine):
    return sum(partition["row_entries"]
               for partition in site.ask(machine, "digest")[0]["partitions"])


def settings(site):
    """A change that takes effect is not reported as a failure."""
    with small_disks(site, "a"):
        site.found(*"abc")
        with open("schema.json", "w", encoding="utf-8") as schema:
            schema.write('{"type": "object"}')
        make_full(site, "a")
        said = site.run("a", "register write b k v --here --w 1", "reserve", 1)
        harness.require(" a/" not in said and os.getcwd() not in said,
                        f"a client is shown the data directory: {said}")
        for change, show, shown in (
                ("schema set orders schema.json", "schema show", "orders"),
                ("bucket create logs --quota 1GB", "bucket list", "logs"),
                ("grant client/app read logs", "rights", "client/app")):
            disk_full_test.fill(types.SimpleNamespace(data="a"), 0)
            site.run("a", change, "takes effect", 4)
            site.soon("b", show, shown)


def conditional_removal(site):
    with small_disks(site, "a"):
        site.found("a")
        site.run("a", "register write b k v")
        make_full(site, "a")
        disk_full_test.fill(types.SimpleNamespace(data="a"), 0)
        on = {"type": "register", "bucket": "b", "key": "k"}
        site.run("a", "exec --timeout 5s", "disk is full", 1, bulk.text_of([
            {"batch": [{**on, "type": "mv", "verb": "require-absent"},
                       {**on, "verb": "delete"}]}]))


def universal(site):
    """Its headroom counts as used, until the node is switched back."""
    with small_disks(site, "a"):
        site.found("a")
        site.run("a", "exec --timeout 60s",
                 lines=bulk.text_of(bulk.writes(bulk.keys(8000), 2500)))
        wanted = bulk.contents(site, "a")
        site.soon("a", "cluster compact a")
        site.kill("a")
        disk_full_test.fill(types.SimpleNamespace(data="a"),
                            (RESERVE_MB + 4) << 20)
        site.start("a", "--compaction universal")
        harness.wait_until(lambda: "universal" in site.attempt(
            "a", "register write probe k v").stdout, "a refusal")
        harness.wait_until(lambda: "Disk full" in site.attempt(
            "a", "cluster health").stdout, "the finding")
        bulk.require_same(bulk.contents(site, "a"), wanted, "when universal")
        site.kill("a")
        site.start("a")
        site.soon("a", "register write probe k v")
        bulk.require_same(bulk.contents(site, "a"), wanted, "when leveled")


def blocks_evictions(site):
    def require_probes(*wanted):
        harness.wait_until(
            lambda: wanted == tuple(
                http_status(site.address(machine, "metrics"), "/caught-up")
                for machine in "abc"), f"the probes to say {wanted}")

    with small_disks(site, "abc"):
        for machine in "abc":
            site.start(machine, f"{site.members('abc')} --metrics-listen "
                       + site.address(machine, "metrics"))
        site.await_founding(*"abc")
        require_probes(200, 200, 200)
        make_full(site, "c")
        require_probes(200, 200, 503)
        # Then clients still need a node, to read and to delete.
        make_full(site, "ab")
        require_probes(200, 200, 200)
        os.remove("a/ballast")
        require_probes(200, 503, 503)


def every_removal(site):
    site.with_redis = True
    with small_disks(site, "abc"):
        site.found(*"abc")
        client = removals.prepare(site)
        make_full(site, "abc")
        removals.require_accepted(site, client)
        client.expect(b"-OOM", "set", "k", "v")
        site.run("a", "exec", "reserve", 1, bulk.text_of([{"batch": [
            *bulk.deletes(["k"]), *bulk.writes(["k"], 10)]}]))
        site.run("", "--edge till counter add b sold 7")
        site.run("", "edge sync till --timeout 2s", status=1)
        for machine in "abc":
            os.remove(f"{machine}/ballast")
        site.soon("", "edge sync till")
        site.run("a", "counter read b sold", "^7")


def start_and_expire(site):
    with small_disks(site, "a"):
        site.found("a")
        site.write_keys("a", "v")
        site.kill("a")
        for path, file in bulk.files_in("a").items():
            os.truncate(path, file.st_size)  # frees preallocated space
        add_ballast("a")
        site.start("a")
        harness.require(site.running("a"), site.log("a")[-300:])
        site.require_keys("a", "v")
        bulk.execute(site, "a", (bulk.on(key, "mv", "expire", ttl_ms=1)
                                 for key in bulk.keys(64)))
        harness.wait_until(lambda: entries(site, "a") == 0,
                           "expired objects to be deleted")
        bulk.await_empty_logs(site, "a")
        harness.require(refuses(site, "a"), "the node is not full")


def one_full(site):
    with small_disks(site, "a"):
        site.found(*"abc")
        make_full(site, "a")
        site.soon("a", "register write probe k v")
        for flags in ("", "--route"):
            bulk.execute(site, "a", (bulk.on(key, "counter", "add", amount=1)
                                     for key in bulk.keys(200)), flags)
        # The full node has not seen the objects that it is asked to delete.
        bulk.execute(site, "a", (bulk.on(key, "counter", "delete")
                                 for key in bulk.keys(50)), "")
        wanted = bulk.contents(site, "a")
        harness.require(
            len(wanted) == 150 and all('"amount":2' in one for one in wanted),
            f"{len(wanted)} counters, such as {min(wanted, default=None)}")
        os.remove("a/ballast")
        harness.wait_until(lambda: entries(site, "a") == entries(site, "b"),
                           "the node to catch up")
        await_writes(site, "a", 1)


def three_full(site):
    with small_disks(site, "abc"):
        site.found(*"abc")
        possible, written = fill_with_data(site)
        began = time.monotonic()
        bulk.execute(site, "a", bulk.deletes(possible), "")
        await_writes(site, "abc", len(written) // 5)
        print(f"three disks of {site.options.mb} MiB were full with "
              f"{len(written) * VALUE_BYTES // bulk.MB} MB; they had accepted "
              f"a fifth of that {time.monotonic() - began:.0f} s after the "
              "deletes began")
        left = set(site.run("a", "keys b").split()) & set(written)
        harness.require(not left, f"{len(left)} deleted keys remain")


def relieved_by_join(site):
    site.flags = "--replicas 1"
    with small_disks(site, "a"):
        site.found("a")
        fill_with_data(site)
        wanted = bulk.contents(site, "a")
        site.grow("a", "b")
        site.settle("a")
        await_writes(site, "", len(wanted) // 5)
        bulk.require_same(bulk.contents(site, "a"), wanted, "after the join")


if __name__ == "__main__":
    disk_full_test.enter_namespace()
    sys.exit(by_hand.main(__doc__, every_removal, start_and_expire, one_full,
                          three_full, relieved_by_join, settings,
                          conditional_removal, universal, blocks_evictions,
                          mb=128))
