#!/usr/bin/env python3
"""A write of a killed undelete that arrives late changes nothing newer.

  python3 tests/real/late_undelete_test.py --bin build/dev/bin
"""

import contextlib
import select
import socket
import socketserver
import subprocess
import sys
import threading

import bulk
import by_hand
import harness
from bulk import on

# Eight bytes that no encoding on the way changes: as text, and as an integer.
TEXT = "original"
AMOUNT = int.from_bytes(b"delayed!", "little")


class SlowLink(socketserver.BaseRequestHandler):
    """Holds back the first message to the node that has the server's sign."""

    def handle(self):
        node = socket.create_connection(self.server.node)
        with node, contextlib.suppress(ConnectionError):
            while True:
                source = select.select([node, self.request], [], [])[0][0]
                data = source.recv(1 << 20)
                if not data:
                    return
                if source is node:
                    self.request.sendall(data)
                elif self.server.sign and self.server.sign in data:
                    return self.deliver_late(node, data)
                else:
                    node.sendall(data)

    def deliver_late(self, node, data):
        self.server.sign = None
        self.server.held.set()
        self.server.released.wait()
        node.sendall(data)
        node.recv(1)
        self.server.answered.set()


@contextlib.contextmanager
def delayed_undelete(site, operations, sign):
    """Its write arrives after the block."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), SlowLink) as link:
        link.daemon_threads = True
        link.node, link.sign = ("127.0.0.1", site.ports["a", "client"]), None
        link.held, link.released, link.answered = (
            threading.Event() for _ in range(3))
        threading.Thread(target=link.serve_forever, daemon=True).start()
        site.ports["link", "client"] = link.server_address[1]
        site.flags = f"--advertise {site.address('link')}"
        site.found("a")
        bulk.execute(site, "a", operations)
        site.run("a", "backup create x --to repo")
        site.run("a", "bucket clear b --yes")
        link.sign = sign
        with subprocess.Popen(site.words("link", "backup undelete repo b"),
                              stdout=subprocess.DEVNULL) as undelete:
            try:
                harness.wait_until(link.held.is_set, "the undelete's write")
            finally:
                undelete.kill()
        yield
        link.released.set()
        harness.wait_until(link.answered.is_set, "the answer to that write")
        link.shutdown()


def second_undelete(site, operation):
    with delayed_undelete(site, [operation], AMOUNT.to_bytes(8, "little")):
        site.run("a", "backup undelete repo b", "1 restored")
        wanted = bulk.contents(site, "a")
    bulk.require_same(bulk.contents(site, "a"), wanted, "after the late write")


def counter(site):
    second_undelete(site, on("k", "counter", "add", amount=AMOUNT))


def map_counter(site):
    second_undelete(site, {"batch": [
        on("k", "map", "add", path=["a:rwset"], elements=["x"]),
        on("k", "map", "add", path=["n:counter"], amount=AMOUNT)]})


def newer_string(site):
    old = {"batch": [on("k", "string", "write", value=TEXT),
                     on("k", "string", "expire", ttl_ms=10**8)]}
    with delayed_undelete(site, [old], TEXT.encode()):
        site.run("a", "string write b k new")
    site.run("a", "string read b k", "new")
    site.run("a", "ttl b k string", "never")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, counter, map_counter, newer_string))
