#!/usr/bin/env python3
"""The programs are built so that a fault of memory is hard to make use of.

  python3 tests/security/hardening_test.py --bin build/dev/bin
"""

import argparse
import os
import re
import subprocess
import sys
from typing import Iterator

from visitor import harness

# In what readelf prints.
WANTED = {"position independence": r"FLAGS_1.* PIE",
          "read-only relocations": r"GNU_RELRO",
          "binding at the start": r"BIND_NOW",
          "a stack that cannot be run": r"GNU_STACK.* RW ",
          "a stack protector": r"__stack_chk_fail",
          "fortified calls": r"__\w+_chk@"}


def play(options: argparse.Namespace, _: str) -> Iterator[str]:
    for program in ("dovetaild", "dovetail"):
        elf = subprocess.run(
            ["readelf", "--wide", "--segments", "--dynamic", "--dyn-syms",
             os.path.join(options.bin, program)],
            capture_output=True, text=True, check=True).stdout
        for what, pattern in WANTED.items():
            if not re.search(pattern, elf):
                yield f"{program} lacks {what}"
        if re.search(r"\((RUNPATH|RPATH)\)", elf):
            yield f"{program} looks for libraries in a place of its own"


if __name__ == "__main__":
    sys.exit(harness.run("hardening", harness.parser_of(__doc__), play))
