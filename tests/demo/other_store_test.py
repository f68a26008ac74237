#!/usr/bin/env python3
"""dovetail-bench --store against stand-ins for Redis and etcd, and a table of
this build beside itself.

  python3 tests/demo/other_store_test.py build/dev/bin/dovetail-bench
"""

import collections
import json
import os
import socket
import socketserver
import subprocess
import sys
import threading
import unittest
from collections.abc import Callable
from typing import Any, BinaryIO, Optional

BENCH = sys.argv.pop()
ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
OK = b"HTTP/1.1 200 OK\r\n"
ANSWERS = {
    b"GET": b"$6\r\n-\r\n:0\n\r\n",
    b"SET": b"+OK\r\n",
    b"WAIT": b":1\r\n",
    b"/v3/kv/put": OK + b"Content-Length: 2\r\n\r\n{}",
    b"/v3/kv/range": OK + b"Transfer-Encoding: chunked\r\n\r\n"
                          b"2\r\n{}\r\n0\r\nTrailer: x\r\n\r\n",
}


def read_redis(stream: BinaryIO) -> Optional[bytes]:
    """The name of the next command; None at the end."""
    head = stream.readline()
    words = [stream.read(int(stream.readline()[1:]) + 2)[:-2]
             for _ in range(int(head[1:] or 0))]
    return words[0] if words else None


def read_etcd(stream: BinaryIO) -> Optional[bytes]:
    first = stream.readline()
    if not first:
        return None
    headers = dict(line.split(b": ") for line in iter(stream.readline, b"\r\n"))
    json.loads(stream.read(int(headers[b"Content-Length"])))
    return first.split()[1]


class OtherStores(unittest.TestCase):
    def bench(self, store: str, answers: dict[bytes, bytes],
              *more: str) -> subprocess.CompletedProcess:
        """Runs 40 operations; an empty answer ends the connection."""
        read: Callable = read_redis if store == "redis" else read_etcd
        asked = self.asked = collections.Counter()

        class Handler(socketserver.StreamRequestHandler):
            disable_nagle_algorithm = True

            def handle(self) -> None:
                while (name := read(self.rfile)) and answers[name]:
                    asked[name] += 1
                    for byte in answers[name]:  # as a network may cut them
                        self.wfile.write(bytes([byte]))

        with socketserver.TCPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            try:
                return self.run_at(server.server_address[1], store, *more)
            finally:
                server.shutdown()

    def run_at(self, port: int, store: str,
               *more: str) -> subprocess.CompletedProcess:
        return subprocess.run(
            [BENCH, "--store", store, "--nodes", f"127.0.0.1:{port}",
             "--connections", "1", "--in-flight", "1", "--operations", "40",
             "--skip-load", "--json", *more],
            capture_output=True, text=True, check=False, timeout=60)

    def counts(self, done: subprocess.CompletedProcess) -> dict[str, Any]:
        report = json.loads(done.stdout)
        return {**{kind: it["count"]
                   for kind, it in report["by_kind_us"].items()},
                **report["errors"]}

    def test_each_write_to_redis_waits_for_a_replica(self) -> None:
        done = self.bench("redis", ANSWERS)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.counts(done), {"read": self.asked[b"GET"],
                                             "update": self.asked[b"WAIT"]})
        self.assertEqual(self.asked[b"SET"], self.asked[b"WAIT"])
        self.assertEqual(self.asked[b"GET"] + self.asked[b"SET"], 40)

    def test_a_write_that_reached_no_replica_has_failed(self) -> None:
        done = self.bench("redis", {**ANSWERS, b"WAIT": b":0\r\n"})
        self.assertEqual(done.returncode, 1)
        self.assertEqual(self.counts(done), {"read": self.asked[b"GET"],
                                             "no replica": self.asked[b"SET"]})

    def test_etcd_answers_by_length_or_in_chunks(self) -> None:
        done = self.bench("etcd", ANSWERS)
        self.assertEqual(self.counts(done),
                         {"read": self.asked[b"/v3/kv/range"],
                          "update": self.asked[b"/v3/kv/put"]})
        refusal = b"HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n"
        done = self.bench("etcd", {**ANSWERS, b"/v3/kv/put": refusal})
        self.assertIn("HTTP/1.1 503 No", self.counts(done))

    def test_what_cannot_be_measured_is_said(self) -> None:
        self.assertEqual(
            self.bench("redis", {**ANSWERS, b"WAIT": b""}).returncode, 3)
        with socket.socket() as deaf:
            deaf.bind(("127.0.0.1", 0))
            for store, more, status in (("redis", [], 3), ("riak", [], 2),
                                        ("etcd", ["--rate", "5"], 2),
                                        ("redis", ["--workload", "e"], 2)):
                done = self.run_at(deaf.getsockname()[1], store, *more)
                self.assertEqual(done.returncode, status, done.stderr)

    def script(self, name: str, *words: str) -> str:
        done = subprocess.run(
            [sys.executable, "-B", os.path.join(ROOT, "tests/bench", name),
             "--bin", os.path.dirname(BENCH), "--turns", "1", *words],
            capture_output=True, text=True, check=False, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_a_build_is_compared_with_another(self) -> None:
        for how in ([], ["--door"]):
            said = self.script("beside.py", "--beside", os.path.dirname(BENCH),
                               "--records", "100", "--seconds", "0.5", *how)
            self.assertEqual(said.count("operations a second"), 3)

    def test_tables_of_costs_have_their_rows(self) -> None:
        said = self.script("costs.py", "--scale", "0.001", "sets", "rows")
        self.assertRegex(said, r"to one of 1,000 +[1-9]")
        self.assertRegex(said, r"c, 5,000 rows +[1-9]")


if __name__ == "__main__":
    unittest.main()
