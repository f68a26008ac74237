#!/usr/bin/env python3
"""A backup fails clearly or restores every key, however data is moving.

  python3 tests/real/backup_coverage_test.py --bin build/dev/bin
  python3 tests/real/backup_coverage_test.py --bin build/dev/bin generated \\
      --rounds 16 --seed 7
"""

import collections
import random
import re
import shutil
import string
import sys
import time
import urllib.request

import bulk
import by_hand
import harness

MAJORITY = "--w quorum --quorums strict"


def populate(site, machines, size=100):
    site.found(*machines)
    bulk.execute(site, "a", bulk.writes(bulk.keys(200), size))
    bulk.await_empty_logs(site, machines)
    return bulk.contents(site, "a")


def paths(made):
    return " ".join(node["path"] for node in made["nodes"] if "path" in node)


def last_backup(site, machine):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    url = f"http://{site.address(machine, 'metrics')}/metrics"
    with direct.open(url) as page:
        return float(re.search(
            rb"\ndovetail_last_backup_timestamp_seconds (.*)", page.read())[1])


def all_replaced(site):
    """Only the previous owners have data."""
    wanted = populate(site, "abc")
    site.run("a", "cluster pause")
    for old, new in zip("abc", "def"):
        site.start(new, f"{site.join('a')} --metrics-listen "
                        f"{site.address(new, 'metrics')}")
        site.soon("a", f"cluster replace {old} {new}")
    site.commit("a")
    for machine in "abcdef":
        site.soon(machine, "cluster status", "epoch 3")
    made, = site.ask("d", "backup create whole")
    bulk.require_same(bulk.restored(site, paths(made)), wanted, "on the nodes")
    site.run("d", "backup create whole --to repo")
    bulk.require_same(bulk.restored(site, "repo"), wanted, "the repository")

    harness.wait_until(lambda: last_backup(site, "d"), "the backup metric")
    before = last_backup(site, "d")
    site.kill(*"abc")
    made, = site.ask("d", "backup create part", 1)
    harness.require(made["partitions_without"] == 16
                    and made["missing"] == list(range(16)), made)
    for machine, command, says, status in (
            ("d", "create part --to repo", "partitions", 1),
            ("", "list repo", r"\A(?![\s\S]*part\b)", 0),
            ("", f"verify {paths(made)}", "no complete copy.*--partial", 1),
            ("", f"verify {paths(made)} --partial", "no complete copy", 0),
            ("", "export backups/d/part b", "--partial", 1),
            ("", "export backups/d/part b --partial", "", 0),
            ("x", "undelete backups/d/part b", "--partial", 1),
            ("x", "undelete backups/d/part b --partial", "", 0),
            ("x", "restore backups/d/part", "no complete copy.*--partial", 1),
            ("x", "restore backups/d/part --partial", "no complete copy", 0)):
        if machine and machine not in site.processes:
            site.found(machine)
        site.run(machine, f"backup {command}", says, status)
    harness.require(last_backup(site, "d") == before,
                    "a partial backup advanced the metric")


def autopilot_drain(site):
    site.flags = "--transfer-mb-per-second 1"
    wanted = populate(site, "abc", 50_000)
    site.run("a", "cluster autopilot on --steady 1s --disk-max 100")
    site.run("a", "cluster autopilot hold 1h")
    for old, new in zip("abc", "def"):
        site.start(new, site.join("a"))
        site.soon("a", "cluster status", f"{new} +alive")
        site.run("a", f"cluster drain {old}")
    site.run("a", "cluster autopilot on")
    site.soon("d", "cluster ring --json", r'\A(?!.*"[abc]")')
    made, = site.ask("d", "backup create x")
    bulk.require_same(bulk.restored(site, paths(made)), wanted, "the backup")


def lagging_source(site):
    """Each node in turn misses writes, and is then one of two sources."""
    site.found(*"abc")
    for late, lost, other in ("abc", "bca", "cab"):
        site.kill(late)
        bulk.execute(site, lost, bulk.writes(bulk.keys(200, late), 30_000),
                     MAJORITY)
        bulk.execute(site, lost, bulk.deletes(bulk.keys(20, other)), MAJORITY)
        wanted = bulk.contents(site, lost)
        site.kill(lost)
        site.run(other, "backup create alone --to repo", "partitions", 1)
        site.start(late, "--transfer-mb-per-second 2")
        site.soon(late, f"backup create {late} --to repo")
        bulk.require_same(bulk.contents(site, "", "backup export repo b"),
                          wanted, f"the backup while {late} lags")
        site.start(lost)
        for machine in "abc":
            site.soon(machine, "set read b k --r all --quorums strict")


def change_ring(site, chance, change, members):
    """Returns the new members and the nodes that leave."""
    first = members[0]
    if change == "new disk":
        site.kill(members[-1])
        shutil.rmtree(members[-1])
        site.start(members[-1], site.join(first))
        return members, []
    count = chance.randint(1, 3) if change == "replace" else 1
    leaving = chance.sample(members, count * (change != "join"))
    unused = [name for name in string.ascii_letters
              if name not in site.processes and name != "z"]
    joining = unused[:count * (change != "leave")]
    for machine in joining:
        site.start(machine, site.join(first))
    for names in zip(*filter(None, (leaving, joining))):
        site.soon(first, f"cluster {change} {' '.join(names)}")
    site.commit(first)
    return [one for one in members + joining if one not in leaving], leaving


def back_up(site, machine, name, flags):
    """The arguments that restore the backup; None after a clear failure."""
    for _ in range(20):
        done = site.attempt(machine, f"backup create {name} {flags} --json")
        if not flags or "the ring is changing" not in done.stdout:
            break
        time.sleep(2)
    if done.returncode == 0:
        return (f"repo --name {name}" if flags
                else paths(by_hand.json_lines(done.stdout)[-1]))
    harness.require(
        done.returncode == 1
        and re.search(r'partitions?\b|"missing":\[\d|"error"', done.stdout),
        f"unclear failure: status {done.returncode}, {done.stdout[-300:]}")
    if flags:
        print(done.stdout[-400:].strip())
        harness.require(
            f'"{name}"' not in site.attempt("", "backup list repo --json")
            .stdout, f"the failed backup {name} is listed")
    return None


def schedule(chance):
    """Each four rounds have every change, and two with all nodes up."""
    while True:
        yield from zip(*(chance.sample(choices, 4) for choices in (
            ("join", "leave", "replace", "new disk"),
            (True, True, False, False), (0, 0, 1, chance.randint(2, 3)))))


def generated(site):
    chance = random.Random(site.options.seed)
    site.flags = "--transfer-mb-per-second 1"
    members = list("abcd")
    populate(site, members, 20_000)
    rounds, good = site.options.rounds, collections.Counter()
    for i, (change, paused, down) in zip(range(rounds), schedule(chance)):
        name, first = f"round{i}", members[0]
        bulk.execute(site, first, [*bulk.writes(bulk.keys(40, name), 100),
                                   *bulk.deletes([f"k{i}"])], MAJORITY)
        wanted = bulk.contents(site, first, "export b --quorums strict")
        if paused:
            site.run(first, "cluster pause")
        members, leaving = change_ring(site, chance, change, members)
        asked, *killed = chance.sample(members + leaving,
                                       min(1 + down, len(members)))
        site.kill(*killed)
        kinds = chance.sample([("nodes", ""), ("repository", "--to repo")], 2)
        made = {kind: back_up(site, asked, name, flags)
                for kind, flags in kinds}
        print(f"{name}: {change}{', paused' * paused}, down {killed}: "
              f"succeeded {[kind for kind in made if made[kind]]}", flush=True)
        for machine in killed:
            site.start(machine, site.join(asked))
        site.run(first, "cluster resume")
        for kind in filter(made.get, made):
            bulk.require_same(bulk.restored(site, made[kind]), wanted,
                              f"{name}, {kind}")
            good[kind] += 1
        for machine in members:
            site.settle(machine)
        site.kill(*leaving)
    print(f"of {rounds} backups of each kind, {good['nodes']} on the nodes and "
          f"{good['repository']} in the repository restored every key; the "
          "others failed clearly")
    harness.require(min(good["nodes"], good["repository"]) >= rounds // 4,
                    "too few succeeded")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, all_replaced, autopilot_drain,
                          lagging_source, generated, rounds=4,
                          seed=1))
