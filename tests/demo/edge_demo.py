#!/usr/bin/env python3
"""Devices and a cluster edit the same data apart, and end up with all of it.

  python3 tests/demo/edge_demo.py --bin build/release/bin
"""

import argparse
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
from typing import Any, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import demo  # noqa: E402
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402
from edit_list import BUCKET, Edit, EditList, random_edit  # noqa: E402

OFFICE = "office"  # works on the cluster itself
DEVICES = ("till", "van", "phone")
EDITS = 200  # of each side, in each spell


class Shop:
    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster = cluster
        self.random = random.Random(seed)
        self.edits = EditList((OFFICE, *DEVICES))

    def run(self, *words: str, lines: str = "") -> str:
        nodes = ",".join(node.address for node in self.cluster.nodes)
        done = subprocess.run(
            [os.path.join(self.cluster.binaries, "dovetail"), *words],
            env={**os.environ, "DOVETAIL_NODES": nodes}, input=lines,
            capture_output=True, text=True, check=False, timeout=600)
        harness.require(done.returncode == 0, f"dovetail {' '.join(words)}: "
                        f"{done.stderr}{done.stdout[-300:]}")
        return done.stdout

    def execute(self, side: str, lines: list[dict[str, Any]]) -> list[Any]:
        """One after the other; the values that they return."""
        where = (("--w", "all", "--timeout", "1m") if side == OFFICE
                 else ("--edge", side))
        printed = self.run(*where, "exec", "--in-flight", "1", lines="".join(
            json.dumps(line) + "\n" for line in lines))
        return [json.loads(line).get("value") for line in printed.splitlines()]

    def edit(self, side: str, *edits: Edit) -> None:
        self.execute(side, [edit.line() for edit in edits])
        for edit in edits:
            self.edits.note(side, edit)

    def work(self, side: str) -> None:
        self.edit(side, *(random_edit(self.random, side) for _ in range(EDITS)))

    def settle(self) -> None:
        differences = demo.wait_until_identical(self.cluster)
        harness.require(not differences, f"nodes differ: {differences}")

    def sync(self, device: str) -> str:
        printed = self.run("edge", "sync", device).strip()
        self.edits.meet(device, OFFICE)
        return printed

    def copy(self, device: str, to: str) -> None:
        shutil.rmtree(to, ignore_errors=True)
        shutil.copytree(device, to)
        self.edits.copy(device, to)

    def differences(self, side: str) -> Iterator[str]:
        expected = self.edits.seen_by(side)
        shown = self.execute(side, [place.line("read") for place in expected])
        for (place, value), found in zip(expected.items(), shown, strict=True):
            if found != value:
                yield f"{side} shows {found} for {place}; the list has {value}"

    def show(self, side: str) -> None:
        places = [edit.place for edit in OPENING]
        shown = self.execute(side, [place.line("read") for place in places])
        for place, value in zip(places, shown):
            print(f"     {str(place):24} {json.dumps(value)}")


OPENING = (Edit.add("list/family", "milk"), Edit.count("stock/apples", 100),
           Edit.write("doc/offer", "title", "Spring sale"))


def equip(shop: Shop) -> None:
    print("1. Five nodes run, all with certificates. A till, a van and a phone "
          "get theirs,\n   subscribe to the shop, and fetch it:")
    for node in shop.cluster.nodes:  # none has to hear of it first
        shop.run("--node", node.address, "grant", "edge/*",
                 "read,list,write,delete", BUCKET)
    shop.edit(OFFICE, *OPENING)
    shop.work(OFFICE)
    for device in DEVICES:
        shop.cluster.ca("issue", "edge", device)
        shop.run("edge", "open", device, "--identity", f"ca/edge-{device}.pem")
        shop.run("edge", "subscribe", device, BUCKET)
        shop.sync(device)
    shop.show("phone")


def part(shop: Shop) -> Iterator[str]:
    print("\n2. The devices go offline, and everybody goes on working.\n"
          "     the till sells 3 apples, the van 20, the office takes in 50\n"
          "     the phone strikes milk off the list and adds tea\n"
          "     the phone and the office each give the offer a new title\n"
          f"   Each side also makes {EDITS} random edits of shared lists, "
          "counters and documents.")
    shop.edit("till", Edit.count("stock/apples", -3))
    shop.edit("van", Edit.count("stock/apples", -20))
    shop.edit("phone", Edit.remove("list/family", "milk"),
              Edit.add("list/family", "tea"),
              Edit.write("doc/offer", "title", "Easter sale"))
    shop.edit(OFFICE, Edit.count("stock/apples", 50),
              Edit.write("doc/offer", "title", "Big spring sale"))
    for side in (OFFICE, *DEVICES):
        shop.work(side)
        yield from shop.differences(side)


def mishaps(shop: Shop) -> Iterator[str]:
    print("\n3. The van's disk is backed up. It sells 7 more apples and syncs; "
          "then its disk breaks,\n   and is restored: it takes its sale of 20 "
          "for unsent, and knows nothing of the 7.")
    shop.copy("van", "backup")
    shop.edit("van", Edit.count("stock/apples", -7))
    shop.work("van")
    shop.sync("van")
    shop.settle()
    shop.copy("backup", "van")
    print("   A second till is made by copying the first, unsent sale and all. "
          "Each sells 1 more.")
    shop.copy("till", "till2")
    for side in ("till", "till2"):
        shop.edit(side, Edit.count("stock/apples", -1))
    for side in (OFFICE, "till2", *DEVICES):
        shop.work(side)
        yield from shop.differences(side)


def reunite(shop: Shop) -> Iterator[str]:
    lost = shop.random.choice(shop.cluster.nodes)
    print(f"\n4. Node {lost.name} is killed. The devices come back:")
    shop.cluster.kill(lost)
    devices = ("till2", *DEVICES)
    for device in devices:
        print(f"     {device:6} {shop.sync(device)}")
    harness.heal(shop.cluster)
    shop.settle()
    for device in devices:
        shop.sync(device)
    print("\n5. The node is back, and all sync once more. Every side shows:")
    shop.show("van")
    print("   Milk stays struck off. 100 - 3 - 20 + 50 - 7 - 1 - 1 is 118: no "
          "sale counts twice.\n   Both titles are kept, for a person to pick.")
    for side in (OFFICE, *devices):
        yield from shop.differences(side)
    print(f"\nCompared with a plain list of all {len(shop.edits)} edits: "
          "the cluster and four devices.")


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    binaries = os.path.abspath(options.bin)
    with (contextlib.chdir(directory),
          Cluster(binaries, directory, names="abcde") as cluster):
        shop = Shop(cluster, options.seed)
        equip(shop)
        for chapter in (part, mishaps, reunite):
            yield from chapter(shop)


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    harness.add_seed(parser)
    sys.exit(harness.run("edge-demo", parser, play,
                         "OK: every edit is there, exactly once"))
