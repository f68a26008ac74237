#!/usr/bin/env python3
"""The previous release's programs work, and so do the lines of every release.

  python3 tests/released/calls_test.py --bin build/dev/bin --programs DIRECTORY

Exports consist of lines for `dovetail exec`, so a node runs each release's
lines with every verb and field, and answers as that did (operations.jsonl,
results.jsonl). For the previous release, the node gets all settings that there
were (settings.toml), and also serves the programs that use its client and edge
libraries (*program.c*), compiled with today's headers. With --python, the
directory that holds today's Python package, it serves program.py too.
js_test.py runs program.mjs.
"""

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from node import LoneNode  # noqa: E402
from releases import PREVIOUS, RELEASES, report  # noqa: E402

PROGRAM_SECONDS_MAX = 120
FOLDER = os.path.join(HERE, PREVIOUS)


def programs(options: argparse.Namespace) -> Iterator[list[str]]:
    for name in ("c_program", "program"):
        yield [os.path.join(options.programs, f"{name}_{PREVIOUS}")]
    if options.python:
        yield ["env", f"PYTHONPATH={options.python}", sys.executable, "-B",
               os.path.join(FOLDER, "program.py")]
    else:
        print("  program.py is left out: it needs --python")


def new_node(binaries: str, directory: str) -> LoneNode:
    return LoneNode(binaries, os.path.join(directory, "data"),
                    os.path.join(directory, "log"))


@contextlib.contextmanager
def serving(binaries: str,
            directory: str) -> Iterator[tuple[LoneNode, list[str]]]:
    """A new node as the previous release's programs need it, and their
    arguments."""
    node = new_node(binaries, directory)
    node.tell("--config", os.path.join(FOLDER, "settings.toml"))
    arguments = [node.address, directory, *node.open_web_port(directory, "ann")]
    with node:
        node.run("schema", "set", "lists", os.path.join(FOLDER, "schema.json"),
                 "--prefix", "item/").check_returncode()
        node.admit_users("notes", "{u:$sub}")
        yield node, arguments


def failures(program: list[str], arguments: list[str]) -> Iterator[str]:
    done = subprocess.run([*program, *arguments], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False,
                          timeout=PROGRAM_SECONDS_MAX)
    if done.returncode != 0:
        yield f"{program[-1]}: {done.stderr}{done.stdout}"


def other_results(node: LoneNode, release: str) -> Iterator[str]:
    return node.other_answers(os.path.join(HERE, release, "operations.jsonl"),
                              os.path.join(HERE, release, "results.jsonl"))


def findings(options: argparse.Namespace, release: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory(prefix="dovetail-calls-") as directory:
        if release != PREVIOUS:
            node = new_node(options.bin, directory)
            node.tell("--cluster", "calls", "--node", "a")
            with node:
                yield from other_results(node, release)
            return
        with serving(options.bin, directory) as (node, arguments):
            yield from other_results(node, release)
            for program in programs(options):
                yield from failures(program, arguments)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--programs", required=True)
    parser.add_argument("--python")
    options = parser.parse_args()
    found = [f"{release}: {finding}" for release in RELEASES
             for finding in findings(options, release)]
    return report(found, f"{len(RELEASES)} releases")


if __name__ == "__main__":
    sys.exit(main())
