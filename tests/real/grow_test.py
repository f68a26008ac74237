#!/usr/bin/env python3
"""A cluster grows, loses a disk and shrinks under load, and no acknowledged
write is lost.

  python3 tests/real/grow_test.py --bin build/dev/bin \\
      --load build/dev/bin/region_load [--seed S] \\
      [--objects 200000 --rate 300 --before-seconds 10 --factor 2 --slack-ms 20]

Three nodes with data, N = 3, and a load at W = 2, sloppy. Three more join, and
partitions move to them; one of the six, drawn by the seed, is killed while they
do, and started again. Then one comes back on an empty disk, and is filled. Then
two leave. No request may fail meanwhile, and the 99th percentile of their
latency must stay near what it was when the six stood still. In the end the
owners hold the same, nobody holds what is another's, what was written is there,
what was deleted is not, and counters and sets are exactly what the load was
told.
"""

import collections
import json
import os
import random
import shutil
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import loads  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster  # noqa: E402
from join_test import (SECONDS_MAX, apart, by_name, commit,  # noqa: E402
                       left_behind)

BUCKET = "stock"
LOAD_OBJECTS = 200      # counters, and as many sets, that the load changes
DELETED_OF = 10         # of so many objects one is deleted again
DELETED_BEFORE_OF = 20  # and one of so many while nothing moves yet
WARM_SECONDS = 3
DOWN_SECONDS = 2        # of the node that is killed
DELETE_SECONDS_MAX = harness.limit(60)
# Of a look at who waits for what; each starts a process for every node.
LOOK_SECONDS = 0.5

# A stretch of the run, by time.monotonic().
Window = collections.namedtuple("Window", "name begin end")


# --- The objects that lie there ----------------------------------------------

def value_of(i):
    return f"{i:08d}" * 12


def deleted(i):
    return i % DELETED_OF == 0


def operation(verb, i, **more):
    return {"type": "register", "verb": verb, "bucket": BUCKET,
            "key": f"k{i}", **more}


def run_all(cluster, node, operations, *flags):
    """Through one process that prefers `node`; all must succeed. Returns those
    that found nothing to remove."""
    count, found_nothing = 0, []
    flags += harness.PATIENT_FLAGS
    for result in verify.execute(cluster.exec_command(node, *flags),
                                 operations):
        harness.require(result.get("ok"), f"at {node.name}: {result}")
        if result.get("not_observed"):
            found_nothing.append(operations[count])
        count += 1
    harness.require(count == len(operations),
                    f"at {node.name}: {count} answers to {len(operations)}")
    return found_nothing


def in_parallel(work, parts):
    """work(part) for each at once; what one raises is raised here."""
    errors = []

    def run(part):
        try:
            work(part)
        except Exception as error:  # pylint: disable=broad-except
            errors.append(error)

    threads = [threading.Thread(target=run, args=(part,)) for part in parts]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if errors:
        raise errors[0]


def fill(cluster, objects):
    began = time.monotonic()

    def part(at):
        run_all(cluster, cluster.nodes[at],
                [operation("write", i, value=value_of(i))
                 for i in range(at, objects, 3)], "--w", "2")

    in_parallel(part, range(3))
    print(f"{objects} objects written in {time.monotonic() - began:.1f} s",
          flush=True)


def delete_some(cluster, numbers):
    """One after the other. A delete that finds nothing where it is carried out
    says so, and is said again."""
    left = [operation("delete", i) for i in numbers]
    deadline = time.monotonic() + DELETE_SECONDS_MAX
    while left:
        left = run_all(cluster, cluster.nodes[-1], left, "--w", "2",
                       "--in-flight", "1")
        if left:
            print(f"  {len(left)} deletes found nothing", flush=True)
        harness.require(time.monotonic() < deadline,
                        f"deletes go on finding nothing: {left[:3]}")


def wrong_objects(cluster, objects):
    """Read by a majority, through all nodes."""
    findings = []

    def part(at):
        numbers = range(at, objects, 3)
        results = verify.execute(
            cluster.exec_command(cluster.nodes[at], "--r", "quorum",
                                 *harness.PATIENT_FLAGS),
            [operation("read", i) for i in numbers])
        count = 0
        for i, result in zip(numbers, results):
            count += 1
            wanted = None if deleted(i) else value_of(i)
            if not result.get("ok") or result.get("value") != wanted:
                findings.append(f"k{i} is {result}, not {wanted}")
        if count != len(numbers):
            findings.append(f"{count} of {len(numbers)} objects were read")

    in_parallel(part, range(3))
    return findings


# --- What happens to the cluster ---------------------------------------------

def waiting_for(cluster):
    """Partitions that a node has not got whole, and how many bytes of them have
    come; None while somebody does not say."""
    seen = json.loads(cluster.run(["cluster", "transfers", "--json"],
                                  cluster.nodes[0], check=False).stdout or
                      '{"silent": ["all"]}')
    if seen["silent"]:
        return None
    return seen["partitions"], seen["bytes"]


def wait_long(what, seconds_max, condition):
    deadline = time.monotonic() + seconds_max
    while not condition():
        harness.require(time.monotonic() < deadline,
                        f"not within {seconds_max} s: {what}")
        time.sleep(LOOK_SECONDS)


def nothing_moves(cluster):
    """Whether all are complete. Nodes measure it once a second."""
    if waiting_for(cluster) != (0, 0):
        return False
    time.sleep(1.2)
    return waiting_for(cluster) == (0, 0)


def ring_is_everywhere(cluster, epoch):
    """Or a later one: another vote follows once leavers have handed off."""
    harness.wait_until(
        lambda: all(cluster.view(n)["epoch"] >= epoch for n in cluster.nodes),
        f"epoch {epoch} at all nodes", SECONDS_MAX)


def restart(cluster, node, wiped=False):
    cluster.kill(node)
    if wiped:
        shutil.rmtree(node.data)
    time.sleep(DOWN_SECONDS)
    cluster.launch(node)
    cluster.wait_ready(node)


class Run:
    """The cluster, what happens to it, and when that was."""

    def __init__(self, options, cluster):
        self.options = options
        self.cluster = cluster
        self.random = random.Random(options.seed)
        self.windows = []

    def window(self, name, begin):
        end = time.monotonic()
        self.windows.append(Window(name, begin, end))
        print(f"  {name}: {end - begin:.1f} s", flush=True)

    def settled(self):
        wait_long("everybody has what it owns", self.options.seconds_max,
                  lambda: nothing_moves(self.cluster))
        wait_long("nobody holds what is another's", self.options.seconds_max,
                  lambda: not left_behind(self.cluster))

    def stand(self):
        cluster = self.cluster
        for name in ("d", "e", "f"):
            cluster.join(name)
        for node in cluster.nodes:
            harness.wait_until(
                lambda: sum(m["state"] == "alive" and m["reachable"]
                            for m in cluster.view(node)["members"]) == 6,
                f"six live nodes at {node.name}", SECONDS_MAX)
        time.sleep(WARM_SECONDS if harness.TIMED else 0)
        # With all else that the steps have beside the load: looks at who waits
        # for what, and deletes.
        began = time.monotonic()
        delete_some(cluster, range(0, self.options.objects, DELETED_BEFORE_OF))
        while time.monotonic() - began < self.options.before_seconds:
            waiting_for(cluster)
            left_behind(cluster)
            time.sleep(LOOK_SECONDS)
        self.window("six nodes, nothing moves", began)

    def grow(self):
        cluster = self.cluster
        victim = self.random.choice(cluster.nodes)
        cluster.run(["cluster", "join"], cluster.nodes[0])
        began = time.monotonic()
        commit(cluster, cluster.nodes[0])
        # Data moves from now on; with little of it, not for long.
        harness.wait_until(lambda: cluster.view(victim)["epoch"] == 3,
                           "the new ring", SECONDS_MAX)
        restart(cluster, victim)
        print(f"  {victim.name} is back; waited for: {waiting_for(cluster)}",
              flush=True)
        delete_some(cluster, (i for i in range(self.options.objects)
                              if deleted(i) and i % DELETED_BEFORE_OF))
        ring_is_everywhere(cluster, 3)
        self.settled()
        self.window(f"three to six, {victim.name} killed", began)
        owned = [m["partitions"] for m in cluster.view(victim)["members"]]
        harness.require(min(owned) > 0, f"partitions owned: {owned}")

    def lose_a_disk(self):
        victim = self.random.choice(self.cluster.nodes)
        began = time.monotonic()
        restart(self.cluster, victim, wiped=True)
        ring_is_everywhere(self.cluster, 4)  # it admits the new disk
        # It is filled like any replica that lacks what others have.
        wait_long("the empty disk is filled", self.options.seconds_max,
                  lambda: nothing_moves(self.cluster) and not self.hollow())
        self.window(f"{victim.name} on an empty disk", began)

    def hollow(self):
        """Partitions of which an owner holds less than half of another's."""
        owners = self.cluster.owners()
        held = {node.name: {p["partition"]: p["row_entries"]
                            for p in self.cluster.digest(node)["partitions"]}
                for node in self.cluster.nodes}
        return [p for p, names in owners.items()
                if 2 * min(held[n].get(p, 0) for n in names) <
                max(held[n].get(p, 0) for n in names)]

    def shrink(self):
        cluster = self.cluster
        leavers = self.random.sample(cluster.nodes, 2)
        stays = next(n for n in cluster.nodes if n not in leavers)
        for node in leavers:
            cluster.run(["cluster", "leave", node.name], stays)
        began = time.monotonic()
        commit(cluster, stays)
        ring_is_everywhere(cluster, 5)
        self.settled()
        names = " and ".join(node.name for node in leavers)
        self.window(f"six to four, {names} leave", began)
        owned = by_name(cluster.view(stays))
        harness.require(all(owned[n.name]["partitions"] == 0 for n in leavers),
                        f"who left owns something: {owned}")


# --- Judging -----------------------------------------------------------------

def slow_windows(options, report, windows):
    """Findings, after printing what was seen."""
    percentiles = []
    for window in windows:
        ms = loads.latencies_ms(report, window.begin, window.end)
        percentiles.append(loads.percentile(ms, 99))
        print(f"  {window.name}: {len(ms)} requests, p50 "
              f"{loads.percentile(ms, 50):.1f} ms, p99 {percentiles[-1]:.1f} "
              f"ms, at most {ms[-1]:.1f} ms", flush=True)
    limit = options.factor * percentiles[0] + options.slack_ms
    for window, p99 in zip(windows[1:], percentiles[1:]):
        if p99 > limit:
            yield (f"{window.name}: p99 is {p99:.1f} ms; it was "
                   f"{percentiles[0]:.1f} ms, and may be {limit:.1f} ms")


def test(options, directory):
    settings = "replicas = 3\n" + "\n".join(options.set or [])
    with Cluster(options.bin, directory, settings) as cluster:
        fill(cluster, options.objects)
        load = loads.SteadyLoad(
            options.load, "load", cluster.nodes, "--rate", str(options.rate),
            "--objects", str(LOAD_OBJECTS), "--w", "2", "--seed",
            str(options.seed % 1000), *harness.PATIENT_FLAGS)
        run = Run(options, cluster)
        run.stand()
        for step in (run.grow, run.lose_a_disk, run.shrink):
            step()
            load.check()
        report = load.finish()
        print(loads.described(report), flush=True)
        began = time.monotonic()
        wait_long("owners hold the same", options.seconds_max,
                  lambda: not apart(cluster))
        print(f"  owners hold the same after {time.monotonic() - began:.1f} s "
              "more", flush=True)
        findings = list(loads.failures("load", report))
        if harness.TIMED:
            findings += slow_windows(options, report, run.windows)
        findings += loads.differences(cluster, *loads.expected([report]))
        findings += wrong_objects(cluster, options.objects)
        cluster.stop_all()
    return findings


def main():
    parser = harness.parser_of(__doc__, "load")
    harness.add_seed(parser)
    parser.add_argument("--objects", type=int,
                        default=3_000 if harness.SMALL else 15_000)
    parser.add_argument("--rate", type=int, default=150,
                        help="requests of the load a second")
    parser.add_argument("--before-seconds", type=float,
                        default=5 if harness.TIMED else 0,
                        help="how long the six nodes are watched standing still")
    # A machine on which other tests run at the same time has turns of its
    # scheduler in the tail. What moving costs where it goes wrong is a stall of
    # all requests for as long as it takes: it was 0.7 s with so few objects, as
    # long as logs came as fast as they could.
    parser.add_argument("--factor", type=float, default=3,
                        help="that p99 may grow by")
    parser.add_argument("--slack-ms", type=float, default=300,
                        help="and so much on top")
    parser.add_argument("--seconds-max", type=float, default=harness.limit(90),
                        help="for each step")
    parser.add_argument("--set", action="append", metavar="KEY = VALUE",
                        help="a setting of the first three nodes")
    return harness.run("grow", parser, test)


if __name__ == "__main__":
    sys.exit(main())
