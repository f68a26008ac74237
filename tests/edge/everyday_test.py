#!/usr/bin/env python3
"""Everyday steps and mistakes with an edge lose nothing.

  python3 tests/edge/everyday_test.py --bin build/dev/bin
"""

import contextlib
import itertools
import json
import os
import pathlib
import select
import shutil
import socket
import socketserver
import sys
import threading
import time

from devices_test import harness
import bulk
import by_hand


def open_edge(site):
    site.found("a")
    site.run("a", "edge open e --cluster prod --name till")
    site.run("", "edge sync e")


def offline(site, *commands):
    for command in commands:
        site.run("", f"--edge e {command}")


def learn_default_ttl(site, bucket, ttl):
    """It comes with the time, which a node that has just started lacks."""
    def knows_it():
        site.run("", "edge sync e")
        offline(site, f"string write {bucket} try x")
        return "never" not in site.run("", f"--edge e ttl {bucket} try string")

    site.run("a", f"bucket create {bucket} --ttl {ttl}")
    harness.wait_until(knows_it, "the edge to learn the default TTL", 15)


@contextlib.contextmanager
def relay(ports, bytes_per_second=1e9):
    """Its address. Connections go to `ports` in turn."""
    turns = itertools.cycle(ports)

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with (contextlib.suppress(ConnectionError),
                  socket.create_connection(("127.0.0.1", next(turns))) as node):
                other = {node: self.request, self.request: node}
                while True:
                    for end in select.select(list(other), [], [])[0]:
                        if not (data := end.recv(512)):
                            return
                        other[end].sendall(data)
                        time.sleep(len(data) / bytes_per_second)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_address[1]}"
        server.shutdown()


def expiry(site):
    open_edge(site)
    learn_default_ttl(site, "carts", "4s")
    offline(site, "set add carts kept milk", "persist carts kept set",
            "register write b doc text --ttl 4s", "persist b doc register",
            "set add b gone x --ttl 4s", "set add b gone y",
            "set add carts gone milk")
    site.soon("", "--edge e ttl carts gone set", "absent")
    site.run("", "edge sync e")
    site.run("a", "keys carts", "^[^\n]*kept[^\n]*$")
    site.run("a", "keys b", "^[^\n]*doc[^\n]*$")
    site.run("a", "ttl carts kept set", "never")


def recreated_objects(site):
    """Removing a large expired object takes several turns, so that the next
    writes can overtake one. Some partitions need a forward."""
    site.found(*"abcd")
    site.run("a", "edge open e --cluster prod --name till")
    site.run("", "edge sync e")
    names = bulk.keys(6)
    for key in names:
        bulk.execute(site, "a", (
            bulk.on(key, "set", "add", elements=bulk.keys(1000, f"{i}."))
            for i in range(3)))
        offline(site, f"set add b {key} old --ttl 1s", f"set add b {key} new1")
    harness.wait_until(
        lambda: "old" not in site.run("", f"--edge e set read b {names[-1]}"),
        "the last set to expire on the edge")
    site.run("", "--edge e exec", lines=bulk.text_of(
        bulk.on(key, "set", "add", elements=[f"new{i % 3}"])
        for i in range(100) for key in names))
    site.run("", "edge sync e")
    for key in names:
        site.run("a", f"set read b {key} --r all", "^{new0, new1, new2}")


def too_late(site):
    open_edge(site)
    offline(site, "set add b late x --ttl 5s")
    site.run("", "edge sync e")
    offline(site, "persist b late set")
    site.soon("a", "ttl b late set", "absent")
    site.run("", "edge sync e", "expired in the cluster.*late", 1)
    site.run("", "edge sync e", "0 pending")


def another_cluster(site):
    open_edge(site)
    site.found("a2")
    site.run("a", "register write b price 1")
    site.run("", "edge subscribe e b")
    site.run("", "edge sync e")
    offline(site, "counter add b sales 7")
    site.run("a2", "edge open e")
    site.run("", "edge sync e", "origin.*origin", 1)
    site.run("", "edge pending e", "^counter b sales$")
    site.run("", "--edge e register read b price", "1")
    site.run("a2", "keys b", "^$")
    site.run("", "edge open e --new-cluster")
    site.run("", "edge sync e", "1 sent")
    site.run("a", "edge open f --cluster staging")
    site.run("", "edge sync f", "prod.*staging", 1)


def isolated_node(site):
    site.found("a", "b", "c")
    site.run("a", "register write b price 1 --w all")
    site.kill(*"abc")
    # At new addresses, which only b and c learn of each other.
    for machine in "ba":
        del site.ports[machine, "peer"]
    site.start("b")
    site.start("c")
    site.soon("b", "register write b price 2 --quorums strict")
    site.kill("c")
    del site.ports["c", "peer"]
    site.start("c")
    site.start("a")
    site.soon("b", "register read b price --quorums strict")
    with relay([site.ports[machine, "client"] for machine in "ab"]) as balancer:
        both = f"{site.address('a')},{site.address('b')}"
        for edge, nodes in (("e", both), ("f", balancer)):
            site.run("", f"edge open {edge} --node {nodes}")
            site.run("", f"edge subscribe {edge} b")
            site.run("", f"edge sync {edge}", "^ok")
            site.run("", f"--edge {edge} register read b price", "2")
    site.run("a", "edge open g")
    site.run("", "edge subscribe g b")
    site.run("", "edge sync g", "warning.*cut off")
    site.run("", "edge sync g --r quorum", "cut off", 3)


def slow_link(site):
    site.found("a")
    pathlib.Path("photo").write_bytes(os.urandom(80_000))
    with relay([site.ports["a", "client"]], bytes_per_second=2_000) as link:
        for edge in "ef":
            site.run("", f"edge open {edge} --node {link}")
        offline(site, "register write b {p} --file photo")
        site.run("", "edge sync e", "1 sent")
        site.run("", "edge subscribe f b {p}")
        site.run("", "edge sync f", "1 received")


def refusals(site):
    open_edge(site)
    site.run("a", "bucket create b --value-bytes-max 10")
    offline(site, "register write b r sixteen-bytes-long",
            "set add b s sixteen-bytes-long")
    site.run("", "edge sync e", "2 refused", 1)
    offline(site, "register write b r short", "set add b s valid")
    site.run("", "edge sync e", "1 write is pending", 1)
    site.run("", "edge refused e", "set add b s.*sixteen-bytes-long")
    site.run("", "edge discard e --all", "1 discarded")
    site.run("a", "register read b r", "short")
    site.run("a", "set read b s", "^{valid}$")


def disk_space(site):
    open_edge(site)
    learn_default_ttl(site, "brief", "1s")
    for bucket in ("brief", "b"):
        site.run("", "--edge e exec", lines="".join(json.dumps(
            {"type": "register", "verb": "write", "bucket": bucket,
             "key": str(i), "value": os.urandom(25_000).hex()}) + "\n"
            for i in range(300)))
        site.soon("", "--edge e ttl brief 299 register", "absent")
        site.run("", "edge sync e")
        offline(site, "register write b pending kept")
        site.run("", "edge evict e b")
        site.run("", "--edge e register read b pending", "kept")
        used = sum(one.stat().st_size for one in pathlib.Path("e").rglob("*"))
        harness.require(used < 3e6, f"{bucket}: the edge uses {used} bytes")
    site.run("a", "ttl b 299 register", "never")


def another_user(site):
    open_edge(site)
    offline(site, "register write b diary secret")
    site.run("", "edge wipe e", "would be lost", 1)
    site.run("", "edge sync e")
    site.run("", "edge open e --name bob", "holds data of edge/till", 1)
    site.run("", "edge wipe a --force", "not an edge", 1)
    site.run("", "edge wipe e")
    site.run("", "edge open e --name bob")
    site.run("", "--edge e ttl b diary register", "absent")


def smaller_mistakes(site):
    open_edge(site)
    for text in ("hello", 2**63 - 1):
        offline(site, f"string write b n {text}")
        site.run("", "--edge e string add b n 5", "64-bit integer", 1)
    for removal in ("delete b k set", "set remove b k x", "ewflag disable b k",
                    "counter reset b k", "persist b k set"):
        site.run("", f"--edge e {removal}", "has not downloaded", 1)
    site.run("", "--edge e set read b k --json", '"held":"not held"')
    site.run("", "--edge e map b d todo:list push-back x", "field of a map", 2)
    site.run("", "edge status e", "last sync: 2")
    shutil.rmtree("e/store")
    site.run("", "edge open e --json", "DATA_LOSS", 1)
    site.run("", "edge wipe e --force")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, expiry, too_late, another_cluster,
                          isolated_node, slow_link, refusals, disk_space,
                          another_user, smaller_mistakes, recreated_objects))
