#!/usr/bin/env python3
"""Does any input within the limits, or just beyond them, stall a node?

  python3 tests/bench/limits.py --bin build/release/bin

One node with one shard and a memory budget of 512 MiB gets each input through
HTTP and the native port, while another client reads a small value. Prints the
longest delay of those reads. Fails if one times out, if the node exceeds its
budget, or if a limit is not where the manual says.
"""

import concurrent.futures
import json
import re
import sys
import threading
import time

from limit_inputs import (FLOODS, FOLLOW_UPS, LARGE_DOCUMENT, LIMITS, document,
                          on)
from lone_node import LoneNode, harness

BUDGET_MB = 512
SAYS_LIMIT = re.compile(b"limit|Max|_max|out of range")
PATIENT = "?timeout=1m"
NAME_PATTERN = r"^[\p{L} ]{1,200}$"


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def read_until(node, is_over):
    """Returns the longest delay in seconds."""
    longest = 0
    with node.connect() as connection:
        while True:
            began = time.monotonic()
            connection.request("GET", "/v1/buckets/other/register/small")
            response = connection.getresponse()
            body = response.read()
            harness.require(response.status == 200, f"a read fails: {body}")
            longest = max(longest, time.monotonic() - began)
            if is_over.wait(0.002):
                return longest


def beside_reads(node, name, send):
    """Returns what `send` does."""
    is_over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reader = pool.submit(read_until, node, is_over)
        try:
            outcome = send()
        finally:
            is_over.set()
    print(f"{name:58}{reader.result() * 1000:6.0f} ms{node.peak_mb():6} MiB",
          flush=True)
    harness.require(node.peak_mb() <= BUDGET_MB, f"{name} exceeds the budget")
    return outcome


def operations(node):
    for name, limit, make in LIMITS:
        for size in limit, limit + 1:
            line, what = compact(make(size)), f"{name}: {size:,}"
            status, body = beside_reads(node, f"{what}, HTTP", lambda: (
                node.request("POST", "/v1/exec" + PATIENT, line)))
            if (status != 200 if size == limit else
                    status not in (400, 422) or not SAYS_LIMIT.search(body)):
                yield f"{what} over HTTP: {status} {body[:300]}"
            line = compact(make(size))
            done = beside_reads(node, f"{what}, native", lambda: node.cli(
                "exec", "--timeout", "5m", lines=line + "\n"))
            if json.loads(done.stdout)["ok"] != (size == limit):
                yield f"{what}: {done.stdout[:300]}"


def large_objects(node):
    for name, operation in FOLLOW_UPS:
        line = compact(operation)
        status, body = beside_reads(node, f"{name}, HTTP", lambda: (
            node.request("POST", "/v1/exec" + PATIENT, line)))
        if status != 200:
            yield f"{name}: {status} {body[:300]}"
        beside_reads(node, f"{name}, native", lambda: node.execute([operation]))
    beside_reads(node, "10,000 pipelined writes, native", lambda: node.execute(
        on("counter", "add", f"c{i}", amount=1) for i in range(10_000)))


def floods(node):
    for method, target, value in FLOODS:
        body = compact(value)
        what = f"{len(body) / 1e6:.0f} MB of zeros: {method} {target}"
        status, _ = beside_reads(node, what,
                                 lambda: node.request(method, target, body))
        if status not in (400, 422):
            yield f"{what}: {status}"


def schemas(node):
    def members(count, schema):
        return {"properties": {f"p{i}": schema for i in range(count)}}

    for name, limit, beyond, make in (
            ("bytes of a schema", 16_384, 16_385,
             lambda n: {"title": "x" * (n - 12)}),
            ("patterns", 64, 65,
             lambda n: members(n, {"pattern": r"^[a-z]+@\S+$"})),
            # The exact number depends on the version of RE2.
            ("patterns for names", 20, 30,
             lambda n: members(n, {"pattern": NAME_PATTERN})),
            ("count in a pattern", 1000, 1001,
             lambda n: members(1, {"pattern": f"@[a-z]{{1,{n}}}$"}))):
        for size in limit, beyond:
            done = beside_reads(node, f"{name}: {size:,}", lambda: node.cli(
                "schema", "set", name, "-", lines=compact(make(size))))
            if (done.returncode == 0) != (size == limit):
                yield f"{name}: {size}: {done.stderr[:300]}"
        line = compact(document({"p0": "a@" * 500_000 + "a"}, bucket=name))
        beside_reads(node, f"1 MB checked against the {name}",
                     lambda: node.request("POST", "/v1/exec" + PATIENT, line))


def queries(node):
    def query(body):
        return node.request("POST", "/v1/buckets/big/query" + PATIENT,
                            compact({"scan": True, "limit": 1000, **body}))[0]

    node.execute(document({"a": "x" * 500_000}, str(i), bucket="big")
                 for i in range(120))
    for count, wanted in (64, 200), (65, 422):
        where = [{"field": "/a", "op": "==", "value": 0}] * count
        status = beside_reads(node, f"predicates: {count}",
                              lambda: query({"where": where}))
        if status != wanted:
            yield f"{count} predicates: {status}"
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        statuses = beside_reads(node, "10 queries of 60 MB at once",
                                lambda: set(pool.map(query, [{}] * 10)))
    if 200 not in statuses or statuses - {200, 429, 503}:
        yield f"concurrent queries: {statuses}"
    beside_reads(node, "a query of 60 MB, native", lambda: node.must(
        "json", "find", "big", "--scan", "--timeout", "5m"))


def play(options, directory):
    with LoneNode(options.bin, directory, f"memory_budget_mb = {BUDGET_MB}\n"
                  + harness.PATIENT_SETTINGS) as node:
        node.execute([on("register", "write", "small", "other", value="v"),
                      document(LARGE_DOCUMENT, "large")])
        for part in operations, large_objects, floods, schemas, queries:
            yield from part(node)


if __name__ == "__main__":
    sys.exit(harness.run("limits", harness.parser_of(__doc__), play))
