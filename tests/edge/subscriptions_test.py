#!/usr/bin/env python3
"""Devices mirror parts of four secured nodes, whose rights and data change.

  python3 tests/edge/subscriptions_test.py --bin build/dev/bin
"""

import argparse
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
from typing import Iterator

from devices_test import Cluster, Shop, harness, poor_link_to

ELEMENTS = 30_000
STOP_SECONDS_MAX = 15  # a held call would last for 25


def rights(shop: Shop, verb: str, which: str) -> None:
    for node in shop.cluster.nodes:
        shop.run(f"--node {node.address} {verb} edge/* {which}")


def refusals(shop: Shop) -> None:
    shop.open("till", shop.cluster.nodes[0].address)
    for i in range(20):  # also in partitions that its node does not own
        shop.run(f"--w all counter add shop stock/{i} 5")
    shop.run("edge subscribe till shop stock/", r"stock/ \(not read yet\)")
    shop.run("--edge till counter read shop stock/1", "has not fetched all")
    shop.run("edge sync till", "refused.*grant edge/till read,list shop", 1)
    rights(shop, "grant", "read,list,write,delete shop")
    shop.run("edge sync till", "ok, 0 sent, 0 pending, 20 received")
    shop.run("--edge till counter read shop stock/1", r"\A5\n\Z")
    rights(shop, "revoke", "read shop")
    shop.run("edge sync till", "is refused", 1)
    shop.run("--edge till keys shop", r"\Adovetail: note: ")
    rights(shop, "grant", "read,list,write,delete shop")
    shop.run("edge sync till", "20 received")


def narrowing(shop: Shop) -> None:
    shop.run("edge subscribe till shop stock/1")
    shop.run("edge unsubscribe till shop stock/", r"stock/1 \(held\)")
    shop.run("edge unsubscribe till shop stock/", "no .*subscription", 1)
    shop.run("--edge till counter read shop stock/2", "subscri")
    shop.run("--w all delete shop stock/3 --all")
    shop.run("--w all delete shop stock/13 --all")
    shop.run("edge subscribe till shop stock/")
    shop.run("edge sync till")
    shop.run("--edge till counter read shop stock/2", r"\A5\n\Z")
    shop.run("--edge till keys shop --prefix stock/",
             r"\A(stock/\d+ counter\n){18}\Z")


def large_set(shop: Shop) -> None:
    shop.run("--w all exec", lines="".join(json.dumps(
        {"type": "set", "verb": "add", "bucket": "shop", "key": "big",
         "elements": [f"{i:032}" for i in range(first, first + 1000)]}) + "\n"
        for first in range(0, ELEMENTS, 1000)))
    with poor_link_to(shop.cluster.nodes[0].address, down=True) as link:
        shop.open("ship", link)
        shop.run("edge subscribe ship shop big")
        shop.run("edge sync ship")
    shop.run("--edge ship set read shop big",
             rf"^{{(\d+(, |}})){{{ELEMENTS}}}$")
    shop.run(f"--w all set remove shop big {7:032}")
    shop.open("ship")
    shop.run("edge sync ship --json", r'"received":1,"received_bytes":\d{1,4}}')


def program_in_c(shop: Shop) -> None:
    """It is told of a change although the node that held its call stops."""
    shop.cluster.ca("issue", "edge", "c")
    first, second = shop.cluster.nodes[:2]
    program = subprocess.Popen(
        [os.path.join(shop.cluster.binaries, "edge_c_program"), "in-c",
         f"{first.address},{second.address}", "ca/edge-c.pem"],
        stdout=subprocess.PIPE, text=True)
    try:
        said = program.stdout.readline()
        harness.require(said == "waiting\n", f"the program in C says {said}")
        for node in (first, second):
            harness.heal(shop.cluster)
            node.process.send_signal(signal.SIGTERM)
            shop.cluster.wait_stopped(node, STOP_SECONDS_MAX)
        shop.run("map read shop c/ann",
                 'city:register: "Graz", visits:counter: -7')
        shop.run("counter add shop c/bell 3")
        said = program.communicate(timeout=60)[0]
        harness.require(said == "3\n", f"the program in C says {said}")
    finally:
        program.kill()
    harness.heal(shop.cluster)


def restored_cluster(shop: Shop) -> None:
    nodes = shop.cluster
    nodes.stop_all()
    for node in nodes.nodes:
        shutil.copytree(node.data, node.data + ".old")
    harness.heal(nodes)
    shop.run("counter add shop stock/1 100")
    shop.run("--edge till counter add shop stock/1 10")
    shop.run("edge sync till")
    nodes.stop_all()
    for node in nodes.nodes:
        shutil.rmtree(node.data)
        os.rename(node.data + ".old", node.data)
    harness.heal(nodes)
    shop.run("edge sync till", "resent 1 of its own writes")
    shop.run("counter read shop stock/1", "^15$")
    shop.run("--edge till counter read shop stock/1", "^15$")


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    binaries = os.path.abspath(options.bin)
    with (contextlib.chdir(directory),
          Cluster(binaries, directory, names="abcd", shards=2) as nodes):
        for story in (refusals, narrowing, large_set, program_in_c,
                      restored_cluster):
            story(Shop(nodes))
    yield from ()


if __name__ == "__main__":
    sys.exit(harness.run("subscriptions", harness.parser_of(__doc__), play))
