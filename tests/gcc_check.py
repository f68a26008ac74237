#!/usr/bin/env python3
"""Does GCC accept the product's files that differ from a commit?

  python3 tests/gcc_check.py BUILD COMMIT

The quick tier is built by Clang, but the release by GCC. So this runs those of
the release BUILD's compile commands that cover a changed file, without
generating code. A header counts as the source file of the same name.
"""

import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lint

PRODUCT = ("crdt", "replica", "net", "src")


def sources_of(unit: Path) -> set[Path]:
    """The files of a unity batch, or the file itself."""
    if not unit.exists():  # the build generates it
        return set()
    batched = re.findall(r'^#include "(/.+)"$', unit.read_text("utf-8"), re.M)
    return {unit, *map(Path, batched)}


def errors(build: Path, changed: list[Path]) -> list[str]:
    wanted = {path.with_suffix(".cc") for path in changed}
    units = [unit for unit in
             json.loads((build / "compile_commands.json").read_text("utf-8"))
             if wanted & sources_of(Path(unit["file"]))]

    def check(unit: dict[str, str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(f"{unit['command']} -fsyntax-only", shell=True,
                              cwd=unit["directory"], capture_output=True,
                              text=True, check=False)

    print(f"GCC: checking {len(units)} batches", flush=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return [done.stderr for done in pool.map(check, units)
                if done.returncode != 0]


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    names = [name for name in lint.files_of(lint.ROOT)
             if name.split("/")[0] in PRODUCT and not name.endswith(".py")]
    changed = lint.changed_since(lint.ROOT, sys.argv[2], names)
    found = errors(Path(sys.argv[1]), [Path(lint.ROOT, it) for it in changed])
    print(*found, sep="", end="")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
