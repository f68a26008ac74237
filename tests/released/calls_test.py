#!/usr/bin/env python3
"""Programs, settings and lines for `dovetail exec` of earlier releases work.

  python3 tests/released/calls_test.py --bin build/dev/bin --programs DIRECTORY

Of each release a node gets all settings that there were (settings.toml), runs
lines with every verb and field, answered as they were (operations.jsonl,
results.jsonl), and serves the programs that use its client and edge libraries
(*program.c*), compiled with today's headers. With --python, the directory that
holds today's Python package, it also serves program.py. js_test.py runs
program.mjs.
"""

import argparse
import contextlib
import glob
import os
import subprocess
import sys
import tempfile
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from node import LoneNode  # noqa: E402
from releases import RELEASES, SETUP, WITH_USERS, report  # noqa: E402

PROGRAM_SECONDS_MAX = 120


def programs(options: argparse.Namespace, release: str) -> Iterator[list[str]]:
    written = os.path.join(HERE, release)
    for source in sorted(glob.glob("*program.*", root_dir=written)):
        name, extension = os.path.splitext(source)
        if extension == ".mjs":
            continue
        if extension != ".py":
            yield [os.path.join(options.programs, f"{name}_{release}")]
        elif options.python:
            yield ["env", f"PYTHONPATH={options.python}", sys.executable, "-B",
                   os.path.join(written, source)]
        else:
            print(f"  {release}/{source} is left out: it needs --python")


def disable_flag(node: LoneNode, edge: str) -> None:
    """The program of 0.2.0 enables this flag without a subscription. That is a
    removal, which fails if it finds nothing (docs/release-notes.md)."""
    node.run("edge", "open", edge).check_returncode()
    node.run("--edge", edge, "dwflag", "disable", "py-edge",
             "k").check_returncode()


@contextlib.contextmanager
def serving(binaries: str, release: str,
            directory: str) -> Iterator[tuple[LoneNode, list[str]]]:
    """A new node with the release's settings, and its programs' arguments."""
    node = LoneNode(binaries, os.path.join(directory, "data"),
                    os.path.join(directory, "log"),
                    ["--config", os.path.join(HERE, release, "settings.toml")])
    arguments = [node.address, directory]
    if release in WITH_USERS:
        arguments += node.open_web_port(directory, "ann")
    with node:
        if release in SETUP:
            node.run(*SETUP[release]).check_returncode()
        if release == "de00d163":
            disable_flag(node, os.path.join(directory, "py-edge"))
        if release in WITH_USERS:
            node.admit_users("notes", "{u:$sub}")
        yield node, arguments


def failures(program: list[str], arguments: list[str]) -> Iterator[str]:
    done = subprocess.run([*program, *arguments], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False,
                          timeout=PROGRAM_SECONDS_MAX)
    if done.returncode != 0:
        yield f"{program[-1]}: {done.stderr}{done.stdout}"


def findings(options: argparse.Namespace, release: str) -> Iterator[str]:
    written = os.path.join(HERE, release)
    with (tempfile.TemporaryDirectory(prefix="dovetail-calls-") as directory,
          serving(options.bin, release, directory) as (node, arguments)):
        yield from node.other_answers(os.path.join(written, "operations.jsonl"),
                                      os.path.join(written, "results.jsonl"))
        for program in programs(options, release):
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
