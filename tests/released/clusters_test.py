#!/usr/bin/env python3
"""The clusters, backups and client state of 0.4.0 answer as they did then.

  python3 tests/released/clusters_test.py --bin build/dev/bin [--interrupted]
      [CASE...]

f51e1539/README.md describes each sample, and f51e1539/record.py wrote most of
them. No command prepares a sample: its nodes only start. Each cluster is opened
twice, the second time by what the first has written. With --interrupted, the
nodes are killed during their first start before that.
"""

import contextlib
import json
import os
import shlex
import sys

from samples import FOLDER, RELEASE, Sample, harness
from data_test import other_answers, other_cli_answers, other_redis_answers
from data_test import unpack
from node import LoneNode, interrupt_start


def expect(contact, command, printed=None):
    done = contact.run(*shlex.split(command))
    harness.require(
        done.returncode == 0 and printed in (None, done.stdout.strip()),
        f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


def soon(contact, command):
    """For idempotent commands that need a leaseholder, a vote or a founding."""
    with contextlib.suppress(harness.Wrong):
        harness.wait_until(
            lambda: contact.run(*shlex.split(command)).returncode == 0, command)
        return
    expect(contact, command)


def sample(options, archive, absent=(), with_redis=False):
    cluster = Sample(options, archive, os.getcwd(), absent)
    if with_redis:
        cluster.open_redis_ports()
    if options.interrupted:
        cluster.interrupt_first_start()
    return cluster


def each_start(cluster):
    """Yields a contact for each node, after each of two starts."""
    for _ in range(2):
        with cluster:
            cluster.wait_settled()
            yield from map(cluster.contact, cluster.nodes)
            cluster.wait_until_upgraded()
            cluster.stop_all()


def other_archived_answers(contact):
    yield from contact.other_answers("read.jsonl", "expected.jsonl")


# --- The default cluster, and what its clients kept -------------------------

def check_cursor(contact):
    printed = expect(contact, "watch kept --no-follow --cursor-file cursor.txt")
    keys = {json.loads(line).get("key") for line in printed.splitlines()}
    harness.require("late" in keys, f"the watch reports only {keys}")


def check_token(contact):
    """It has seen x and y, but not the later add of y."""
    token = (FOLDER / "token.txt").read_text("ascii").strip()
    expect(contact, "set add kept late y --w all")
    expect(contact, f"set remove kept late x y --token={token} --w all")
    expect(contact, "set read kept late", "{y}")


def check_edge(contact):
    expect(contact, f"edge open edge --node {contact.address}")
    expect(contact, "edge sync edge")
    for where in ("--r all", "--edge edge"):
        expect(contact, f"{where} --json json read kept native",
               '{"city":"Linz","likes":3,"stops":["c","a","b"]}')


def check_rules(contact):
    refused = contact.run("json", "write", "lists", "item/2", '{"n":"bad"}')
    harness.require("schema violation" in refused.stderr, refused.stderr)
    expect(contact, "rights --as user/bob write lists {l:ann:1}item/1")


def default_cluster(options, archive):
    unpack(options.cmake, RELEASE, "client-side", ".")
    cluster = sample(options, archive)
    with cluster:
        yield from other_cli_answers(cluster.contact(cluster.nodes[0]), FOLDER)
        cluster.wait_until_upgraded()
        cluster.stop_all()
    with cluster:
        contact = cluster.contact(cluster.nodes[1])
        yield from other_cli_answers(contact, FOLDER)
        expect(contact, "--session session.bin set read kept seen", "{x}")
        for check in (check_cursor, check_token, check_edge, check_rules):
            check(contact)


def killed(options):
    return default_cluster(options, "killed")


def stopped(options):
    return default_cluster(options, "stopped")


# --- Other clusters ---------------------------------------------------------

def transfer(options):
    cluster = sample(options, "transfer")
    for contact in each_start(cluster):
        yield from other_archived_answers(contact)


def votes(options):
    cluster = sample(options, "votes", with_redis=True)
    for contact in each_start(cluster):
        yield from other_archived_answers(contact)
        harness.wait_until(
            lambda: not list(other_redis_answers(contact, RELEASE)),
            "the answers of redis-expected.txt")
    with cluster:
        contact = cluster.contact(cluster.nodes[0])
        soon(contact, "cluster replicas 2")  # it needs votes
        soon(contact, "cluster commit")
        harness.wait_until(lambda: all(cluster.view(node)["replicas"] == 2
                                       for node in cluster.nodes), "the ring")


def founder(options):
    cluster = sample(options, "founder", absent=("b", "c"))
    for contact in each_start(cluster):
        yield from other_archived_answers(contact)
        soon(contact, "json write other founded {}")


def unfinished(options, archive, release):
    cluster = sample(
        options, archive,
        with_redis=(FOLDER.parent / release / "redis.txt").exists())
    for contact in each_start(cluster):
        # Leaseholders and indexes are ready a moment after the nodes.
        with contextlib.suppress(harness.Wrong):
            harness.wait_until(
                lambda: not list(other_answers(contact, release)), "answers")
            continue
        yield from other_answers(contact, release)


def unfinished_from_0_3_0(options):
    return unfinished(options, "unfinished-0.3.0", "e9ebbaec")


def unfinished_from_0_1_1(options):
    return unfinished(options, "unfinished-0.1.1", "666189f")


def redis(options):
    unpack(options.cmake, RELEASE, "redis", ".")
    if options.interrupted:
        interrupt_start(LoneNode(options.bin, "redis", "log").launch, "redis")
    # The second start also changes the style of compaction.
    for arguments in (["--compaction", "universal"], []):
        with LoneNode(options.bin, "redis", "log", arguments) as node:
            yield from other_redis_answers(node, RELEASE)


# --- Into a new cluster -----------------------------------------------------

def new_node(options):
    node = LoneNode(options.bin, "new", "log")
    node.tell("--cluster", "local", "--node", "new",
              "--member", f"new={node.peer_address}")
    return node


def restored(options, archive, backup):
    unpack(options.cmake, RELEASE, archive, ".")
    with new_node(options) as node:
        expect(node, f"backup verify {backup}")
        expect(node, f"backup restore {backup}")
        expect(node, "set add kept late x y")  # written after the backups
        harness.wait_until(lambda: expect(node, "index list kept").count(
            "ready") == 2, "the indexes")
        yield from other_cli_answers(node, FOLDER)


def repository(options):
    return restored(options, "client-side", "repository")


def node_backups(options):
    return restored(options, "stopped", "three")


def export(options):
    """An import brings back every line of the export."""
    unpack(options.cmake, RELEASE, "export", ".")
    with open("export.jsonl", encoding="utf-8") as file:
        lines = file.read()
    then = [json.loads(line) for line in lines.splitlines()]
    with new_node(options) as node:
        imported = node.run("exec", given=lines)
        harness.require(imported.returncode == 0, imported.stderr)
        now = [json.loads(line) for bucket in ("kept", "lists", "timed")
               for line in expect(node, f"export {bucket}").splitlines()]
    for line in then:
        if not any(line.items() <= other.items() for other in now):
            yield f"not imported: {line}"
    if len(now) != len(then):
        yield f"{len(now)} lines are exported, not {len(then)}"


CASES = {case.__name__: case for case in (
    killed, stopped, transfer, votes, founder, unfinished_from_0_3_0,
    unfinished_from_0_1_1, redis, repository, node_backups, export)}


def test(options, directory):
    options.bin = os.path.abspath(options.bin)
    for name in options.cases or CASES:
        print(name, flush=True)
        os.mkdir(f"{directory}/{name}")
        with contextlib.chdir(f"{directory}/{name}"):
            yield from (f"{name}: {found}" for found in CASES[name](options))


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--cmake", default="cmake")
    parser.add_argument("--interrupted", action="store_true")
    parser.add_argument("cases", nargs="*", metavar="CASE",
                        help=", ".join(CASES))
    sys.exit(harness.run("released", parser, test, "all answer as they did"))
