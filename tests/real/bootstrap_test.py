#!/usr/bin/env python3
"""Nodes with identical settings create exactly one cluster (bootstrap_expect).

  python3 tests/real/bootstrap_test.py --bin build/dev/bin
"""

import os
import re
import shutil
import subprocess
import sys
import time

import by_hand
import harness
from probes import http_status

# Longer than the 8 s for which the set of waiting nodes must be unchanged.
OBSERVED_SECONDS = 13


def launch(site, machines, flags):
    """Does not wait. A node's name is its machine's first letter."""
    for machine in machines:
        settings = {
            "cluster": "prod", "node": machine[0], "data_dir": machine,
            "partitions": "16", "shards": "1", "request_timeout_ms": "30000",
            "autopilot": "true", "bootstrap_expect": "3",
            "listen": site.address(machine),
            "peer_listen": site.address(machine, "peer"),
            "metrics_listen": site.address(machine, "metrics")}
        with open(f"{machine}.log", "wb") as log:
            site.processes[machine] = subprocess.Popen(
                [os.path.join(site.binaries, "dovetaild"), *flags.split()],
                env=os.environ | {f"DOVETAILD_{name.upper()}": value
                                  for name, value in settings.items()},
                stdout=log, stderr=log)


def seeds(site, machines):
    return "--join " + ",".join(map(site.address, machines))


def probe(site, machine, path):
    harness.require(site.running(machine),
                    f"{machine} exited: {site.log(machine)[-300:]}")
    return http_status(site.address(machine, "metrics"), path)


def wait_for_log(site, machines, pattern):
    harness.wait_until(
        lambda: any(re.search(pattern, site.log(it)) for it in machines),
        f"'{pattern}' in the log of {' or '.join(machines)}")


def require_one_cluster(site, machines):
    """Waits until all have caught up, and returns their common origin."""
    for machine in machines:
        harness.wait_until(lambda: probe(site, machine, "/caught-up") == 200,
                           f"{machine} to catch up")
    origins = set()
    for machine in machines:
        status, = by_hand.json_lines(
            site.soon(machine, "cluster status --json", r'"origin":"\w'))
        members = sorted(it["name"] for it in status["members"] if it["member"])
        harness.require(members == [it[0] for it in machines],
                        f"{machine} has the members {members}")
        origins.add(status["origin"])
    harness.require(len(origins) == 1, f"several origins: {origins}")
    return origins.pop()


def require_no_cluster(site, machines):
    deadline = time.monotonic() + OBSERVED_SECONDS

    def observed():
        for machine in machines:
            harness.require(
                site.running(machine) and "ready: " not in site.log(machine),
                f"{machine} stopped waiting: {site.log(machine)[-300:]}")
        return time.monotonic() >= deadline

    harness.wait_until(observed, "the end of the observation")


def create(site, machines, flags):
    launch(site, machines, flags)
    origin = require_one_cluster(site, machines)
    site.write_keys(machines[0], "v")
    return origin


def require_same_cluster(site, machines, origin):
    harness.require(require_one_cluster(site, machines) == origin,
                    "the origin changed")
    for machine in machines:
        site.require_keys(machine, "v")


def wipe(site, machines):
    site.kill(*machines)
    for machine in machines:
        shutil.rmtree(machine)


def exactly_expected(site):
    origin = create(site, "abc", seeds(site, "abc"))
    for machine in "abc":
        site.soon(machine, "cluster status --json", r'"pending_features":\[\]')
    site.kill(*"abc")
    # A node that has data does not wait for the expected number again.
    launch(site, "c", seeds(site, "abc"))
    wait_for_log(site, "c", "ready: ")
    launch(site, "ab", seeds(site, "abc"))
    require_same_cluster(site, "abc", origin)


def too_few(site):
    launch(site, "ab", seeds(site, "abc"))
    for machine in "ab":
        wait_for_log(site, machine,
                     "waiting to create the cluster: 2 of 3 nodes")
        statuses = [probe(site, machine, path)
                    for path in ("/live", "/ready", "/caught-up")]
        harness.require(statuses == [200, 503, 503], f"probes: {statuses}")
    write = site.attempt("a", "set add b k v --timeout 2s")
    harness.require(write.returncode != 0, "a waiting node accepted a write")
    site.processes["b"].terminate()
    status = site.processes["b"].wait(harness.limit(10))
    harness.require(status == 0, f"status {status} after SIGTERM")
    # Three nodes have been seen now, but only two are running.
    launch(site, "c", seeds(site, "abc"))
    wait_for_log(site, "c", "waiting to create the cluster")
    require_no_cluster(site, "ac")
    launch(site, "b", seeds(site, "abc"))
    require_one_cluster(site, "abc")


def more_than_expected(site):
    launch(site, "gfedcba", seeds(site, "abcdefg") + " --autopilot false")
    require_one_cluster(site, "abcdefg")


def single_seed(site):
    """The seed is not the node that creates the cluster."""
    create(site, "abc", seeds(site, "c"))


def late_node(site):
    """It joins although it has the lowest name."""
    origin = create(site, "bcd", seeds(site, "abc"))
    site.soon("b", "cluster autopilot on --steady 1s")
    launch(site, "a", seeds(site, "abc"))
    require_same_cluster(site, "abcd", origin)


def wiped_node(site):
    origin = create(site, "abc", seeds(site, "abc"))
    wipe(site, "a")
    launch(site, "a", seeds(site, "abc"))
    require_same_cluster(site, "abc", origin)
    site.kill(*"bc")
    site.require_keys("a", "v")


def wiped_seeds(site):
    """The seeds are enough for a new cluster, and know no other member."""
    flags = seeds(site, "ab") + " --bootstrap-expect 2 --replicas 5"
    origin = create(site, "abcde", flags)
    wipe(site, "ab")
    launch(site, "ab", flags)
    require_same_cluster(site, "abcde", origin)


def mismatched_settings(site):
    differences = {"cluster": "staging", "bootstrap-expect": 2,
                   "partitions": 32, "replicas": 2, "autopilot": "false"}
    groups = {flag: [f"{name}{i}" for name in "abc"]
              for i, flag in enumerate(differences)}
    for flag, group in groups.items():
        launch(site, group[:2], seeds(site, group))
        launch(site, group[2:],
               f"{seeds(site, group)} --{flag} {differences[flag]}")
    for flag, group in groups.items():
        setting = flag.replace("-", "_")
        wait_for_log(site, group,
                     f"different settings: .*{setting}={differences[flag]}")
    require_no_cluster(site, site.processes)
    group = groups["partitions"]
    site.kill(group[2])
    launch(site, group[2:], seeds(site, group))
    require_one_cluster(site, group)


def duplicate_names(site):
    machines = ["a", "b", "c", "c2"]
    launch(site, machines, seeds(site, machines))
    wait_for_log(site, machines, "the same name or address: c at")
    require_no_cluster(site, machines)
    site.kill("c2")
    require_one_cluster(site, "abc")


def zones(site):
    zone_of = {"a": "x", "b": "x", "c": "y", "d": "y"}
    for name, zone in zone_of.items():
        launch(site, name, f"{seeds(site, 'ab')} --bootstrap-expect 4 "
                           f"--replicas 2 --zone {zone} --region eu")
    require_one_cluster(site, "abcd")
    for it in site.ask("d", "cluster status")[0]["members"]:
        harness.require(
            (it["zone"], it["region"]) == (zone_of[it["name"]], "eu"),
            f"wrong zone or region: {it}")
    for owners in site.ask("d", "cluster ring")[0]["partitions"]:
        harness.require(sorted(map(zone_of.get, owners)) == ["x", "y"],
                        f"the owners {owners} do not span both zones")


def bad_settings(site):
    join = seeds(site, "a")
    for flags in ("", site.members("abc"),
                  *(f"{join} --bootstrap-expect={value}"
                    for value in ("-1", "three", "1000000"))):
        launch(site, "a", flags)
        status = site.processes["a"].wait(harness.limit(10))
        harness.require(
            status == 2 and re.search("bootstrap.expect", site.log("a")),
            f"'{flags}': status {status}, {site.log('a')}")
        harness.require(not os.path.exists("a"), f"'{flags}' left data")


if __name__ == "__main__":
    sys.exit(by_hand.main(
        __doc__, exactly_expected, too_few, more_than_expected, single_seed,
        late_node, wiped_node, wiped_seeds, mismatched_settings,
        duplicate_names, zones, bad_settings))
