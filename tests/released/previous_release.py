#!/usr/bin/env python3
"""Builds the programs of the previous release, once, and prints where they are.

  python3 tests/released/previous_release.py
"""

import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from releases import PREVIOUS

PROGRAMS = ("dovetaild", "dovetail", "dovetail-bench")
ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
             "dovetail")


def build(target):
    archive = subprocess.run(["git", "-C", ROOT, "archive", PREVIOUS],
                             capture_output=True, check=False)
    if archive.returncode != 0:
        sys.exit(f"the upgrade tests need commit {PREVIOUS}; in a shallow "
                 "clone, run `git fetch --unshallow`")
    with tempfile.TemporaryDirectory(dir=CACHE) as tree:
        subprocess.run(["tar", "-xC", tree], input=archive.stdout, check=True)
        for arguments in (
                ["--preset", "release"],
                ["--build", "build/release", f"-j{os.cpu_count()}", "--target",
                 *PROGRAMS]):
            subprocess.run(["cmake", *arguments], cwd=tree, stdout=sys.stderr,
                           check=True)
        shutil.move(f"{tree}/build/release/bin", target)


def binaries():
    target = CACHE / f"release-{PREVIOUS}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{target}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((target / program).exists() for program in PROGRAMS):
            shutil.rmtree(target, ignore_errors=True)
            build(target)
    return str(target)


if __name__ == "__main__":
    print(binaries())
