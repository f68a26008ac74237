#!/usr/bin/env python3
"""One client's writes to a key keep their order, and it reads its own writes.

  python3 tests/real/own_writes_test.py --bin build/dev/bin

A client that chooses a node for each request anew gets a success for each. But
a retry can land behind a later write, and a read on the other side of a
network partition.
"""

import collections
import contextlib
import itertools
import sys
import time

import harness
import promises
from promises import Loop, State, at, op

INTERFACES = ("exec", "exec --route", "python --route", "js")
KEYS_PER_ROW = 50
# So many keys take turns, which puts a key's writes into one call or several.
STRIDES = (1, 10, 40, 80)
READ_KEYS = 64
# After the nodes have noticed the network partition.
CUT_SECONDS = 2 if harness.SMALL else 15
CUT_ROUNDS_MIN = 10


def overwrites(target, shown=lambda it: it):
    return [(op(f"{target} write", value=it), State(shown(it))) for it in "012"]


DELETE = (op("register delete"), State())
# Each write comes with the state after it, whichever earlier ones have failed.
ROWS = {
    "register writes": overwrites("register"),
    "string writes": overwrites("string"),
    "mv writes": overwrites("mv", lambda it: [it]),
    "field writes": overwrites("f:register", lambda it: {"f:register": it}),
    "json writes": [(op("json write", value={"n": n}), State({"n": n}))
                    for n in range(3)],
    "a delete after a write": [overwrites("register")[0], DELETE],
    "a write after a delete": [overwrites("register")[0], DELETE,
                               overwrites("register")[1]],
    "a remove after an add": [(op("set add", elements=["x"]), State(["x"])),
                              (op("set remove", elements=["x"]), State())],
    "an add after a remove": [(op("rwset remove", elements=["x"]), State()),
                              (op("rwset add", elements=["x"]), State(["x"]))],
}


def interleaved(plan):
    """Yields each write with its state. Those of a key stay in order."""
    keys = iter(plan)
    for stride in itertools.cycle(STRIDES):
        group = [[(at(key, write), state) for write, state in ROWS[name]]
                 for key, name in itertools.islice(keys, stride)]
        if not group:
            return
        for turn in itertools.zip_longest(*group):
            yield from filter(None, turn)


class Import:
    """Pipelines the writes of each row, to new keys in each step."""

    def __init__(self, caller, prefix):
        self._caller = caller
        self._keys = (f"{prefix}:{i}" for i in itertools.count())
        self._wanted = []  # row, a write to the key, state

    def step(self):
        plan = [(next(self._keys), name) for _ in range(KEYS_PER_ROW)
                for name in ROWS]
        lines = list(interleaved(plan))
        by_key = collections.defaultdict(list)
        for (write, state), result in zip(
                lines, self._caller.run([write for write, _ in lines])):
            by_key[write["key"]].append((result, state))
        for key, name in plan:
            done = by_key[key]
            written = [state for result, state in done if result["ok"]]
            # A write with an unknown outcome can land at any time.
            if written and not any(promises.is_unknown(it) for it, _ in done):
                self._wanted.append((name, at(key, ROWS[name][0][0]),
                                     written[-1]))

    def findings(self, reader):
        seen = promises.states(reader, [it for _, it, _ in self._wanted])
        judged, wrong = collections.Counter(), collections.defaultdict(list)
        for (name, write, wanted), state in zip(self._wanted, seen):
            judged[name] += 1
            if state != wanted:
                wrong[name].append(f"{write['key']}: {state}, not {wanted}")
        for name in ROWS:
            if not judged[name]:
                yield f"{name}: no key could be judged"
            elif wrong[name]:
                yield (f"{name}: {len(wrong[name])} of {judged[name]} keys, "
                       f"such as {wrong[name][0]}")


def order(stage):
    nodes = stage.start()
    imports = {name: Import(stage.caller(name, *nodes), stage.unique("k"))
               for name in stage.through(*INTERFACES)}
    with contextlib.ExitStack() as stack:
        loops = [stack.enter_context(Loop(it.step)) for it in imports.values()]
        for node in nodes if harness.SMALL else nodes * 4:
            for loop in loops:
                loop.await_rounds(1)
            stage.restart(node)
    stage.await_whole()
    for name, lines in imports.items():
        for finding in lines.findings(stage.everyone):
            yield f"{name}: {finding}"


class Reader:
    """Writes new keys, and reads each whose write was acknowledged."""

    def __init__(self, caller, prefix):
        self._caller = caller
        self._keys = (f"{prefix}:{i}" for i in itertools.count())
        self.judged, self.missed = 0, []

    def step(self):
        keys = list(itertools.islice(self._keys, READ_KEYS))
        results = self._caller.run(
            [at(key, op("register write", value=key)) for key in keys])
        keys = [key for key, result in zip(keys, results) if result["ok"]]
        results = self._caller.run([at(it, op("register read")) for it in keys])
        for key, result in zip(keys, results):
            self.judged += result["ok"]
            if result["ok"] and result["value"] != key:
                self.missed.append(f"{key}: {result}")


def reads(stage):
    nodes = stage.start("abcde", promises.hosts())
    readers = {name: Reader(stage.caller(name, *nodes), stage.unique("k"))
               for name in stage.through(*INTERFACES)}
    with contextlib.ExitStack() as stack:
        loops = [stack.enter_context(Loop(it.step)) for it in readers.values()]
        for loop in loops:
            loop.await_rounds(1)
        with stage.cut_off(*nodes[:2]):
            stage.await_sides(nodes[:2], nodes[2:])
            before = {it: it.judged for it in readers.values()}
            time.sleep(CUT_SECONDS)
            for loop in loops:
                loop.await_rounds(CUT_ROUNDS_MIN)
            harness.wait_until(
                lambda: all(it.judged > count for it, count in before.items()),
                "each client to read during the network partition")
        stage.await_sides(nodes)
    for name, reader in readers.items():
        if reader.missed:
            yield (f"{name}: {len(reader.missed)} of {reader.judged} reads "
                   f"missed their write, such as {reader.missed[0]}")


def deletes(stage):
    """A delete may fail over to owners that lack the client's own write."""
    nodes = stage.start("abcde", promises.hosts())
    caller = stage.caller("exec --route", *nodes)
    keys = [stage.unique("k") for _ in range(4 * READ_KEYS)]
    write, delete = op("register write", value="v"), op("register delete")
    with stage.cut_off(*nodes[:2]):
        stage.await_sides(nodes[:2], nodes[2:])
        results = caller.run([at(key, it) for key in keys
                              for it in (write, delete)])
    stage.await_whole()
    written = [(at(key, write), deleted) for key, first, deleted
               in zip(keys, results[::2], results[1::2]) if first["ok"]]
    kept = [it for it, deleted in written if promises.is_retriable(deleted)]
    gone = [it for it, deleted in written if deleted["ok"]]
    if not kept or not gone:
        yield f"{len(kept)} deletes were refused, and {len(gone)} succeeded"
    harness.wait_until(
        lambda: State() not in promises.states(stage.everyone, kept),
        "the fallback nodes to hand their writes over")
    for one, state in zip(gone, promises.states(stage.everyone, gone)):
        if state != State():
            yield f"{one['key']} was deleted, but shows {state}"


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, order, reads, deletes,
                           with_hosts=(reads, deletes)))
