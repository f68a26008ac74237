"""Runs the scenarios of docs/semantics.md through Python.

Each replica of a scenario is an edge, and `sync` goes through the cluster. A
scenario with one writer also runs on a client. Those that cut links, reorder
messages or change the ring are left out. Clocks are not shifted.
"""

import re
import shlex
import time

from fixture import ClusterCase, blocks, main, unique

SECOND = 0.1  # real seconds for one of a scenario
SCENARIOS = [text for text in blocks("docs/semantics.md", "scenario")
             if not re.search(r"^(cut|ship|replace) ", text, re.M)]


def shown(value):
    """In the notation of scenarios, without quotes."""
    if isinstance(value, dict):
        return "{%s}" % ", ".join(f"{name}:{kind}: {shown(inner)}"
                                  for (name, kind), inner in value.items())
    if isinstance(value, (set, list)):
        return "{%s}" % ", ".join(sorted(value))
    if isinstance(value, bool):
        return str(value).lower()
    return "absent" if value is None else str(value)


def seconds(word):
    return int(word.rstrip("s")) * SECOND


class Scenario:
    def __init__(self, case, on_client):
        self.case = case
        self.on_client = on_client
        self.bucket = unique()
        self.replicas = {}
        self.tokens = {}
        self.due = time.time()  # the time if only waits took any

    def handle(self, node, kind, path):
        key, *fields = path.split("/")
        bucket = self.replicas[node].bucket(self.bucket, w="all")
        handle = getattr(bucket, kind)(key)
        for name, kind in (field.split(":") for field in fields):
            handle = getattr(handle, kind)(name)
        return handle

    def object(self, node, name):
        return self.handle(node, *reversed(name.split(":")))

    def step(self, words, **options):
        match words:
            case ["nodes", *names]:
                self.replicas = {
                    name: self.case.db if self.on_client
                    else self.case.edge(self.bucket) for name in names}
            case ["bucket", _, "ttl", ttl]:
                self.case.cli("bucket", "create", self.bucket, "--ttl",
                              f"{seconds(ttl):.0f}s")
                self.case.everywhere("bucket", "list", printing=self.bucket)
                self.step(["nodes", *self.replicas])
            case ["sync", *names]:
                if not self.on_client:
                    self.case.sync(*map(self.replicas.get, names))
            case ["wait", duration]:
                time.sleep(seconds(duration))
                self.due += seconds(duration)
            case ["expect", "all", *rest]:
                for node in self.replicas:
                    self.step(["expect", node, *rest])
            case ["expect", node, "expires", name, "=", left, *_]:
                end = self.object(node, name).observe().expires
                self.case.assertEqual(end is None, int(left) == 0)
                if end:
                    # A busy machine also spends the TTL between the waits.
                    at = end.timestamp() - seconds(left)
                    self.case.assertGreater(at, self.due - 15 * SECOND)
                    self.case.assertLess(at, time.time() + 15 * SECOND)
            case ["expect", node, kind, key, "=", *value]:
                self.case.assertEqual(
                    shown(self.handle(node, kind, key).read()), " ".join(value))
            case [*rest, quorum] if quorum.startswith("w="):
                self.step(rest)  # every write here waits for all owners
            case [_, "clock", _]:
                pass
            case [token, "=", node, kind, "read", key]:
                self.tokens[token] = self.handle(node, kind, key).observe()
            case [*rest, "with", token]:
                self.step(rest, token=self.tokens[token].token)
            case [node, "delete", name]:
                self.object(node, name).delete()
            case [node, "expire", name, ttl]:
                self.object(node, name).expire(seconds(ttl))
            case [node, "map", path, "remove", field]:
                self.handle(node, "map", path).remove(*field.split(":"))
            case ([node, "map" as kind, path, verb, *arguments]
                  | [node, kind, verb, path, *arguments]):
                handle = self.handle(node, kind, path)
                if verb == "add" and type(handle).__name__ in ("Counter",
                                                               "String"):
                    arguments = map(int, arguments)
                getattr(handle, verb.replace("-", "_"))(*arguments, **options)
            case _:
                self.case.fail(f"unknown step: {words}")


def run_all(case, scenarios):
    case.assertGreater(len(scenarios), 3)
    for text in scenarios:
        for on_client in {False, "\nB " not in text}:
            with case.subTest(text, on_client=on_client):
                scenario = Scenario(case, on_client)
                for line in text.splitlines():
                    scenario.step(shlex.split(line, comments=True))
                    time.sleep(0.002)  # later writes get later timestamps
    print(f"{len(scenarios)} scenarios")


class Merging(ClusterCase):
    def test_scenarios(self):
        run_all(self, [text for text in SCENARIOS if "\nwait " not in text])


class Expiry(ClusterCase):
    def test_scenarios(self):
        run_all(self, [text for text in SCENARIOS if "\nwait " in text])


main()
