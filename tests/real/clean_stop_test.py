#!/usr/bin/env python3
"""Planned restarts leave no write at another node with an unknown outcome.

  python3 tests/real/clean_stop_test.py --bin build/dev/bin --restarts 9

HTTP clients write to one of four nodes, which keeps running. The others restart
in turn, each when `cluster health --can-stop` allows it. A node that drains
only its own clients drops the requests that its peers have forwarded to it.
"""

import collections
import contextlib
import itertools
import sys

import callers
import harness
import promises
from promises import Loop, State, at, op

CONNECTIONS_PER_ROW = 8
# A timeout is an unknown outcome too, but says nothing on a busy machine.
PATIENT = {} if harness.TIMED else {"timeout": "60s"}


def increment(tag, _):
    return at(f"{tag}count", op("counter add", amount=1))


def claim(tag, number):
    return at(f"{tag}name{number}", promises.claim("ann"))


class Writer:
    """One connection, which goes through `tags`."""

    def __init__(self, api, row, tags, numbers):
        self._api, self._connection = api, api.connection()
        self._tags, self._numbers = itertools.cycle(tags), numbers
        self.row = row
        self.done = []

    def step(self):
        write = self.row(next(self._tags), next(self._numbers))
        self.done.append((write, self._api.call(self._connection, write)))


def wrong_outcomes(done):
    failed = [result for _, result in done if not result["ok"]]
    print(f"{len(done)} writes, {len(failed)} failed", flush=True)
    wrong = [result for result in failed if not promises.is_retriable(result)]
    if wrong or len(failed) == len(done):
        yield (f"{len(wrong or failed)} of {len(done)} like "
               f"{promises.outcome((wrong or failed)[0])}")


def wrong_states(stage, row, done):
    """Each success has taken effect once, and no refusal has."""
    by_key = collections.defaultdict(list)
    for write, result in done:
        by_key[promises.read_of(write)["key"]].append((write, result))
    seen = promises.states(stage.everyone, [it[0][0] for it in by_key.values()])
    for (key, writes), state in zip(by_key.items(), seen):
        count = sum(result["ok"] for _, result in writes)
        value = count if row is increment else "ann"
        wanted = State(value if count else None)
        if state != wanted and not any(promises.is_unknown(result)
                                       for _, result in writes):
            yield f"{key} reads {state}, not {wanted}"


def rolling(stage):
    staying, *others = stage.start("abcd")
    owners = stage.owners_by_tag()
    # It forwards all writes to these, and some of the conditional ones to all.
    foreign = [tag for tag, it in owners.items() if staying.name not in it]
    api = callers.Http(stage.http_addresses[staying], **PATIENT)
    numbers = itertools.count()
    writers = [Writer(api, row, tags[i:] + tags[:i], numbers)
               for row, tags in ((increment, foreign), (claim, list(owners)))
               for i in range(CONNECTIONS_PER_ROW)]

    def await_permission(node):
        command = ["cluster", "health", "--can-stop", node.name]
        harness.wait_until(
            lambda: stage.cluster.run(command, staying, False).returncode == 0,
            f"permission to stop {node.name}")

    await_permission(others[0])
    with contextlib.ExitStack() as stack:
        loops = [stack.enter_context(Loop(it.step)) for it in writers]
        for node in itertools.islice(itertools.cycle(others),
                                     stage.options.restarts):
            for loop in loops:
                loop.await_rounds(2)
            await_permission(node)
            stage.restart(node)
    stage.await_whole()
    for row in increment, claim:
        done = [one for it in writers if it.row is row for one in it.done]
        for finding in (*wrong_outcomes(done), *wrong_states(stage, row, done)):
            yield f"{row.__name__}: {finding}"


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, rolling, restarts=3))
