#!/usr/bin/env python3
"""A device with a wrong clock goes by the time of most nodes.

  python3 tests/edge/wrong_clock_test.py --bin build/dev/bin \\
    --shim build/dev/lib/libshifted_clock.so
"""

import argparse
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time

from devices_test import Cluster, Shop, harness
import clock_test

TEN_YEARS = 10 * clock_test.YEAR
PATIENCE_SECONDS = 60


class Till:
    """Its commands have a clock of their own."""

    def __init__(self, cluster: Cluster, shim: str, name: str) -> None:
        self.name = name
        self.program = os.path.join(cluster.binaries, "dovetail")
        self.clock = clock_test.Clock(f"{name}.clock")
        self.environment = {**os.environ, "LD_PRELOAD": shim,
                            "SHIFTED_CLOCK": f"{name}.clock"}
        self.run(f"edge open {name} --node {cluster.nodes[0].address}")

    def run(self, command: str) -> str:
        done = subprocess.run(
            [self.program, *command.split()], env=self.environment,
            capture_output=True, text=True, check=False, timeout=120)
        harness.require(done.returncode == 0, f"{command}: {done.stderr}")
        return done.stdout

    def seconds_ahead(self) -> float:
        status = json.loads(self.run(f"edge status {self.name} --json"))
        return status["clock_ahead_ms"] / 1000

    def learn(self, seconds: int) -> None:
        """A node that has just started does not know the time yet."""
        self.clock.shift(seconds)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while abs(self.seconds_ahead() - seconds) > 30:
            harness.require(time.monotonic() < deadline,
                            f"it is {self.seconds_ahead()} s, not {seconds}")
            self.run(f"edge sync {self.name}")

    def give_an_hour(self, key: str) -> None:
        self.run(f"--edge {self.name} register write shop {key} open")
        self.run(f"--edge {self.name} expire shop {key} register 1h")
        self.run(f"--session {self.name}.session edge sync {self.name}")


def check_hour(shop: Shop, till: Till, key: str) -> None:
    shop.run(f"--session {till.name}.session ttl shop {key} register",
             r"\b5[5-9]m")


def check_list_and_ttl(shop: Shop, till: Till) -> None:
    name = till.name
    left = till.run(f"--edge {name} ttl shop {name}/wrong register --json")
    harness.require(3e6 < json.loads(left)["ttl_ms"] < 4e6, left)
    shop.run(f"list push-back chat {name} question --w all")
    till.run(f"edge subscribe {name} chat")
    till.run(f"edge sync {name}")
    till.run(f"--edge {name} list push-back chat {name} answer")
    till.run(f"edge sync {name}")
    shop.run(f"list read chat {name} --r all", "question.*answer")


def play(options: argparse.Namespace, directory: str) -> list[str]:
    binaries = str(pathlib.Path(options.bin).resolve())
    shim = os.path.abspath(options.shim)
    cluster, clocks = clock_test.cluster_with_clocks(binaries, shim, directory)
    clocks[0].shift(TEN_YEARS // 2)  # of the node that the devices talk to
    with contextlib.chdir(directory), cluster:
        shop = Shop(cluster)
        shop.run("bucket create brief --ttl 1h")
        for name, seconds in (("early", -TEN_YEARS), ("late", TEN_YEARS)):
            till = Till(cluster, shim, name)
            till.learn(seconds)
            said = "3650 days " + ("ahead" if seconds > 0 else "behind")
            harness.require(said in till.run(f"edge status {name}"), said)
            till.give_an_hour(f"{name}/wrong")
            check_hour(shop, till, f"{name}/wrong")
            check_list_and_ttl(shop, till)
            till.clock.shift(1000 - time.time())
            till.run(f"--edge {name} set add brief {name} x")
            harness.require(
                "never" in till.run(f"--edge {name} ttl brief {name} set"),
                "a default TTL counts from a clock that was reset")
            till.give_an_hour(f"{name}/no-battery")
            check_hour(shop, till, f"{name}/no-battery")
            till.clock.shift(0)
            till.give_an_hour(f"{name}/put-right")
            check_hour(shop, till, f"{name}/put-right")
            harness.require(till.seconds_ahead() == 0, "it is still corrected")
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--shim", required=True)
    sys.exit(harness.run("wrong clock", parser, play))
