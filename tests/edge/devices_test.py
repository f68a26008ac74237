#!/usr/bin/env python3
"""Devices write offline, and their edits reach three secured nodes once each.

  python3 tests/edge/devices_test.py --bin build/dev/bin \\
    --shim build/dev/lib/libshifted_clock.so
"""

import argparse
import contextlib
import json
import os
import pathlib
import platform
import re
import select
import shutil
import socket
import socketserver
import subprocess
import sys
import threading
from typing import Callable, Iterator
from unittest import mock

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import clock_test  # noqa: E402
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402

WRITES = 10_000
LINK_BYTES = 200_000  # after so many in one direction a poor link breaks
# With Debian 13's libraries, an empty edge already takes 4 MiB more.
DEBIAN_12 = platform.freedesktop_os_release().get("VERSION_ID") == "12"
# Without mapped files, whose resident part depends on the page cache.
MEMORY_MIB_MAX = 14 if DEBIAN_12 else 18
SYNC_MS_MAX = 30_000


class Shop:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.nodes = ",".join(node.address for node in cluster.nodes)

    def run(self, command: str, says: str = "", status: int = 0,
            lines: str = "") -> None:
        """`says`: a pattern of what it prints."""
        done = subprocess.run(
            [os.path.join(self.cluster.binaries, "dovetail"), *command.split()],
            env={**os.environ, "DOVETAIL_NODES": self.nodes}, input=lines,
            capture_output=True, text=True, check=False, timeout=120)
        printed = done.stdout + done.stderr
        harness.require(done.returncode == status and re.search(says, printed),
                        f"{command}: {done.returncode}, {printed[-500:]}")

    def sync_fails(self, edge: str, ms: int, says: str, status: int,
                   check: Callable[[], None] = lambda: None) -> None:
        """The timeout is waited out, so when untimed it grows only if the sync
        did not get far enough."""
        while True:
            try:
                self.run(f"edge sync {edge} --timeout {ms}ms", says, status)
                return check()
            except harness.Wrong:
                if harness.TIMED or ms >= SYNC_MS_MAX:
                    raise
                ms *= 2

    def open(self, name: str, nodes: str = "") -> None:
        self.cluster.ca("issue", "edge", name)
        self.run(f"edge open {name} --identity ca/edge-{name}.pem "
                 f"--node {nodes or self.nodes}", f"^edge/{name},")

    def grant(self, bucket: str, rights: str = "write") -> None:
        for node in self.cluster.nodes:  # none has to hear of it first
            self.run(f"--node {node.address} grant edge/* {rights} {bucket}")


def copies(shop: Shop) -> None:
    """Before the first contact, when the partitions are a wrong guess."""
    shop.open("till")
    shop.run("--edge till counter add shop sold 1",
             "^ok, on this device, on disk$")
    shop.run("--edge till set add shop list milk tea")
    shutil.copytree("till", "image")
    shutil.copytree("till", "clone")
    shop.run("--edge till counter add shop sold 10")
    shop.run("--edge till set remove shop list tea")
    shop.run("edge sync till", "ok, 4 sent")
    shutil.rmtree("till")
    shutil.copytree("image", "till")
    shop.run("--edge till counter add shop sold 100")
    shop.run("--edge clone counter add shop sold 1000")
    shop.run("edge sync till")
    shop.run("edge sync clone")
    shop.run("counter read shop sold", "^1111$")
    shop.run("set read shop list", "^{milk}$")
    shop.run("--edge clone get shop sold", "^counter: 1001\n.*own writes")
    shop.run("--edge clone export shop", '"amount":1001')
    shop.run("--edge clone status", "not to `status`", 2)
    shop.run("--edge typo set add shop list x", "typo is not an edge", 1)


def refusals(shop: Shop) -> None:
    shop.run("--edge till counter add prices tea 5")
    shop.run("--edge till counter add shop beside 1")
    shop.run("edge sync till", "1 refused.*dovetail grant edge/till write", 1)
    shop.run("counter read shop beside", "^1$")
    shop.run("--edge till counter add prices tea 2")
    shop.run("edge refused till", "counter add prices tea: edge/till may not")
    shop.run("edge status till --json", '"waiting":1,"taken":0,"refused":1')
    shop.grant("prices")
    shop.run("edge sync till", "ok, 2 sent")
    shop.run("counter read prices tea", "^7$")


def sessions(shop: Shop) -> None:
    shop.run("--edge till counter add shop handed 3")
    pathlib.Path("no.session").write_text("a letter", encoding="utf-8")
    shop.run("--session no.session edge sync till", "not a session file", 2)
    shop.run("--session till.session edge sync till", "ok, 1 sent")
    harness.require(os.path.getsize("till.session") > 10, "it names no write")
    shop.run("--session till.session --r 1 counter read shop handed", "^3$")
    shop.run("--session nowhere/s edge sync till", "cannot write the sess", 4)
    shop.run("--session till.session --edge till keys shop", "edge sync", 2)


def discarding(shop: Shop) -> None:
    shop.run("--edge till counter add vault gold 5")
    shop.run("--edge till set add vault keys mine")
    shop.run("edge sync till", "2 refused", 1)
    shop.run("--edge till counter add vault gold 2")
    shop.run("edge discard till vault", "specify BUCKET and KEY", 2)
    shop.run("edge discard till vault keys --all", "excludes", 2)
    shop.run("edge discard till vault gold", "ok, 2 discarded, 1 still refused")
    shop.run("edge discard till --all --json", '"discarded":1,"refused":0')
    shop.run("--edge till keys vault", "^dovetail: note")
    shop.run("edge sync till", "ok, 0 sent")


def identities(shop: Shop) -> None:
    """A device works before it has a certificate, and while that is no good."""
    shop.run("edge open van --cluster demo --name van --identity van.pem")
    shop.run("--edge van counter add shop trips 1")
    shop.sync_fails("van", 500, "van.pem", 3)
    shutil.copy("ca/edge-till.pem", "van.pem")
    shop.sync_fails("van", 500, "but this edge is", 3)
    shop.cluster.ca("issue", "edge", "van")
    shutil.copy("ca/edge-van.pem", "van.pem")
    shop.run("edge sync van")
    shop.run("edge sync van --identity van.pem", "uses its saved", 2)
    shop.run("edge open found --cluster demo --name lost --identity none.pem")
    shop.run("--edge found counter add shop trips 10")
    shop.run("edge open found --identity van.pem", "or as an admin", 1)
    shop.run("edge open found --identity ca/admin.pem")
    shop.run("edge sync found")
    shop.run("counter read shop trips", "^11$")


def expired(shop: Shop, shim: str) -> None:
    """The certificate runs out while the device is offline."""
    shop.open("barge")
    shop.run("--edge barge counter add shop miles 1")
    os.remove("ca/edge-barge.pem")
    clock_test.Clock("past.clock").shift(-20 * clock_test.YEAR)
    with mock.patch.dict(os.environ, LD_PRELOAD=shim,
                         SHIFTED_CLOCK="past.clock"):
        shop.cluster.ca("issue", "edge", "barge")
    shop.run("--edge barge counter add shop miles 10")
    shop.sync_fails("barge", 500, "certificate expired on", 3)
    shop.run("--edge barge counter read shop miles", "^11\n")
    os.remove("ca/edge-barge.pem")
    shop.cluster.ca("issue", "edge", "barge")
    shop.run("edge sync barge", "ok, 2 sent")
    shop.run("counter read shop miles", "^11$")


def lost(shop: Shop) -> None:
    """Who finds the device gets nothing in, and what it had sent stays."""
    shop.open("phone", shop.cluster.nodes[0].address)
    shop.run("--edge phone counter add shop calls 1")
    shop.run("edge sync phone", "ok, 1 sent")
    shop.run(f"--node {shop.cluster.nodes[0].address} deny edge/phone")
    shop.run("--edge phone counter add shop calls 10")
    shop.sync_fails("phone", 1000, "1 write is pending", 3)
    shop.run("--r all counter read shop calls", "^1$")


@contextlib.contextmanager
def poor_link_to(address: str, down: bool = False) -> Iterator[str]:
    """Its address. `down`: the bytes from the node count."""
    host, port = address.rsplit(":", 1)
    breaks = []

    class Link(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with (socket.create_connection((host, int(port))) as node,
                  contextlib.suppress(ConnectionError)):
                other = {node: self.request, self.request: node}
                left = LINK_BYTES
                while left > 0:
                    ready = select.select(list(other), [], [], 120)[0]
                    harness.require(ready, "the link was idle for 120 s")
                    end = ready[0]
                    if not (data := end.recv(min(left, 1 << 16))):
                        return
                    other[end].sendall(data)
                    left -= len(data) if (end is node) == down else 0
                breaks.append(self.client_address)

    with socketserver.TCPServer(("127.0.0.1", 0), Link) as link:
        threading.Thread(target=link.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{link.server_address[1]}"
        link.shutdown()
    harness.require(len(breaks) > 5, f"the link broke {len(breaks)} times")


def poor_link(shop: Shop) -> None:
    with poor_link_to(shop.cluster.nodes[0].address) as link:
        shop.open("ship", link)
        shop.run("--edge ship exec", lines="".join(json.dumps(
            {"type": "counter", "verb": "add", "bucket": "shop", "key": "fish",
             "path": [f"{i}:counter"], "amount": 1}) + "\n"
            for i in range(WRITES)))
        shop.run("edge sync ship", f"ok, {WRITES} sent")
    shop.run("map read shop fish", rf"^{{(\d+:counter: 1(, |}})){{{WRITES}}}$")


def minority(shop: Shop) -> None:
    for node in shop.cluster.nodes[:2]:
        shop.cluster.kill(node)
    shop.run("--edge till counter add shop alone 3")
    shop.sync_fails("till", 2000, "1 write is pending", 1,
                    lambda: shop.run("--r 1 counter read shop alone", "^3$"))
    harness.heal(shop.cluster)
    shop.run("edge sync till", "ok, 1 sent")
    shop.run("--r all counter read shop alone", "^3$")


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    binaries = pathlib.Path(options.bin).resolve()
    shim = os.path.abspath(options.shim)
    with (contextlib.chdir(directory),
          Cluster(str(binaries), directory) as nodes):
        shop = Shop(nodes)
        shop.grant("shop")
        expired(shop, shim)
        for story in (copies, refusals, sessions, discarding, identities,
                      lost, poor_link, minority):
            story(shop)
    table = subprocess.check_output(
        [binaries / "dovetail-edge-table", directory, str(WRITES)], text=True)
    if int(re.findall(r"files: (\d+) MiB", table)[0]) >= MEMORY_MIB_MAX:
        yield f"an edge takes too much memory: {table}"


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--shim", required=True, help="libshifted_clock.so")
    sys.exit(harness.run("devices", parser, play))
