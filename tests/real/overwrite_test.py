#!/usr/bin/env python3
"""A write through a lagging node acts on what was acknowledged before it.

  python3 tests/real/overwrite_test.py --bin build/dev/bin \\
      --shim build/dev/lib/libshifted_clock.so

One of three nodes misses a backlog, and then the first write of each row. It
gets the second write as soon as it runs again. The object must end as it would
in a single store. To a coordinator that trusts its own copy, the two writes
look concurrent, so it merges them and reports success.
"""

import functools
import os
import socket
import sys
import time
from typing import NamedTuple

import harness
import promises
from clock_test import HOUR, Clock
from promises import LONG, SHORT, State, at, op

TAG = "{t}"
# For requests to reach a stalled node. If they are later, it just lags less.
ARRIVAL_SECONDS = 0.2


class Row(NamedTuple):
    first: dict
    second: dict
    state: State
    before: dict | None = None  # which all nodes have
    code: str = ""  # with which the second write must fail


def rows_of_fields():
    """For the types that a map can hold, at three depths."""
    for path, nest in (("", lambda kind, it: it),
                       ("f:", lambda kind, it: {f"f:{kind}": it}),
                       ("in:map f:",
                        lambda kind, it: {"in:map": {f"f:{kind}": it}})):
        def write(kind, value, **rest):
            return op(f"{path}{kind} write", value=value, **rest)

        add_five = op(f"{path}string add", amount=5)
        yield f"{path}rwset add after remove", Row(
            op(f"{path}rwset remove", elements=["bob"]),
            op(f"{path}rwset add", elements=["bob"]),
            State(nest("rwset", ["bob"])))
        yield f"{path}string write after add", Row(
            add_five, write("string", "100"), State(nest("string", "100")))
        yield f"{path}mv write", Row(
            write("mv", "old"), write("mv", "new"), State(nest("mv", ["new"])))
        yield f"{path}register write with a shorter TTL", Row(
            write("register", "old", ttl=LONG),
            write("register", "new", ttl=SHORT),
            State(nest("register", "new"), SHORT))
        yield f"{path}string add to a text", Row(
            write("string", "text"), add_five, State(nest("string", "text")),
            code="INVALID_ARGUMENT")
        yield f"{path}string add to a former text", Row(
            write("string", "1"), add_five, State(nest("string", "6")),
            before=write("string", "text"))


def rows_with_ttls():
    """The first write only extends the TTL of what the second repeats."""
    repeated = {"string add": "10", "mv write-blind": ["v"], "counter add": 10,
                "zset increment": [["x", "4"]], "list push-back": ["v", "v"],
                "f:counter add": {"f:counter": 10}}
    for name, (write, value) in promises.VALUE_WRITES.items():
        kind = "map" if "path" in write else write["type"]
        yield f"{name} with a TTL after expire", Row(
            op(f"{kind} expire", ttl_ms=LONG), {**write, "ttl": SHORT},
            State(repeated.get(name, value), SHORT), before=write)


def patch(pointer, **rest):
    return op("json patch", value=[{"op": "set", "path": pointer, "value": 2}],
              **rest)


def document(name, **rest):
    return op("json write", value={name: 1}, **rest)


CROWD = op("hll add", elements=[f"user{i}" for i in range(200)])
ROWS = {
    **dict(rows_of_fields()),
    **dict(rows_with_ttls()),
    "zset add after increment": Row(
        op("zset increment", elements=["x"], value="5"),
        op("zset add", elements=["x"], value="1"), State([["x", "1"]])),
    "string write after one with a TTL": Row(
        op("string write", value="old", ttl=LONG),
        op("string write", value="new"), State("new")),
    "json write with a shorter TTL": Row(
        document("old", ttl=LONG), document("new", ttl=SHORT),
        State({"new": 1}, SHORT)),
    "json write after a patch": Row(
        patch("/b"), document("new"), State({"new": 1}), document("old")),
    "json patch with a shorter TTL": Row(
        patch("/a", ttl=LONG), patch("/b", ttl=SHORT),
        State({"a": 2, "b": 2}, SHORT), document("a")),
    "hll add after delete": Row(
        op("hll delete"), op("hll add", elements=["ann"]), State(1), CROWD),
    "hll add of a former element after delete": Row(
        op("hll delete"), op("hll add", elements=["user1"]), State(1), CROWD),
    "set add after remove": Row(
        op("set remove", elements=["x"]), op("set add", elements=["x"]),
        State(["x"]), op("set add", elements=["x"])),
    "counter add after reset": Row(
        op("counter reset"), op("counter add", amount=1), State(1),
        op("counter add", amount=5)),
}
# Timestamps decide between concurrent writes of these.
SLOW_CLOCK_ROWS = {
    "json write": Row(document("old"), document("new"), State({"new": 1})),
    "zset add": Row(op("zset add", elements=["x"], value="5"),
                    op("zset add", elements=["x"], value="1"),
                    State([["x", "1"]])),
    **{f"{target} write": Row(op(f"{target} write", value="old"),
                              op(f"{target} write", value="new"), State(value))
       for target, value in (("register", "new"), ("string", "new"),
                             ("f:register", {"f:register": "new"}))},
}


def accepts(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def after_restart(stage, node, miss, write):
    stage.stop(node)
    miss()
    stage.cluster.launch(node)
    harness.wait_until(lambda: accepts(stage.http_addresses[node]),
                       f"{node.name} to listen")
    return write()


def after_stall(stage, node, miss, write):
    with stage.stalled(node):
        miss()
        results = promises.in_background(write)
        time.sleep(ARRIVAL_SECONDS)
    return results.result()


def verdict(row, result, seen):
    if ("" if result["ok"] else result["code"]) != row.code:
        return f"{promises.outcome(result)}, not {row.code or 'ok'}"
    return next((f"reads {state}, not {row.state}"
                 for state in seen if state != row.state), None)


def play(stage, fault, interface, table, names):
    healthy, _, lagging = stage.nodes
    prefix = stage.unique(TAG)
    rows = {f"{prefix} {name}": table[name] for name in names}
    seconds = [at(key, row.second) for key, row in rows.items()]
    promises.succeed(stage.everyone, [
        at(key, row.before) for key, row in rows.items() if row.before])
    other = stage.exec(healthy, *promises.PATIENT)
    caller = stage.caller(interface, lagging)
    promises.insist(caller, [at(prefix, op("register read"))])

    def miss():
        stage.write_backlog(other, TAG)
        promises.succeed(other, [at(key, row.first)
                                 for key, row in rows.items()])

    results = fault(stage, lagging, miss,
                    lambda: promises.insist(caller, seconds))
    at_once = promises.states(other, seconds)
    stage.await_whole()
    merged = promises.states(stage.everyone, seconds)
    return {name: verdict(table[name], result, seen)
            for name, result, *seen in zip(names, results, at_once, merged)
            if not promises.is_unknown(result)}


def check(stage, table, fault):
    for interface in stage.through("exec", "http", "python", "js"):
        for finding in promises.in_rounds(table, functools.partial(
                play, stage, fault, interface, table)):
            yield f"{interface}: {finding}"


def restart(stage):
    stage.start()
    yield from check(stage, ROWS, after_restart)


def stall(stage):
    stage.start()
    yield from check(stage, ROWS, after_stall)


def slow_clock(stage):
    harness.require(os.path.isfile(stage.options.shim), "this needs --shim")
    path = os.path.join(stage.directory, "clock")
    Clock(path).shift(-HOUR)
    stage.create()[-1].environment.update(
        LD_PRELOAD=os.path.abspath(stage.options.shim), SHIFTED_CLOCK=path)
    stage.start()
    yield from check(stage, SLOW_CLOCK_ROWS, after_stall)
    if not harness.SMALL:
        yield from check(stage, SLOW_CLOCK_ROWS, after_restart)


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, restart, stall, slow_clock, shim=""))
