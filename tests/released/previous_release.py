#!/usr/bin/env python3
"""Builds the programs of the previous release, once, and prints where they are.

  python3 tests/released/previous_release.py [--all]

--all also builds the older releases that tests run.
"""

import argparse
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

COMMITS = {"0.1.1": "666189f", "0.2.0": "de00d163", "0.3.0": "e9ebbaec",
           "0.4.0": "f51e1539"}
PREVIOUS = "0.4.0"
PROGRAMS = ("dovetaild", "dovetail", "dovetail-bench")
# They need Debian's compilers: GCC 16 rejects them.
BEFORE_0_4_0 = ("0.1.1", "0.2.0", "0.3.0")
ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
             "dovetail")


def build(release, target):
    commit = COMMITS[release]
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit],
                             capture_output=True, check=False)
    if archive.returncode != 0:
        sys.exit(f"the upgrade tests need commit {commit}; in a shallow clone, "
                 "run `git fetch --unshallow`")
    environment = dict(os.environ)
    if release in BEFORE_0_4_0:
        environment["PATH"] = f"/usr/bin:{environment['PATH']}"
    with tempfile.TemporaryDirectory(dir=CACHE) as tree:
        subprocess.run(["tar", "-xC", tree], input=archive.stdout, check=True)
        for arguments in (
                ["--preset", "release"],
                ["--build", "build/release", f"-j{os.cpu_count()}", "--target",
                 *PROGRAMS]):
            subprocess.run(["cmake", *arguments], cwd=tree, stdout=sys.stderr,
                           env=environment, check=True)
        shutil.move(f"{tree}/build/release/bin", target)


def binaries(release=PREVIOUS):
    target = CACHE / f"release-{COMMITS[release]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{target}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((target / program).exists() for program in PROGRAMS):
            shutil.rmtree(target, ignore_errors=True)
            build(release, target)
    return str(target)


def add_option(parser):
    parser.add_argument("--release", choices=COMMITS, default=PREVIOUS,
                        help="the release that the old nodes run")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--all", action="store_true")
    for release in COMMITS if parser.parse_args().all else [PREVIOUS]:
        print(binaries(release))


if __name__ == "__main__":
    main()
