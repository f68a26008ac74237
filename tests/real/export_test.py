#!/usr/bin/env python3
"""An export comes back through exec as it was, after all disks are lost.

  python3 tests/real/export_test.py --bin build/dev/bin

Three nodes hold objects of every type, small and large, and one that never
expires in a bucket whose objects do. They are exported while other keys appear
and vanish; then the nodes start with empty disks. Exports into a closed pipe
and a full disk fail, and leave nothing that looks whole.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import threading
from typing import Any, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402

BUCKET = "b"
SMALL = 3000        # objects, in pages of a listing that are read many at once
ELEMENTS = 30_000   # of the large set, and of a field that is too large to read
SECONDS_MAX = harness.limit(60)
Line = dict[str, Any]


def on(key: str, kind: str, verb: str, **rest: Any) -> Line:
    return {"type": kind, "verb": verb, "bucket": BUCKET, "key": key, **rest}


def adds(key: str, kind: str, **rest: Any) -> Iterator[Line]:
    """Elements that are more than an answer can hold together."""
    for first in range(0, ELEMENTS, 1000):
        yield on(key, kind, "add", **rest, elements=[
            f"{n:05}" + 80 * "x" for n in range(first, first + 1000)])


def objects() -> Iterator[Line]:
    for n in range(SMALL):
        yield on(f"small{n}", "register", "write", value=f"value {n}")
    yield from adds("large", "set")
    yield from adds("map", "map", path=["in:map", "large:set"])
    yield on("map", "map", "add", path=["in:map", "a:counter"], amount=-3)
    yield on("map", "map", "write", path=["z:register"], value="")
    yield on("flag", "ewflag", "enable")
    yield on("flag", "dwflag", "disable")
    yield on("count", "counter", "add", amount=2 ** 40)
    yield on("grown", "gset", "add", elements=["\u0000", "é", ""])
    yield on("removes", "rwset", "add", elements=["kept"])
    for value in ("one", "two"):
        yield on("both", "mv", "write-blind", value=value)


def execute(cluster: Cluster, lines: str) -> None:
    done = subprocess.run(cluster.exec_at(cluster.nodes[0], "--timeout", "1m"),
                          input=lines, text=True, capture_output=True,
                          check=False, timeout=SECONDS_MAX)
    harness.require(done.returncode == 0, f"exec: {done.stderr}")


def text_of(lines: Iterator[Line]) -> str:
    return "".join(json.dumps(line) + "\n" for line in lines)


def export(cluster: Cluster, *arguments: str) -> str:
    return cluster.run(["export", BUCKET, *arguments, *harness.PATIENT_FLAGS],
                       cluster.nodes[1]).stdout


def stable(exported: str) -> list[str]:
    return [line for line in exported.splitlines() if '"key":"come' not in line]


def export_meanwhile(cluster: Cluster, expected: list[str]) -> None:
    """Other keys come and go while the bucket is exported."""
    stop = threading.Event()

    def disturb() -> None:
        while not stop.is_set():
            for verb, rest in (("add", {"elements": ["x"]}), ("delete", {})):
                execute(cluster, text_of(
                    on(f"come{n}", "set", verb, **rest) for n in range(300)))

    thread = threading.Thread(target=disturb)
    thread.start()
    try:
        for _ in range(3):
            harness.require(stable(export(cluster)) == expected,
                            "an export has other objects than there are")
    finally:
        stop.set()
        thread.join()


def check_refusals(cluster: Cluster, directory: str) -> None:
    command = [os.path.join(cluster.binaries, "dovetail"), "--node",
               cluster.nodes[0].address, "export", BUCKET]
    with subprocess.Popen(command, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        assert process.stdout is not None and process.stderr is not None
        process.stdout.read(1)
        process.stdout.close()
        said = process.stderr.read().decode()
    harness.require(process.returncode == 1 and "Broken pipe" in said,
                    f"a closed pipe: {process.returncode} {said}")
    with open("/dev/full", "wb") as full:
        done = subprocess.run(command, stdout=full, stderr=subprocess.PIPE,
                              text=True, check=False, timeout=SECONDS_MAX)
    harness.require(done.returncode == 1 and "No space left" in done.stderr,
                    f"a full disk: {done.returncode} {done.stderr}")
    file = os.path.join(directory, "small.jsonl")
    export(cluster, "--prefix", "small", "--output", file)
    with open(file, encoding="utf-8") as lines:
        harness.require(len(lines.readlines()) == SMALL, "lines are missing")


def test(options: argparse.Namespace, directory: str) -> list[str]:
    with Cluster(options.bin, directory, harness.PATIENT_SETTINGS,
                 names=("a", "b", "c")) as cluster:
        first = cluster.nodes[0]
        execute(cluster, text_of(objects()))
        for key, kind in (("large", "set"), ("map", "map"), ("flag", "dwflag")):
            cluster.run(["expire", BUCKET, key, kind, "30d"], first)
        cluster.run(["bucket", "create", BUCKET, "--ttl", "1d"], first)
        exported = export(cluster)
        export_meanwhile(cluster, exported.splitlines())
        check_refusals(cluster, directory)

        cluster.kill_all()
        for node in cluster.nodes:
            shutil.rmtree(node.data)
            cluster.launch(node)
        for node in cluster.nodes:
            cluster.wait_ready(node)
        cluster.wait_until_founded()
        cluster.run(["bucket", "create", BUCKET, "--ttl", "1d"], first)
        for _ in range(2):  # a second time changes nothing
            execute(cluster, exported)
            harness.require(export(cluster) == exported,
                            "what came back is not what was exported")
        cluster.stop_all()
    return []


if __name__ == "__main__":
    sys.exit(harness.run("export", harness.parser_of(__doc__), test,
                         "what was exported came back as it was"))
