#!/usr/bin/env python3
"""An increment of a string that is no integer is refused, and never dropped.

  python3 tests/real/text_increment_test.py --bin build/dev/bin \\
      --through exec,python

The writes of edges and exactly-once sessions do not depend on what their
coordinator holds, so it is tempting to accept them without a look. Such an
increment is then acknowledged, and no read ever shows it.
"""

import sys

import harness
import promises
from promises import State, at, op, states, succeed

TEXTS = ("text", "", "1.5", "9223372036854775808")
TARGETS = {"string": lambda it: it,
           "f:string": lambda it: {"f:string": it},
           "in:map f:string": lambda it: {"in:map": {"f:string": it}}}


class Strings:
    """Each of `texts` in each target, stored in the cluster."""

    def __init__(self, stage, texts):
        self._stage = stage
        self.prefix = stage.unique("{t}") + ":"
        self._rows = {f"{self.prefix}{target} = {text!r}": (target, text)
                      for target in TARGETS for text in texts}
        self.increments = [at(key, op(f"{target} add", amount=5))
                           for key, (target, _) in self._rows.items()]
        self.write()

    def write(self, value=None):
        succeed(self._stage.everyone, [
            at(key, op(f"{target} write", value=value or text))
            for key, (target, text) in self._rows.items()])

    def differences(self, value=None):
        """From `value`, or from the first texts."""
        seen = states(self._stage.everyone, self.increments)
        for (key, (target, text)), state in zip(self._rows.items(), seen):
            if state != State(TARGETS[target](value or text)):
                yield f"{key}: reads {state}, not {value or text!r}"

    def unrefused(self, caller):
        results = promises.insist(caller, self.increments)
        for key, result in zip(self._rows, results):
            if result.get("code") != "INVALID_ARGUMENT" or result["maybe"]:
                yield f"{key}: {promises.outcome(result)}"


def check_edge(stage, edge):
    texts, numbers = Strings(stage, TEXTS), Strings(stage, ["1"])
    succeed(edge, texts.increments + numbers.increments)
    keys = [one["key"] for one in texts.increments]
    complete = False

    def is_answered():
        nonlocal complete
        complete = edge.sync()
        return complete or (set(keys) <= set(edge.refused()) and
                            not any(numbers.differences("6")))

    harness.wait_until(is_answered, "an answer to each upload")
    refused = edge.refused()
    for key in keys:
        if complete or refused[key] not in ("INVALID_ARGUMENT", None):
            yield f"{key}: {refused.get(key, 'not listed as refused')}"
    yield from texts.differences()
    yield from numbers.differences("6")
    # The edge has kept them, so they count once the strings are integers.
    texts.write("1")
    harness.wait_until(edge.sync, "the edge to send its refused writes")
    yield from texts.differences("6")

    held = Strings(stage, TEXTS)
    edge.subscribe(promises.BUCKET, held.prefix)
    harness.wait_until(edge.sync, "the edge to sync")
    yield from held.unrefused(edge)


def edges(stage):
    stage.start(secured=True)
    for kind in stage.through("exec", "python", "js"):
        for finding in check_edge(stage, stage.edge(kind, f"edge-{kind}")):
            yield f"{kind}: {finding}"


def session(stage):
    """Of these interfaces, only Python has exactly-once sessions."""
    if not stage.through("python"):
        return
    nodes = stage.start(settings=harness.PATIENT_SETTINGS)
    once = stage.caller("python --route", *nodes, exactly_once=True)
    texts = Strings(stage, TEXTS)
    yield from texts.unrefused(once)
    yield from texts.differences()
    # The session goes on, and its next increment includes no refused one.
    texts.write("1")
    succeed(once, texts.increments)
    yield from texts.differences("6")


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, edges, session))
