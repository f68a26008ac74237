#!/usr/bin/env python3
"""Programs, settings and lines for `dovetail exec` of earlier releases work.

  python3 tests/released/calls_test.py --bin build/dev/bin --programs DIRECTORY

Of each release a node gets all settings that there were (settings.toml), runs
lines with every verb and field, answered as they were (operations.jsonl,
results.jsonl), and serves the programs that use its client and edge libraries
(*program.c*), compiled with today's headers.
"""

import argparse
import glob
import os
import subprocess
import sys
import tempfile
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from node import LoneNode  # noqa: E402
from releases import RELEASES, SETUP, report  # noqa: E402

PROGRAM_SECONDS_MAX = 120


def findings(binaries: str, programs: str, release: str) -> Iterator[str]:
    written = os.path.join(HERE, release)
    with tempfile.TemporaryDirectory(prefix="dovetail-calls-") as directory:
        with LoneNode(binaries, os.path.join(directory, "data"),
                      os.path.join(directory, "log"),
                      ["--config", os.path.join(written, "settings.toml")]
                      ) as node:
            if release in SETUP:
                node.run(*SETUP[release]).check_returncode()
            yield from node.other_answers(
                os.path.join(written, "operations.jsonl"),
                os.path.join(written, "results.jsonl"))
            for source in sorted(glob.glob("*program.c*", root_dir=written)):
                program = f"{os.path.splitext(source)[0]}_{release}"
                done = subprocess.run(
                    [os.path.join(programs, program), node.address, directory],
                    stdin=subprocess.DEVNULL, capture_output=True, text=True,
                    check=False, timeout=PROGRAM_SECONDS_MAX)
                if done.returncode != 0:
                    yield f"{source}: {done.stderr}{done.stdout}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--programs", required=True)
    options = parser.parse_args()
    found = [f"{release}: {finding}" for release in RELEASES
             for finding in findings(options.bin, options.programs, release)]
    return report(found, f"{len(RELEASES)} releases")


if __name__ == "__main__":
    sys.exit(main())
