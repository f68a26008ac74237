#!/usr/bin/env python3
"""An idle node returns the space of removed data, whatever removed it.

  python3 tests/real/space_test.py --bin build/dev/bin
  python3 tests/real/space_test.py --bin build/release/bin small_and_large \\
      --mb 500
"""

import itertools
import sys
import time

import bulk
import by_hand
import harness
from bulk import MB

SECONDS_MAX = 300
SMALL, LARGE = 500, 200_000  # only large values go to blob files


def batches(operations):
    """Groups operations by their keys' tags, which makes small ones faster."""
    return ({"batch": list(group)} for _, group in itertools.groupby(
        operations, lambda one: one["key"].split("}")[0]))


# Each way to remove data returns the share that it removed.
def delete(site, machine, names):
    bulk.execute(site, machine, batches(bulk.deletes(names)))
    return 1


def delete_most(site, machine, names):
    delete(site, machine, sorted(set(names) - set(names[::4])))
    return 0.75


def overwrite(site, machine, names):
    bulk.execute(site, machine, bulk.writes(names, 10))
    return 1


def expire(site, machine, names):
    bulk.execute(site, machine, (bulk.on(key, "register", "expire", ttl_ms=1)
                                 for key in names))
    return 1


def flushdb(site, machine, _):
    bulk.redis(site, machine).expect(b"+OK", "flushdb")
    return 1


def join(site, machine, _):
    site.grow(machine, "other")
    return 0.4  # at least 7 of 16 partitions move


def restart(site, machine, names):
    delete(site, machine, names)
    site.kill(machine)
    site.start(machine)
    return 1


def load(site, machine, size, redis=False):
    site.found(machine)
    names = [f"{{{i * size // 50_000}}}{i}"
             for i in range(site.options.mb * MB // size)]
    if redis:
        client = bulk.redis(site, machine)
        for key in names:
            client.expect_soon(b"+OK", "set", key, bulk.noise(size))
    else:
        bulk.execute(site, machine, batches(bulk.writes(names, size)))
    return names


def require_space_back(site, cases):
    """Each case has a node of its own, so that they wait together."""
    site.flags = "--redis-flush true --replicas 1"
    site.with_redis = True
    machines = {f"{way.__name__}-{size}": (way, size) for way, size in cases}
    names = {machine: load(site, machine, size, way is flushdb)
             for machine, (way, size) in machines.items()}
    bulk.await_empty_logs(site, machines)
    waiting = {}
    for machine, (way, _) in machines.items():
        site.kill(machine)  # recovery moves the data into SST and blob files
        site.start(machine)
        # Copies in the delta log do not count as space to return.
        before = min(bulk.bytes_in(machine), site.options.mb * MB)
        share = way(site, machine, names[machine])
        waiting[machine] = before, before * (1 - 0.8 * share), time.monotonic()
    late = []
    while waiting:
        time.sleep(0.5)
        for machine, (before, goal, began) in list(waiting.items()):
            used, seconds = bulk.bytes_in(machine), time.monotonic() - began
            if used <= goal or seconds > SECONDS_MAX:
                print(f"{machine}: {used / MB:.1f} of {before / MB:.0f} MB "
                      f"left after {seconds:.0f} s", flush=True)
                late += [machine] * (used > goal)
                del waiting[machine]
    harness.require(not late, f"too little space came back: {late}")
    for machine, (way, _) in machines.items():
        kept = {delete_most: names[machine][::4], overwrite: names[machine],
                join: names[machine]}.get(way, [])
        harness.require(len(bulk.contents(site, machine)) == len(kept),
                        f"{machine} does not have {len(kept)} objects")


def every_removal(site):
    require_space_back(site, [(way, LARGE) for way in (
        expire, join, delete, delete_most, overwrite, flushdb, restart)])


def small_and_large(site):
    require_space_back(site, [(delete, SMALL), (delete, LARGE)])


def compact(site):
    site.found(*"abc")
    names = bulk.keys(50)
    bulk.execute(site, "a", bulk.writes(names, LARGE))
    nodes = site.ask("a", "cluster compact b")[0]["nodes"]
    harness.require([node["node"] for node in nodes] == ["b"], nodes)
    delete(site, "a", names[5:])
    wanted = bulk.contents(site, "a")
    bulk.await_empty_logs(site, "abc")
    nodes = site.ask("a", "cluster compact")[0]["nodes"]
    used = [max(node["bytes_after"], bulk.bytes_in(node["node"]))
            for node in nodes]
    harness.require(len(used) == 3 and max(used) < 3 * MB, f"{used}, {nodes}")
    bulk.require_same(bulk.contents(site, "a"), wanted, "after compaction")
    site.run("a", "cluster compact nobody", "nobody", 1)
    site.kill("c")
    nodes = site.ask("a", "cluster compact", 1)[0]["nodes"]
    harness.require([one["node"] for one in nodes if "error" in one] == ["c"],
                    nodes)


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, every_removal, small_and_large, compact,
                          mb=60))
