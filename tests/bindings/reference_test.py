#!/usr/bin/env python3
"""The generated API references describe everything that the packages export.

  python3 tests/bindings/reference_test.py --bin build/dev/bin
"""

import argparse
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def python_names():
    text = (ROOT / "src/python/dovetail/__init__.py").read_text()
    return re.findall(r'"(\w+)"', re.search(r"__all__ = \[.*?]", text, re.S)[0])


def javascript_names():
    text = (ROOT / "src/js/src/api.ts").read_text()
    return [name.split()[-1]
            for names in re.findall(r"^export (?:type )?{(.*?)}", text,
                                    re.S | re.M)
            for name in names.split(",") if name.strip()] + ["openEdge"]


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", type=Path, required=True)
    build = parser.parse_args().bin.resolve().parent
    with tempfile.TemporaryDirectory() as output:
        subprocess.run([ROOT / "src/api_reference.sh", build, output],
                       check=True)
        python = Path(output, "python/index.html").read_text()
        pages = {page.stem.split(".")[-1]
                 for page in Path(output, "javascript").rglob("*.html")}
    missing = [name for name in python_names()
               if f'id="dovetail.{name}"' not in python]
    missing += [name for name in javascript_names() if name not in pages]
    print(f"{len(python_names())} and {len(javascript_names())} names; "
          f"missing: {missing}")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
