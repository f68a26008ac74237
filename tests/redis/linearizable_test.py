#!/usr/bin/env python3
"""With the default settings, Redis commands on five nodes are linearizable
while nodes are killed, paused and cut off.

  python3 tests/redis/linearizable_test.py --bin build/dev/bin --faults 12

Clients at all nodes race on a few keys at a time, and keep returning to older
ones, where a write that failed would show up.
"""

import collections
import itertools
import os
import random
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import history  # noqa: E402
from wire import Client, harness  # noqa: E402
import promises  # noqa: E402

PORT = 6379  # each node has its own network namespace
CALLS_PER_KEY = 16
FAR_AHEAD = 1 << 33
WITHOUT_EFFECT = (b"-NOREPLICAS", b"-LOADING", b"-TRYAGAIN", b"*-1")
KEYS_PER_FAULT = 60  # after the nodes have noticed it


class Race:
    """What the clients share."""

    def __init__(self):
        self.numbers = itertools.count(1)
        self.calls = collections.defaultdict(list)
        self.stop = threading.Event()

    def draw(self):
        number = next(self.numbers)
        newest = number // CALLS_PER_KEY
        back = random.choice([0, 0, random.randrange(4), random.randrange(200)])
        index = max(0, newest - back)
        key, value = f"k{index}", 100 * number
        choices = [read_of(key), read_of(key), ("del", key),
                   ("expiretime", key), ("expireat", key, FAR_AHEAD + number)]
        if read_of(key)[0] == "lrange":
            choices += 2 * [("rpush", key, value), ("lpop", key)]
        else:
            choices += [("set", key, value), ("set", key, value, "nx"),
                        ("set", key, 1, "nx"), ("incr", key), ("incr", key),
                        ("cas", key, None, value),
                        *2 * [("eval", history.SELL, 1, key)]]
        return key, random.choice(choices)


def read_of(key):
    return ("get", key) if int(key[1:]) % 3 else ("lrange", key, 0, -1)


class Racer(threading.Thread):
    """A client of one node, which connects again when it has to."""

    def __init__(self, race, node):
        super().__init__(daemon=True)
        self.race, self.node = race, node
        self.answered = 0

    def call(self, client, key, words):
        commands = [words]
        if words[0] == "cas":
            watched, seen = client.call("watch", key), client.call("get", key)
            if watched != history.OK or seen.startswith(b"-"):
                client.call("unwatch")
                return
            words = ("cas", key, seen, words[3])
            commands = [("multi",), ("set", key, words[3]), ("exec",)]
        call = history.Call(words, None, time.monotonic())
        try:
            client.send(commands)
            reply = [client.read() for _ in commands][-1]
        except OSError:
            self.race.calls[key].append(call)
            raise
        text = reply[-1] if words[0] == "cas" else b"".join(reply)
        if text.startswith(b"-ERR maybe"):
            self.race.calls[key].append(call)
        elif not text.startswith(WITHOUT_EFFECT):
            self.race.calls[key].append(
                call._replace(reply=text, ended=time.monotonic()))
            self.answered += 1

    def run(self):
        while not self.race.stop.wait(0.05):
            try:
                client = Client(PORT, host=self.node.place.host)
                while not self.race.stop.wait(random.uniform(0, 0.02)):
                    self.call(client, *self.race.draw())
            except OSError:
                continue


def await_answers(racers):
    for racer, wanted in [(one, one.answered + 40) for one in racers]:
        harness.wait_until(lambda: racer.answered >= wanted,
                           f"node {racer.node.name} to serve its clients")


def harm(stage, race, kind):
    node, other = random.sample(stage.nodes, 2)
    print(f"  {kind}: {node.name}", flush=True)

    def without(*nodes):
        return [one for one in stage.nodes if one not in nodes]

    def race_on(*sides):
        stage.await_sides(*sides)
        wanted = len(race.calls) + KEYS_PER_FAULT
        harness.wait_until(lambda: len(race.calls) >= wanted,
                           "the clients to go on during the fault")

    if kind == "kill":
        node.process.kill()
        node.process.wait()
        race_on(without(node))
        stage.cluster.launch(node)
        stage.cluster.wait_ready(node)
    elif kind == "pause":
        with stage.stalled(node):
            race_on(without(node))
    else:
        with stage.cut_off(node, other):
            race_on([node, other], without(node, other))
    stage.await_sides(stage.nodes)


def under_faults(stage):
    for node in stage.create("abcde", promises.hosts()):
        node.environment["DOVETAILD_REDIS_LISTEN"] = f"{node.place.host}:{PORT}"
    race = Race()
    racers = [Racer(race, node) for node in stage.start() for _ in range(2)]
    for racer in racers:
        racer.start()
    await_answers(racers)
    kinds = itertools.cycle(["partition", "kill", "pause"])
    for kind in itertools.islice(kinds, stage.options.faults):
        harm(stage, race, kind)
        await_answers(racers)
    race.stop.set()
    for racer in racers:
        racer.join()

    reader = Client(PORT, host=stage.nodes[0].place.host)
    for key, calls in race.calls.items():
        began = time.monotonic()
        reply = reader.expect_soon((b"$", b"*"), *read_of(key))
        calls.append(history.Call(read_of(key), reply, began, time.monotonic()))
        if not history.is_linearizable(calls):
            yield f"{key} is not linearizable: " + "; ".join(
                f"{call.words[0]} {call.words[2:]} {call.reply!r}"
                for call in calls)
    every = list(itertools.chain(*race.calls.values()))
    print(f"  {len(every)} calls on {len(race.calls)} keys; "
          f"{sum(call.reply is None for call in every)} in doubt")


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, under_faults, with_hosts=[under_faults],
                           faults=3))
