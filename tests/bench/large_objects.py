#!/usr/bin/env python3
"""How long does it take to do something with one large set?

  python3 tests/bench/large_objects.py --bin build/release/bin \\
      [--elements 1000 --elements 100000 --elements 1000000] [--set LINE]

Three nodes hold one set of so many elements. It is read in pages, listed among
few other keys, backed up, moved to a fourth node that takes the place of one,
cleared, written again and left to expire. Prints for each how many seconds it
took, and how many of CPU at all nodes together, which others on the machine do
not change: what grows faster than the set is a fault. --set adds a line to what
the nodes are configured with.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import time
from typing import Any, Callable

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster  # noqa: E402
from harness import wait_until  # noqa: E402
from join_test import by_name, commit  # noqa: E402

Operation = dict[str, Any]

BUCKET = "b"
KEY = "large"
PER_OPERATION = 1_000
PER_PAGE = 10_000
OTHER_KEYS = 100
SECONDS_MAX = 900
LOOK_SECONDS = 0.1
# From when an object expires until it is removed (docs/reference.md, "Limits").
GRACE_SECONDS = 10


def operation(verb: str, key: str = KEY, **more: Any) -> Operation:
    return {"type": "set", "verb": verb, "bucket": BUCKET, "key": key, **more}


def run_all(cluster: Cluster, operations: list[Operation],
            *flags: str) -> list[dict[str, Any]]:
    results = list(verify.execute(
        cluster.exec_command(cluster.nodes[0], *flags), operations))
    harness.require(len(results) == len(operations), "answers are missing")
    for result in results:
        harness.require(result["ok"], f"{result}")
    return results


def wait_long(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + SECONDS_MAX
    while not condition():
        harness.require(time.monotonic() < deadline,
                        f"not within {SECONDS_MAX} s: {what}")
        time.sleep(LOOK_SECONDS)


def cpu_seconds(cluster: Cluster) -> float:
    """Of all nodes since they were started."""
    ticks = 0
    for node in cluster.nodes:
        with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


class Table:
    """Seconds, and seconds of CPU of all nodes, by what was done; prints them
    as they come."""

    def __init__(self, cluster: Cluster, elements: int) -> None:
        self.cluster = cluster
        self.elements = elements
        self.seconds: dict[str, tuple[float, float]] = {}

    def time(self, what: str, work: Callable[[], str | None],
             waits: float = 0) -> None:
        """`waits`: so many seconds of it are to pass in any case."""
        begin, cpu = time.monotonic(), cpu_seconds(self.cluster)
        told = work()
        self.seconds[what] = (time.monotonic() - begin - waits,
                              cpu_seconds(self.cluster) - cpu)
        print(f"  {self.elements} elements, {what}: {self.cell(what)}"
              f"{f' ({told})' if told else ''}", flush=True)

    def cell(self, what: str) -> str:
        return "{:.1f}, {:.1f}".format(*self.seconds[what])


def add(cluster: Cluster, elements: int) -> None:
    run_all(cluster, [
        operation("add", elements=[f"element-{i}" for i in range(
            first, min(first + PER_OPERATION, elements))])
        for first in range(0, elements, PER_OPERATION)], "--timeout", "60s")


def read(cluster: Cluster, elements: int) -> None:
    """All of it, page by page, by two of the three."""
    count, after = 0, {}
    while True:
        page = run_all(cluster, [
            operation("read", limit=PER_PAGE, **after)])[0]["value"] or []
        count += len(page)
        if len(page) < PER_PAGE:
            break
        after = {"after": page[-1]}
    harness.require(count == elements, f"{count} of {elements} were read")


def list_keys(cluster: Cluster) -> None:
    keys = cluster.run(["keys", BUCKET], cluster.nodes[0]).stdout.splitlines()
    harness.require(len(keys) == OTHER_KEYS + 1, f"{len(keys)} keys listed")


def back_up(cluster: Cluster) -> None:
    cluster.run(["backup", "create", "one"], cluster.nodes[0])


def transfers(cluster: Cluster) -> dict[str, Any]:
    done = cluster.run(["cluster", "transfers", "--json"], cluster.nodes[0],
                       check=False)
    return json.loads(done.stdout) if done.stdout else {"silent": ["all"]}


def plan_move(cluster: Cluster) -> float:
    """Node d is to take the place of the last one. What the plan says, in
    seconds, once all nodes have said what they carry."""
    node = cluster.nodes[0]
    cluster.join("d")
    wait_until(lambda: all(
        "d" in by_name(cluster.view(one)) for one in cluster.nodes),
        "all know d")
    cluster.run(["cluster", "replace", cluster.nodes[2].name, "d"], node)

    def plan() -> dict[str, Any]:
        return json.loads(cluster.run(["cluster", "plan", "--json"],
                                      node).stdout)

    wait_until(lambda: "seconds" in plan(), "the plan says how long it takes")
    return plan()["seconds"]


def move(cluster: Cluster, elements: int, planned: float) -> str:
    """Until d has all, and so says. Returns what was said of it meanwhile."""
    begin = time.monotonic()
    commit(cluster, cluster.nodes[0])
    said = []

    def is_done() -> bool:
        seen = transfers(cluster)
        if seen.get("left_ms") is not None:
            said.append((time.monotonic() - begin, seen["left_ms"] / 1000))
        return (rows(cluster)[-1] >= elements and not seen["silent"] and
                seen["partitions"] == 0)

    wait_long("the new owner has all", is_done)
    told = f"planned: {planned} s"
    if said:
        at, left = said[len(said) // 2]
        told += f"; {left:.1f} s left after {at:.1f}"
    return told


def rows(cluster: Cluster) -> list[int]:
    return [sum(p["row_entries"] for p in cluster.digest(node)["partitions"])
            for node in cluster.nodes]


def clear(cluster: Cluster) -> None:
    run_all(cluster, [operation("clear")], "--timeout", "300s")


def expire(cluster: Cluster) -> None:
    run_all(cluster, [operation("expire", ttl_ms=1)])
    wait_long("all of it is removed",
              lambda: max(rows(cluster)) <= OTHER_KEYS)


def measure(options: argparse.Namespace, directory: str,
            elements: int) -> Table:
    settings = "\n".join(["replicas = 3", *(options.set or [])])
    with Cluster(options.bin, directory, settings) as cluster:
        table = Table(cluster, elements)
        run_all(cluster, [operation("add", f"other-{i}", elements=["x"])
                          for i in range(OTHER_KEYS)])
        table.time("add", lambda: add(cluster, elements))
        table.time("read", lambda: read(cluster, elements))
        table.time("list", lambda: list_keys(cluster))
        table.time("back up", lambda: back_up(cluster))
        planned = plan_move(cluster)
        table.time("move", lambda: move(cluster, elements, planned))
        table.time("clear", lambda: clear(cluster))
        add(cluster, elements)
        table.time("expire", lambda: expire(cluster), GRACE_SECONDS)
        cluster.stop_all()
    return table


def test(options: argparse.Namespace, directory: str) -> list[str]:
    tables = []
    for elements in options.elements or [1_000]:
        at = os.path.join(directory, str(elements))
        os.mkdir(at)
        tables.append(measure(options, at, elements))
    print("| | " + " | ".join(f"{t.elements:,}" for t in tables) + " |\n|---|" +
          "---|" * len(tables))
    for what in tables[0].seconds:
        print(f"| {what} | " +
              " | ".join(t.cell(what) for t in tables) + " |")
    return []


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--elements", type=int, action="append")
    parser.add_argument("--set", action="append")
    return harness.run("large", parser, test)


if __name__ == "__main__":
    sys.exit(main())
