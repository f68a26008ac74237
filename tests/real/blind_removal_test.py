#!/usr/bin/env python3
"""A removal that cannot see its target is refused, and values stay writable.

  python3 tests/real/blind_removal_test.py --bin build/dev/bin

A node that is cut off, or an edge without a subscription, finds nothing to
remove, which looks like success. Each removal must either fail without effect
or really remove. Once the target is visible, it must succeed.
"""

import functools
import sys
import time
from typing import NamedTuple

import harness
import promises
from promises import LONG, SHORT, VALUE_WRITES, State, at, op, states, succeed

ALONE = ("--r", "1", "--w", "1", *promises.PATIENT)
TAG = "{t}"
# What a node holds of an object when it is cut off.
HELD = NOTHING, OLDER, CURRENT = "nothing", "an older value", "the value"


class Row(NamedTuple):
    fill: dict
    removal: dict
    state: State = State()  # after both


def removal_rows():
    fills = {write["type"]: write for write, _ in VALUE_WRITES.values()
             if "path" not in write and write["type"] != "gset"}
    fills["map"] = op("f:register write", value="v")
    for kind, fill in fills.items():
        yield f"{kind} delete", Row(fill, op(f"{kind} delete"))
    for kind in "set rwset register string zset list mv map".split():
        yield f"{kind} clear", Row(fills[kind], op(f"{kind} clear"))
    for kind in "set", "rwset", "zset":
        yield f"{kind} remove", Row(fills[kind],
                                    op(f"{kind} remove", elements=["x"]))
    for fill, removal, state in (
            (fills["counter"], op("counter reset"), State()),
            (fills["ewflag"], op("ewflag disable"), State()),
            (fills["dwflag"], op("dwflag enable"), State()),
            (fills["map"], op("map remove-field", field="f:register"), State()),
            (op("f:set add", elements=["x"]),
             op("f:set remove", elements=["x"]), State()),
            (op("in:map f:counter add", amount=5), op("in:map f:counter reset"),
             State()),
            (fills["json"],
             op("json patch", value=[{"op": "remove", "path": "/a"}]),
             State({}))):
        name = " ".join([*removal.get("path", [removal["type"]]),
                         removal["verb"]])
        yield name, Row(fill, removal, state)
    lasting = op("register write", value="v", ttl=LONG)
    yield "persist", Row(lasting, op("register persist"), State("v"))
    yield "expire", Row(lasting, op("register expire", ttl_ms=SHORT),
                        State("v", SHORT))
    yield "expire-at", Row(
        lasting,
        op("register expire-at", at_ms=int(time.time() * 1000) + SHORT),
        State("v", SHORT))


ROWS = dict(removal_rows())
DELETES = [name for name in ROWS if name.endswith(" delete")]


class Trial:
    """Some rows, on keys of their own."""

    def __init__(self, prefix, names):
        self.names = list(names)
        self.fills = [at(f"{prefix} {it}", ROWS[it].fill) for it in names]
        self.removals = [at(f"{prefix} {it}", ROWS[it].removal) for it in names]
        self.filled = []

    def fill(self, caller):
        succeed(caller, self.fills)
        self.filled = states(caller, self.fills)

    def judge(self, results, seen, code):
        """A success must have removed, and a refusal must have had no effect.
        A timeout, which a busy machine can cause, gets no verdict."""
        verdicts, timeout = {}, ""
        for name, result, before, state in zip(self.names, results, self.filled,
                                               seen):
            said = promises.outcome(result)
            if result["ok"]:
                is_right = state == ROWS[name].state
            elif result["code"] == "DEADLINE_EXCEEDED" and (result["maybe"] or
                                                            state == before):
                timeout = f"{name}: {said}"
                continue
            else:
                is_right = (result["code"] == code and not result["maybe"] and
                            state == before)
            verdicts[name] = None if is_right else f"reads {state} after {said}"
        if timeout:
            print(f"{len(results) - len(verdicts)} timeouts, such as {timeout}")
        return verdicts

    def repeat(self, verdicts, caller, read):
        """Now that `caller` can see the objects, the removals must work. All
        can be repeated, also after an unknown outcome."""
        results = promises.insist(caller, self.removals, promises.is_transient)
        for name, result, state in zip(self.names, results, read(self.fills)):
            if not result["ok"] or state != ROWS[name].state:
                verdicts[name] = verdicts.get(name) or (
                    f"reads {state} after a retry: {promises.outcome(result)}")


def start_all(trials):
    """Runs the removals of each (caller, trial). Returns their results."""
    futures = [promises.in_background(caller.run, trial.removals)
               for caller, trial in trials]
    return [future.result() for future in futures]


def play_just_cut_off(stage, interface, names):
    """`names` say what the node holds of each object, and name its row."""
    healthy, _, lonely = stage.nodes
    other = stage.exec(healthy, *promises.PATIENT)
    trials = {held: Trial(stage.unique(TAG),
                          [name for it, name in names if it == held])
              for held in HELD}
    caller = stage.caller(interface, lonely)
    promises.insist(caller, [at(TAG, op("register read"))])
    for held in OLDER, CURRENT:
        trials[held].fill(stage.everyone)
    with stage.cut_off(lonely):
        for held in OLDER, NOTHING:
            trials[held].fill(other)
        results = iter(caller.run(
            [one for trial in trials.values() for one in trial.removals]))
    stage.await_whole()
    read, verdicts = functools.partial(states, stage.everyone), {}
    for held, trial in trials.items():
        found = trial.judge([next(results) for _ in trial.names],
                            read(trial.fills), "UNAVAILABLE")
        trial.repeat(found, caller, read)
        verdicts.update({(held, name): it for name, it in found.items()})
    return verdicts


def commands_just_cut_off(stage):
    """No option that asks for more safety may report a false success."""
    healthy, _, lonely = stage.nodes
    stage.cluster.run("bucket create strict --quorums strict".split(), healthy)
    harness.wait_until(
        lambda: "strict" in stage.cluster.run(["bucket", "list"],
                                              lonely).stdout, "the bucket")
    commands = ["delete b typed register", "delete b untyped",
                "delete b every --all", "delete strict typed register --w all"]
    writes = [at(key, op("register write", value="secret"), bucket)
              for _, bucket, key, *_ in map(str.split, commands)]
    other = stage.exec(healthy, *promises.PATIENT)
    with stage.cut_off(lonely):
        succeed(other, writes)
        runs = [promises.in_background(stage.cluster.run, command.split(),
                                       lonely, False) for command in commands]
        for command, run in zip(commands, runs):
            if run.result().returncode == 0:
                yield f"{command}: {run.result().stdout.strip()}"


def just_cut_off(stage):
    stage.start("abc", promises.hosts())
    names = [(held, name) for held in HELD for name in ROWS]
    for interface in stage.through("exec", "http", "python", "js"):
        for finding in promises.in_rounds(names, functools.partial(
                play_just_cut_off, stage, interface)):
            yield f"{interface}: {finding}"
    if stage.through("exec"):
        yield from commands_just_cut_off(stage)


def write_values(stage, caller, tag, has_owner):
    """Every write of a value must succeed. Returns each with its result."""
    table = {f"{name}{' with a TTL' * bool(ttl)}":
             ({**write, "ttl": ttl} if ttl else write, State(value, ttl))
             for name, (write, value) in VALUE_WRITES.items()
             for ttl in (None, LONG)}
    if has_owner:
        table["delete and recreate"] = (
            {"batch": [op("set delete"), op("set add", elements=["x"])]},
            State(["x"]))
    written = []
    for _ in range(promises.ROUNDS_MAX):
        prefix = stage.unique(tag)
        writes = [at(f"{prefix} {name}", it) for name, (it, _) in table.items()]
        for name, write, result in zip(list(table), writes,
                                       promises.insist(caller, writes)):
            if not promises.is_unknown(result):
                harness.require(result["ok"],
                                f"{name}: {promises.outcome(result)}")
                written.append((write, table.pop(name)[1]))
        if not table:
            return written
    raise harness.Wrong(f"never acknowledged: {list(table)}")


def play_without_owners(stage, tags, minority, names):
    """`names` have an interface, the owners in the minority, and a row."""
    majority = [node for node in stage.nodes if node not in minority]
    other = stage.exec(majority[0], *promises.PATIENT)
    trials = {}
    for interface, owners in dict.fromkeys(name[:2] for name in names):
        rows = [name[2] for name in names if name[:2] == (interface, owners)]
        trials[interface, owners] = (stage.caller(interface, minority[0]),
                                     Trial(stage.unique(tags[owners]), rows))
    with stage.cut_off(*minority):
        stage.await_sides(minority, majority)
        for _, trial in trials.values():
            trial.fill(other)
        results = start_all(trials.values())
        written = []
        for (interface, owners), (caller, _) in trials.items():
            written += write_values(stage, caller, tags[owners], owners > 0)
            written += write_values(stage, stage.caller(interface, majority[0]),
                                    tags[owners], True)
    stage.await_whole()
    read, verdicts = functools.partial(states, stage.everyone), {}
    # Hints arrive in order, so any effect of a removal is visible by then too.
    writes, wanted = zip(*written)
    harness.wait_until(lambda: tuple(read(writes)) == wanted,
                       "the values that both sides have acknowledged")
    for (group, (caller, trial)), said in zip(trials.items(), results):
        found = trial.judge(said, read(trial.fills), "UNAVAILABLE")
        trial.repeat(found, caller, read)
        verdicts.update({(*group, name): it for name, it in found.items()})
    return verdicts


def without_owners(stage):
    """Two of five nodes know that they are cut off. They can meet R and W as
    fallback nodes, and own either no copy of a partition or one."""
    stage.start("abcde", promises.hosts())
    owners = stage.owners_by_tag()
    tags = {0: next(iter(owners))}
    minority = [it for it in stage.nodes if it.name not in owners[tags[0]]]
    tags[1] = next(tag for tag, names in owners.items()
                   if sum(node.name in names for node in minority) == 1)
    names = [(interface, count, name)
             for interface in stage.through("exec", "http", "python", "js")
             for count, rows in ((0, ROWS), (1, DELETES)) for name in rows]
    yield from promises.in_rounds(names, functools.partial(
        play_without_owners, stage, tags, minority))


def retried(stage):
    """Only the coordinator has applied the first attempt, so the retry finds
    nothing to remove there. Its success must outlast that node."""
    *others, coordinator = stage.start()
    trial = Trial(TAG, [*DELETES, "set remove", "counter reset", "persist"])
    trial.fill(stage.everyone)
    caller = stage.caller("exec", coordinator)
    stage.stop(*others)
    alone = stage.exec(coordinator, *ALONE)
    stage.write_backlog(alone, TAG)
    succeed(alone, trial.removals)
    for name, result in zip(trial.names, caller.run(trial.removals)):
        if result["ok"]:
            yield f"{name}: ok, while no other node runs"
    for node in others:
        stage.cluster.launch(node)
    harness.wait_until(lambda: not stage.sees_only([coordinator]),
                       "a peer to return")
    results = promises.insist(caller, trial.removals, promises.is_transient)
    stage.cluster.kill(coordinator)
    for node in others:
        stage.cluster.wait_ready(node)
    seen = states(stage.exec(others[0], *promises.PATIENT), trial.fills)
    for name, result, state in zip(trial.names, results, seen):
        if not result["ok"] or state != ROWS[name].state:
            yield f"{name}: reads {state} after {promises.outcome(result)}"


def check_edge(stage, edge):
    def read(operations):
        harness.wait_until(edge.sync, "the edge to sync")
        return states(stage.everyone, operations)

    prefix = stage.unique("{e}")
    trial = Trial(prefix, ROWS)
    trial.fill(stage.everyone)
    results = edge.run(trial.removals)
    seen = read(trial.fills)
    verdicts = trial.judge(results, seen, "FAILED_PRECONDITION")
    # Any patch of a document that an edge has not downloaded can say this.
    if trial.judge(results, seen, "UNAVAILABLE")["json patch"] is None:
        verdicts["json patch"] = None
    # An edge observes its own writes, and knows what a subscription lacks.
    own = Trial(stage.unique("{own}"), DELETES)
    succeed(edge, own.fills)
    succeed(edge, own.removals)
    edge.subscribe(promises.BUCKET, prefix)
    if read(own.fills) != [State()] * len(DELETES):
        yield "the edge has not removed its own writes"
    succeed(edge, Trial(f"{prefix} absent", DELETES).removals)
    trial.repeat(verdicts, edge, read)
    yield from (f"{name}: {it}" for name, it in verdicts.items() if it)


def unsubscribed(stage):
    stage.start("a", secured=True)
    for kind in stage.through("exec", "python", "js"):
        for finding in check_edge(stage, stage.edge(kind, f"edge-{kind}")):
            yield f"{kind}: {finding}"


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, just_cut_off, without_owners, retried,
                           unsubscribed,
                           with_hosts=(just_cut_off, without_owners)))
