#!/usr/bin/env python3
"""Today's npm package runs 0.4.0's program, and opens earlier releases' edges.

  ./dev test --full -R "released: JavaScript"
  python3 tests/released/js_test.py --bin build/release/bin [--record FILE]

It runs program.mjs. Then tests/js/released.test.mjs opens an edge's
directory in Node.js and an edge's IndexedDB in Chromium, and syncs them with
the nodes of their time. --record instead writes such an IndexedDB to FILE, for
the latest release.
"""

import argparse
import contextlib
import os
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Iterator

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))
from calls_test import failures, serving  # noqa: E402
from data_test import unpack  # noqa: E402
from node import LoneNode  # noqa: E402
from releases import PREVIOUS, report  # noqa: E402
from samples import RELEASE, Sample  # noqa: E402
from web_cluster import install_package, open_web_ports  # noqa: E402

WITH_LONE_NODE = "e9ebbaec"
BUCKETS = ("kept", "timed")


def run_program(binaries: str, site: Path) -> Iterator[str]:
    # Node.js looks for packages beside the program.
    program = shutil.copy(HERE / PREVIOUS / "program.mjs", site)
    with (tempfile.TemporaryDirectory(dir=site) as directory,
          serving(binaries, directory) as (_, arguments)):
        yield from failures(["node", program], arguments)


def run_beside_node(options: argparse.Namespace, script: Path,
                    storage_file: str, site: Path) -> Iterator[str]:
    with tempfile.TemporaryDirectory(dir=site) as directory:
        for name in ("stopped", "client-side"):
            unpack(options.cmake, WITH_LONE_NODE, name, directory)
        node = LoneNode(options.bin, f"{directory}/data", f"{directory}/log")
        url, token_file = node.open_web_port(directory, "ann")
        with node:
            for bucket in BUCKETS:
                node.admit_users(bucket)
            yield from failures(
                ["node", shutil.copy(script, site)],
                [node.address, url, token_file, f"{directory}/js-edge",
                 storage_file, WITH_LONE_NODE])


def run_beside_cluster(options: argparse.Namespace, script: Path,
                       storage_file: str, site: Path) -> Iterator[str]:
    with tempfile.TemporaryDirectory(dir=site) as directory:
        unpack(options.cmake, RELEASE, "client-side", directory)
        cluster = Sample(options, "stopped", directory)
        cluster.ca("init", "users")
        url = f"ws://{open_web_ports(cluster)[0]}"
        token_file = Path(directory, "ann.jwt")
        token_file.write_text(cluster.ca("token", "ann"), "ascii")
        with cluster:
            first = cluster.nodes[0]
            for bucket in BUCKETS:
                cluster.run(["grant", "user/*", "read,list,write,delete",
                             bucket, "--shared"], first)
            yield from failures(
                ["node", shutil.copy(script, site)],
                [first.address, url, str(token_file), f"{directory}/js-edge",
                 storage_file, RELEASE])


def findings(options: argparse.Namespace, site: Path) -> Iterator[str]:
    tests = HERE.parent / "js"
    for file in tests.glob("*.mjs"):
        shutil.copy(file, site)
    install_package(site)
    if options.record:
        yield from run_beside_cluster(options, HERE / RELEASE / "record.mjs",
                                      options.record, site)
        return
    yield from run_program(options.bin, site)
    for release, run in ((WITH_LONE_NODE, run_beside_node),
                         (RELEASE, run_beside_cluster)):
        yield from run(options, tests / "released.test.mjs",
                       str(HERE / release / "indexeddb.json"), site)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True, type=os.path.abspath)
    parser.add_argument("--cmake", default="cmake")
    parser.add_argument("--record", metavar="FILE", type=os.path.abspath)
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory(prefix="dovetail-js-") as site,
          contextlib.chdir(site)):
        return report(list(findings(options, Path(site))), "the npm package")


if __name__ == "__main__":
    sys.exit(main())
